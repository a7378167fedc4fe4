// ClientWaits: notifies a client's waiting call, such as a blocking pop, when another attempt is
// likely to succeed. It sends long polls to the master, which answers when there is something for
// the call to get (write/turn_waiter.h).
//
// Thread-safety: thread-safe.
// Lifetime: the transport must outlive Stop(), and must be closed before this object is destroyed.
// Cancel() may be called even after the transport is gone.
#ifndef VIGIL_INTERNAL_CLIENT_CLIENT_WAITS_H_
#define VIGIL_INTERNAL_CLIENT_CLIENT_WAITS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "engine/concurrency/mutex.h"
#include "engine/concurrency/worker.h"
#include "vigil/internal/rpc/admin_transport.h"
#include "vigil/internal/steps.h"

namespace vigil {

class ClientWaits final : public Cancellable {
 public:
  using Done = std::function<void(absl::StatusOr<bool>)>;

  // `timeout` is the time that a poll may take in addition to its wait on the master.
  ClientWaits(admin::AdminTransport& transport, absl::Duration timeout)
      : transport_(transport), timeout_(timeout) {}

  // Begin() starts a wait and returns its number. `done` receives true when the caller should try
  // again, false if step.until passes first, or an error. Cancel() ends one wait with kCancelled,
  // and Stop() ends all waits in the same way.
  uint64_t Begin(const CallStep& step, Done done);
  void Cancel(uint64_t number) override;
  void Stop();
  void SetMaster(const std::string& address);  // `address` is empty if no master is known.

 private:
  struct Wait {
    CallStep step;
    Done done;
    MonoTime due = {};
    uint64_t call = 0;  // The poll that is in flight, or 0.
    std::optional<absl::StatusOr<bool>> answer = {};
  };

  MonoTime Run();
  void Poll(uint64_t number, Wait& wait, MonoTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void OnAnswer(uint64_t number, bool was_long, const admin::RpcResult& result);

  admin::AdminTransport& transport_;
  const absl::Duration timeout_;
  Mutex mu_;
  std::map<uint64_t, Wait> waits_ ABSL_GUARDED_BY(mu_);
  std::string master_ ABSL_GUARDED_BY(mu_);
  uint64_t numbers_ ABSL_GUARDED_BY(mu_) = 0;
  int long_polls_ ABSL_GUARDED_BY(mu_) = 0;
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  // Each wait keeps this thread alive with Hold(). Declared last, because the thread uses the other
  // members.
  Worker worker_{"vigil-wait", [this] { return Run(); }};
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CLIENT_CLIENT_WAITS_H_
