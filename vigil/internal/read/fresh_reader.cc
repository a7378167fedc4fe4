#include "vigil/internal/read/fresh_reader.h"

#include <deque>
#include <optional>
#include <utility>

#include "absl/cleanup/cleanup.h"

namespace vigil {
namespace {

absl::Status Closing() { return absl::CancelledError("this node is being destroyed"); }

// Returns the time at which a read gives up. A read with a time-out of zero still gets the replicator's
// immediate answer, which may be that this node is fresh enough.
MonoTime ExpiryOfRead(MonoTime now, absl::Duration timeout) {
  return now + (timeout > absl::ZeroDuration() ? timeout : DeadlineTimer::kGrace);
}

// The queue of steps of a blocking read. The caller's thread runs the steps.
class CallerStepQueue {
 public:
  void Add(std::function<void()> step) {
    MutexLock lock(mu_);
    steps_.push_back(std::move(step));
    changed_.NotifyOne();
  }
  // Waits for the next step. Returns an empty function if none comes in time.
  std::function<void()> Next(MonoTime deadline) {
    MutexLock lock(mu_);
    while (steps_.empty()) {
      if (!changed_.WaitUntil(mu_, deadline) && steps_.empty()) return nullptr;
    }
    std::function<void()> step = std::move(steps_.front());
    steps_.pop_front();
    return step;
  }

 private:
  Mutex mu_;
  CondVar changed_;
  std::deque<std::function<void()>> steps_ ABSL_GUARDED_BY(mu_);
};

}  // namespace

absl::StatusOr<ReadPoint> FreshReader::Read(const Freshness& freshness,
                                            const std::function<void()>& read,
                                            absl::Duration timeout) {
  const auto steps = std::make_shared<CallerStepQueue>();
  // A step may be posted after the caller has returned. The pointer is weak to avoid a reference
  // cycle, because each queued step owns the read.
  const auto run = [weak = std::weak_ptr(steps)](std::function<void()> step) {
    if (const auto waiting = weak.lock()) waiting->Add(std::move(step));
  };
  std::optional<absl::StatusOr<ReadPoint>> result;
  const MonoTime now = clock_.Mono(), expiry = ExpiryOfRead(now, timeout);
  const uint64_t number = Add({.freshness = freshness,
                               .deadline = now + timeout,
                               .read = read,
                               .run = run,
                               .done = [&](auto point) { result = std::move(point); }},
                              expiry);
  // If `read` throws, the remaining steps never run, so the read must be unregistered here.
  const absl::Cleanup forget = [&] {
    if (!result.has_value()) Forget(number, expiry);
  };
  MonoTime patience = expiry;
  while (!result.has_value()) {
    if (const auto step = steps->Next(patience)) {
      step();
      continue;
    }
    EndLate(expiry);
    patience = MonoTime::InfiniteFuture();
  }
  return *std::move(result);
}

uint64_t FreshReader::Begin(const Freshness& freshness, std::function<void()> read,
                            absl::Duration timeout, FreshRead::Done done) {
  const auto threw = std::make_shared<bool>(false);
  auto guarded = [this, threw, read = std::move(read)] {
    if (read && !executor_.exceptions().Run("Read", read)) *threw = true;
  };
  auto answer = [threw, done = std::move(done)](absl::StatusOr<ReadPoint> point) {
    if (*threw) point = absl::UnknownError("`read` threw an exception");
    done(std::move(point));
  };
  const MonoTime now = clock_.Mono(), expiry = ExpiryOfRead(now, timeout);
  const uint64_t number = Add({.freshness = freshness,
                               .deadline = now + timeout,
                               .read = std::move(guarded),
                               .run = [this](auto step) { executor_.Post(std::move(step)); },
                               .done = std::move(answer)},
                              expiry);
  late_.Began(expiry);
  return number;
}

uint64_t FreshReader::Add(FreshRead::Request request, MonoTime expiry) {
  uint64_t number = 0;
  std::shared_ptr<FreshRead> added;
  bool stopped = false;
  {
    MutexLock lock(mu_);
    number = ++numbers_;
    request.done = [this, number, expiry, done = std::move(request.done)](auto result) {
      done(std::move(result));
      Forget(number, expiry);
    };
    added = std::make_shared<FreshRead>(node_, std::move(request));
    expiries_.emplace(expiry, number);
    reads_.emplace(number, added);
    stopped = stopped_;
  }
  // After Stop(), cancel the read instead of calling `done` directly, so that `done` runs on its
  // usual thread.
  if (stopped) {
    added->Cancel(Closing());
  } else {
    added->Begin();
  }
  return number;
}

void FreshReader::Cancel(uint64_t number) {
  // Cancel while holding the lock. Stop() waits for every read in `reads_`, so the executor cannot
  // have been destroyed yet.
  MutexLock lock(mu_);
  if (const auto it = reads_.find(number); it != reads_.end())
    it->second->Cancel(absl::CancelledError("the read was cancelled"));
}

MonoTime FreshReader::EndLate(MonoTime now) {
  MutexLock lock(mu_);
  for (; !expiries_.empty(); expiries_.erase(expiries_.begin())) {
    const auto [expiry, number] = *expiries_.begin();
    if (expiry > now) return expiry;
    if (const auto it = reads_.find(number); it != reads_.end()) it->second->Expire();
  }
  return MonoTime::InfiniteFuture();
}

void FreshReader::Forget(uint64_t number, MonoTime expiry) {
  MutexLock lock(mu_);
  expiries_.erase({expiry, number});
  reads_.erase(number);
  ended_.NotifyAll();
}

void FreshReader::Stop() {
  MutexLock lock(mu_);
  stopped_ = true;
  for (const auto& [number, read] : reads_) read->Cancel(Closing());
  while (!reads_.empty()) ended_.Wait(mu_);
}

}  // namespace vigil
