#include "vigil/internal/rpc/read_set.h"

#include <algorithm>
#include <string_view>

#include "engine/record/databases.h"
#include "engine/storage/storage.h"

namespace vigil::admin {

void ReadSet::Add(const engine::Workspace& workspace) {
  workspace.ForEachRead([this](const engine::KeyRef& key, uint64_t version) {
    if (!keys_[key.database].emplace(key.key).second) return;
    constexpr size_t kSetEntryBytes = 80;
    bytes_ += kSetEntryBytes + key.key.size();
    const WallTime expiry = version == 0 ? WallTime{} : key.stored.cell->expires_at();
    if (expiry != WallTime{}) expires_at_ = std::min(expiry, expires_at_.value_or(expiry));
  });
}

bool ReadSet::Validate(const engine::Engine& engine, WallTime now, size_t bytes_max) {
  if (expires_at_ && *expires_at_ <= now) return false;
  const uint64_t end = engine.visible_index();
  size_t bytes_left = bytes_max;
  while (valid_at_ < end) {
    const std::optional<engine::LogSlice> slice = engine.ReadRecentLog(valid_at_ + 1, bytes_left);
    if (!slice || slice->first == 0) return false;
    const std::string_view bytes = slice->records.view();
    const auto records = engine::DecodeRecords(bytes);
    if (!records.ok()) return false;
    bool is_changed = false;
    for (const engine::EncodedRecord& each : *records)
      ForEachEffect(each.record, [&](const auto& effect) { is_changed |= IsChangedBy(effect); });
    if (is_changed) return false;
    bytes_left -= bytes.size();
    valid_at_ = slice->last;
  }
  return true;
}

bool ReadSet::IsChangedBy(const engine::RecordView& effect) const {
  if (!ChangesKey(effect)) return false;
  if (effect.database == engine::kOwnDatabase) return engine::ConcernsDatabases(effect.key);
  // No page is among the keys, but each change of a page also changes its collection's key.
  const auto keys = keys_.find(effect.database);
  return keys != keys_.end() && keys->second.contains(effect.key);
}

}  // namespace vigil::admin
