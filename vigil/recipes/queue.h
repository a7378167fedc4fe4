// Queue: jobs that workers on any nodes and clients share.
//
//   vigil::Queue queue(store, "thumbnails");
//   queue.Push("17.png");
//   queue.Work([](const vigil::Job& job) { return Resize(job.data); }, stop_token);
//
// A job stays in the store until it is done. If its worker says nothing for a lease, the job
// goes to the back of the queue. So a job runs at least once: make it safe to repeat.
// Jobs are neither evicted nor flushed (kProtectedDatabase). In a full store only Push fails.
// target.h says what all recipes share.
//
// Time: leases and delays go by the master's wall clock, and end up to a tenth of a second late.
// Errors: also those of all writes.
#ifndef VIGIL_RECIPES_QUEUE_H_
#define VIGIL_RECIPES_QUEUE_H_

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/duration.h"
#include "vigil/recipes/target.h"
#include "vigil/status.h"

namespace vigil::recipes {
struct QueueCommands;
}

#pragma GCC visibility push(default)
namespace vigil {

// Those of the worker that has popped a job count for that attempt.
struct QueueOptions {
  // How long a worker may keep a job without a word. Range: 1 ms to 24 hours.
  Duration lease = absl::Seconds(30);
  // A job that has failed so often becomes a dead letter. Range: positive.
  int max_attempts = 5;
  // Work() delays a job by half to all of `backoff` after its first failure, and by twice as much
  // after each further one, up to `max_backoff`. Range: finite, and not negative.
  Duration backoff = absl::Seconds(1);
  Duration max_backoff = absl::Minutes(10);
  // The default is kQuorum together with the store's default_ack. With less than kQuorum, a
  // failover can lose jobs.
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(5);  // of each write
  // When a handler of Work() has run for so long, its stop token is requested, and its lease is
  // no longer extended. So even if it never returns, the attempt fails within one more `lease`.
  // Range: positive.
  Duration time_limit = absl::InfiniteDuration();
};

struct PushOptions {
  // While a job with this id is ready or delayed, a push adds no other. A dead letter is replaced.
  // A running job is replaced when its attempt ends, in whatever way, so it runs once more: with
  // the data and options of the last such push, and with all its attempts. `delay` counts from
  // that end. Empty: a random id. Range: up to 256 bytes.
  Owned<std::string> id = {};
  // No worker gets the job before this has passed. Range: finite.
  Duration delay = {};
  // Of the ready jobs, those with the highest go first. Range: -100 to 100.
  int priority = 0;
};

struct RetryOptions {
  // The next attempt may begin after this. Range: finite.
  Duration delay = {};
  Owned<std::string> error = {};  // for Job::error
};

struct Job {
  std::string data;
  std::string id = {};
  int attempt = 1;
  std::string error = {};  // why the last attempt has failed: its first KiB
  uint64_t token = 0;      // names this attempt
};

class AsyncQueue;

class Queue {
 public:
  static constexpr size_t kMaxJobBytes = 256 << 10;
  using Job = vigil::Job;
  using Handler = std::function<absl::Status(const Job& job, std::stop_token stop)>;

  Queue(StoreOrTransaction target, std::string_view name, const QueueOptions& options = {});

  // --- Transactions and procedures. Declare key(), and call Push, PushMany, Done, Retry or Release on
  // In(transaction). They take effect with its other writes, or not at all, and never make it run
  // again, however busy the queue is. If one of them fails on the master, so does the whole
  // transaction: with kNotFound, if the attempt is over. A Push whose id waits already is no failure there.
  Queue In(Transaction& transaction) const;
  KeyName key() const;  // Lifetime: this queue's

  // kAlreadyExists: a job with this id waits. kInvalidArgument: `data` is larger than kMaxJobBytes.
  absl::Status Push(std::string_view data, const PushOptions& options = {}) const;
  // Pushes all jobs or none, in this order, as one batch (WriteCommands::Write). Each gets a
  // random id, so `options.id` must be empty.
  absl::Status PushMany(Items<std::string_view> jobs, const PushOptions& options = {}) const;

