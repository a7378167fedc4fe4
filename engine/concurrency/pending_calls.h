// PendingCalls tracks numbered calls that are waiting for an answer. A call is answered by
// whichever comes first: its result, its time-out, or Close().
//
// Thread-safety: thread-safe. No lock is held while a `done` callback runs or is destroyed.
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

  // Registers a call, and returns its number. If too many calls are waiting or Close() was called,
  // passes an error to `done` and returns 0.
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

  // Fails each call whose deadline is at or before `now` with the error `why`. Returns true if
  // other calls are still waiting.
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

  // Fails all pending and future calls with the error `why`. Idempotent.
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
