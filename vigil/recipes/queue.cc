#include "vigil/recipes/queue.h"

#include <algorithm>
#include <climits>

#include "absl/time/clock.h"
#include "engine/base/clock.h"
#include "vigil/recipes/checks.h"
#include "vigil/recipes/queue_keys.h"

namespace vigil {
namespace {

using recipes::InvalidOption;
using recipes::QueueKeys;

// They take some milliseconds together.
constexpr int kLossesMax = 3;

// Workers do the housekeeping, so a queue needs no thread.
absl::StatusOr<Queue::Job> TryPop(Store& store, const QueueKeys& keys) {
  for (;;) {
    bool moved = false;
    absl::Status error;
    const auto move = [&](absl::Status (QueueKeys::*step)() const) {
      int runs = 0;
      const absl::Status status = keys.Update(store, [&](const QueueKeys& t) {
        // In a busy queue this may go on losing. That must not hold up ready jobs.
        if (++runs > kLossesMax &&
            t.Count().value_or(Queue::Counts{}).ready > 0)
          return absl::NotFoundError("");
        return (t.*step)();
      });
      moved |= status.ok();
      if (!absl::IsNotFound(status)) error.Update(status);
    };
    if (keys.FindExpired().ok()) move(&QueueKeys::RequeueExpired);
    if (keys.FindDue().ok()) move(&QueueKeys::PromoteDue);
    // In spite of an error: a store that is full must still be drained.
    absl::StatusOr<Queue::Job> job = keys.Take();
    if (!absl::IsNotFound(job.status())) return job;
    if (!error.ok()) return error;
    if (!moved) return job;
  }
}

absl::Status CheckJobDelay(absl::Duration delay) {
  if (delay != absl::InfiniteDuration()) return absl::OkStatus();
  return InvalidOption("delay", "infinite", "a finite one");
}

}  // namespace

absl::StatusOr<Queue> Queue::Open(Store& store, std::string_view name,
                                  const QueueOptions& options) {
  if (options.lease < absl::Milliseconds(1) || options.lease > absl::Hours(24))
    return InvalidOption("lease", absl::FormatDuration(options.lease),
                         "1ms to 24h");
  if (options.attempts_max < 1)
    return InvalidOption("attempts_max", std::to_string(options.attempts_max),
                         "1 or more");
  // A pop must know which Ack it has to reach.
  if (options.ack.is_default)
    return InvalidOption("ack", "Ack::Default()", "any other");
  return Queue(store, name, options);
}

absl::Status Queue::Push(std::string_view data, Duration delay) const {
  if (absl::Status s = CheckJobDelay(delay); !s.ok()) return s;
  // Or a client could not move it in a transaction.
  if (data.size() > kJobBytesMax)
    return InvalidOption("the size of the job", std::to_string(data.size()),
                         "up to 256 KiB");
  const QueueKeys keys(*store_, name_, options_);
  if (delay <= absl::ZeroDuration()) return keys.Add(data, 1);
  return keys.Update(*store_,
                     [&](const QueueKeys& t) { return t.Add(data, 1, delay); });
}

absl::StatusOr<Queue::Job> Queue::Pop(Duration wait,
                                      const std::stop_token& cancel) const {
  const QueueKeys keys(*store_, name_, options_);
  const SystemClock clock;
  const MonoTime deadline = clock.Mono() + wait;
  // Nothing interrupts a blocking read.
  const absl::Duration slice = cancel.stop_possible()
                                   ? absl::Milliseconds(250)
                                   : absl::InfiniteDuration();
  while (!cancel.stop_requested()) {
    absl::StatusOr<Job> job = TryPop(*store_, keys);
    if (job.ok()) job->queue = name_;
    const absl::Duration left = deadline - clock.Mono();
    if (job.ok() || left <= absl::ZeroDuration()) return job;
    const absl::Status status = absl::IsNotFound(job.status())
                                    ? keys.Await(std::min(left, slice))
                                    : job.status();
    if (status.ok()) continue;
    // kNotFound: this replica does not have the consumer group yet.
    if (!recipes::IsTransient(status) && !absl::IsNotFound(status))
      return status;
    absl::SleepFor(std::min(recipes::kBackOff, left));
  }
  return absl::CancelledError("the wait for a job was cancelled");
}

// Ids are times, so another queue may well have a job with the same one.
absl::Status Queue::CheckOwns(const Job& job) const {
  if (job.queue == name_) return absl::OkStatus();
  return InvalidOption("the queue of the job", job.queue, name_.c_str());
}

absl::Status Queue::Done(const Job& job) const {
  if (absl::Status s = CheckOwns(job); !s.ok()) return s;
  return QueueKeys(*store_, name_, options_).Remove(job.id);
}

absl::Status Queue::Retry(const Job& job, Duration delay) const {
  if (absl::Status s = CheckJobDelay(delay); !s.ok()) return s;
  if (absl::Status s = CheckOwns(job); !s.ok()) return s;
  const QueueKeys keys(*store_, name_, options_);
  return keys.Update(*store_,
                     [&](const QueueKeys& t) { return t.Fail(job.id, delay); });
}

absl::Status Queue::Extend(const Job& job) const {
  if (absl::Status s = CheckOwns(job); !s.ok()) return s;
  return QueueKeys(*store_, name_, options_).Extend(job.id);
}

Queue Queue::DeadLetters() const {
  Queue dead(*store_, name_ + recipes::kDeadLettersSuffix, options_);
  dead.options_.attempts_max = INT_MAX;
  return dead;
}

absl::StatusOr<Queue::Counts> Queue::Count() const {
  return QueueKeys(*store_, name_, options_).Count();
}

}  // namespace vigil
