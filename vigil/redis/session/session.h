// A Session serves one client: it turns the bytes of requests into the bytes of replies. It does
// not use a socket. Instead, an EventLoop or a test fills input(), calls Run(), passes
// TakeAckRequest() to an AckBatch, and drains output().
//
// The session decides the order of events, and its parts do the work. Each part uses only the parts
// listed above it:
//
//   ClientConnection   holds the client's identity, buffers and limits, and closes the connection
//   AckWait            waits for the Ack of the writes whose replies are held back
//   Suspension         tracks a command that waits for its reply
//   Completion         applies effects and records statistics after a command has run
//   JobRunner          runs EXEC, and commands that go to a worker thread or to the master
//   Pipeline           parses commands, and executes them in batches
//   BlockedClient      retries a blocking command such as BLPOP
//
// Commands run in order. Replies to writes are held back until the writes are as durable as the
// client has asked for (their Ack). During that wait, or while a command waits, the client's later
// commands also wait. Other clients are not delayed.
//
// Thread-safety: one thread at a time. Other threads reach the session through its Mailbox.
#ifndef VIGIL_REDIS_SESSION_SESSION_H_
#define VIGIL_REDIS_SESSION_SESSION_H_

#include <functional>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "vigil/redis/session/ack_wait.h"
#include "vigil/redis/session/blocked_client.h"
#include "vigil/redis/session/client_connection.h"
#include "vigil/redis/session/completion.h"
#include "vigil/redis/session/job_runner.h"
#include "vigil/redis/session/pipeline.h"
#include "vigil/redis/session/suspension.h"

namespace vigil::redis {

class Session {
 public:
  // The session calls `wake` to request a call of Run(); see Mailbox::SetWake. If the client is
  // refused (max_clients, protected mode), output() holds the error, and the session is done once
  // the error is sent. `from` is the result of HandOff() in another service, or null for a new
  // client.
  Session(Service& service, Peer peer, std::function<void()> wake, absl::Time now,
          const Handoff* from = nullptr)
      : client_(service, std::move(peer), std::move(wake), now, from) {}
  // Closes the mailbox first, because destroying the members may post to it.
  ~Session() { mailbox().SetWake(nullptr); }
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // --- For the event loop.

  InputBuffer& input() { return client_.input(); }
  OutputBuffer& output() { return client_.output(); }
  // Processes the mailbox, and runs the commands that have arrived completely.
  void Run(absl::Time now);
  // Must be called after each Run(). Returns the write, if any, that must become durable before the
  // replies can be sent. The caller must wait for that, and then call EndAckWait() and Run().
  std::optional<OutputBuffer::Write> TakeAckRequest() { return ack_wait_.TakeRequest(); }
  void EndAckWait(const absl::Status& status) { ack_wait_.SetAnswer(status); }
  // Reports that the client will send no more. Run() still finishes the commands already received.
  void EndInput() { client_.EndInput(); }
  bool wants_input() const;
  // Returns true if the socket should be closed now.
  bool done() const { return client_.done(); }
  // Returns the time at which Run() must be called even if no event occurs.
  absl::Time deadline() const;
  // Returns true if Service::Drain was called with kHandOff, and the client can continue in another
  // service.
  bool CanHandOff() const { return !is_busy() && !suspension_.active() && client_.CanHandOff(); }
  // Returns the state from which another service can continue the session. Afterwards this object
  // may only be destroyed.
  // REQUIRES: CanHandOff().
  Handoff HandOff() { return client_.HandOff(); }

  // --- For commands.

  ClientConnection& client() { return client_; }
  // Returns the memory that the buffers for input, parsing and output have allocated.
  size_t buffer_bytes() const {
    return client_.input().capacity() + pipeline_.allocated_bytes() + client_.output().capacity();
  }
  Service& service() { return client_.service(); }
  SessionState& state() { return client_.state(); }
  Mailbox& mailbox() { return client_.mailbox(); }
  const RedisServerOptions& options() const { return client_.options(); }
  absl::Time now() const { return client_.now(); }

  // Returns true if the running command may defer its reply. Returns false within EXEC, where a
  // command such as WAIT must reply immediately.
  bool may_wait() const { return !jobs_.is_finishing(); }
  // Defers the reply of the running command. The command later supplies the reply by calling the
  // returned function. That call is safe on any thread, even after the session has ended. If
  // `deadline` or CLIENT UNBLOCK comes first, `on_timeout` writes the reply instead.
  // REQUIRES: may_wait().
  Suspension::Answer Defer(absl::Time deadline = absl::InfiniteFuture(),
                           WriteReply on_timeout = {}) {
    return suspension_.Defer(deadline, std::move(on_timeout));
  }
  // Like Defer(), but for work that ends within a bounded time. The client gets the reply even if
  // it has half-closed the connection.
  Suspension::Answer Delegate() { return suspension_.Delegate(); }
  // May be called after Defer(). Until the reply is written, each Run() calls `check`. `check`
  // returns the latest time at which it must be called again.
  void CheckWhileDeferred(std::function<absl::Time()> check) {
    suspension_.SetCheck(std::move(check));
  }
  // Calls `work` on a worker thread, where it may block for a bounded time. `work` returns the
  // function that writes the reply. `work` must own everything that it uses, except the service and
  // its node. Within EXEC, `work` runs immediately, and the reply is written to `reply`.
  void Offload(Reply& reply, std::function<WriteReply()> work) {
    if (may_wait()) {
      suspension_.Offload(reply, std::move(work));
    } else {
      work()(reply);
    }
  }
  // Ends a command that was deferred with an `on_timeout`. The reply is an error if `with_error` is
  // true, and is otherwise written by `on_timeout`.
  void Unblock(bool with_error) { Resume(blocked_.Unblock(with_error)); }

  // Runs the commands that were queued since MULTI.
  void Exec(Reply& reply) { jobs_.Exec(reply); }
  // Moves the pushed messages from the mailbox to the output. For example, the last messages of a
  // subscription must precede the reply to UNSUBSCRIBE.
  void FlushPushed();

 private:
  void TakeMail();
  void EndWaits();
  bool RunNextCommand();
  void Dispatch(Arguments arguments);
  void Reject(const RedisCommand* command, std::string_view error);
  void Resume(const WriteReply& write);
  void EndReply();
  void BeginWaits();

  bool MayPush() const;
  // Returns true if the session waits for an operation that ends within a bounded time.
  bool is_busy() const { return ack_wait_.active() || suspension_.is_on_worker(); }
  ClientConnection::Waits waits() const {
    return {.for_command = suspension_.active(), .for_ack = ack_wait_.active()};
  }

  ClientConnection client_;
  AckWait ack_wait_{client_.output()};
  Suspension suspension_{client_, [this](const WriteReply& write) { Resume(write); }};
  Completion completion_{client_};
  JobRunner jobs_{*this, client_, suspension_, completion_};
  Pipeline pipeline_{*this, client_, completion_, jobs_};
  BlockedClient blocked_{client_, suspension_, completion_, jobs_, pipeline_};
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_SESSION_H_
