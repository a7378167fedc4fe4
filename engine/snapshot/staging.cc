#include "engine/snapshot/staging.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "engine/record/record.h"

namespace vigil::engine {

Staging::Staging(Storage* storage, ShardSet shard_set, uint64_t begin_index,
                 size_t log_memory_bytes)
    : storage_(storage),
      log_memory_bytes_(log_memory_bytes),
      shard_set_(std::move(shard_set)),
      ring_(begin_index) {
  ring_.AllocateFrom(shard_set_[0].options().large_memory);
}

absl::StatusOr<size_t> Staging::AddEntries(std::string records,
                                           uint64_t floor) {
  const auto decoded = DecodeRecords(records);
  if (!decoded.ok()) return decoded.status();
  const bool entries_only =
      absl::c_all_of(*decoded, [](const EncodedRecord& each) {
        return each.record.type == RecordType::kSet;
      });
  if (!entries_only)
    return absl::DataLossError("the snapshot has a record that is no entry");
  constexpr size_t kAhead = 8;
  for (size_t i = 0; i < decoded->size(); ++i) {
    if (i + kAhead < decoded->size())
      shard_set_.PrefetchLoad((*decoded)[i + kAhead].record);
    AddEntry((*decoded)[i].record);
  }
  if (storage_ != nullptr && !records.empty()) {
    // The storage gets the bytes themselves, not a copy of them.
    if (absl::Status s = storage_->StageState(std::move(records)); !s.ok())
      return s;
  }
  floor_ = std::max(floor_, floor);
  ForgetDeleted();
  return decoded->size();
}

void Staging::ForgetDeleted() {
  for (; !deleted_at_.empty() && deleted_at_.front().first <= floor_;
       deleted_at_.pop_front()) {
    const auto found = deleted_.find(deleted_at_.front().second);
    if (found != deleted_.end() && found->second <= floor_)
      deleted_.erase(found);
  }
}

void Staging::AddEntry(const RecordView& entry) {
  const auto deleted =
      deleted_.empty()
          ? deleted_.end()
          : deleted_.find(Key(entry.database, std::string(entry.key)));
  if (deleted != deleted_.end() && deleted->second > entry.index) {
    // The state on disk has the entry now; the next checkpoint
    // deletes it again.
    if (storage_ == nullptr) return;
    const uint64_t hash = HashKey(entry.database, entry.key, shard_set_.seed());
    shard_set_[ShardOf(hash, shard_set_.size())].AddTombstone(entry.database,
                                                              entry.key);
    return;
  }
  shard_set_.Load(entry);
  if (entry.database != kOwnDatabase) return;
  if (const auto flushed = FlushedBy(entry.key))
    shard_set_.Flush(*flushed, entry.index);
}

absl::Status Staging::AddLog(std::string_view records) {
  const uint64_t first = ring_.last_index() + 1;
  const auto decoded = DecodeRun(records, first);
  if (!decoded.ok()) return decoded.status();
  if (decoded->empty()) return absl::OkStatus();
  if (storage_ != nullptr) {
    absl::Status s =
        storage_->StageLog(first, decoded->back().record.index, records);
    if (!s.ok()) return s;
  }
  for (const auto& [record, bytes] : *decoded) {
    shard_set_.Apply(record);
    ForEachEffect(record, [this](const RecordView& effect) {
      if (effect.type != RecordType::kDelete || effect.index <= floor_) return;
      Key key(effect.database, std::string(effect.key));
      deleted_[key] = effect.index;
      deleted_at_.emplace_back(effect.index, std::move(key));
    });
    ring_.AppendEncoded(bytes);
  }
  ring_.Trim(ring_.last_index(), log_memory_bytes_).clear();
  return absl::OkStatus();
}

absl::Status Staging::CommitToStorage(const MetaMap& meta) {
  return storage_ == nullptr ? absl::OkStatus() : storage_->CommitStaging(meta);
}

LogRing Staging::CommitToMemory(DataSet& data) {
  data.Replace(TakeShards());
  return std::move(ring_);
}

}  // namespace vigil::engine
