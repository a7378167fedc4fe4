// The encoding of cache fills. A *fill* stores a value that a cache has loaded from its source. A
// node or client sends a batch of fills to the master as one command of the kind kCacheFills, and
// Writer applies the command.
//
// It is always safe to drop a fill or to apply it twice, so the master does not check the command
// for duplicates.
//
// Pure.
#ifndef VIGIL_INTERNAL_WRITE_CACHE_FILLS_H_
#define VIGIL_INTERNAL_WRITE_CACHE_FILLS_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "engine/record/cache_marks.h"
#include "replication/protocol/position.h"
#include "vigil/internal/write/command.h"

namespace vigil {

// One fill. The `value` of a kCacheFills command is a sequence of encoded fills.
struct EncodedFill {
  static auto Members(auto& self) {
    return std::tie(self.key, self.entry, self.expires_at_ms, self.ends_claim, self.sent_at_ms);
  }

  std::string_view key;    // The key of the entry in kCacheDatabase.
  std::string_view entry;  // An encoded engine::CacheEntry.
  int64_t expires_at_ms = 0;
  // True if the fill releases the sender's claim to load this key (CacheOptions::once_per_group).
  bool ends_claim = false;
  int64_t sent_at_ms = 0;  // The send time, on the same clock as the times in `entry`.
};

// The result of one fill. The numeric values are part of the wire format.
enum class FillResult : uint8_t {
  kStored = 0,
  // An invalidation or a later fill, at or before the receipt's index, has superseded the value.
  kOutdated = 1,
  // The load began in another epoch, the value is oversized, or the master has no room for it.
  kRefused = 2,
};

// The outcome of a kCacheFills command. A command without fills only asks for `entry_bytes_max`.
struct FillsAnswer {
  static auto Members(auto& self) {
    return std::tuple(std::tie(self.results), internal::Added{20, self.entry_bytes_max});
  }
  bool IsOversized(size_t entry_bytes) const {
    return entry_bytes_max != 0 && entry_bytes > entry_bytes_max;
  }

  // One result for each fill. The list is cut short if the master is under back-pressure.
  std::vector<FillResult> results = {};
  uint64_t entry_bytes_max =
      0;  // The size of the largest entry that the master takes, or 0 for any.
};

// Returns FillsAnswer::entry_bytes_max for a master that sends its log to so many nodes. Heartbeats
// and invalidations wait behind all copies of a value. At 1 Gbit/s, these 16 MiB take about half of
// the time after which a replica is out of sync.
inline uint64_t FillBytesMax(uint64_t followers) {
  constexpr uint64_t kCopiesBytesMax = 16 << 20;
  return followers == 0 ? 0 : kCopiesBytesMax / followers;
}

// Returns the command for a batch of fills. All their loads must have begun in the epoch of
// `began`.
inline internal::Request FillsRequest(const LogEnd& began, std::string_view fills) {
  return internal::Request({.kind = Command::Kind::kCacheFills, .value = fills},
                           began.lineage.value, began.epoch.number, began.epoch.leader.value);
}

// Returns the key that records who has claimed the right to load the entry `key`.
inline std::string ClaimKeyOf(std::string_view key) {
  const std::string_view name = engine::CacheNameIn(key);
  return engine::CacheKeyOf(name, engine::CacheScope::kClaim, key.substr(name.size()));
}

// Returns the write that stores one fill. The result points into the bytes that `fill` refers to.
inline internal::Request FillRequest(const EncodedFill& fill) {
  internal::Request request(
      {.rule = "cache.fill", .key = {fill.key, {engine::kCacheDatabase}}, .value = fill.entry},
      fill.expires_at_ms, fill.sent_at_ms);
  if (fill.ends_claim) request.AddKey({ClaimKeyOf(fill.key), {engine::kCacheDatabase}});
  return request;
}

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_CACHE_FILLS_H_
