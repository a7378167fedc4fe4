#include "vigil/redis/session/blocking_command.h"

#include <algorithm>
#include <functional>
#include <new>
#include <utility>

#include "engine/concurrency/clock.h"
#include "vigil/internal/hooks.h"
#include "vigil/redis/dispatch/rights.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {

BlockingCommand::~BlockingCommand() {
  if (!has_waited()) return;
  service_.ready_clients().Exclusively([this] {
    place_.Cancel();
    if (woken_) service_.ready_clients().Remove(*this);
  });
}

absl::Time BlockingCommand::Wait(Context::Effects::Block block, std::optional<Proxy> proxy,
                                 absl::Time now) {
  if (!block.again.empty()) words_ = std::move(block.again);
  arguments_.assign(words_.begin(), words_.end());
  service_.ready_clients().Exclusively([&] {
    SetProxy(std::move(proxy));
    if (has_waited()) return;
    deadline_ = now + block.timeout;
    place_ = Hooks(node_).WakeOnChange(AwaitedKeys(), Queue(), [this] {
      if (woken_.exchange(true)) return;
      service_.ready_clients().Add(*this);
      // Wake this command's session, so that it processes the queue of ready clients. If the
      // application or replication changed the key, no other session may be running to do so.
      mailbox_.Post([](Session&) {});
    });
  });
  return *deadline_;
}

void BlockingCommand::SetProxy(std::optional<Proxy> proxy) {
  proxy_.reset();  // Proxy is not assignable.
  if (proxy) proxy_.emplace(*std::move(proxy));
}

void BlockingCommand::Delegate(std::optional<Proxy> proxy) {
  service_.ready_clients().Exclusively([&] { SetProxy(std::move(proxy)); });
}

std::optional<BlockingCommand::Served> BlockingCommand::Recall() {
  Delegate(std::nullopt);
  return std::move(served_);
}

bool BlockingCommand::Serve() {
  woken_ = false;
  if (served_) return false;
  try {
    if (RunByProxy() && !served_) return false;
  } catch (const std::bad_alloc&) {
    // Leave the command to its own session. The exception must not end the unrelated session that
    // is running on this thread.
  }
  if (served_) place_.Cancel();
  needs_session_ = true;
  mailbox_.Post([](Session&) {});
  return served_.has_value();
}

// Tries the command on behalf of its session. Returns false if only the session itself can run it.
bool BlockingCommand::RunByProxy() {
  if (!proxy_ || mailbox_.interrupted() || service_.draining() ||
      service_.clients().PausedUntil(command_.has(kWrite)) > SteadyNow() ||
      !service_.users().IsCurrent(proxy_->login) ||
      CheckRights(*proxy_->login.user, command_, arguments_))
    return false;
  // Leave a read under CLIENT TRACKING to its own session. If it ran here, an invalidation of the
  // key could reach the client before the reply.
  if (proxy_->job.context.tracker != 0 && command_.has(kReadOnly)) return false;
  if (!ShouldRetry(proxy_->mode.forward)) return true;
  OwnedRun job = proxy_->job;
  job.queue.Add(command_, arguments_);
  std::optional<RunResult> result = RunNow(job.context, job.MakePlan(), proxy_->mode,
                                           [&] { job.Run(CommandQueue::Values::kBorrowed); });
  if (!result) return false;
  if (!job.context.effects.block) served_.emplace(Served{std::move(job), *std::move(result)});
  return true;
}

bool BlockingCommand::TakeTurn(bool forwards) {
  return needs_session_.exchange(false) && ShouldRetry(forwards);
}

bool BlockingCommand::ShouldRetry(bool forwards) const {
  const bool demoted = command_.has(kWrite) && !forwards && node_.role().role != NodeRole::kMaster;
  // Run again if the node can no longer write (to report the error), or if an awaited key exists
  // with the right type. Always run XREADGROUP: as in Redis, it fails when its key is deleted or
  // changes its type.
  return demoted || reads_group() ||
         std::ranges::any_of(AwaitedKeys(), std::bind_front(&BlockingCommand::HasType, this));
}

void BlockingCommand::RewordError(Reply& reply, size_t begin) const {
  if (!has_waited() || !reply.Since(begin).starts_with("-READONLY")) return;
  reply.Truncate(begin);
  reply.Error(kDemotedError);
}

ValueType BlockingCommand::type() const {
  if (command_.category == "list") return ValueType::kList;
  return command_.category == "stream" ? ValueType::kStream : ValueType::kSortedSet;
}

std::vector<KeyName> BlockingCommand::AwaitedKeys() const {
  std::vector<KeyName> keys;
  command_.ForEachKey(arguments_,
                      [&](std::string_view key) { keys.emplace_back(key, KeyOptions{database_}); });
  // The command does not wait for its destination key.
  if (command_.name == "blmove" || command_.name == "brpoplpush") keys.pop_back();
  return keys;
}

std::string BlockingCommand::Queue() const {
  if (type() != ValueType::kStream) return type() == ValueType::kList ? "list" : "zset";
  std::string queue;
  for (size_t i = 1; i + 1 < words_.size() && !Is(words_[i], "streams"); ++i) {
    if (!Is(words_[i], "group")) continue;
    queue = "group " + words_[i + 1];
    i += 2;
  }
  return queue;
}

bool BlockingCommand::HasType(const KeyName& key) const {
  const auto info = node_.Inspect(key.name, {key.database});
  return info.ok() && info->type == type();
}

}  // namespace vigil::redis
