#include "vigil/redis/session/suspension.h"

#include <exception>

#include "vigil/redis/dispatch/call.h"

namespace vigil::redis {

Suspension::Answer Suspension::Begin(Wait wait) {
  wait_ = std::move(wait);
  return [this, mailbox = client_.shared_mailbox(), number = ++number_](WriteReply write) {
    // Capturing `this` is safe: a task runs only while the session that owns this object exists.
    mailbox->Post([this, number, reply = std::move(write)](Session&) {
      if (number_ == number) resume_(reply);
    });
  };
}

Suspension::Answer Suspension::Defer(absl::Time deadline, WriteReply on_timeout) {
  if (!on_timeout) deadline = absl::InfiniteFuture();
  return Begin({Kind::kDeferred, deadline, std::move(on_timeout)});
}

void Suspension::Offload(Reply& reply, std::function<WriteReply()> work) {
  const absl::Status started = client_.service().workers().TryPost(
      [run = std::move(work), answer = Delegate(), mailbox = client_.shared_mailbox()] {
        try {
          answer(run());
        } catch (const std::exception&) {  // Typically bad_alloc. Disconnect the client.
          mailbox->Kill();
        }
      });
  if (started.ok()) return;
  End();
  reply.Error(ErrorOf(started));
}

WriteReply Suspension::Interrupt(bool with_error) {
  if (!wait_.on_timeout || !with_error) return wait_.on_timeout;
  return [](Reply& reply) { reply.Error("UNBLOCKED client unblocked via CLIENT UNBLOCK"); };
}

}  // namespace vigil::redis
