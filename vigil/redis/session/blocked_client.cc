#include "vigil/redis/session/blocked_client.h"

#include <string>
#include <utility>

#include "vigil/redis/session/admission.h"

namespace vigil::redis {

void BlockedClient::Begin(const RedisCommand& command, Arguments arguments) {
  command_ = std::make_unique<BlockingCommand>(client_.service(), client_.mailbox(), command,
                                               arguments, client_.state().database);
  unblock_.reset();
}

bool BlockedClient::WaitOrEnd() {
  std::optional<Context::Effects::Block> request = completion_.TakeBack();
  if (!request) {
    Reply reply = client_.NewReply();
    std::exchange(command_, nullptr)->RewordError(reply, completion_.begin());
    return false;
  }
  const absl::Time deadline = command_->Wait(*std::move(request), NewProxy(), client_.now());
  suspension_.Defer(deadline, &Reply::NullArray);
  return true;
}

WriteReply BlockedClient::Retry() {
  Service& service = client_.service();
  service.ready_clients().Serve();
  if (unblock_) return Unblock(*unblock_);
  const absl::Time pause_end = service.clients().PausedUntil(command_->command().has(kWrite));
  const bool paused = pause_end > client_.now();
  suspension_.WakeAt(paused ? pause_end : absl::InfiniteFuture());
  client_.TakeChanges(/*of_users=*/true);
  if (command_->needs_session()) {
    if (WriteReply served = Recall()) return served;
    if (!paused && MayRun() && command_->TakeTurn(client_.options().forward_writes))
      return [this](Reply& reply) { RunAgain(reply); };
  }
  command_->Delegate(NewProxy());
  return {};
}

void BlockedClient::RunAgain(Reply& reply) {
  const RedisCommand& command = command_->command();
  const Arguments arguments = command_->arguments();
  const std::string error = RightsRefusal(client_, command, arguments);
  if (error.empty()) {
    pipeline_.ExecuteAgain(command, arguments);
  } else {
    reply.Error(error);
  }
}

WriteReply BlockedClient::Recall() {
  if (!is_waiting()) return {};
  std::optional<BlockingCommand::Served> recalled = command_->Recall();
  if (!recalled) return {};
  return [this, served = *std::move(recalled)](Reply& reply) mutable {
    jobs_.Finish(served.job, served.result, reply);
  };
}

WriteReply BlockedClient::Unblock(bool with_error) {
  if (WriteReply served = Recall()) return served;
  unblock_ = with_error;
  return suspension_.Interrupt(with_error);
}

// Returns true if the command may run again now. No element may be popped for a client that is
// disconnecting, or whose earlier replies are held back until their writes are durable.
bool BlockedClient::MayRun() const {
  return !client_.output().held() && client_.is_open() && !client_.is_leaving();
}

std::optional<BlockingCommand::Proxy> BlockedClient::NewProxy() const {
  if (!MayRun()) return std::nullopt;
  return BlockingCommand::Proxy{client_.NewJob(), client_.run_mode(), client_.state().login};
}

}  // namespace vigil::redis
