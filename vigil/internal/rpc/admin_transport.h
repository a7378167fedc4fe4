// AdminTransport: the interface through which a client calls the admin service.
//
// Thread-safety: thread-safe.
// Lifetime: what `done` uses must live until Close() has returned.
#ifndef VIGIL_INTERNAL_RPC_ADMIN_TRANSPORT_H_
#define VIGIL_INTERNAL_RPC_ADMIN_TRANSPORT_H_

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/internal/rpc/admin_message.h"

namespace vigil::admin {

struct RpcResult {
  enum class Fate {
    kNotSent,
    kLost,      // the node may have got the request
    kAnswered,  // `reply` is the node's, even if it is an error
  };
  Fate fate;
  absl::StatusOr<Reply> reply;
  // Of a failure: the host has no endpoint yet, or one that has not been tried.
  bool tentative = false;

  // Of a failure: whether the same read may succeed later. kCancelled: the node is closing.
  bool MayPass() const {
    const absl::Status& error = reply.status();
    if (absl::IsUnauthenticated(error) || absl::IsUnimplemented(error)) return false;
    return fate != Fate::kAnswered || absl::IsCancelled(error) || absl::IsUnavailable(error);
  }
};

class AdminTransport {
 public:
  virtual ~AdminTransport() = default;

  // Does not block. `done` is called once, on another thread and under no lock, at
  // the latest a moment after `timeout`. Returns the number for Cancel(), or 0 after
  // Close(): then `done` is not called.
  virtual uint64_t Call(const std::string& address, Request request, absl::Duration timeout,
                        std::function<void(RpcResult)> done) = 0;
  virtual void Cancel(uint64_t call) = 0;
  // Closes the connection to `address` when its calls have ended.
  virtual void Disconnect(const std::string& address) = 0;
  // Cancels all calls, and waits for their `done`. Idempotent.
  virtual void Close() = 0;
};

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_ADMIN_TRANSPORT_H_