  // Runs `handler` on this thread for job after job, and extends the lease meanwhile. For more
  // workers, call it on more threads. If the handler returns OK, the job is done. If it returns an
  // error or throws, the job is retried after a back-off. It may end the attempt itself.
  //
  // `stop` is requested when the lease may be lost, after Cancel, at the `time_limit`, at `cancel`,
  // and when the store closes, which waits for the handler for up to five seconds. An error after
  // one of the last two releases the job. Returns kCancelled then; or an error of Pop that
  // waiting does not cure.
  absl::Status Work(const Handler& handler, const std::stop_token& cancel = {}) const;
  // For a handler that is never stopped.
  template <std::invocable<const Job&> Function>
  absl::Status Work(Function&& handler, const std::stop_token& cancel = {}) const {
    return Work(Handler([&](const Job& job, std::stop_token) { return handler(job); }), cancel);
  }

  // Begins an attempt at the first job. `wait` may be infinite, and outlasts a failover. While it
  // waits, it writes nothing. If its outcome is unknown, it releases the job if it can.
  // kNotFound: no job came in that time. kCancelled: `cancel` was requested, which ends the call
  // at once; or the store was closed.
  absl::StatusOr<Job> Pop(Duration wait = {}, const std::stop_token& cancel = {}) const;

  // These four are kNotFound, and change nothing, if the attempt is over: it was ended or
  // cancelled, or its lease ran out.

  // Removes the job, unless its id was pushed again during the attempt.
  absl::Status Done(const Job& job) const;
  // The attempt has failed: Retry(job, {.delay = 30s}), or for short Retry(job, 30s).
  absl::Status Retry(const Job& job, const RetryOptions& options = {}) const {
    return Retry(job, options.delay, options.error);
  }
  absl::Status Retry(const Job& job, Duration delay, std::string_view error = {}) const;
  // Makes the job ready again. This attempt does not count.
  absl::Status Release(const Job& job) const;
  // Begins the lease anew, for a job that takes long.
  absl::Status Extend(const Job& job) const;

  // Removes a job, in whatever state. It does not wait for a handler that is running: Work learns
  // of it at its next renewal, within a fifth of the lease. kNotFound: there is none with this id.
  absl::Status Cancel(std::string_view id) const;
  // Removes all jobs, also the running ones and the dead letters.
  absl::Status Clear() const;

  // The jobs that have failed too often, the oldest first. A read, as Store::Get.
  absl::StatusOr<std::vector<Job>> DeadLetters(size_t count = 100, size_t skip = 0) const;
  // Queues one dead letter again, or without an id all, with new attempts. Returns how many. It
  // takes a write for every few dozen, so after an error some may be left.
  absl::StatusOr<uint64_t> Redrive(std::string_view id = {}) const;
  // Likewise, but removes them all.
  absl::StatusOr<uint64_t> ClearDeadLetters() const;

  // Counts the jobs. A read, as Store::Get.
  absl::StatusOr<QueueStatus> status() const;
  AsyncQueue async() const;

 private:
  friend class AsyncQueue;

  StoreOrTransaction target_;
  std::shared_ptr<const recipes::QueueCommands> commands_;
};

// The calls of a queue for event loops.
class AsyncQueue {
 public:
  explicit AsyncQueue(Queue queue) : queue_(std::move(queue)) {}

  Deferred<Receipt> Push(std::string_view data, const PushOptions& options = {}) const;
  Deferred<Receipt> PushMany(Items<std::string_view> jobs, const PushOptions& options = {}) const;
  Deferred<Job> Pop(Duration wait = {}) const;
  Deferred<Receipt> Done(const Job& job) const;
  Deferred<Receipt> Retry(const Job& job, const RetryOptions& options = {}) const {
    return Retry(job, options.delay, options.error);
  }
  Deferred<Receipt> Retry(const Job& job, Duration delay, std::string_view error = {}) const;
  Deferred<Receipt> Release(const Job& job) const;
  Deferred<Receipt> Extend(const Job& job) const;

 private:
  Queue queue_;
};

inline AsyncQueue Queue::async() const { return AsyncQueue(*this); }

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_RECIPES_QUEUE_H_
