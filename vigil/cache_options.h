// The options of a Cache (cache.h) and of its entries, and CacheKey, which names what a transaction
// or a guard invalidates. All are plain values.
//
//   the load ends          ttl               ttl + stale_while_revalidate   ttl + stale_if_error
//        │────── fresh ─────│── served while one caller reloads ──│                  │
//                           │───────────── served while the loader fails ────────────│
//
// The two stale periods are those of RFC 5861.
#ifndef VIGIL_CACHE_OPTIONS_H_
#define VIGIL_CACHE_OPTIONS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "vigil/duration.h"
#include "vigil/items.h"
#include "vigil/operation.h"

#pragma GCC visibility push(default)
namespace vigil {

struct CacheOptions {
  // How long a value is fresh, from the end of its load or from its Set, by the wall clock.
  // Range: positive.
  Duration ttl = absl::Minutes(5);

  // Each time to live is shortened by a random fraction of at most `jitter`, so that entries which
  // were loaded together do not expire together. Range: 0 to 1.
  double jitter = 0;

  // For this long after the ttl, one caller in each process reloads the value, and the other
  // callers get the old value at once. An asynchronous Get does not wait for its own reload either.
  // A blocking Get does, and gets the old value only if the loader fails. Range: 0 or more.
  Duration stale_while_revalidate = absl::ZeroDuration();

  // For this long after the ttl, a caller gets the old value if the loader fails or the call times
  // out. After a failure the loader is not called for 100 ms. That pause doubles after each further
  // failure, up to 10 s. Range: 0 or more.
  Duration stale_if_error = absl::ZeroDuration();

  // How long a kNotFound of the loader is cached. It is never served stale. Range: 0 (not at all)
  // or more.
  Duration not_found_ttl = absl::ZeroDuration();

  // How long a call waits for the load of another caller, and a write for its Ack. A loader is
  // never interrupted. Get and GetMany can name another time-out for one call. Range: positive.
  std::optional<Duration> timeout = {};

  // A load that has run for this long counts as hung, and the next caller begins another one.
  // Range: positive.
  Duration abandon_load_after = absl::Minutes(1);

  // If true, a miss asks the master first, and waits if another process is loading the key. Use
  // this for expensive loaders. If the master does not answer within 250 ms, or within half of
  // `timeout`, the caller runs its own loader. If the loading process dies, another process loads the key after two seconds.
  bool once_per_group = false;

  // The Ack that Set and the invalidations wait for. The default combines the store's default_ack
  // with kQuorum, so that no failover brings an old value back. In a group that does not offer
  // quorum Acks (FailoverMode::kAvailable), the default is default_ack alone.
  //
  // The default and every quorum Ack also wait until every node that is in sync has applied
  // the write. A node that takes more than 250 ms is no longer in sync. Any other Ack waits only for
  // what it names.
  Ack ack = Ack::kDefault;

  // How long a node that is cut off, lags or has restarted may serve an invalidated value. A quorum
  // confirms each node's data about once a second. If the last confirmation is older than this, the
  // node serves only values that it has loaded itself within this time. So without a quorum, each
  // node reloads each key this often. Only stale_if_error can cover an older value. Range: 3 s or
  // more, or infinite for no bound.
  Duration max_staleness = absl::Seconds(10);

  // The version of the cached type. Change it in each release that changes what a value contains.
  // A Cache gets only values that a Cache of the same version has loaded or set. The invalidations,
  // and the removal of the old value by a Set, reach all versions. While two versions run, each
  // process may load a key once for itself, or more often if its copies exceed a sixteenth of
  // max_memory. Range: any. The numbers have no order.
  uint32_t version = 0;

  // How far the replicas from which the loaders read may lag behind the source's primary. The group
  // repeats each invalidation for this long, as for a guard (change_guard.h), so that a value from
  // a lagging replica does not stay. A Set is not repeated. The greatest value among a store's Caches
  // of one name counts. It has no effect while the master runs version 0.8. Range: 0 to 1 h.
  Duration source_lag = absl::ZeroDuration();
};

// The options of one entry, which a loader or a Set can provide. If they are out of range, a Set is
// kInvalidArgument, and a loaded value is returned but not cached (CacheStatus::uncacheable_loads).
struct CacheEntryOptions {
  static constexpr size_t kMaxTags = 64;

  // Overrides CacheOptions::ttl or not_found_ttl for this entry. Range: 0 (the entry is not cached)
  // or more.
  std::optional<Duration> ttl = {};
  // The tags by which InvalidateTag finds this entry. Each cache has its own tags. Range: up to
  // kMaxTags tags, each no longer than a key may be.
  Owned<std::vector<std::string>> tags = {};
};

// Names an entry, a tag or a whole cache, for a transaction or a guard that invalidates it.
class CacheKey {
 public:
  static CacheKey OfEntry(OneString cache, OneString key);
  static CacheKey OfTag(OneString cache, OneString tag);
  static CacheKey OfCache(OneString cache);

  // The result is valid as long as this object.
  operator KeyName() const { return {name_, {internal::kCacheDatabase}}; }

 private:
  explicit CacheKey(std::string name) : name_(std::move(name)) {}

  std::string name_;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_CACHE_OPTIONS_H_
