// Staging: the second data set that a full sync builds beside the present one.
//
// Entries of a snapshot and records of the log may arrive in any mixture, as
// long as the log itself is in order. An entry that a later record has already
// deleted is recognised by its version and does not come back. For that,
// deleted keys are remembered until the snapshot is past them, which is soon if
// the log arrives as fast as the snapshot.
//
// Thread-safety: one caller. Lifetime: `storage` outlives it.
// Invariants: the storage's second generation has everything that is
// in memory here.
#ifndef VIGIL_ENGINE_SNAPSHOT_STAGING_H_
#define VIGIL_ENGINE_SNAPSHOT_STAGING_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/keyspace/shard_set.h"
#include "engine/log/log_ring.h"
#include "engine/record/record.h"
#include "engine/snapshot/resync.h"
#include "engine/storage/storage.h"

namespace vigil::engine {

class Staging final : public Resync {
 public:
  // `storage` may be null. REQUIRES: its BeginStaging() was called.
  Staging(Storage* storage, ShardSet shard_set, uint64_t begin_index,
          size_t log_memory_bytes);

  // About so many entries are going to come. Only a hint.
  void Expect(size_t keys) { shard_set_.Expect(keys); }
  // On an error of the input nothing was added.
  absl::StatusOr<size_t> AddEntries(std::string records,
                                    uint64_t floor) override;
  absl::Status AddLog(std::string_view records) override;

  uint64_t last_index() const override { return ring_.last_index(); }
  size_t deleted_keys() const { return deleted_at_.size(); }
  size_t bytes() const override {
    constexpr size_t kDeletedBytes = 160;  // of a deleted key, about
    return shard_set_.used_bytes() + ring_.bytes() +
           deleted_at_.size() * kDeletedBytes;
  }

  absl::Status CommitToStorage(const MetaMap& meta) override;
  LogRing CommitToMemory(DataSet& data) override;
  // Moves out the shards that were built.
  ShardSet TakeShards() {
    shard_set_.Expect(0);
    return std::move(shard_set_);
  }

 private:
  using Key = std::pair<uint8_t, std::string>;

  void AddEntry(const RecordView& entry);
  void ForgetDeleted();

  Storage* const storage_;
  const size_t log_memory_bytes_;
  ShardSet shard_set_;
  LogRing ring_;
  uint64_t floor_ = 0;  // of the last entries
  // Deleted keys that the snapshot may still bring, and the index of the record
  // that deleted each.
  absl::flat_hash_map<Key, uint64_t> deleted_;
  std::deque<std::pair<uint64_t, Key>> deleted_at_;  // the same, by index
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_STAGING_H_
