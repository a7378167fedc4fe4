// StoredLog: the log in the database (files/schema.h), and another log or another tail that is
// being staged beside it.
//
//     dead | log_begin ............ checkpoint ............ | staged, in a newer generation
//          begin_                   replay_begin_           end_          (offsets)
//
// Thread-safety: the same as for the methods of Storage that these methods implement.
// Lifetime: `db` and `writer` outlive it.
#ifndef VIGIL_ENGINE_ROCKSDB_STORED_LOG_H_
#define VIGIL_ENGINE_ROCKSDB_STORED_LOG_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/rocksdb/blobs.h"
#include "engine/rocksdb/open.h"
#include "engine/rocksdb/writer.h"
#include "engine/storage/storage.h"

namespace vigil::engine {

class StoredLog {
 public:
  StoredLog(RocksDb& db, RocksDbWriter& writer) : db_(db), writer_(writer) {}

  // Measures the log, and drops what an unfinished staging has left.
  absl::Status Init();
  // Finds the offset of the checkpoint in the log. Call it after the checkpoint has changed.
  absl::Status FindCheckpoint();

  absl::Status Append(uint64_t first, uint64_t last, std::string_view records);
  absl::StatusOr<LogSlice> Read(uint64_t from, size_t bytes_max) const;
  BlobCursor Blobs() const;
  absl::Status Trim(uint64_t bytes_kept);
  uint64_t bytes() const { return BytesFrom(begin_); }
  uint64_t replay_bytes() const { return BytesFrom(replay_begin_); }

  // Begin staging the records that follow the index `after`. BeginLog() stages a whole new log, and
  // BeginTail() a new tail for the present log.
  void BeginLog(uint64_t generation, uint64_t after);
  absl::Status BeginTail(uint64_t generation, uint64_t after);
  absl::Status Stage(uint64_t first, uint64_t last, std::string_view records);
  uint64_t staged_last_index() const { return staged_.last; }
  // Commit the staged log or tail, and sync. `also` makes further changes to the superblock, in the
  // same atomic write.
  absl::Status CommitLog(absl::FunctionRef<void(Superblock&)> also);
  absl::Status CommitTail(absl::FunctionRef<void(Superblock&)> also);
  absl::Status DropStaged();

 private:
  struct Staged {
    uint64_t generation = 0;
    uint64_t after = 0;
    uint64_t last = 0;
    uint64_t end = 0;  // The offset at which the staged records end.
  };

  uint64_t BytesFrom(uint64_t offset) const {
    const uint64_t end = end_;
    // The result is clamped to 0, because a concurrent commit may have changed `offset` and end_
    // between the two reads.
    return end > offset ? end - offset : 0;
  }
  absl::Status Write(Blob blob, std::optional<uint64_t> last_index);
  absl::Status CheckRewinds(const Superblock& superblock) const;
  // Deletes the log above `common`, and cuts the blob that reaches beyond it.
  // Returns the offset of the next blob.
  absl::StatusOr<uint64_t> Cut(uint64_t common, rocksdb::WriteBatch& batch) const;
  // Deletes the tables in a range of rows that are no longer needed. If that fails, the next write
  // reports the error.
  void DeleteTables(const std::string& begin, const std::string& end);

  RocksDb& db_;
  RocksDbWriter& writer_;
  std::atomic<uint64_t> begin_{0};
  std::atomic<uint64_t> replay_begin_{0};
  std::atomic<uint64_t> end_{0};
  uint64_t unflushed_dead_bytes_ = 0;
  Staged staged_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_STORED_LOG_H_
