// InitialKeys: the keys of a prefix at one position of the log, found without holding up
// writers (WatchOptions::initial).
//
//   log   ──┬────── changes, applied in order ──────┬── end ──▶ complete
//   scan    └─ page ── page ── page ── last page ───┘
//
// A page may be newer than the changes that are applied after it. That does no harm: a
// change overwrites what it names, so once those up to the end of the scan are applied,
// each key has its last value.
//
// Thread-safety: thread-compatible. Lifetime: the engine and the options outlive it.
#ifndef VIGIL_INTERNAL_WATCH_INITIAL_KEYS_H_
#define VIGIL_INTERNAL_WATCH_INITIAL_KEYS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/engine.h"
#include "vigil/change.h"

namespace vigil {

// About its size, in memory and on the wire.
inline size_t BytesOf(const Change& change) {
  constexpr size_t kOverhead = 100;
  size_t bytes = kOverhead + change.key.size() + change.value.size() +
                 change.element.name.size();
  for (const auto& [name, value] : change.element.fields)
    bytes += kOverhead + name.size() + value.size();
  return bytes;
}

class InitialKeys {
 public:
  InitialKeys(const engine::Engine& engine, const WatchOptions& options,
              size_t bytes_max)
      : engine_(engine), options_(options), bytes_max_(bytes_max) {}

  // Returns false if the scan was complete already.
  bool ScanPage() {
    if (end_) return false;
    const int database = *options_.database;
    const auto add = [&](std::string key, const engine::EntryView& entry) {
      if (too_large_) return;
      Apply({.index = entry.version,
             .kind = entry.type == ValueType::kString ? ChangeKind::kSet
                                                      : ChangeKind::kElement,
             .database = database,
             .key = std::move(key),
             .value = std::string(options_.values ? entry.value : ""),
             .expires_at = ToTime(entry.expires_at),
             .element = {.type = entry.type}});
    };
    // Other subscribers wait for a page: this one takes less than a millisecond.
    cursor_ = engine_.ScanStored({.cursor = cursor_,
                                  .prefix = options_.prefix,
                                  .count = 1000,
                                  .database = database},
                                 add);
    if (cursor_ == 0) end_ = engine_.visible_index();
    return true;
  }

  // REQUIRES: it gets every change since before the first page, and no kSwapped.
  void Apply(Change change) {
    const auto old = keys_.extract(change.key);
    if (old) bytes_ -= BytesOf(old.mapped());
    if (change.kind == ChangeKind::kSet) {
      Put(std::move(change));
    } else if (change.kind == ChangeKind::kElement) {
      change.value.clear();
      change.element = {.kind = ElementChange::Kind::kReplaced,
                        .type = change.element.type};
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

  // `index`: up to where changes were applied.
  bool IsCompleteAt(uint64_t index) const { return end_ && *end_ <= index; }
  bool too_large() const { return too_large_; }

  std::vector<Change> Take() && {
    std::vector<Change> all;
    all.reserve(keys_.size());
    for (auto& [name, key] : keys_) all.push_back(std::move(key));
    return all;
  }

 private:
  void Put(Change key) {
    bytes_ += BytesOf(key);
    too_large_ |= bytes_ > bytes_max_;
    Change& slot = keys_[key.key];
    slot = std::move(key);
  }

  const engine::Engine& engine_;
  const WatchOptions& options_;
  const size_t bytes_max_;
  std::map<std::string, Change> keys_;
  size_t bytes_ = 0;
  bool too_large_ = false;  // keys are missing
  uint64_t cursor_ = 0;
  std::optional<uint64_t> end_;  // the scan has seen no later record
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WATCH_INITIAL_KEYS_H_
