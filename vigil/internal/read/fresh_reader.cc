#include "vigil/internal/read/fresh_reader.h"

#include <deque>
#include <optional>
#include <utility>

#include "absl/cleanup/cleanup.h"

namespace vigil {
namespace {

absl::Status Closing() { return absl::CancelledError("this node is being destroyed"); }

absl::Status NoAnswer() { return absl::DeadlineExceededError("no answer came in time"); }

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
  const MonoTime deadline = clock_.Mono() + timeout;
  const uint64_t number = Add({.freshness = freshness,
                               .deadline = deadline,
                               .read = read,
                               .run = run,
                               .done = [&](auto point) { result = std::move(point); }});
  // If `read` throws, the remaining steps never run, so the read must be unregistered here.
  const absl::Cleanup forget = [&] {
    if (!result.has_value()) Forget(number);
  };
  MonoTime patience = deadline + DeadlineTimer::kGrace;
  while (!result.has_value()) {
    if (const auto step = steps->Next(patience)) {
      step();
      continue;
    }
    Cancel(number, NoAnswer());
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
  const uint64_t number = Add({.freshness = freshness,
                               .deadline = clock_.Mono() + timeout,
                               .read = std::move(guarded),
                               .run = [this](auto step) { executor_.Post(std::move(step)); },
                               .done = std::move(answer)});
  late_.Began();
  return number;
}

uint64_t FreshReader::Add(FreshRead::Request request) {
  uint64_t number = 0;
  std::shared_ptr<FreshRead> added;
  bool stopped = false;
  {
    MutexLock lock(mu_);
    number = ++numbers_;
    request.done = [this, number, done = std::move(request.done)](auto result) {
      done(std::move(result));
      Forget(number);
    };
    added = std::make_shared<FreshRead>(node_, std::move(request));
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
  Cancel(number, absl::CancelledError("the read was cancelled"));
}

void FreshReader::Cancel(uint64_t number, const absl::Status& why) {
  // Cancel while holding the lock. Stop() waits for every read in `reads_`, so the executor cannot
  // have been destroyed yet.
  MutexLock lock(mu_);
  if (const auto it = reads_.find(number); it != reads_.end()) it->second->Cancel(why);
}

bool FreshReader::EndLate(MonoTime due) {
  MutexLock lock(mu_);
  for (const auto& [number, read] : reads_) {
    if (read->deadline() <= due) read->Cancel(NoAnswer());
  }
  return !reads_.empty();
}

void FreshReader::Forget(uint64_t number) {
  MutexLock lock(mu_);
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
