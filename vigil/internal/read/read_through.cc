#include "vigil/internal/read/read_through.h"

#include <thread>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "absl/time/clock.h"
#include "engine/base/reason.h"
#include "vigil/internal/tasks/one_shot.h"

namespace vigil {
namespace {

absl::Status NodeIsGone() {
  return absl::CancelledError("the node is being destroyed");
}

}  // namespace

// Each call that misses brings one.
struct ReadThrough::Load {
  bool blocks() const { return thread != std::thread::id(); }
  std::pair<int, std::string> name() const {
    return {request.options.database, request.key};
  }

  const LoadRequest request;
  Async::Loader loader;
  const uint64_t ended_before;  // ended_, before the miss
  // Has the next step run, after a pause. Without a pause it does not block.
  const std::function<void(absl::Duration, std::function<void()>)> post;
  const std::thread::id thread;  // of a caller that blocks
  MonoTime claims_until;

  // Changed under mu_. Only its own steps change the lease and the result.
  uint64_t lease = 0;  // 0: none, so the value is not stored
  MonoTime overdue_at;
  std::vector<uint64_t> calls;
  LoadPtr joined;  // instead of loading
  bool filling =
      false;  // it has its value, and its calls do not wait for the master
  std::shared_ptr<const Result> result;
};

ReadThrough::ReadThrough(Ports ports)
    : ports_(std::move(ports)),
      late_(ports_.executor, clock_, [this](MonoTime) {
        return calls_.Expire(clock_.Mono(), LoadRequest::TimedOut());
      }) {}

ReadThrough::Result ReadThrough::GetOrLoad(std::string_view key,
                                           const Loader& loader,
                                           const LoadOptions& options) {
  const uint64_t ended_before = ended_;
  if (auto result = WithoutLoad(key, loader != nullptr, options))
    return *std::move(result);

  const auto self = shared_from_this();  // the node may end meanwhile
  std::function<void()> next;
  const auto load = std::make_shared<Load>(
      Load{.request = {std::string(key), options},
           .loader = [&](Done loaded) { loaded(loader()); },
           .ended_before = ended_before,
           .post =
               [&](absl::Duration pause, std::function<void()> step) {
                 absl::SleepFor(pause);
                 next = std::move(step);
               },
           .thread = std::this_thread::get_id()});
  const auto answer = std::make_shared<OneShot<Result>>();
  const uint64_t call =
      Start(load, MonoTime::InfiniteFuture(),
            [answer](Result result) { answer->Set(std::move(result)); });
  {
    // The steps stop early if the loader throws, or the node ends.
    const absl::Cleanup end = [&] { End(load, Outcome{}); };
    while (next) std::exchange(next, nullptr)();
  }
  if (!answer->Await(Limit::In(options.timeout)))
    calls_.Answer(call, LoadRequest::TimedOut());
  // What its own loader has returned is good even if the call was cancelled before.
  if (load->result && !answer->Get().ok()) return *load->result;
  return std::move(answer->Get());
}

uint64_t ReadThrough::Begin(std::string_view key, Async::Loader loader,
                            const LoadOptions& options, Done done) {
  const uint64_t ended_before = ended_;
  if (auto result = WithoutLoad(key, loader != nullptr, options)) {
    done(*std::move(result));
    return 0;
  }
  Executor& executor = ports_.executor;
  auto guarded = [&executor, loader = std::move(loader)](Done loaded) mutable {
    executor.exceptions().Run("GetOrLoad", [&] { loader(std::move(loaded)); });
  };
  const uint64_t call =
      Start(std::make_shared<Load>(
                Load{.request = {std::string(key), options},
                     .loader = std::move(guarded),
                     .ended_before = ended_before,
                     .post = std::bind_front(&Executor::PostAfter, &executor)}),
            clock_.Mono() + options.timeout, std::move(done));
  late_.Began();
  return call;
}

std::optional<ReadThrough::Result> ReadThrough::WithoutLoad(
    std::string_view key, bool has_loader, const LoadOptions& options) const {
  if (auto found = Find(key, options.database)) return found;
  // Otherwise each call would run the loader, and nobody would learn why.
  absl::Status valid = ports_.engine.CheckDatabase(options.database);
  valid.Update(engine::CheckTtl(options.ttl));
  valid.Update(ports_.engine.limits().CheckKey(key));
  if (!valid.ok()) return valid;
  if (!has_loader) return absl::InvalidArgumentError("the loader is empty");
  return std::nullopt;
}

// Nullopt: a miss. So it is on a node that does not have the data of its group yet.
std::optional<ReadThrough::Result> ReadThrough::Find(std::string_view key,
                                                     int database) const {
  if (!ports_.engine.HasDatabase(database) ||
      ports_.engine.external_replica_phase() ==
          engine::ExternalReplicaPhase::kLoading)
    return std::nullopt;
  std::optional<engine::Entry> entry = ports_.engine.Get(key, database);
  if (!entry) return std::nullopt;
  if (entry->type != ValueType::kString) return engine::WrongTypeError();
  ports_.recent_reads.Note({key, {database}});
  return std::move(entry->value);
}

std::optional<ReadThrough::Result> ReadThrough::FindAgain(const Load& load) {
  std::optional<Result> found = NodeIsGone();
  gate_.Pass(
      [&] { found = Find(load.request.key, load.request.options.database); });
  return found;
}

uint64_t ReadThrough::Start(const LoadPtr& load, MonoTime deadline, Done done) {
  const uint64_t call = calls_.Add(
      [this, load, done = std::move(done)](absl::Status otherwise) mutable {
        done(ResultFor(*load, otherwise));
      },
      deadline);
  const MutexLock lock(mu_);
  if (call == 0 || stopped_) return call;
  load->calls = {call};
  load->post({}, [this, load] {
    Ask(load, load->request.Acquire(), &ReadThrough::Join);
  });
  return call;
}

void ReadThrough::Ask(const LoadPtr& load, internal::Request request,
                      Step then) {
  const Command& command = request.command();
  const auto answered = [this, load, then](Answer answer) {
    load->post({}, std::bind_front(then, this, load, std::move(answer)));
  };
  gate_.Pass([&] {
    if (!ports_.reaches_master())
      return answered(absl::UnavailableError("no master"));
    // Only a caller that blocks can wait for room in the log.
    if (load->blocks()) return answered(ports_.execute(command));
    ports_.send(command, answered);
  });
}

void ReadThrough::Join(const LoadPtr& load, const Answer& answer) {
  const LoadOptions& options = load->request.options;
  bool alone = false;
  bool shares_value = false;
  {
    const MutexLock lock(mu_);
    if (stopped_) return;
    load->lease = LoadRequest::Grant::Of(answer).lease;
    load->overdue_at = load->claims_until = clock_.Mono() + options.timeout;
    const LoadPtr other = LoadToJoin(*load);
    shares_value = other != nullptr && other->filling;
    if (shares_value) {
      load->result = other->result;
    } else if (other == nullptr) {
      alone = !loads_.contains(load->name()) && ended_ == load->ended_before;
      loads_.emplace(load->name(), load);
    } else if (other->blocks() && other->thread == load->thread) {
      load->result = std::make_shared<Result>(absl::FailedPreconditionError(
          "the loader of a key called GetOrLoad for the same key"));
      return;
    } else {
      load->joined = other;
      return other->calls.push_back(std::exchange(load->calls, {}).front());
    }
  }
  if (shares_value) return End(load, Outcome{});
  if (options.once_per_group) return Claim(load);
  // Another load may have stored the key since the miss. Looking again in any case
  // would count each miss twice.
  Fetch(load, alone ? std::nullopt : FindAgain(*load));
}

// One that this thread is running; or else the newest that is fit to be shared; or null.
ReadThrough::LoadPtr ReadThrough::LoadToJoin(const Load& load) const {
  LoadPtr newest;
  for (auto [it, end] = loads_.equal_range(load.name()); it != end; ++it) {
    const LoadPtr& other = it->second;
    if (other->filling && other->lease == load.lease) newest = other;
    if (other->filling || other->blocks() != load.blocks()) continue;
    if (load.blocks() && other->thread == load.thread) return other;
    if (other->lease == load.lease && clock_.Mono() < other->overdue_at)
      newest = other;
  }
  return newest;
}

void ReadThrough::Claim(const LoadPtr& load) {
  Ask(load, load->request.Claim(), &ReadThrough::OnClaim);
}

void ReadThrough::OnClaim(const LoadPtr& load, const Answer& answer) {
  const auto grant = LoadRequest::Grant::Of(answer);
  // While a lease lasts, nothing was stored.
  std::optional<Result> found;
  if (grant.may_load || grant.lease != load->lease) found = FindAgain(*load);
  {
    const MutexLock lock(mu_);
    load->lease = grant.lease;
  }
  if (found || grant.may_load) return Fetch(load, std::move(found));
  if (clock_.Mono() < load->claims_until) {
    return load->post(LoadRequest::kClaimInterval,
                      [this, load] { Claim(load); });
  }
  Publish(*load, LoadRequest::TimedOut());
  End(load, Outcome{});
}

void ReadThrough::Fetch(const LoadPtr& load, std::optional<Result> found) {
  if (found) {
    Publish(*load, *std::move(found));
    return Fill(load, /*stores=*/false);
  }
  // Runs when the loader's callback is called, or destroyed.
  auto resume = absl::MakeCleanup([this, self = shared_from_this(), load] {
    const MutexLock lock(mu_);
    const bool stores = load->result && load->result->ok();
    if (!stopped_) load->post({}, [this, load, stores] { Fill(load, stores); });
  });
  std::exchange(load->loader,
                nullptr)([this, load, once = std::optional(std::move(resume))](
                             Result result) mutable {
    if (once) Publish(*load, std::move(result));
    once.reset();
  });
}

void ReadThrough::Fill(const LoadPtr& load, bool stores) {
  if (load->lease == 0) return End(load, Outcome{});
  const std::string* const value = stores ? &load->result->value() : nullptr;
  internal::Request fill = load->request.Fill(load->lease, value);
  bool is_master = false;
  gate_.Pass([&] {
    is_master = ports_.is_master();
    if (!is_master && ports_.reaches_master())
      FillInBackground(load, fill.command());
  });
  is_master ? Ask(load, std::move(fill), &ReadThrough::End)
            : End(load, Outcome{});
}

void ReadThrough::FillInBackground(const LoadPtr& load, const Command& fill) {
  {
    const MutexLock lock(mu_);
    load->filling = load->result && load->result->ok();
  }
  ports_.send(fill, [this, self = shared_from_this(), load](const Answer&) {
    const MutexLock lock(mu_);
    Forget(load);
  });
}

// Idempotent.
void ReadThrough::End(const LoadPtr& load, const Answer& filled) {
  if (auto first =
          filled.ok() ? filled->As<SetResult>().previous : std::nullopt)
    Publish(*load, std::move(first->data));
  std::vector<uint64_t> calls;
  {
    const MutexLock lock(mu_);
    calls.swap(load->calls);
    if (!load->filling) Forget(load);
  }
  for (const uint64_t call : calls) {
    calls_.Answer(
        call,
        absl::AbortedError(
            load->blocks()
                ? "the loader of another thread threw an exception; try again"
                : "the loader threw an exception, or dropped its callback; try "
                  "again"));
  }
}

void ReadThrough::Forget(const LoadPtr& load) {
  for (auto [it, end] = loads_.equal_range(load->name()); it != end; ++it) {
    if (it->second != load) continue;
    loads_.erase(it);
    ++ended_;
    return;
  }
}

void ReadThrough::Publish(Load& load, Result result) {
  auto shared = std::make_shared<const Result>(std::move(result));
  const MutexLock lock(mu_);
  load.result = std::move(shared);
}

// If only the write of a value is late, the value is good.
ReadThrough::Result ReadThrough::ResultFor(Load& own,
                                           const absl::Status& otherwise) {
  std::shared_ptr<const Result> result;
  {
    const MutexLock lock(mu_);
    Load& load = own.joined ? *own.joined : own;
    result = load.result;
    if (!result && absl::IsDeadlineExceeded(otherwise))
      load.overdue_at = MonoTime{};
  }
  return result ? *result : otherwise;
}

void ReadThrough::Cancel(uint64_t call) {
  calls_.Answer(call, absl::CancelledError("the call was cancelled"));
}

void ReadThrough::Stop() {
  // First, because a load that sees stopped_ answers nobody.
  calls_.Close(NodeIsGone());
  {
    const MutexLock lock(mu_);
    stopped_ = true;
  }
  gate_.Close();
}

}  // namespace vigil
