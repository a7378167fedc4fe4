// Load: one run of a loader for one key. All callers that miss the key share the load ("single
// flight"). MakeEntry() converts the loader's result into a cache entry.
//
// The code is pure: it uses no thread, lock or clock.
#ifndef VIGIL_INTERNAL_CACHE_LOAD_H_
#define VIGIL_INTERNAL_CACHE_LOAD_H_

#include <compare>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "engine/concurrency/clock.h"
#include "engine/record/cache_entry.h"
#include "replication/protocol/position.h"
#include "vigil/cache_options.h"
#include "vigil/internal/cache/named_cache.h"
#include "vigil/untyped_cache.h"

namespace vigil {

using SharedEntry = std::shared_ptr<const engine::CacheEntry>;

// The moment at which a load began, as a position in the group's log and as a sequence number of
// this process.
struct LoadStamp {
  LogEnd end;
  uint64_t sequence = 0;
};

// Each CacheOptions::version of a key has its own load and its own pending fill.
struct VersionedKey {
  friend auto operator<=>(const VersionedKey&, const VersionedKey&) = default;

  std::string_view key;  // The full key in kCacheDatabase.
  uint32_t version = 0;
};

// Tells the successive entries of one key apart.
struct EntryVersion {
  static EntryVersion Of(const engine::CacheEntry& entry) {
    return {entry.load_index, entry.fresh_until};
  }
  friend bool operator==(const EntryVersion&, const EntryVersion&) = default;

  uint64_t load_index = 0;
  WallTime fresh_until = {};
};

struct Load {
  VersionedKey name() const { return {key, version}; }

  NamedCache& cache;
  const std::string key;       // The full key in kCacheDatabase.
  const uint32_t version = 0;  // CacheOptions::version.
  const uint64_t owner = 0;    // The number of the call that runs the loader.
  const LoadStamp stamp;
  const MonoTime began_at;
  const MonoTime hung_at;      // From this time on, no caller joins the load.
  const WallTime stale_until;  // The expiry of the stale value, or zero if there is none.
  const EntryVersion stale_version = {};
  // True if only the lack of a confirmation has caused the load. Such a load takes no claim, and its
  // value is not sent to the master (rule 7 in README.md).
  const bool is_stopgap = false;
  // True if the value will replace an entry that the caller could not use, but that another release
  // of the application may still need (rule 9 in README.md).
  const bool is_contested = false;

  // The remaining fields are mutable state, protected by the same lock as CacheCore.
  //
  // If the load has asked the master for the exclusive right to load its key
  // (CacheOptions::once_per_group), the ID that identifies the load as the owner of that right.
  // Otherwise 0.
  uint64_t claim = 0;
  // The numbers of the waiting calls. A call occurs once for each time that it names the key.
  std::multiset<uint64_t> callers = {};
  // The thread that has called the loader, until the loader returns. A loader may yield its fiber,
  // so the loaders of one thread need not return in the reverse order of their calls.
  std::thread::id loader_thread = {};
  bool ended = false;
  // Set when the load finishes. An abandoned load has no result, and its callers read the key
  // again.
  std::optional<absl::StatusOr<SharedEntry>> result = {};
};

// These functions return kInvalidArgument with a message that names the invalid value.
absl::Status CheckCacheName(std::string_view name);
absl::Status CheckCacheOptions(const CacheOptions& options);
absl::Status CheckSourceLag(absl::Duration lag);
// A tag is invalid if its key in kCacheDatabase exceeds `max_key_bytes`, because InvalidateTag would
// refuse that tag.
absl::Status CheckEntryOptions(const NamedCache& cache, const CacheEntryOptions& options,
                               size_t max_key_bytes);

// Returns `now` + `period`, or CacheEntry::kNever on overflow.
WallTime After(WallTime now, absl::Duration period);

// Returns the time up to which a caller with these options may get an entry as a stale value.
WallTime StaleUntil(WallTime fresh_until, const CacheOptions& options);

// Returns the MarkId::hash of each tag.
std::vector<uint64_t> HashesOfTags(const NamedCache& cache, absl::Span<const std::string> tags);

// Returns the entry for a loaded value or a kNotFound result, with `load_index` unset. Returns any
// other error of the loader unchanged. An entry that must not be cached expires at `now`. `random`
// determines the TTL jitter, and must be uniform in [0, 1).
// REQUIRES: the entry's options are valid, or its ttl is zero.
absl::StatusOr<engine::CacheEntry> MakeEntry(const NamedCache& cache, const CacheOptions& options,
                                             internal::LoadedEntry loaded, WallTime now,
                                             double random);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_LOAD_H_
