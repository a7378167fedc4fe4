// PendingCalls: the calls that wait for an answer, by number. Their result, a time-out and
// the end of their owner race for each; the first of these answers it.
//
// Thread-safety: thread-safe. `done` is called, and destroyed, under no lock.
// Invariant: each call is answered exactly once, by Close() at the latest.
#ifndef VIGIL_ENGINE_CONCURRENCY_PENDING_CALLS_H_
#define VIGIL_ENGINE_CONCURRENCY_PENDING_CALLS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"

namespace vigil {

// `Result` is a Status or a StatusOr.
template <typename Result>
class PendingCalls {
 public:
  using Done = absl::AnyInvocable<void(Result)>;

  explicit PendingCalls(size_t calls_max = SIZE_MAX) : calls_max_(calls_max) {}

  // Returns the number of the call. Returns 0 if it has answered the call with an
  // error: too many are waiting, or Close() was called.
  uint64_t Add(Done done, MonoTime deadline = MonoTime::InfiniteFuture()) {
    absl::Status refusal;
    {
      const MutexLock lock(mu_);
      if (closed_.ok() && calls_.size() < calls_max_) {
        calls_.emplace(++numbers_, Call{std::move(done), deadline});
        return numbers_;
      }
      refusal = closed_;
    }
    refusal.Update(absl::ResourceExhaustedError("too many calls at once"));
    done(refusal);
    return 0;
  }

  // Does nothing if the call has been answered.
  void Answer(uint64_t number, Result result) {
    typename std::map<uint64_t, Call>::node_type call;
    {
      const MutexLock lock(mu_);
      call = calls_.extract(number);
    }
    if (call) call.mapped().done(std::move(result));
  }

  // Answers `why` to the calls that are due by `now`. Returns whether others still wait.
  bool Expire(MonoTime now, const absl::Status& why) {
    std::vector<uint64_t> due;
    bool others = false;
    {
      const MutexLock lock(mu_);
      for (const auto& [number, call] : calls_) {
        if (call.deadline <= now) due.push_back(number);
      }
      others = due.size() < calls_.size();
    }
    for (const uint64_t number : due) Answer(number, why);
    return others;
  }

  // Answers `why` to all calls, also to later ones. Idempotent.
  void Close(const absl::Status& why) {
    {
      const MutexLock lock(mu_);
      closed_ = why;
    }
    Expire(MonoTime::InfiniteFuture(), why);
  }

 private:
  struct Call {
    Done done;
    MonoTime deadline;
  };

  const size_t calls_max_;
  Mutex mu_;
  std::map<uint64_t, Call> calls_ ABSL_GUARDED_BY(mu_);
  uint64_t numbers_ ABSL_GUARDED_BY(mu_) = 0;
  absl::Status closed_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_PENDING_CALLS_H_
