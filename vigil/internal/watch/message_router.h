// MessageRouter: implements Node::Subscribe. One change stream reads the messages for all
// subscribers, so a message costs one look-up of its channel, however many other channels have
// subscribers.
//
//   log ─▶ ChangeStream ─▶ channel ─▶ each subscriber that is older than the message
//
// The log is watched only while there are subscribers.
//
// Thread-safety: thread-safe. Callbacks run on the stream's executor, under no lock.
// Lifetime: `changes` must outlive the router. The objects that `facts` and `ask_now` use must live
// until the executor has stopped. Subscriptions may outlive the router and all these objects.
#ifndef VIGIL_INTERNAL_WATCH_MESSAGE_ROUTER_H_
#define VIGIL_INTERNAL_WATCH_MESSAGE_ROUTER_H_

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "engine/base/exception_barrier.h"
#include "engine/base/logger.h"
#include "vigil/internal/watch/change_stream.h"
#include "vigil/internal/watch/group_now.h"
#include "vigil/node.h"

namespace vigil {

// Returns the warning for a subscriber that has no callback for gaps.
std::string MissedMessagesWarning(std::string_view channel);

class MessageRouter {
 public:
  using Callback = std::function<void(std::string_view message)>;

  MessageRouter(ChangeStream& changes, ChangeStream::Facts facts, AskNow ask_now,
                ExceptionBarrier exceptions, Logger logger);

  // Without `now`, the call asks the master where the subscription begins, and waits for the answer.
  absl::StatusOr<Subscription> Subscribe(std::string_view channel, Callback callback,
                                         std::function<void()> on_gap = {}, Now now = {});

 private:
  struct Subscriber;
  struct State;

  ChangeStream& changes_;
  const AskNow ask_now_;
  const ExceptionBarrier exceptions_;
  const Logger logger_;
  const std::shared_ptr<State> state_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WATCH_MESSAGE_ROUTER_H_
