#include "engine/snapshot/rewind.h"

#include "absl/strings/str_cat.h"
#include "engine/record/databases.h"
#include "engine/record/patch.h"

namespace vigil::engine {
namespace {

// The approximate memory overhead of one key, beyond its name and its value.
constexpr size_t kKeyOverhead = 160;

}  // namespace

size_t Rewind::CostOf(size_t key_bytes, size_t value_bytes) {
  return kKeyOverhead + key_bytes + value_bytes;
}

absl::Status Rewind::Resize(size_t before, size_t after) {
  if (after > before && after - before > bytes_max_ - bytes_) {
    return absl::ResourceExhaustedError(
        absl::StrCat("the rewind needs more than its limit of ", bytes_max_, " bytes"));
  }
  bytes_ = bytes_ - before + after;
  return absl::OkStatus();
}

absl::Status Rewind::AddTail(std::string_view records) {
  const auto decoded = DecodeRecords(records);
  if (!decoded.ok()) return decoded.status();
  absl::Status status;
  for (const EncodedRecord& each : *decoded) {
    ForEachEffect(each.record, [&](const RecordView& effect) {
      if (status.ok()) status = AddTailKey(effect);
    });
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::Status Rewind::AddTailKey(const RecordView& effect) {
  if (!ChangesKey(effect)) return absl::OkStatus();
  if (effect.database == kOwnDatabase && ConcernsDatabases(effect.key)) {
    return absl::UnimplementedError(
        absl::StrCat("record ", effect.index, " empties or swaps databases: it cannot be undone"));
  }
  Key key(effect.database, std::string(effect.key));
  if (effects_.contains(key)) return absl::OkStatus();
  absl::Status s = Resize(0, CostOf(effect.key.size(), 0));
  if (!s.ok()) return s;
  effects_[std::move(key)].of_tail = true;
  ++tail_keys_;
  return absl::OkStatus();
}

std::vector<std::string> Rewind::Keys(size_t bytes_max) const {
  std::vector<std::string> pieces(1);
  for (const auto& [key, effect] : effects_) {
    if (pieces.back().size() >= bytes_max) pieces.emplace_back();
    EncodeRecord({.type = RecordType::kDelete,
                  .index = common_ + 1,
                  .key = key.second,
                  .database = key.first},
                 pieces.back());
  }
  return pieces;
}

// Stores `effect` as the latest change of its key, unless a later change of that key is stored.
absl::Status Rewind::Put(const RecordView& effect) {
  Key key(effect.database, std::string(effect.key));
  const auto known = effects_.find(key);
  if (known != effects_.end() && known->second.index >= effect.index) return absl::OkStatus();
  if (known != effects_.end() && effect.type == RecordType::kPatch)
    return Fold(effect, known->second);
  const bool of_tail = known != effects_.end() && known->second.of_tail;
  const size_t before =
      known == effects_.end() ? 0 : CostOf(key.second.size(), known->second.value.size());
  absl::Status s = Resize(before, CostOf(key.second.size(), effect.value.size()));
  if (!s.ok()) return s;
  effects_[std::move(key)] = {.index = effect.index,
                              .expires_at = effect.expires_at,
                              .value = std::string(effect.value),
                              .type = effect.type,
                              .cause = effect.cause,
                              .value_type = effect.value_type,
                              .of_tail = of_tail};
  return absl::OkStatus();
}

absl::Status Rewind::Fold(const RecordView& patch, Effect& into) {
  const Patch edits(patch.value);
  // Skip a patch if the value that it was made for is missing. That happens if the key was already
  // deleted when it was fetched from the master. A later record then has the deletion.
  if (into.type == RecordType::kDelete || into.index != edits.base()) return absl::OkStatus();
  const bool whole = into.type == RecordType::kSet;
  const size_t before = into.value.size();
  const size_t after = whole ? edits.SizeAfter(before) : before + edits.edits().size();
  absl::Status s = Resize(CostOf(patch.key.size(), before), CostOf(patch.key.size(), after));
  if (!s.ok()) return s;
  if (whole) {
    edits.ApplyTo(into.value);
  } else {
    into.value += edits.edits();
  }
  into.index = patch.index;
  into.expires_at = patch.expires_at;
  return absl::OkStatus();
}

absl::StatusOr<size_t> Rewind::AddEntries(std::string_view records) {
  if (last_index() != common_ && !records.empty())
    return absl::DataLossError("a rewind received an entry after the first log record");
  const auto decoded = DecodeRecords(records);
  if (!decoded.ok()) return decoded.status();
  for (const auto& [record, bytes] : *decoded) {
    const auto asked = effects_.find(Key(record.database, std::string(record.key)));
    if (record.type != RecordType::kSet || asked == effects_.end() || !asked->second.of_tail) {
      return absl::DataLossError("a rewind received an entry that it did not request");
    }
  }
  for (const auto& [record, bytes] : *decoded) {
    if (absl::Status s = Put(record); !s.ok()) return s;
  }
  return decoded->size();
}

absl::Status Rewind::AddLog(std::string_view records) {
  const auto decoded = DecodeRun(records, last_index() + 1);
  if (!decoded.ok()) return decoded.status();
  absl::Status status;
  for (const EncodedRecord& each : *decoded) {
    ForEachEffect(each.record, [&](const RecordView& effect) {
      if (status.ok() && ChangesKey(effect)) status = Put(effect);
    });
    if (!status.ok()) return status;
  }
  for (const EncodedRecord& each : *decoded) ring_.AppendEncoded(each.bytes);
  ring_.Trim(ring_.last_index(), log_memory_bytes_).clear();
  log_bytes_ += records.size();
  return absl::OkStatus();
}

void Rewind::ForEach(absl::FunctionRef<void(const RecordView&, bool)> visit) const {
  // Iterate backwards, so that the engine's own database, with the highest number, comes first.
  for (auto it = effects_.rbegin(); it != effects_.rend(); ++it) {
    const auto& [key, effect] = *it;
    visit({.type = effect.type,
           .index = effect.index,
           .expires_at = effect.expires_at,
           .key = key.second,
           .value = effect.value,
           .database = key.first,
           .cause = effect.cause,
           .value_type = effect.value_type},
          effect.of_tail);
  }
}

}  // namespace vigil::engine
