// AdminTransport: the interface through which a client calls the admin service.
//
// Thread-safety: thread-safe.
// Lifetime: what `done` uses must live until Close() has returned.
#ifndef VIGIL_INTERNAL_RPC_ADMIN_TRANSPORT_H_
#define VIGIL_INTERNAL_RPC_ADMIN_TRANSPORT_H_

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/internal/rpc/admin_message.h"

namespace vigil::admin {

struct RpcResult {
  enum class Fate {
    kNotSent,
    kLost,      // No answer came, but the node may have received the request.
    kAnswered,  // `reply` comes from the node, even if it is an error.
  };
  Fate fate;
  absl::StatusOr<Reply> reply;
  // True if a failure does not prove that the node is unreachable: its host name is not resolved
  // yet, or has another IP address that has not been tried.
  bool tentative = false;

  // Returns true if the failure is transient, so that the same read may succeed later. That
  // includes kCancelled, which means that the node is closing.
  bool IsTransient() const {
    const absl::Status& error = reply.status();
    if (absl::IsUnauthenticated(error) || absl::IsUnimplemented(error)) return false;
    return fate != Fate::kAnswered || absl::IsCancelled(error) || absl::IsUnavailable(error);
  }
};

class AdminTransport {
 public:
  virtual ~AdminTransport() = default;

  // Sends `request` without blocking, and returns a number for Cancel(). `done` is called once, on
  // another thread and with no lock held, at the latest shortly after `timeout`. After Close(),
  // returns 0 and does not call `done`.
  virtual uint64_t Call(const std::string& address, Request request, absl::Duration timeout,
                        std::function<void(RpcResult)> done) = 0;
  virtual void Cancel(uint64_t call) = 0;
  // Returns the IP addresses and ports for which the host name in `address` was last found to
  // stand, and looks the name up again in the background. Empty if `address` has no host name.
  virtual std::vector<std::string> List(const std::string& /*address*/) { return {}; }
  // Closes the connection to `address` when its calls have ended.
  virtual void Disconnect(const std::string& address) = 0;
  // Cancels all calls, and waits for their `done`. Idempotent.
  virtual void Close() = 0;
};

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_ADMIN_TRANSPORT_H_
