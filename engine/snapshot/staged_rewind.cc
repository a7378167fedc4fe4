#include "engine/snapshot/staged_rewind.h"

#include <vector>

#include "engine/record/hash.h"
#include "engine/record/record.h"

namespace vigil::engine {

// The log goes to the disk as it arrives, so that the switch has little to
// write.
absl::Status StagedRewind::AddLog(std::string_view records) {
  const uint64_t first = rewind_.last_index() + 1;
  if (absl::Status s = rewind_.AddLog(records); !s.ok()) return s;
  const uint64_t last = rewind_.last_index();
  return storage_ == nullptr || last < first
             ? absl::OkStatus()
             : storage_->StageLog(first, last, records);
}

absl::Status StagedRewind::CommitToStorage(const MetaMap& meta) {
  if (storage_ == nullptr) return absl::OkStatus();
  // The present entries of the keys that the tail touched.
  std::vector<StateChange> changes;
  rewind_.ForEach([&](const RecordView& effect, bool of_tail) {
    if (!of_tail) return;
    StateChange& change = changes.emplace_back();
    change.hash = HashKey(effect.database, effect.key, storage_->hash_seed());
    change.database = effect.database;
    change.key = effect.key;
    if (effect.type == RecordType::kSet) EncodeRecord(effect, change.record);
  });
  return storage_->ReplaceTail(changes, meta);
}

LogRing StagedRewind::CommitToMemory(DataSet& data) {
  // With all shards locked, so that no reader sees half a batch.
  data.ReadMany(data.AllShards(), [&](DataSet::At at) {
    DataSet::Commit commit(data, at);
    rewind_.ForEach([&](const RecordView& effect, bool of_tail) {
      if (of_tail) return commit.Restore(effect);
      // A flush may have taken a patch's base.
      commit.Apply(data.EffectsOf(effect), effect.index);
    });
  });
  return rewind_.TakeRing();
}

}  // namespace vigil::engine
