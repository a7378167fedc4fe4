// CacheWrite: a call of one of the rules of caches, with its bytes. All are on one cache.
#ifndef VIGIL_TESTS_ENGINE_CACHE_CACHE_WRITES_H_
#define VIGIL_TESTS_ENGINE_CACHE_CACHE_WRITES_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "engine/command/cache_update.h"
#include "engine/command/command.h"
#include "engine/record/cache_entry.h"
#include "engine/record/cache_intents.h"
#include "engine/record/cache_marks.h"
#include "engine/record/databases.h"
#include "engine/types/invocation.h"

namespace vigil::engine {

inline constexpr std::string_view kCacheName = "pages";

// The keys in kCacheDatabase.
inline std::string EntryKey(std::string_view key) {
  return CacheKeyOf(kCacheName, CacheScope::kEntry, key);
}
inline std::string ClaimKey(std::string_view key) {
  return CacheKeyOf(kCacheName, CacheScope::kClaim, key);
}
inline std::string TagKey(std::string_view tag) {
  return CacheKeyOf(kCacheName, CacheScope::kTag, tag);
}
inline std::string ClearKey() { return CacheKeyOf(kCacheName, CacheScope::kCache); }

// Returns enough keys or tags of another cache to fill the bucket that has the mark of `key`.
inline const std::vector<std::string>& NeighboursOf(const std::string& key) {
  thread_local std::map<std::string, std::vector<std::string>> known;
  std::vector<std::string>& neighbours = known[key];
  const MarkId mark = MarkId::Of(key);
  for (int i = 0; neighbours.size() < (mark.scope == CacheScope::kEntry ? 4u : 16u); ++i) {
    const std::string other = CacheKeyOf("neighbours", mark.scope, std::to_string(i));
    if (std::string_view(BucketKey(MarkId::Of(other))) == BucketKey(mark))
      neighbours.push_back(other);
  }
  return neighbours;
}

struct CacheWrite {
  // `keys` are in kCacheDatabase. The other functions take the application's key.
  static CacheWrite Invalidate(const std::vector<std::string>& keys) {
    CacheWrite write{"cache.invalidate", keys[0]};
    for (size_t i = 1; i < keys.size(); ++i) write.AddKey(keys[i]);
    return write;
  }
  static CacheWrite Invalidate(const std::vector<std::string>& keys, const IntentChange& change) {
    CacheWrite write = Invalidate(keys);
    write.value = change.Encode();
    return write;
  }
  static CacheWrite Guard(const std::vector<std::string>& keys, const Intent& intent) {
    CacheWrite write = Invalidate(keys, {intent});
    write.rule = "cache.guard";
    return write;
  }
  // Clears the other caches, too.
  static CacheWrite ClearAll() {
    static const auto keys = KeysOfAllCaches();
    return Invalidate({keys.begin(), keys.end()});
  }
  static CacheWrite Set(std::string_view key, CacheEntry entry) {
    entry.load_index = kOwnIndex;
    return {"cache.set", EntryKey(key), TupleOf(entry.cell_expiry().ms), entry.Encode()};
  }
  static CacheWrite Fill(std::string_view key, const CacheEntry& entry, bool ends_claim = false) {
    CacheWrite write{"cache.fill", EntryKey(key), TupleOf(entry.cell_expiry().ms), entry.Encode()};
    if (ends_claim) write.AddKey(ClaimKey(key));
    return write;
  }
  static CacheWrite Update(std::string_view key, CacheUpdateKind kind, int64_t number = 0,
                           const std::string& value = "") {
    CacheWrite write{"cache.update", EntryKey(key), TupleOf(static_cast<int64_t>(kind), number),
                     value};
    write.AddKey(ClearKey());
    return write;
  }
  static CacheWrite Claim(std::string_view key, uint64_t owner, uint64_t seen, int64_t length_ms,
                          bool renews = false) {
    CacheWrite write{"cache.claim", ClaimKey(key), TupleOf(owner, seen, length_ms, renews)};
    write.AddKey(EntryKey(key));
    return write;
  }

  void AddKey(std::string_view name, int database = kCacheDatabase) {
    more_keys += TupleOf(name, database);
  }
  // It refers to this write's bytes.
  internal::Command command() const {
    return {.rule = rule,
            .key = {key, {kCacheDatabase}},
            .more_keys = more_keys,
            .arguments = arguments,
            .value = value};
  }

  internal::RuleId rule = {};
  std::string key = {};
  std::string arguments = {};
  std::string value = {};
  std::string more_keys = {};
};

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_CACHE_CACHE_WRITES_H_
