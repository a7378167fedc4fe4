// CacheWorkload: random writes of one cache, and what a reader must find after them.
//
// Only the tag's bucket overflows, and it never drops the tag's mark. No entry expires.
#ifndef VIGIL_TESTS_ENGINE_CACHE_CACHE_WORKLOAD_H_
#define VIGIL_TESTS_ENGINE_CACHE_CACHE_WORKLOAD_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/base/random.h"
#include "engine/engine.h"
#include "tests/engine/cache/cache_writes.h"
#include "tests/engine/records.h"

namespace vigil::engine {

class CacheWorkload {
 public:
  // Makes a write for record `index`, and applies it to content(). It changes something if the
  // engine has had all earlier ones.
  CacheWrite Next(Random& random, uint64_t index) {
    const std::string name = std::to_string(random.Uniform(kKeys));
    const std::string key = EntryKey(name);
    const uint64_t kind = random.Uniform(24);
    if (kind >= 20) return NextUpdate(name, index, kind % 3);
    if (kind == 0)
      return CacheWrite::Claim(name, /*owner=*/1, UINT64_MAX,
                               kClaimMs + static_cast<int64_t>(index));
    if (kind < 7) {
      const std::string target = kind < 3 ? ClearKey() : kind < 5 ? TagKey("t") : key;
      marks_[target] = index;
      entries_.erase(target);
      if (kind == 1) return CacheWrite::ClearAll();
      std::vector<std::string> targets;
      if (kind == 4) targets = NeighboursOf(target);
      targets.push_back(target);
      return CacheWrite::Invalidate(targets);
    }
    CacheEntry entry{.load_index = index - 1 - random.Uniform(std::min<uint64_t>(index, 30)),
                     .value = std::to_string(index)};
    if (random.Uniform(2) == 0) entry.tags = {MarkId::Of(TagKey("t")).hash};
    const bool fills =
        kind < 17 && MarkOf(key) <= entry.load_index && entries_[key].load_index < entry.load_index;
    if (!fills) entry.load_index = marks_[key] = index;
    entries_[key] = entry;
    return fills ? CacheWrite::Fill(name, entry, /*ends_claim=*/true)
                 : CacheWrite::Set(name, entry);
  }

  // The valid entries, and all marks.
  Content content() const {
    Content content;
    for (const auto& [key, entry] : entries_) {
      const uint64_t tag = entry.tags.empty() ? 0 : MarkOf(TagKey("t"));
      if (std::max(tag, MarkOf(ClearKey())) <= entry.load_index) content[key] = TextOf(entry);
    }
    for (const auto& [key, index] : marks_) content["mark of " + key] = std::to_string(index);
    return content;
  }
  static Content ContentIn(const Engine& engine) {
    Content content;
    for (const std::string& key : AllKeys()) {
      if (const auto entry = Find(engine, key)) content[key] = TextOf(*entry);
      if (const uint64_t index = engine.caches().Mark(MarkId::Of(key)))
        content["mark of " + key] = std::to_string(index);
    }
    return content;
  }

  // Describes an entry that `engine` serves although its own marks have a later Clear. Returns an
  // empty string if there is none.
  static std::string FindInvalidEntry(const Engine& engine) {
    for (const std::string& key : AllKeys()) {
      const auto entry = Find(engine, key);
      if (entry && entry->load_index < engine.caches().Mark(MarkId::Of(ClearKey())))
        return "the entry " + TextOf(*entry) + " has survived a Clear";
    }
    return "";
  }

 private:
  static constexpr int kKeys = 4;
  static constexpr int64_t kClaimMs = 3'600'000;

  // Only updates make fresh entries. To them, the others count as missing.
  CacheWrite NextUpdate(const std::string& name, uint64_t index, uint64_t choice) {
    using enum CacheUpdateKind;
    constexpr int64_t kCenturyMs = 3'000'000'000'000;
    const std::string key = EntryKey(name);
    marks_[key] = index;
    CacheEntry& entry = entries_[key];
    if (entry.fresh_until == WallTime{} || entry.load_index < MarkOf(ClearKey())) {
      entry = {.load_index = index, .fresh_until = CacheEntry::kNever, .value = "1"};
      return CacheWrite::Update(name, kAdd, kCenturyMs, entry.value);
    }
    entry.load_index = index;
    if (choice == 0) return CacheWrite::Update(name, kTouch, kCenturyMs);
    entry.value = std::to_string(std::stoi(entry.value) + 2);
    if (choice == 2) return CacheWrite::Update(name, kIncrement, 2);
    entries_.erase(key);
    return CacheWrite::Update(name, kDelete);
  }
  static std::vector<std::string> AllKeys() {
    std::vector<std::string> keys = {TagKey("t"), ClearKey()};
    for (int i = 0; i < kKeys; ++i) keys.push_back(EntryKey(std::to_string(i)));
    return keys;
  }
  static std::optional<CacheEntry> Find(const Engine& engine, const std::string& key) {
    return engine.caches().Find(key, MarkId::Of(ClearKey()).hash, {});
  }
  static std::string TextOf(const CacheEntry& entry) {
    return absl::StrCat(entry.value, "@", entry.load_index);
  }
  uint64_t MarkOf(const std::string& key) const {
    return marks_.contains(key) ? marks_.at(key) : 0;
  }

  std::map<std::string, CacheEntry> entries_;
  std::map<std::string, uint64_t> marks_;
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_CACHE_CACHE_WORKLOAD_H_
