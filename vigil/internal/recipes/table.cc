#include "vigil/recipes/table.h"

#include <map>
#include <set>

#include "vigil/internal/recipes/calls.h"

namespace vigil::internal {
namespace {

// The renewals that are under way in this process. Reads are far quicker than writes, so without
// a bound they would crowd out all other writes of a replica.
class TtlRenewals {
 public:
  using Key = std::pair<int, std::string>;

  // False: the key is being renewed already, or the store gets no answers.
  bool Begin(const void* store, const Key& key) {
    constexpr size_t kUnderWayMax =
        128;  // half of a replica's slots for forwarding
    constexpr absl::Duration kPatience = absl::Milliseconds(100);
    const MutexLock lock(mu_);
    for (;;) {
      OfStore& of = stores_[store];
      if (of.keys.empty()) of.answered = SystemClock().Mono();
      if (of.keys.size() < kUnderWayMax) return of.keys.insert(key).second;
      const MonoTime until = of.answered + kPatience;
      if (of.keys.contains(key) || SystemClock().Mono() >= until) return false;
      ended_.WaitUntil(mu_, until);
    }
  }
  void End(const void* store, const Key& key, bool renewed) {
    const MutexLock lock(mu_);
    OfStore& of = stores_[store];
    if (renewed) of.answered = SystemClock().Mono();
    of.keys.erase(key);
    if (of.keys.empty()) stores_.erase(store);
    ended_.NotifyAll();
  }

 private:
  struct OfStore {
    std::set<Key> keys;
    MonoTime answered;
  };

  Mutex mu_;
  CondVar ended_;
  std::map<const void*, OfStore> stores_ ABSL_GUARDED_BY(mu_);
};

}  // namespace

void RenewTtl(Store& store, std::string_view name,
              const TableOptions& options) {
  static auto* const renewals = new TtlRenewals;
  const TtlRenewals::Key key(options.database, name);
  if (!renewals->Begin(&store, key)) return;
  const auto done = [of = &store, key](const absl::StatusOr<Outcome>& outcome) {
    renewals->End(of, key, outcome.ok());
  };
  Request expire =
      ExpireRequest(name, options.ttl, absl::InfiniteFuture(),
                    {.timeout = options.timeout, .database = options.database});
  const AsyncOperation begun = recipes::HooksOf(store).Execute(
      expire.command(), done, AckDelivery::kInline);
  if (!begun.accepted()) done(begun.status());
}

}  // namespace vigil::internal
