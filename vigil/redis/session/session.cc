#include "vigil/redis/session/session.h"

#include <algorithm>
#include <exception>
#include <utility>

#include "vigil/internal/hooks.h"
#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/dispatch/forwarding.h"
#include "vigil/redis/resp/text.h"
#include "vigil/redis/session/ack_batch.h"
#include "vigil/redis/session/admission.h"

namespace vigil::redis {
namespace {

// A stranger gets no more than this of our memory by never reading.
constexpr size_t kUnauthenticatedOutputBytesMax = 64 << 10;

using IfMissed = OutputBuffer::IfMissed;

// Of IfMissed::kWaitOn, once the input has ended: the client may be gone.
constexpr absl::Duration kAckOvertime = absl::Minutes(10);
constexpr absl::Duration kAckRetryPause = absl::Milliseconds(100);

std::string ExecAbortError(std::string_view cause) {
  if (cause.starts_with("ERR ")) cause.remove_prefix(4);
  return Concat({"EXECABORT Transaction discarded because of: ", cause});
}

}  // namespace

Session::Session(Service& service, Peer peer, std::function<void()> wake,
                 absl::Time now)
    : service_(service),
      mailbox_(service.clients().Add(std::move(peer))),
      options_version_(service.options_version()),
      options_(service.options()),
      now_(now) {
  mailbox_->SetWake(std::move(wake));
  state_.login = service_.users().Anonymous();
  info_.connected_at = info_.active_at = now;
  PublishInfo();
  const std::string_view refusal = ConnectionRefusal(*this);
  closing_ = !refusal.empty();
  if (closing_) NewReply().Error(refusal);
  // One that is refused has no place that it could give to another.
  if (!closing_) service_.clients().AddStranger(*mailbox_);
  service_.statistics().Add(closing_ ? Counter::kRejectedConnections
                                     : Counter::kConnections);
}

Session::~Session() {
  mailbox_->SetWake(nullptr);
  if (forwarded_) forwarded_->Cancel();
  Reset();
  service_.clients().Remove(*mailbox_);
}

void Session::Reset() {
  for (const ChannelKind topic : {kChannel, kPattern, kShardChannel}) {
    for (const std::string& name : state_.subscriptions[topic])
      service_.channels().Unsubscribe(topic, name, *mailbox_);
  }
  if (state_.monitor) service_.clients().SetMonitor(*mailbox_, false);
  if (state_.tracking) service_.tracking().Stop(mailbox_->id());
  state_ = {};
  state_.login = service_.users().Anonymous();
}

void Session::Run(absl::Time now) {
  now_ = now;
  if (input_.bytes().size() != info_.input_bytes ||
      output_.size() < info_.output_bytes)
    info_.active_at = now;
  if (mailbox_->has_mail()) HandleMail();
  if (ack_answer_) OnAck(*std::exchange(ack_answer_, std::nullopt));
  if (wait_.kind == Wait::Kind::kPause) wait_ = {};
  if (blocking_ && wait_.kind == Wait::Kind::kDeferred) RetryBlocked();
  if (wait_.deadline <= now) Unblock(false);
  while (RunNextCommand()) {
  }
  parser_.EndRun();
  // A caching client must get the invalidation of its own write with the reply.
  if (state_.tracking && !closing_ && wait_.kind != Wait::Kind::kWorker)
    FlushPushed();
  const bool leaves = input_ended_ || service_.draining();
  if (leaves || closing_) RecallBlocked();
  if (wait_.check) wait_.check_at = wait_.check();
  if (output_.held() && (!awaiting_ack_ || ask_again_at_ <= now)) AwaitAck();

  // What is bounded in time is finished for a client that has only shut its side.
  if (leaves && !awaiting_ack_ && wait_.kind != Wait::Kind::kWorker)
    closing_ = true;
  if (input_.bytes().size() + parser_.memory_bytes() +
          state_.queue.memory_bytes() >
      options_->input_bytes_max) {
    if (!closed_) service_.statistics().Add(Counter::kInputLimitDisconnections);
    Disconnect("its input is over the limit (client-query-buffer-limit)");
  }
  const auto& soft_limit = state_.has_subscriber_limits()
                               ? options_->subscriber_output_soft_limit
                               : options_->output_soft_limit;
  if (output_.WatchSoftLimit(soft_limit, now) < now) OutputOverflowed();
  if (std::min(idle_deadline(), auth_deadline()) <= now) closed_ = true;
  if (closing_) blocking_.reset();  // or it would hold up its queue
  PublishInfo();
}

void Session::HandleMail() {
  const Mailbox::Mail mail = mailbox_->Take();
  closed_ |= mail.killed;
  for (const Mailbox::Task& task : mail.tasks) task(*this);
  // An invalidation must not overtake the reply with the value that it is about.
  if (!closing_ && wait_.kind != Wait::Kind::kWorker) FlushPushed();
  if (mail.overflowed) OutputOverflowed();
}

void Session::FlushPushed() {
  if (!in_exec_) output_.tail().append(mailbox_->TakePushed());
}

// Of the options, and of the users.
void Session::TakeChanges() {
  if (options_version_ != service_.options_version()) {
    options_version_ = service_.options_version();
    options_ = service_.options();
  }
  // A command that is under way gets its reply, also if it deletes its own user.
  if (service_.users().IsCurrent(state_.login) ||
      wait_.kind == Wait::Kind::kWorker || RenewLogin(*this))
    return;
  closing_ = true;
  closed_ |= state_.is_subscriber();  // it must not get what was pushed since
}

bool Session::RunNextCommand() {
  service_.ready_clients().Serve();
  TakeChanges();
  if (output_.size() > output_bytes_max()) OutputOverflowed();
  if (closed_ || closing_ || awaiting_ack_ || wait_.kind != Wait::Kind::kNone ||
      !output_.CanHold(ack()) || service_.draining())
    return false;
  if (!parser_.Next() && !ParseRun()) return false;
  // The limit by which the reply is cut, even if the command raises it.
  const size_t limit = output_bytes_max();
  if (!parser_.arguments().empty()) Dispatch(parser_.arguments());
  if (stranger_ && !needs_auth()) {
    stranger_ = false;
    service_.clients().RemoveStranger(*mailbox_);
  }
  if (output_.size() > limit) OutputOverflowed();
  if (wait_.kind != Wait::Kind::kPause) input_.Consume(parser_.consumed());
  return true;
}

bool Session::ParseRun() {
  // A stranger's limits may end with any command.
  const bool trusted = !needs_auth();
  const RequestParser::Result result =
      parser_.Parse(input_.bytes(), {options_->bulk_bytes_max, trusted},
                    trusted ? CommandRun::kCommandsMax : 1);
  if (result == RequestParser::Result::kError) {
    Reject(nullptr, parser_.error());
    closing_ = true;
  }
  if (result != RequestParser::Result::kComplete) return false;
  stopwatch_.Lap();
  return true;
}

void Session::Dispatch(Arguments arguments) {
  Unresolved why;
  const RedisCommand* command = service_.commands().Resolve(arguments, why);
  info_.last_command = command;
  if (command == nullptr) {
    // A web page can make a browser send commands in the body of a request.
    if (Is(arguments[0], "post") || Is(arguments[0], "host:"))
      return Disconnect("it speaks HTTP, perhaps for a cross-protocol attack");
    return Reject(service_.commands().Find(arguments[0]), why.error);
  }
  const std::string refusal = CommandRefusal(*this, *command, arguments);
  if (!refusal.empty()) return Reject(command, refusal);
  if (Paused(*command)) return;
  if (state_.tracking) FlushPushed();  // what its own pipeline has invalidated
  reply_begin_ = output_.tail().size();
  if (state_.in_multi && !command->has(kNotQueued)) {
    state_.queue.Add(*command, arguments);
    NewReply().Status("QUEUED");
  } else {
    if (command->has(kBlocking) && command->is_data())
      blocking_ = std::make_unique<BlockingCommand>(
          service_, *mailbox_, *command, arguments, state_.database);
    Execute(*command, arguments);
    // SUBSCRIBE and its kin answer with pushes, which CLIENT REPLY does not silence.
    if (command->has(kPubSub) && command->has(kSubscribed))
      reply_begin_ = output_.tail().size();
  }
  if (state_.tracking && !state_.in_multi &&
      !command->name.starts_with("client|"))
    state_.tracking->excepted = false;
  if (wait_.kind == Wait::Kind::kNone) EndReply(reply_begin_);
}

void Session::Reject(const RedisCommand* command, std::string_view error) {
  const size_t begin = output_.tail().size();
  state_.multi_failed = state_.in_multi;
  if (command != nullptr) service_.statistics().AddRejection(*command);
  if (command != nullptr && command->name == "exec") {
    state_.EndMulti();
    NewReply().Error(ExecAbortError(error));
  } else {
    NewReply().Error(error);
  }
  EndReply(begin);
}

bool Session::Paused(const RedisCommand& command) {
  uint32_t flags = command.flags;
  if (state_.in_multi && command.name == "exec") flags |= state_.queue.flags();
  const absl::Time until =
      service_.clients().PausedUntil((flags & (kWrite | kMayWrite)) != 0);
  if (until <= now_) return false;
  wait_ = {Wait::Kind::kPause, until};
  return true;
}

void Session::Execute(const RedisCommand& command, Arguments arguments) {
  if (command.is_data()) {
    run_.Begin(command, arguments, state_.database, service_);
    if (MayShareLocks())
      run_.Extend(parser_, state_.database, service_, user());
    return ExecuteRun();
  }
  Reply reply = NewReply();
  const size_t begin = reply.size();
  Context context = NewContext();
  context.session = this;
  Call(context, command, arguments, reply).Run();
  if (command.has(kPure)) state_.database = context.database;
  Record(command, arguments, state_.database, stopwatch_.Lap(),
         reply.Since(begin));
}

// Whether the next command needs nothing that Dispatch() does for each.
bool Session::MayShareLocks() const {
  return !parser_.Ahead(1).empty() && !blocking_ && !state_.tracking &&
         !service_.clients().monitored();
}

// Its last command, or the one at which it stops, is left for Dispatch() to end.
void Session::ExecuteRun() {
  Reply reply = NewReply();
  reply_begin_ = reply.size();
  Context context = NewContext();
  const RunMode mode = run_mode();
  // After an eviction, which the next command would need, too.
  bool is_repeated = false;
  // Blocked clients come before the present command, which has not run.
  bool yields = false;
  const std::optional<RunResult> result =
      RunNow(context, run_.plan(), mode, [&] {
        if (is_repeated) reply.Truncate(reply_begin_);
        while (!yields) {
          Call(context, run_.command(), run_.arguments(), reply).Run();
          if (is_repeated || !GoesOn(context, mode, reply)) break;
          yields = service_.ready_clients().any();
        }
        is_repeated = true;
      });
  const RedisCommand& command = run_.command();
  const Arguments arguments = run_.arguments();
  const bool failed = !result || !result->error.empty();
  if (failed) reply.Truncate(reply_begin_);
  // The keys of the other commands were locked, too, so they could not be evicted for it.
  if (yields ||
      (result && failed && !result->outcome_unknown && !run_.is_single())) {
    service_.ready_clients().Serve();
    run_.Begin(command, arguments, state_.database, service_);
    return ExecuteRun();
  }
  if (!result) {
    const std::shared_ptr<OwnedRun> job = NewJob({}, false);
    job->queue.Add(command, arguments);
    return StartWaiting(job, reply);
  }
  if (failed) reply.Error(result->error);
  Record(command, arguments, state_.database, stopwatch_.Lap(),
         reply.Since(reply_begin_));
  Commit(context, *result);
}

// Ends the present command of the run within its locks, if it can.
bool Session::GoesOn(const Context& context, const RunMode& mode,
                     Reply& reply) {
  const RedisCommand& command = run_.command();
  if (run_.is_last() || !run_.has_time() || !context.effects.empty() ||
      output_.size() > reply.bytes_max() ||
      service_.clients().PausedUntil(command.has(kWrite)) > now_)
    return false;
  const std::optional<CommitResult> applied = CommitAndContinue(*context.data);
  if (!applied) return false;
  if (command.has(kWrite)) {
    // That it has changed nothing must be confirmed, too, which only the usual commit does.
    if (applied->pending && !applied->changed) return false;
    NoteWrite(*applied, /*one_write=*/true, mode);
  }
  const int64_t nanoseconds = stopwatch_.Lap();
  Record(command, run_.arguments(), state_.database, nanoseconds,
         reply.Since(reply_begin_));
  EndReply(reply_begin_);
  reply_begin_ = reply.size();
  input_.Consume(parser_.consumed());
  parser_.Next();
  run_.Next(nanoseconds, parser_.arguments());
  info_.last_command = &run_.command();
  return true;
}

std::shared_ptr<OwnedRun> Session::NewJob(CommandQueue queue, bool is_exec) {
  return std::make_shared<OwnedRun>(OwnedRun{std::move(queue), NewContext(),
                                             is_exec, state_.protocol,
                                             output_bytes_max()});
}

void Session::Exec(Reply& reply) {
  RecheckQueue(*this);
  const std::shared_ptr<OwnedRun> job = NewJob(std::move(state_.queue), true);
  state_.EndMulti();
  // A CLIENT CACHING runs after the reads, so all of them are tracked.
  if (state_.tracking && state_.tracking->opt_in &&
      std::ranges::any_of(job->queue.entries(), [](const auto& entry) {
        return entry.command->name == "client|caching";
      }))
    job->context.tracker = mailbox_->id();
  const std::optional<RunResult> result =
      RunNow(job->context, job->MakePlan(), run_mode(),
             [&] { job->Run(CommandQueue::Values::kBorrowed); });
  result ? FinishJob(*job, *result, reply) : StartWaiting(job, reply);
}

void Session::StartWaiting(std::shared_ptr<OwnedRun> job, Reply& reply) {
  if (!options_->forward_writes ||
      service_.node()->role().role == NodeRole::kMaster)
    return RunOnWorker(job, reply);
  auto answered = [this, job, resume = Suspend({Wait::Kind::kWorker})](
                      absl::StatusOr<CallResult> called) {
    resume([this, job, answer = std::move(called)](Reply& later) {
      const std::optional<RunResult> result = TakeAnswer(*job, answer);
      result ? FinishJob(*job, *result, later) : RunOnWorker(job, later);
    });
  };
  forwarded_ =
      Forward(*job, ack(), options_->write_timeout, std::move(answered));
  if (!forwarded_) RunOnWorker(job, reply);
}

void Session::RunOnWorker(std::shared_ptr<OwnedRun> job, Reply& reply) {
  // The session is used only by what is returned, which runs only if it is there.
  Offload(reply,
          [this, job, wanted = ack(), timeout = options_->write_timeout] {
            const RunResult result =
                RunWaiting(job->context, job->MakePlan(), wanted, timeout,
                           [&] { job->Run(CommandQueue::Values::kBorrowed); });
            return [this, job, result](Reply& later) {
              FinishJob(*job, result, later);
            };
          });
}

void Session::FinishJob(OwnedRun& job, const RunResult& result, Reply& reply) {
  if (!result.error.empty()) {
    // EXECABORT would say that nothing was applied.
    return reply.Error(job.is_exec && !result.outcome_unknown
                           ? ExecAbortError(result.error)
                           : result.error);
  }
  Commit(job.context, result);
  if (job.queue.watched_key_changed()) return reply.NullArray();
  if (job.is_exec) reply.Array(job.queue.size());
  in_exec_ = true;
  job.context.session = this;
  job.queue.Finish(
      job.context, reply,
      [&](const RedisCommand& command, Arguments arguments, int database,
          int64_t nanoseconds, std::string_view written) {
        state_.database = database;
        Record(command, arguments, database, nanoseconds, written);
        if (job.is_exec && written.starts_with('-'))
          service_.statistics().AddError(written);
      });
  in_exec_ = false;
  if (job.is_exec && state_.tracking) state_.tracking->excepted = false;
}

void Session::NoteWrite(const CommitResult& applied, bool one_write,
                        const RunMode& mode) {
  if (applied.changed) state_.last_write = applied.receipt;
  if (applied.pending || (applied.changed && mode.manual_flush))
    unacknowledged_ = {applied.receipt, mode.ack,
                       !applied.popped ? IfMissed::kFail
                       : one_write     ? IfMissed::kSend
                                       : IfMissed::kWaitOn};
}

void Session::Commit(const Context& context, const RunResult& result) {
  const CommitResult& applied = result.applied;
  if (applied.changed || applied.pending)
    NoteWrite(applied, result.one_write, run_mode());
  const Context::Effects& effects = context.effects;
  if (blocking_) blocking_->request = effects.block;
  LogScriptDenials(*this, effects);
  if (effects.published) service_.channels().Published(applied.receipt);
  for (const auto& [channel, message] : effects.local_messages)
    service_.channels().PublishLocally(channel, message);
  if (!effects.monitor_lines.empty()) TellMonitors(effects.monitor_lines);
}

void Session::Record(const RedisCommand& command, Arguments arguments,
                     int database, int64_t nanoseconds,
                     std::string_view reply) {
  if (blocking_ && blocking_->has_waited())
    return;  // its first run has counted
  service_.statistics().AddCall(command, nanoseconds, reply.starts_with('-'));
  const Peer& peer = mailbox_->peer();
  if (const absl::Duration took = absl::Nanoseconds(nanoseconds);
      took >= options_->slow_log_threshold && !command.has(kSkipSlowLog)) {
    service_.statistics().slow_log().Add(
        {0, now_, took, Abridged(command, arguments), peer.address,
         state_.name},
        options_->slow_log_length);
  }
  if (service_.clients().monitored() && !command.has(kAdmin)) {
    const std::string source =
        peer.is_unix ? "unix:" + peer.address.substr(0, peer.address.rfind(':'))
                     : peer.address;
    TellMonitors(MonitorLine(database, source, command, arguments));
  }
}

void Session::TellMonitors(std::string_view lines) {
  service_.clients().TellMonitors(lines, options_->subscriber_output_bytes_max);
}

// After a run of a blocking command: takes its reply back if it has asked to wait.
bool Session::Blocks(size_t begin) {
  Reply reply = NewReply();
  if (!blocking_->request) {
    std::exchange(blocking_, nullptr)->RewordError(reply, begin);
    return false;
  }
  reply.Truncate(begin);
  unacknowledged_.reset();
  Defer(blocking_->Wait(NewProxy(), now_), &Reply::NullArray);
  return true;
}

void Session::RetryBlocked() {
  service_.ready_clients().Serve();
  if (blocking_->unblock) return Unblock(*blocking_->unblock);
  const RedisCommand& command = blocking_->command();
  const absl::Time pause_end =
      service_.clients().PausedUntil(command.has(kWrite));
  wait_.check_at = pause_end > now_ ? pause_end : absl::InfiniteFuture();
  TakeChanges();
  const bool has_news = blocking_->has_news();
  if (has_news && RecallBlocked()) return;
  if (!has_news || pause_end > now_ || !MayRunBlocked() ||
      !blocking_->TakeTurn(options_->forward_writes))
    return blocking_->Delegate(NewProxy());
  Resume([&](Reply& reply) {
    const Arguments arguments = blocking_->arguments();
    stopwatch_.Lap();
    const std::string error = RightsRefusal(*this, command, arguments);
    error.empty() ? Execute(command, arguments) : reply.Error(error);
  });
}

// Keeps other threads from running the blocked command. True: one has, and this was its reply.
bool Session::RecallBlocked() {
  if (!blocking_ || wait_.kind != Wait::Kind::kDeferred) return false;
  std::optional<BlockingCommand::Served> served = blocking_->Recall();
  if (!served) return false;
  Resume([&](Reply& reply) { FinishJob(served->job, served->result, reply); });
  return true;
}

// Nothing is popped for a client that is leaving.
bool Session::MayRunBlocked() const {
  return !output_.held() && !closed_ && !closing_ && !input_ended_ &&
         !service_.draining();
}

std::optional<BlockingCommand::Proxy> Session::NewProxy() {
  if (!MayRunBlocked()) return std::nullopt;
  return BlockingCommand::Proxy{std::move(*NewJob({}, false)), run_mode(),
                                state_.login};
}

void Session::EndReply(size_t begin) {
  if (blocking_ && Blocks(begin)) return;
  using Replies = SessionState::Replies;
  std::string& tail = output_.tail();
  if (tail.size() > begin && tail[begin] == '-')
    service_.statistics().AddError(std::string_view(tail).substr(begin));
  if (state_.replies != Replies::kOn) {
    tail.resize(begin);
    if (state_.replies == Replies::kSkip) state_.replies = Replies::kOn;
    if (state_.replies == Replies::kSkipNext) state_.replies = Replies::kSkip;
  }
  if (!unacknowledged_) return;
  output_.Hold(begin, *unacknowledged_);
  unacknowledged_.reset();
}

void Session::AwaitAck() {
  if (!std::exchange(awaiting_ack_, true)) awaited_since_ = now_;
  ask_again_at_ = absl::InfiniteFuture();
  ack_request_ = output_.last();
  awaited_ = output_.last().receipt;
}

void Session::OnAck(const absl::Status& status) {
  // A command that was under way may have added its reply.
  if (output_.last().receipt != awaited_) return AwaitAck();
  const bool undecided = absl::IsDeadlineExceeded(status) ||
                         absl::IsUnavailable(status) ||
                         absl::IsResourceExhausted(status);
  if (undecided && output_.last().if_missed == IfMissed::kWaitOn &&
      (!input_ended_ || now_ < awaited_since_ + kAckOvertime)) {
    ask_again_at_ = now_ + kAckRetryPause;
    return;
  }
  output_.Release(status.ok());
  awaiting_ack_ = false;
}

std::function<void(WriteReply)> Session::Suspend(Wait wait) {
  wait_ = std::move(wait);
  return [mailbox = mailbox_, number = ++waits_](WriteReply write) {
    mailbox->Post([number, reply = std::move(write)](Session& session) {
      if (session.waits_ == number) session.Resume(reply);
    });
  };
}

void Session::Resume(const WriteReply& write) {
  ++waits_;
  wait_ = {};
  info_.active_at = now_;
  Reply reply = NewReply();
  const size_t begin = reply.size();
  write(reply);
  if (wait_.kind == Wait::Kind::kNone) EndReply(begin);
}

std::function<void(WriteReply)> Session::Defer(absl::Time deadline,
                                               WriteReply on_timeout) {
  if (!on_timeout) deadline = absl::InfiniteFuture();
  return Suspend({Wait::Kind::kDeferred, deadline, std::move(on_timeout)});
}

void Session::Offload(Reply& reply, std::function<WriteReply()> work) {
  if (!may_wait()) return work()(reply);
  const absl::Status started = service_.workers().TryPost(
      [run = std::move(work), answer = Suspend({Wait::Kind::kWorker}),
       mailbox = mailbox_] {
        try {
          answer(run());
        } catch (const std::exception&) {  // no memory
          mailbox->Kill();
        }
      });
  if (started.ok()) return;
  wait_ = {};
  reply.Error(ErrorOf(started));
}

void Session::Unblock(bool with_error) {
  if (RecallBlocked()) return;
  if (blocking_) blocking_->unblock = with_error;
  if (!wait_.on_timeout) return;
  if (!with_error) return Resume(WriteReply(std::move(wait_.on_timeout)));
  Resume([](Reply& reply) {
    reply.Error("UNBLOCKED client unblocked via CLIENT UNBLOCK");
  });
}

void Session::OutputOverflowed() {
  if (!closed_) service_.statistics().Add(Counter::kOutputLimitDisconnections);
  Disconnect(
      "its unread replies are over the limit (client-output-buffer-limit)");
}

void Session::Disconnect(std::string_view why) {
  if (std::exchange(closed_, true)) return;
  service_.Log(LogSeverity::kWarning,
               Concat({"the Redis client ", mailbox_->peer().address,
                       " is disconnected: ", why}));
}

void Session::PublishInfo() {
  info_.name = state_.name;
  info_.user = user().name();
  info_.database = state_.database;
  info_.protocol = state_.protocol;
  info_.channels = state_.subscriptions[kChannel].size();
  info_.patterns = state_.subscriptions[kPattern].size();
  info_.shard_channels = state_.subscriptions[kShardChannel].size();
  info_.queued =
      state_.in_multi ? static_cast<int64_t>(state_.queue.size()) : -1;
  info_.input_bytes = input_.bytes().size();
  info_.output_bytes = output_.size();
  info_.blocked = wait_.kind == Wait::Kind::kDeferred ||
                  (blocking_ && blocking_->has_waited());
  info_.paused = wait_.kind == Wait::Kind::kPause;
  info_.monitor = state_.monitor;
  info_.no_evict = state_.no_evict;
  info_.no_touch = state_.no_touch;
  info_.watched = state_.queue.watched().size();
  mailbox_->SetInfo(info_);
}

Context Session::NewContext() {
  const bool tracked = state_.tracking && state_.tracking->tracks_reads();
  const bool no_loop = state_.tracking && state_.tracking->no_loop;
  return {service_,
          nullptr,
          state_.database,
          tracked ? mailbox_->id() : 0,
          user().allows_everything() ? nullptr : state_.login.user,
          no_loop ? mailbox_->id() : 0,
          state_.no_touch};
}

RunMode Session::run_mode() const {
  return {
      .ack = ack(),
      .forward = options_->forward_writes,
      .manual_flush = options_->append_only && OnlyPersists(service_, ack())};
}

Reply Session::NewReply() {
  return Reply(output_.tail(), state_.protocol, output_bytes_max());
}

size_t Session::output_bytes_max() const {
  if (needs_auth()) return kUnauthenticatedOutputBytesMax;
  const size_t limit = state_.has_subscriber_limits()
                           ? options_->subscriber_output_bytes_max
                           : options_->output_bytes_max;
  return limit == 0 ? SIZE_MAX : limit;
}

bool Session::wants_input() const {
  if (closed_ || closing_ || input_ended_) return false;
  // Back-pressure. A wait without a bound reads on, to notice that the client left.
  return !(awaiting_ack_ || wait_.kind == Wait::Kind::kWorker) ||
         input_.bytes().size() < InputBuffer::kReadBytesMax;
}

bool Session::done() const {
  return closed_ || (closing_ && output_.size() == 0);
}

absl::Time Session::idle_deadline() const {
  if (options_->idle_timeout == absl::ZeroDuration() ||
      state_.is_subscriber() || state_.monitor || awaiting_ack_ ||
      wait_.kind != Wait::Kind::kNone)
    return absl::InfiniteFuture();
  return info_.active_at + options_->idle_timeout;
}

absl::Time Session::auth_deadline() const {
  // CLIENT PAUSE holds back AUTH, too.
  if (!stranger_ || !needs_auth() || wait_.kind != Wait::Kind::kNone)
    return absl::InfiniteFuture();
  return info_.connected_at + options_->auth_timeout;
}

absl::Time Session::deadline() const {
  return std::min({wait_.deadline, wait_.check_at, ask_again_at_,
                   idle_deadline(), auth_deadline(), output_.soft_deadline()});
}

// Here, because dispatch/ does not know what a session holds.
bool Call::from_subscriber() const {
  return context_.session != nullptr && session().state().is_subscriber();
}

}  // namespace vigil::redis
