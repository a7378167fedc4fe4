// Session: one client, from the bytes that it sends to the bytes that it gets. It
// knows no socket: an EventLoop, or a test, fills input(), calls Run(), hands
// TakeAckRequest() to an AckBatch, and empties output().
//
// The session decides the order of events. Its parts do the work, and each uses only those
// above it:
//
//   ClientConnection   who the client is, its buffers and limits, and its end
//   AckWait            the held replies wait for their Ack
//   Suspension         the present command waits for its reply
//   Completion         what follows once a command has run
//   JobRunner          EXEC, and commands that go to a worker or to the master
//   Pipeline           parses commands, and executes them in runs
//   BlockedClient      a command such as BLPOP, from run to run
//
// Commands run in order. While one waits, or a pipeline waits for its Ack, the client's later
// commands do, too; other clients' do not.
//
// Thread-safety: one thread at a time. Others reach it through its Mailbox.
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
  // `wake` asks for a call of Run(); see Mailbox::SetWake. A client that is not
  // admitted (max_clients, protected mode) has its error in output(), and is done.
  // `from`: what HandOff() has returned in another service.
  Session(Service& service, Peer peer, std::function<void()> wake, absl::Time now,
          const Handoff* from = nullptr)
      : client_(service, std::move(peer), std::move(wake), now, from) {}
  // The end of a part may bring mail.
  ~Session() { mailbox().SetWake(nullptr); }
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // --- For the event loop.

  InputBuffer& input() { return client_.input(); }
  OutputBuffer& output() { return client_.output(); }
  // Handles the mail, and runs the commands that are complete.
  void Run(absl::Time now);
  // After each Run(): the write for whose Ack the replies have begun to wait, if any.
  // Answer it by EndAckWait() and another Run().
  std::optional<OutputBuffer::Write> TakeAckRequest() { return ack_wait_.TakeRequest(); }
  void EndAckWait(const absl::Status& status) { ack_wait_.SetAnswer(status); }
  // The client will send no more. Run() then finishes what it has sent.
  void EndInput() { client_.EndInput(); }
  bool wants_input() const;
  // Whether the socket is to be closed now.
  bool done() const { return client_.done(); }
  // When Run() is due even if nothing happens.
  absl::Time deadline() const;
  // After Service::Drain with kHandOff: whether the client can go on in another service.
  bool CanHandOff() const { return !is_busy() && !suspension_.active() && client_.CanHandOff(); }
  // REQUIRES: CanHandOff(). Nothing but the destructor may follow.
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

  // False within EXEC, where a command such as WAIT answers at once.
  bool may_wait() const { return !jobs_.is_finishing(); }
  // The running command writes no reply now. It calls the result later, on any
  // thread, even after the session has ended. If it has not by `deadline`, or
  // CLIENT UNBLOCK comes first, `on_timeout` writes the reply instead.
  // REQUIRES: may_wait().
  Suspension::Answer Defer(absl::Time deadline = absl::InfiniteFuture(),
                           WriteReply on_timeout = {}) {
    return suspension_.Defer(deadline, std::move(on_timeout));
  }
  // As Defer(), for what ends within a bounded time. Even a client that has shut its side gets that reply.
  Suspension::Answer Delegate() { return suspension_.Delegate(); }
  // After Defer(), until the reply: each Run() calls `check`, which returns when a Run() is
  // due at the latest.
  void CheckWhileDeferred(std::function<absl::Time()> check) {
    suspension_.SetCheck(std::move(check));
  }
  // Calls `work`, which may wait for a bounded time, on another thread; what it
  // returns writes the reply. It must own what it uses, except the service and its
  // node. Within EXEC it runs at once, and writes to `reply`.
  void Offload(Reply& reply, std::function<WriteReply()> work) {
    if (may_wait()) {
      suspension_.Offload(reply, std::move(work));
    } else {
      work()(reply);
    }
  }
  // Ends a Defer() that has an `on_timeout`: by that, or by an error.
  void Unblock(bool with_error) { Resume(blocked_.Unblock(with_error)); }

  // EXEC: runs the queue.
  void Exec(Reply& reply) { jobs_.Exec(reply); }
  // Writes to the output what was pushed so far, such as the last messages of a
  // subscription, which must come before the reply that ends it.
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
  // Whether something is under way that ends within a bounded time.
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
