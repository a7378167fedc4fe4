#include "vigil/recipes/table.h"

#include <map>
#include <set>

#include "vigil/internal/recipes/calls.h"

namespace vigil::internal {
namespace {

// Tracks the keys for which this process has a renewal of a sliding TTL in flight, to avoid
// duplicates. Until a renewal is applied, each read of its key finds the old expiry and would send
// another renewal.
class TtlRenewals {
 public:
  using Key = std::pair<int, std::string>;

  // Returns false if the key is being renewed already, or if the store has too many renewals.
  bool Begin(const void* store, const Key& key) {
    // Limits how many renewals can queue up ahead of other writes while a store has no master.
    constexpr size_t kInFlightMax = 4096;
    const MutexLock lock(mu_);
    std::set<Key>& keys = stores_[store];
    return keys.size() < kInFlightMax && keys.insert(key).second;
  }
  void End(const void* store, const Key& key) {
    const MutexLock lock(mu_);
    std::set<Key>& keys = stores_[store];
    keys.erase(key);
    if (keys.empty()) stores_.erase(store);
  }

 private:
  Mutex mu_;
  std::map<const void*, std::set<Key>> stores_ ABSL_GUARDED_BY(mu_);
};

// Returns the key's remaining TTL. For a node of a group (the only kind of store that has a name),
// ask the node, because tests can move its clock away from the system clock. For a client or a
// private store, compute the TTL from the system clock, because TimeToLive() would cost a client a
// round trip to the master.
absl::Duration TimeLeft(Store& store, std::string_view name, int database, absl::Time expires_at) {
  if (!recipes::HooksOf(store).name().empty())
    return store.TimeToLive(name, {database}).value_or(absl::ZeroDuration());
  return expires_at - absl::FromUnixMillis(SystemClock().Wall().ms);
}

bool IsRenewalDue(absl::Duration left, absl::Duration ttl) {
  return ttl != absl::InfiniteDuration() && left <= ttl - ttl / 10;
}

}  // namespace

std::string PrefixOnCacheNode(std::string_view prefix, int database) {
  return (kTablePrefix + std::to_string(database) + ":").append(prefix);
}

void RenewTtl(const StoreOrTransaction& target, std::string_view name, absl::Time expires_at,
              const TableOptions& options) {
  if (Transaction* const transaction = target.transaction) {
    if (IsRenewalDue(expires_at - transaction->now(), options.ttl))
      transaction->Expire(name, options.ttl, {.database = options.database}).IgnoreError();
    return;
  }
  Store& store = *target.store;
  if (!IsRenewalDue(TimeLeft(store, name, options.database, expires_at), options.ttl)) return;
  static auto* const renewals = new TtlRenewals;
  const TtlRenewals::Key key(options.database, name);
  if (!renewals->Begin(&store, key)) return;
  const auto done = [of = &store, key](const absl::StatusOr<Outcome>&) { renewals->End(of, key); };
  // If a renewal is lost, the next read sends another.
  const Ack ack = recipes::HooksOf(store).Resolve(Ack::kDefault, Ack::kMemory);
  // The master compares the expiries, because the key may have got a longer lifetime since the read.
  Request expire = ExpireRequest(name, options.ttl, absl::InfiniteFuture(),
                                 {.when = ExpireIf::kGreater,
                                  .ack = ack,
                                  .timeout = options.timeout,
                                  .database = options.database},
                                 recipes::HooksOf(store).default_timeout());
  const AsyncOperation begun =
      recipes::HooksOf(store).Execute(expire.command(), done, AckDelivery::kInline);
  if (!begun.accepted()) done(begun.status());
}

}  // namespace vigil::internal
