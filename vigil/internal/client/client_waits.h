// ClientWaits: the TurnWaiter of a client. It asks the master's by long polls.
//
// Thread-safety: thread-safe. Lifetime: the transport must be closed before this ends, and
// outlive Stop(). Cancel() may be called even later.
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

  // `timeout`: how much longer than its wait a poll may take.
  ClientWaits(admin::AdminTransport& transport, absl::Duration timeout)
      : transport_(transport), timeout_(timeout) {}

  // These three are as those of TurnWaiter.
  uint64_t Begin(const CallStep& step, Done done);
  void Cancel(uint64_t number) override;
  void Stop();
  void SetMaster(const std::string& address);  // empty: none is known

 private:
  struct Wait {
    CallStep step;
    Done done;
    MonoTime due = {};
    uint64_t call = 0;  // under way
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
  // Held by each wait. Last: it uses the rest.
  Worker worker_{"vigil-wait", [this] { return Run(); }};
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CLIENT_CLIENT_WAITS_H_
