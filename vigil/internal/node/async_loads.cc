#include "vigil/internal/node/async_loads.h"

#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"

namespace vigil {

struct AsyncLoads::Load {
  LoadRequest request;
  Async::Loader loader;
  MonoTime overdue_at;
  uint64_t ended_before;
  std::vector<uint64_t> calls = {};
  Name name = {};
  uint64_t lease = 0;
  Result result = absl::AbortedError(
      "the loader threw an exception, or dropped its callback; try again");
};

uint64_t AsyncLoads::Begin(LoadRequest request, Async::Loader loader,
                           Async::Done<std::string> done) {
  const uint64_t ended_before = ended_;
  const absl::Status valid =
      loader ? ports_.blocking.Validate(request)
             : absl::InvalidArgumentError("the loader is empty");
  std::optional<Result> result =
      valid.ok() ? Find(request) : std::optional<Result>(valid);
  if (!result) {
    const MonoTime deadline = ports_.clock.Mono() + request.options.timeout;
    const auto load = std::make_shared<Load>(
        Load{std::move(request), std::move(loader), deadline, ended_before});
    MutexLock lock(mu_);
    if (!stopped_) {
      calls_.emplace(++numbers_, Call{deadline, std::move(done)});
      load->calls = {numbers_};
      late_.Began();
      ports_.executor.Post([this, load] {
        Ask(load, load->request.Acquire(), &AsyncLoads::Join);
      });
      return numbers_;
    }
    result = absl::CancelledError("the node is being destroyed");
  }
  ports_.commands.acks()->AnswerWith(std::move(done), *std::move(result));
  return 0;
}

std::optional<AsyncLoads::Result> AsyncLoads::Find(
    const LoadRequest& request) const {
  auto entry = ports_.engine.Get(request.key, request.options.database);
  if (!entry) return std::nullopt;
  if (entry->type != engine::ValueType::kString)
    return engine::WrongTypeError();
  ports_.commands.recent_reads().Note({request.key, request.options.database});
  return std::move(entry->value);
}

void AsyncLoads::Ask(const LoadPtr& load, const Command& command, Step then) {
  if (!ports_.blocking.reaches_master())
    return (this->*then)(load, absl::UnavailableError("no master"));
  ports_.commands.Send(command, [this, load,
                                 then](absl::StatusOr<Outcome> answer) {
    ports_.executor.Post(std::bind_front(then, this, load, std::move(answer)));
  });
}

void AsyncLoads::Join(const LoadPtr& load,
                      const absl::StatusOr<Outcome>& answer) {
  const LoadRequest& request = load->request;
  load->lease = LoadRequest::Grant::Of(answer).lease;
  load->name = {request.options.database, request.key, load->lease};
  LoadPtr& running = loads_[load->name];
  if (running != nullptr && ports_.clock.Mono() < running->overdue_at)
    return running->calls.push_back(load->calls.front());
  running = load;
  if (request.options.once_per_group)
    return Ask(load, request.Claim(), &AsyncLoads::OnClaim);
  // Looking again in any case would count each miss twice.
  const bool alone = loads_.size() == 1 && ended_ == load->ended_before;
  Fetch(load, alone ? std::nullopt : Find(request));
}

void AsyncLoads::OnClaim(const LoadPtr& load,
                         const absl::StatusOr<Outcome>& answer) {
  const auto grant = LoadRequest::Grant::Of(answer);
  if (std::exchange(load->lease, grant.lease) != grant.lease ||
      grant.may_load) {
    std::optional<Result> found = Find(load->request);
    if (found || grant.may_load) return Fetch(load, std::move(found));
  }
  if (ports_.clock.Mono() >= load->overdue_at) {
    load->result = LoadRequest::TimedOut();
    return End(load, Outcome{});
  }
  ports_.executor.PostAfter(LoadRequest::kClaimInterval, [this, load] {
    Ask(load, load->request.Claim(), &AsyncLoads::OnClaim);
  });
}

void AsyncLoads::Fetch(const LoadPtr& load, std::optional<Result> found) {
  if (found) {
    load->result = *std::move(found);
    return Fill(load, /*stores=*/false);
  }
  // Runs when the loader's callback is called, or destroyed.
  auto resume = absl::MakeCleanup([this, self = shared_from_this(), load] {
    MutexLock lock(mu_);
    if (!stopped_)
      ports_.executor.Post([this, load] { Fill(load, load->result.ok()); });
  });
  auto loaded =
      [load, once = std::optional(std::move(resume))](Result result) mutable {
        if (once) load->result = std::move(result);
        once.reset();
      };
  ports_.executor.exceptions().Run("GetOrLoad", [&] {
    std::exchange(load->loader, nullptr)(std::move(loaded));
  });
}

void AsyncLoads::Fill(const LoadPtr& load, bool stores) {
  if (load->lease == 0) return End(load, Outcome{});
  Ask(load, load->request.Fill(load->lease, stores ? &*load->result : nullptr),
      &AsyncLoads::End);
}

void AsyncLoads::End(const LoadPtr& load,
                     const absl::StatusOr<Outcome>& filled) {
  if (filled.ok() && filled->previous) load->result = filled->previous->data;
  if (const auto it = loads_.find(load->name);
      it != loads_.end() && it->second == load)
    loads_.erase(it);
  ++ended_;
  for (const uint64_t call : load->calls) Finish(call, load->result);
}

// While a call is unanswered, its permit keeps the node from ending.
void AsyncLoads::Finish(uint64_t call, Result result) {
  MutexLock lock(mu_);
  if (auto ended = calls_.extract(call))
    ports_.commands.acks()->AnswerWith(std::move(ended.mapped().done),
                                       std::move(result));
}

bool AsyncLoads::FinishDue(MonoTime due, const absl::Status& why) {
  MutexLock lock(mu_);
  for (auto& [number, call] : calls_) {
    if (call.deadline <= due)
      ports_.commands.acks()->AnswerWith(std::move(call.done), why);
  }
  std::erase_if(calls_,
                [&](const auto& each) { return each.second.deadline <= due; });
  return !calls_.empty();
}

void AsyncLoads::Cancel(uint64_t call) {
  Finish(call, absl::CancelledError("the call was cancelled"));
}

void AsyncLoads::Stop() {
  {
    MutexLock lock(mu_);
    stopped_ = true;
  }
  FinishDue(MonoTime::InfiniteFuture(),
            absl::CancelledError("the node is being destroyed"));
}

}  // namespace vigil
