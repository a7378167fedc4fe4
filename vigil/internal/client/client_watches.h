// ClientWatches: the change streams of a client. It keeps their positions, and asks the
// master for what follows (watch/change_poll.h), so a failover is only another address.
//
//   Add ─┬───────────────────────────▶ follows: all in one long poll
//        └─ initial ─▶ loads: one at ─▶   │
//                      a time ◀───────────┘ with initial: a gap, or a swap
//
// So a client has two calls under way at most. The next poll begins when the callbacks have
// returned: a slow subscriber needs no memory.
//
// Thread-safety: thread-safe.
// Lifetime: close the transport and stop the callbacks before they or this object are
// destroyed. Subscriptions may outlive all three.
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
  // So many in a row end the watches. A single one may be of a node that has restarted
  // since it authenticated this client.
  static constexpr int kRefusalsMax = 10;

  ClientWatches(admin::AdminTransport& transport, ClientCallbacks& callbacks)
      : transport_(transport), callbacks_(callbacks) {}

  // REQUIRES: a master has accepted the options, and named this `start` for them.
  absl::StatusOr<Subscription> Add(const WatchOptions& options, const LogPosition& start,
                                   Callback callback);
  // Empty: none is known. Does not block.
  void SetMaster(const std::string& address);

 private:
  struct Watcher;
  using Watchers = std::vector<std::shared_ptr<Watcher>>;
  struct Poll {
    bool loads;
    uint64_t session = RandomFromSystem();
    uint64_t call = 0;      // 0: none is under way, or being delivered
    bool outdated = false;  // that call lacks a watch
    bool brief = false;     // that call ends soon by itself
    int refusals = 0;       // in a row; only the callback thread touches it
  };

  void OnNewFollower() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void BeginPolls() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Begin(Poll& poll) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void OnAnswer(Poll& poll, const Watchers& asked, const absl::StatusOr<admin::Reply>& reply);
  // Returns whether the batch is for the application.
  bool Advance(const std::shared_ptr<Watcher>& watcher, const ChangeBatch& batch);

  admin::AdminTransport& transport_;
  ClientCallbacks& callbacks_;
  Mutex mu_;
  std::string master_ ABSL_GUARDED_BY(mu_);
  // Those that have waited longest for a batch come first.
  Watchers watchers_ ABSL_GUARDED_BY(mu_);
  Poll following_ ABSL_GUARDED_BY(mu_) = {.loads = false};
  Poll loading_ ABSL_GUARDED_BY(mu_) = {.loads = true};
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CLIENT_CLIENT_WATCHES_H_
