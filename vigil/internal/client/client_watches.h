// ClientWatches: the change streams of a client. The client keeps the position of each watch, and
// polls the master for the changes after it (watch/change_poll.h). After a failover, the client
// simply polls the new master.
//
//   Add ─┬─ without `initial` ───────────────▶ follows the log
//        └─ with `initial` ─▶ loads the keys ─▶      │
//                                   ▲                │ with `initial`: after a gap,
//                                   └────────────────┘ or a swap of databases
//
// One poll follows the log for all watches. Another poll loads the keys for one watch that has
// WatchOptions::initial, and does so again after a gap or a swap of databases. A client therefore
// has at most two polls in flight. The next poll begins when the callbacks have returned, so no
// changes pile up for a slow subscriber.
//
// Thread-safety: thread-safe.
// Lifetime: close the transport and stop the callbacks before they or this object are destroyed.
// Subscriptions may outlive all three.
#ifndef VIGIL_INTERNAL_CLIENT_CLIENT_WATCHES_H_
#define VIGIL_INTERNAL_CLIENT_CLIENT_WATCHES_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/base/random.h"
#include "engine/concurrency/mutex.h"
#include "vigil/change.h"
#include "vigil/internal/client/client_callbacks.h"
#include "vigil/internal/rpc/admin_transport.h"
#include "vigil/subscription.h"

namespace vigil {

class ClientWatches {
 public:
  using Callback = std::function<void(const ChangeBatch&)>;
  // The watches end after this many consecutive refused polls. A single refusal may only mean that
  // the node has restarted since it authenticated this client.
  static constexpr int kRefusalsMax = 10;

  ClientWatches(admin::AdminTransport& transport, ClientCallbacks& callbacks)
      : transport_(transport), callbacks_(callbacks) {}

  // Adds a watch. REQUIRES: a master has validated `options` and returned the position `start`.
  absl::StatusOr<Subscription> Add(const WatchOptions& options, const LogPosition& start,
                                   Callback callback);
  // Sets the master's address, which is empty if no master is known. Does not block.
  void SetMaster(const std::string& address);

 private:
  struct Watcher;
  using Watchers = std::vector<std::shared_ptr<Watcher>>;
  struct Poll {
    bool loads;
    uint64_t session = RandomFromSystem();
    uint64_t call = 0;      // Nonzero while a call is in flight or its answer is being delivered.
    bool outdated = false;  // True if a watch was added after the call began.
    // True if the call waits only briefly on the master, so that adding a watch need not cancel the
    // call.
    bool brief = false;
    int refusals = 0;  // The number of consecutive refusals. Used only on the callback thread.
  };

  void OnNewFollower() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void BeginPolls() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Begin(Poll& poll) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void OnAnswer(Poll& poll, const Watchers& asked, const absl::StatusOr<admin::Reply>& reply);
  // Moves `watcher` past `batch`. Returns true if the batch should be delivered to the application.
  bool Advance(const std::shared_ptr<Watcher>& watcher, const ChangeBatch& batch);

  admin::AdminTransport& transport_;
  ClientCallbacks& callbacks_;
  Mutex mu_;
  std::string master_ ABSL_GUARDED_BY(mu_);
  // The watchers that have waited longest for a batch come first.
  Watchers watchers_ ABSL_GUARDED_BY(mu_);
  Poll following_ ABSL_GUARDED_BY(mu_) = {.loads = false};
  Poll loading_ ABSL_GUARDED_BY(mu_) = {.loads = true};
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CLIENT_CLIENT_WATCHES_H_
