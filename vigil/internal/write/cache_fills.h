// A batch of fills: values that the caches of one node or client have loaded, on their way to the
// master. It is one command of the kind kCacheFills, and Writer applies it.
//
// It is always safe to drop a fill or to apply it twice, so the command has no dedup entry.
//
// Pure.
#ifndef VIGIL_INTERNAL_WRITE_CACHE_FILLS_H_
#define VIGIL_INTERNAL_WRITE_CACHE_FILLS_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>

#include "engine/record/cache_marks.h"
#include "replication/protocol/position.h"
#include "vigil/internal/write/command.h"

namespace vigil {

// The command's `value` is these, one after the other.
struct EncodedFill {
  static auto Members(auto& self) {
    return std::tie(self.key, self.entry, self.expires_at_ms, self.ends_claim, self.sent_at_ms);
  }

  std::string_view key;    // in kCacheDatabase
  std::string_view entry;  // an engine::CacheEntry
  int64_t expires_at_ms = 0;
  bool ends_claim = false;  // see CacheOptions::once_per_group
  int64_t sent_at_ms = 0;   // by the clock of the entry's times
};

// The outcome has one of these for each fill. It ends early if the master is under back-pressure.
// The numbers are sent.
enum class FillResult : uint8_t {
  kStored = 0,
  kOutdated = 1,  // by a record up to the receipt: an invalidation, or a later fill
  kRefused = 2,   // the load began in another epoch, or there is no room
};

// All loads of a batch began in the same epoch.
inline internal::Request FillsRequest(const LogEnd& began, std::string_view fills) {
  return internal::Request({.kind = Command::Kind::kCacheFills, .value = fills},
                           began.lineage.value, began.epoch.number, began.epoch.leader.value);
}

// The key of the claim on the entry `key`.
inline std::string ClaimKeyOf(std::string_view key) {
  const std::string_view name = engine::CacheNameIn(key);
  return engine::CacheKeyOf(name, engine::CacheScope::kClaim, key.substr(name.size()));
}

// The write that stores one fill. It refers to `fill`'s bytes.
inline internal::Request FillRequest(const EncodedFill& fill) {
  internal::Request request(
      {.rule = "cache.fill", .key = {fill.key, {engine::kCacheDatabase}}, .value = fill.entry},
      fill.expires_at_ms, fill.sent_at_ms);
  if (fill.ends_claim) request.AddKey({ClaimKeyOf(fill.key), {engine::kCacheDatabase}});
  return request;
}

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_CACHE_FILLS_H_
