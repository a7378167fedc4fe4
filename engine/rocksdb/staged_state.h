// StagedState: writes the state that a full sync stages, as finished tables.
//
//   snapshot entries  ─▶ sorted, 16 MiB at a time ─▶ a file ─▶ a table of the
//                                                              database
//
// A snapshot visits the keys in the order of their rows, so each table has a
// range of its own, and RocksDB only links it into its last level. It writes
// the rows neither to its log nor to its table in memory, and never has to
// merge them. That took more time than everything else in a full sync.
//
// Invariant: the range of a new table has no row, deleted or not. Otherwise
// RocksDB would give the table a sequence number. This number would be missing
// in the write-ahead log, and recovery ends at such a gap. So entries whose
// sort key is covered already, because they were sent again, are written like
// any others. So are a few entries alone, because a table costs two syncs.
//
// A thread of its own writes a table while the entries of the next one come.
//
// Thread-safety: thread-compatible. Lifetime: `db` and `writer` outlive it.
// Errors: a failure is also one of `writer`, which then refuses to write.
#ifndef VIGIL_ENGINE_ROCKSDB_STAGED_STATE_H_
#define VIGIL_ENGINE_ROCKSDB_STAGED_STATE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "engine/concurrency/thread.h"
#include "engine/rocksdb/open.h"
#include "engine/rocksdb/writer.h"
#include "rocksdb/options.h"

namespace vigil::engine {

class StagedState {
 public:
  // REQUIRES: the state has never had a row of `generation`.
  StagedState(const std::string& dir, RocksDb& db, RocksDbWriter& writer,
              uint64_t generation, uint64_t hash_seed)
      : dir_(dir),
        db_(db),
        writer_(writer),
        generation_(generation),
        hash_seed_(hash_seed),
        options_(db->GetOptions(db.state())) {}

  // Takes encoded entries, which are in the database after the next Flush().
  // Waits if they come faster than they can be written.
  absl::Status Add(std::string entries);
  absl::Status Flush();
  // At most so much of what was added has yet to reach the disk.
  size_t unwritten_bytes() const { return bytes_ + writing_bytes_; }

  // Deletes the files that a killed process left in `dir`.
  static absl::Status RemoveLeftovers(const std::string& dir);

 private:
  absl::Status BeginWriting();
  absl::Status AwaitWritten();
  absl::Status Write(const std::vector<std::string>& runs);
  absl::StatusOr<std::vector<StateRow>> RowsOf(
      const std::vector<std::string>& runs) const;
  absl::Status WriteTable(absl::Span<const StateRow> rows);

  const std::string dir_;
  RocksDb& db_;
  RocksDbWriter& writer_;
  const uint64_t generation_;
  const uint64_t hash_seed_;
  const rocksdb::Options options_;
  std::vector<std::string> runs_;  // of entries that nobody writes yet
  size_t bytes_ = 0;               // of these, and of their rows
  size_t writing_bytes_ = 0;  // likewise, of those that the thread was given

  // Used by the thread, while there is one.
  int tables_ = 0;
  // The ranges of rows that are in the database: the last row by the first.
  std::map<std::string, std::string> covered_;
  absl::Status written_;
  Thread thread_;  // last: it uses all of the above
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_ROCKSDB_STAGED_STATE_H_
