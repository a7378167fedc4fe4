// GroupPoller: polls every node of a group (rpc/long_polls.h), and reports the results to the
// client and the application. GroupView makes the decisions, and this class adds the locking and
// I/O.
//
// Time: the machine's monotonic clock.
// Thread-safety: thread-safe. `on_route` is called with the poller's lock held.
// Lifetime: `transport`, `scheduler` and `callbacks` must outlive the poller. Call Stop() and close
// the transport before destroying the poller.
#ifndef VIGIL_INTERNAL_CLIENT_GROUP_POLLER_H_
#define VIGIL_INTERNAL_CLIENT_GROUP_POLLER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/scheduler.h"
#include "vigil/client.h"
#include "vigil/internal/client/client_callbacks.h"
#include "vigil/internal/client/group_view.h"
#include "vigil/internal/rpc/admin_transport.h"

namespace vigil {

class GroupPoller {
 public:
  using OnRoute = std::function<void(std::optional<ForwardRoute>)>;

  GroupPoller(const ClientOptions& options, admin::AdminTransport& transport, Scheduler& scheduler,
              ClientCallbacks& callbacks, OnRoute on_route);

  // Starts polling. Returns kResourceExhausted if no thread can be started.
  absl::Status Start() { return job_.Start(); }
  // Stops polling, and makes the methods that wait return kCancelled. Idempotent.
  void Stop();

  // Waits until a node has answered that can name the others, or all addresses have been tried.
  absl::Status AwaitAnswer(MonoTime deadline);
  // Returns the address of `target`. If the target is not reachable but may become so, waits until
  // `deadline`.
  absl::StatusOr<std::string> AwaitAddress(const CallTarget& target, MonoTime deadline);
  absl::Status SleepUntil(MonoTime deadline);
  // Returns true if the last poll of `address` failed, or no poll of it has been answered yet.
  bool HasFailed(const std::string& address) const;
  Topology topology() const;
  uint64_t command_bytes_max() const;
  // These two methods call the GroupView methods of the same names.
  bool refuses_quorum_acks() const;
  bool lacks_quorum() const;

 private:
  struct Poll {
    admin::PollRequest request;
    bool in_flight = false;
    MonoTime due;
    absl::Duration pause;  // The current back-off, from which `due` was computed.
  };

  MonoTime BeginPolls();
  void OnAnswer(const std::string& address, admin::RpcResult result);

  admin::AdminTransport& transport_;
  ClientCallbacks& callbacks_;
  const OnRoute on_route_;
  mutable Mutex mu_;
  CondVar changed_;
  GroupView view_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, Poll> polls_ ABSL_GUARDED_BY(mu_);  // Keyed by address.
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  // Declared last, because the job uses the other members.
  Scheduler::Job job_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CLIENT_GROUP_POLLER_H_
