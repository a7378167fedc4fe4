// StagedRewind adapts a Rewind (rewind.h) to the Resync interface. A rewind undoes the *tail* of
// this node's log: the last records, which the current master does not have. The master sends its
// own entries for the keys that the tail changed, and its log from the point of divergence. This
// class collects both, and then commits them to the storage and to the data set.
//
// Thread-safety: one caller. Lifetime: `storage` outlives it.
#ifndef VIGIL_ENGINE_SNAPSHOT_STAGED_REWIND_H_
#define VIGIL_ENGINE_SNAPSHOT_STAGED_REWIND_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "engine/record/record.h"
#include "engine/snapshot/resync.h"
#include "engine/snapshot/rewind.h"

namespace vigil::engine {

class StagedRewind final : public Resync {
 public:
  // `storage` may be null. REQUIRES: if it is not null, storage->BeginTail() was called.
  StagedRewind(Storage* storage, Rewind rewind) : storage_(storage), rewind_(std::move(rewind)) {}

  absl::StatusOr<size_t> AddEntries(std::string records, uint64_t) override {
    return rewind_.AddEntries(records);
  }

  // Writes the log to disk as it arrives, so that the commit has little to write.
  absl::Status AddLog(std::string_view records) override {
    const uint64_t first = rewind_.last_index() + 1;
    if (absl::Status s = rewind_.AddLog(records); !s.ok()) return s;
    const uint64_t last = rewind_.last_index();
    return storage_ == nullptr || last < first ? absl::OkStatus()
                                               : storage_->StageLog(first, last, records);
  }

  uint64_t last_index() const override { return rewind_.last_index(); }
  size_t bytes() const override { return rewind_.bytes(); }

  absl::Status CommitToStorage(const MetaMap& meta) override {
    return storage_ == nullptr ? absl::OkStatus() : storage_->CommitTail(meta);
  }

  LogRing CommitToMemory(DataSet& data) override {
    // Lock all shards, so that no reader sees half a batch.
    data.ReadMany(data.AllShards(), [&](DataSet::At at) {
      DataSet::Commit commit(data, at);
      data.MustFinish([&] {
        rewind_.ForEach([&](const RecordView& effect, bool of_tail) {
          if (of_tail) return commit.Restore(effect);
          // The tail did not change this key, so apply the master's change like an ordinary record.
          // A patch (a partial update of a value) fails if the master later emptied the database,
          // because FLUSHDB is applied first here. The key is then rightly gone, so the failure is
          // ignored.
          commit.Apply(data.EffectsOf(effect), effect.index);
        });
      });
    });
    return rewind_.TakeRing();
  }

 private:
  Storage* const storage_;
  Rewind rewind_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_STAGED_REWIND_H_
