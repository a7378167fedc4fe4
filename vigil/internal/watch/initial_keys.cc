#include "vigil/internal/watch/initial_keys.h"

#include <utility>

namespace vigil {

size_t BytesOf(const Change& change) {
  constexpr size_t kOverhead = 100;
  size_t bytes = kOverhead + change.key.size() + change.value.size() + change.element.name.size();
  for (const auto& [name, value] : change.element.fields)
    bytes += kOverhead + name.size() + value.size();
  return bytes;
}

bool InitialKeys::ScanPage() {
  if (end_) return false;
  const int database = *options_.database;
  const auto add = [&](std::string key, const engine::EntryView& entry) {
    if (too_large_) return;
    Apply({.index = entry.version,
           .kind = entry.type == ValueType::kString ? ChangeKind::kSet : ChangeKind::kElement,
           .database = database,
           .key = std::move(key),
           .value = std::string(options_.values ? entry.value : ""),
           .expires_at = ToTime(entry.expires_at),
           .element = {.type = entry.type}});
  };
  // Scan only 1000 keys at a time, which takes less than a millisecond, because other subscribers
  // wait meanwhile.
  cursor_ = engine_.ScanStored(
      {.cursor = cursor_, .prefix = options_.prefix, .count = 1000, .database = database}, add);
  if (cursor_ == 0) end_ = engine_.visible_index();
  return true;
}

void InitialKeys::Apply(Change change) {
  const auto old = keys_.extract(change.key);
  if (old) bytes_ -= BytesOf(old.mapped());
  if (change.kind == ChangeKind::kSet) {
    Put(std::move(change));
  } else if (change.kind == ChangeKind::kElement) {
    change.value.clear();
    change.element = {.kind = ElementChange::Kind::kReplaced, .type = change.element.type};
    Put(std::move(change));
  } else if (change.kind == ChangeKind::kPatched && old) {
    Change& key = old.mapped();
    if (options_.values) change.Patch(key.value);
    key.index = change.index;
    key.expires_at = change.expires_at;
    Put(std::move(key));
  } else if (change.kind == ChangeKind::kFlushed) {
    keys_.clear();
    bytes_ = 0;
  }
}

std::vector<Change> InitialKeys::Take() && {
  std::vector<Change> all;
  all.reserve(keys_.size());
  for (auto& [name, key] : keys_) all.push_back(std::move(key));
  return all;
}

void InitialKeys::Put(Change key) {
  bytes_ += BytesOf(key);
  too_large_ |= bytes_ > bytes_max_;
  Change& slot = keys_[key.key];
  slot = std::move(key);
}

}  // namespace vigil
