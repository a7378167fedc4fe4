// GroupPoller: polls every node of a group (rpc/long_polls.h), and tells the
// client and its application what it learns. The shell of GroupView.
//
// Time: the machine's monotonic clock.
// Thread-safety: thread-safe. `on_route` is called under its lock.
// Lifetime: `transport`, `scheduler` and `callbacks` must outlive it. Before it is destroyed, call
// Stop() and close the transport.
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

  // kResourceExhausted: there is no thread.
  absl::Status Start() { return job_.Start(); }
  // Begins no more polls, and ends the waits below with kCancelled. Idempotent.
  void Stop();

  // Waits until a node has answered, or all addresses have failed.
  absl::Status AwaitAnswer(MonoTime deadline);
  // The address of `target`; waits for one if that is of any use.
  absl::StatusOr<std::string> AwaitAddress(const CallTarget& target, MonoTime deadline);
  bool HasFailed(const std::string& address) const;  // at its last poll
  Topology topology() const;
  uint64_t command_bytes_max() const;
  // See GroupView for these two.
  bool refuses_quorum_acks() const;
  bool lacks_quorum() const;

 private:
  struct Poll {
    admin::PollRequest request;
    bool under_way = false;
    MonoTime due;
    absl::Duration pause;  // before `due`
  };

  MonoTime BeginPolls();
  void OnAnswer(const std::string& address, admin::RpcResult result);

  admin::AdminTransport& transport_;
  ClientCallbacks& callbacks_;
  const OnRoute on_route_;
  mutable Mutex mu_;
  CondVar changed_;
  GroupView view_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, Poll> polls_ ABSL_GUARDED_BY(mu_);  // by address
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  // Last: it uses the rest.
  Scheduler::Job job_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CLIENT_GROUP_POLLER_H_
