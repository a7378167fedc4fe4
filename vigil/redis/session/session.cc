#include "vigil/redis/session/session.h"

#include <algorithm>
#include <string>

#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/resp/text.h"
#include "vigil/redis/session/admission.h"

namespace vigil::redis {

void Session::Run(absl::Time now) {
  client_.SetTime(now);
  if (mailbox().has_mail()) TakeMail();
  EndWaits();
  while (RunNextCommand()) {
  }
  pipeline_.EndTurn();
  // Under CLIENT TRACKING, flush the invalidations now, so that those caused by the client's own
  // writes are sent together with the replies.
  if (state().tracking && MayPush()) FlushPushed();
  BeginWaits();
  client_.EnforceLimits(pipeline_.memory_bytes(), waits());
  if (!client_.is_open()) blocked_.Abandon();
  client_.PublishInfo(suspension_.is_deferred() || blocked_.has_waited(), suspension_.is_paused());
}

void Session::TakeMail() {
  const Mailbox::Mail mail = mailbox().Take();
  if (mail.killed) client_.Close();
  for (const Mailbox::Task& task : mail.tasks) task(*this);
  if (MayPush()) FlushPushed();
  if (mail.overflowed) client_.OutputOverflowed();
}

// Returns true if pushed messages may be sent now. They wait while a command runs on a worker
// thread, or an invalidation could overtake the reply that carries the invalidated value.
bool Session::MayPush() const { return client_.is_open() && !suspension_.is_on_worker(); }

void Session::FlushPushed() {
  if (may_wait()) output().tail().append(mailbox().TakePushed());
}

// Ends the waits that are over. The wait for earlier writes to become durable is handled first,
// because a blocked command may not pop during that wait. The timeout is handled last, so that a
// blocked command whose turn has come does not time out.
void Session::EndWaits() {
  ack_wait_.TakeAnswer(now(), client_.input_ended());
  if (suspension_.is_paused()) suspension_.End();  // Dispatch() checks the pause again.
  if (blocked_.is_waiting()) Resume(blocked_.Retry());
  if (suspension_.has_timed_out()) Unblock(/*with_error=*/false);
}

bool Session::RunNextCommand() {
  service().ready_clients().Serve();
  // Pick up changed options and ACL users. Postpone the users while a command runs on a worker
  // thread, so that the command gets its reply even if it deletes its own user.
  client_.TakeChanges(/*of_users=*/!suspension_.is_on_worker());
  // Read the output limit before the command runs, and check against the same value afterwards. The
  // command may raise the limit, but a reply that was truncated at the old one must not be sent.
  const size_t max_output_bytes = client_.max_output_bytes();
  client_.CheckOutput(max_output_bytes);
  if (!client_.is_open() || ack_wait_.active() || suspension_.active() ||
      (output().held() && !output().CanHold(client_.AckFor(state().queue.flags()))) ||
      service().draining())
    return false;
  switch (pipeline_.Next()) {
    case Pipeline::Result::kIncomplete:
      return false;
    case Pipeline::Result::kError:
      Reject(nullptr, pipeline_.error());
      client_.CloseAfterReply();
      return false;
    case Pipeline::Result::kComplete:
      break;
  }
  if (!pipeline_.arguments().empty()) Dispatch(pipeline_.arguments());
  client_.NoteLogin();
  client_.CheckOutput(max_output_bytes);
  if (!suspension_.is_paused()) pipeline_.Consume();
  return true;
}

void Session::Dispatch(Arguments arguments) {
  Unresolved why;
  const RedisCommand* command = service().commands().Resolve(arguments, why);
  client_.NoteCommand(command);
  if (command == nullptr) {
    // Disconnect a client that speaks HTTP. A malicious web page can make a browser send Redis
    // commands in the body of a request.
    if (Is(arguments[0], "post") || Is(arguments[0], "host:"))
      return client_.Disconnect("it speaks HTTP, perhaps for a cross-protocol attack");
    return Reject(service().commands().Find(arguments[0]), why.error);
  }
  const std::string refusal = CommandRefusal(client_, *command, arguments);
  if (!refusal.empty()) return Reject(command, refusal);
  if (const auto until = PausedUntil(client_, *command, arguments))
    return suspension_.Pause(*until);
  // Sends the invalidations caused by earlier commands of this pipeline.
  if (state().tracking) FlushPushed();

  completion_.Begin();
  if (state().in_multi && !command->has(kNotQueued)) {
    state().queue.Add(*command, arguments);
    client_.NewReply().Status("QUEUED");
  } else {
    if (command->has(kBlocking) && command->is_data()) blocked_.Begin(*command, arguments);
    pipeline_.Execute(*command, arguments);
    // CLIENT REPLY OFF or SKIP discards the output written since Completion::Begin(). The
    // confirmations of SUBSCRIBE and UNSUBSCRIBE must be sent regardless, so call Begin() again to
    // exclude them.
    if (command->has(kPubSub) && command->has(kSubscribed)) completion_.Begin();
  }
  if (state().tracking && !state().in_multi && !command->name.starts_with("client|"))
    state().tracking->excepted = false;
  EndReply();
}

void Session::Reject(const RedisCommand* command, std::string_view error) {
  completion_.Begin();
  state().multi_failed = state().in_multi;
  if (command != nullptr) service().statistics().AddRejection(*command);
  if (command != nullptr && command->name == "exec") {
    state().EndMulti();
    client_.NewReply().Error(ExecAbortError(error));
  } else {
    client_.NewReply().Error(error);
  }
  completion_.End();
}

// Resumes the suspended command by calling `write`. Does nothing if `write` is empty.
void Session::Resume(const WriteReply& write) {
  if (!write) return;
  suspension_.End();
  client_.NoteActivity();
  completion_.Begin();
  Reply reply = client_.NewReply();
  write(reply);
  EndReply();
}

// Completes the current command, unless the command has suspended itself or now blocks.
void Session::EndReply() {
  if (!suspension_.active() && !blocked_.Blocks()) completion_.End();
}

void Session::BeginWaits() {
  const bool leaves = client_.is_leaving();
  // If the connection is ending, stop other threads from running its blocked command. If one of
  // them has already popped an element, write that reply now.
  if (leaves || !client_.is_open()) Resume(blocked_.Recall());
  suspension_.Check();
  ack_wait_.AskIfDue(now());
  // Close a connection whose input has ended or whose port is draining, unless it can move to
  // another service. Let work in flight finish first, since a half-closed client still reads
  // replies.
  if (leaves && !is_busy() && !CanHandOff()) client_.CloseAfterReply();
}

bool Session::wants_input() const {
  if (!client_.is_open() || client_.input_ended()) return false;
  // While waiting for a worker thread or for durability, stop reading once the buffer is full.
  // During a wait that may never end, such as BLPOP, keep reading in order to notice a disconnect.
  return !is_busy() || client_.input().bytes().size() < InputBuffer::kReadBytesMax;
}

absl::Time Session::deadline() const {
  return std::min({suspension_.deadline(), ack_wait_.deadline(), client_.deadline(waits())});
}

// Defined here because the code in dispatch/ cannot see the definition of Session.
bool Call::from_subscriber() const {
  return context_.session != nullptr && session().state().is_subscriber();
}

}  // namespace vigil::redis
