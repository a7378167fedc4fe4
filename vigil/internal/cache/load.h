// Load: one run of a loader for one key, which the callers that miss the key share ("single
// flight"). MakeEntry turns what the loader has returned into an entry.
//
// Pure.
#ifndef VIGIL_INTERNAL_CACHE_LOAD_H_
#define VIGIL_INTERNAL_CACHE_LOAD_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "engine/concurrency/clock.h"
#include "engine/record/cache_entry.h"
#include "replication/protocol/position.h"
#include "vigil/cache_options.h"
#include "vigil/internal/cache/named_cache.h"
#include "vigil/untyped_cache.h"

namespace vigil {

using SharedEntry = std::shared_ptr<const engine::CacheEntry>;

// When a load began: in the group's log, and among the events of this process.
struct LoadStamp {
  LogEnd end;
  uint64_t sequence = 0;
};

struct Load {
  NamedCache& cache;
  const std::string key;  // in kCacheDatabase
  const LoadStamp stamp;
  const MonoTime began_at;
  const MonoTime hung_at;      // from then on no caller joins it
  const WallTime stale_until;  // when the value that it replaces expires; zero: there is none

  // The rest belongs to CacheCore.
  uint64_t claim = 0;  // unless 0, the owner of its claim (CacheOptions::once_per_group)
  std::set<uint64_t> callers = {};
  bool ended = false;
  // Set when it ends, unless it was abandoned. Then its callers look for the key again.
  std::optional<absl::StatusOr<SharedEntry>> result = {};
};

// The errors are kInvalidArgument, and name what is out of range.
absl::Status CheckCacheName(std::string_view name);
absl::Status CheckCacheOptions(const CacheOptions& options);
absl::Status CheckEntryOptions(const CacheEntryOptions& options);

// Returns `now` + `period`, or CacheEntry::kNever.
WallTime After(WallTime now, absl::Duration period);

// Returns the time up to which a caller with these options may get `entry` as a stale value.
WallTime StaleUntil(const engine::CacheEntry& entry, const CacheOptions& options);

// Returns the entry for a value or a kNotFound, without its position; or else the error of the
// loader. An entry that is not to be cached expires `now`. `random` is uniform in [0, 1).
absl::StatusOr<engine::CacheEntry> MakeEntry(const NamedCache& cache, const CacheOptions& options,
                                             internal::LoadedEntry loaded, WallTime now,
                                             double random);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_LOAD_H_
