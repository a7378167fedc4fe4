// ForwardTransport: the interface through which a node sends writes to its
// master. ForwardHandler: the master's side of it.
#ifndef VIGIL_INTERNAL_FORWARD_FORWARD_TRANSPORT_H_
#define VIGIL_INTERNAL_FORWARD_FORWARD_TRANSPORT_H_

#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "vigil/internal/forward/forward_message.h"

namespace vigil {

// Thread-safe. Lifetime: what `answered` uses must live until Close() has
// returned.
class ForwardTransport {
 public:
  using Answered = std::function<void(absl::StatusOr<ForwardReply>)>;
  virtual ~ForwardTransport() = default;

  // Does not block. Requests to one address arrive in the order of the calls
  // while the connection lives. When it breaks, the requests without an answer
  // get an error, in their order, whether they were applied or not. There is no
  // new connection to that address before they all have it. `answered` is
  // called exactly once, on any thread, under no lock, perhaps before this
  // returns. A request does not wait for a connection to be made: it gets a
  // NotSentError(), so that its sender always knows whether it may arrive.
  virtual void Call(const std::string& address, const ForwardRequest& request,
                    Answered answered) = 0;
  // Closes the connections to all other addresses.
  virtual void KeepOnly(const std::string& address) = 0;
  // Closes all connections. No callback runs after it has returned. Idempotent.
  virtual void Close() = 0;
};

class ForwardHandler {
 public:
  using Answer = std::function<void(ForwardReply)>;
  virtual ~ForwardHandler() = default;
  // Does not block. Calls `answer` exactly once, on any thread; `answer` does
  // not block, either.
  virtual void Serve(const ForwardRequest& request, Answer answer) = 0;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_FORWARD_TRANSPORT_H_
