#include "engine/log/change_filter.h"

#include "engine/record/databases.h"
#include "engine/record/patch.h"
#include "engine/record/record.h"

namespace vigil::engine {
namespace {

ChangeKind KindOfDelete(Cause cause) {
  switch (cause) {
    case Cause::kCommand:
      return ChangeKind::kDeleted;
    case Cause::kExpired:
      return ChangeKind::kExpired;
    case Cause::kEvicted:
      return ChangeKind::kEvicted;
  }
  return ChangeKind::kDeleted;
}

// Returns the change for an effect that flushes an application's database, and nullopt otherwise.
std::optional<ChangeView> FlushOf(const RecordView& effect) {
  if (effect.type != RecordType::kSet) return std::nullopt;
  const std::optional<uint8_t> database = FlushedBy(effect.key);
  if (!database || *database == kCacheDatabase) return std::nullopt;
  return ChangeView{.index = effect.index, .kind = ChangeKind::kFlushed, .database = *database};
}

// Converts `effect` to a change. Returns nullopt if subscribers do not see the effect.
std::optional<ChangeView> ChangeOf(const RecordView& effect) {
  if (effect.database == kOwnDatabase) return FlushOf(effect);
  if (IsOfATree(effect) || effect.database == kCacheDatabase) return std::nullopt;
  ChangeView change{.index = effect.index, .database = effect.database, .key = effect.key};
  switch (effect.type) {
    case RecordType::kElement:
      change.kind = ChangeKind::kElement;
      change.type = effect.value_type;
      [[fallthrough]];
    case RecordType::kSet:
      change.value = effect.value;
      change.expires_at = effect.expires_at;
      return change;
    case RecordType::kPatch:
      change.kind = ChangeKind::kPatched;
      change.expires_at = effect.expires_at;
      return change;
    case RecordType::kDelete:
      change.kind = KindOfDelete(effect.cause);
      return change;
    case RecordType::kPublish:
      change.kind = ChangeKind::kPublished;
      change.value = effect.value;
      return change;
    case RecordType::kBatch:  // ForEachEffect has already unpacked batches.
    case RecordType::kEpoch:
    case RecordType::kConfiguration:
      return std::nullopt;
  }
  return std::nullopt;
}

// Stores a new database mapping in `numbers`. Adds a kSwapped change for each logical number that
// now maps to a different physical database.
void Swap(const RecordView& effect, const ChangeFilter& filter, DatabaseNumbers& numbers,
          std::vector<ChangeView>& changes) {
  const DatabaseNumbers before = numbers;
  numbers.Set(effect.value);
  for (int i = 0; i < kDatabasesMax; ++i) {
    const auto physical = static_cast<uint8_t>(i);
    const ChangeView change{
        .index = effect.index, .kind = ChangeKind::kSwapped, .database = numbers.Logical(physical)};
    if (change.database != before.Logical(physical) && filter.Passes(change))
      changes.push_back(change);
  }
}

}  // namespace

bool ChangeFilter::Passes(const ChangeView& change) const {
  auto wanted_as = static_cast<uint32_t>(change.kind);
  // A subscriber to kSet also gets kPatched and kElement, or it would miss writes of large values
  // and collections.
  if (change.kind == ChangeKind::kPatched || change.kind == ChangeKind::kElement)
    wanted_as |= static_cast<uint32_t>(ChangeKind::kSet);
  if ((kinds & wanted_as) == 0) return false;
  const bool in_database =
      database.has_value() ? change.database == *database : change.database != kProtectedDatabase;
  if (!in_database && change.kind != ChangeKind::kPublished) return false;
  return change.kind == ChangeKind::kFlushed || change.kind == ChangeKind::kSwapped ||
         change.key.starts_with(key_prefix);
}

absl::StatusOr<std::vector<ChangeView>> FilterChanges(const LogSlice& slice, uint64_t upto,
                                                      const ChangeFilter& filter,
                                                      DatabaseNumbers& numbers) {
  std::vector<ChangeView> changes;
  std::string_view rest = slice.records;
  while (!rest.empty()) {
    const absl::StatusOr<RecordView> record = DecodeRecord(rest);
    if (!record.ok()) return absl::DataLossError(record.status().message());
    if (record->index > upto) break;
    ForEachEffect(*record, [&](const RecordView& effect) {
      if (effect.database == kOwnDatabase && effect.key == kMapKey)
        return Swap(effect, filter, numbers, changes);
      std::optional<ChangeView> change = ChangeOf(effect);
      if (!change) return;
      if (change->kind != ChangeKind::kPublished)
        change->database = numbers.Logical(change->database);
      if (!filter.Passes(*change)) return;
      if (effect.type != RecordType::kPatch) return changes.push_back(*change);
      Patch(effect.value).ForEachChange([&](const Patch::Edit& edit) {
        change->offset = edit.offset;
        change->value = edit.bytes;
        changes.push_back(*change);
      });
    });
  }
  return changes;
}

}  // namespace vigil::engine
