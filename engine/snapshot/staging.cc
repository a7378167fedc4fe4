#include "engine/snapshot/staging.h"

#include <algorithm>
#include <utility>

#include "engine/record/record.h"

namespace vigil::engine {

absl::StatusOr<size_t> Staging::AddEntries(std::string records, uint64_t floor) {
  const absl::StatusOr<size_t> added = loader_.Add(records);
  if (!added.ok()) return added;
  if (storage_ != nullptr) {
    if (absl::Status s = storage_->StageEntries(records); !s.ok()) return s;
  }
  RaiseFloor(floor);
  return added;
}

void Staging::RaiseFloor(uint64_t floor) {
  floor_ = std::max(floor_, floor);
  for (; !held_.empty(); held_.pop_front()) {
    // A log record waits in held_ until all snapshot entries still to come include its effect. That
    // is now true up to the index floor_, so apply the records up to there. held_ ends at
    // last_index(), so its size gives the index of its first record.
    if (last_index() - held_.size() >= floor_) return;
    std::string_view bytes = held_.front();
    held_bytes_ -= sizeof(std::string) + bytes.size();
    shard_set_.Apply(*DecodeRecord(bytes));
  }
}

absl::Status Staging::AddLog(std::string_view records) {
  const uint64_t first = ring_.last_index() + 1;
  const auto decoded = DecodeRun(records, first);
  if (!decoded.ok()) return decoded.status();
  if (decoded->empty()) return absl::OkStatus();
  if (storage_ != nullptr) {
    absl::Status s = storage_->StageLog(first, decoded->back().record.index, records);
    if (!s.ok()) return s;
  }
  for (const auto& [record, bytes] : *decoded) {
    if (record.index <= floor_) {
      shard_set_.Apply(record);
    } else {
      held_.emplace_back(bytes);
      held_bytes_ += sizeof(std::string) + bytes.size();
    }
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
