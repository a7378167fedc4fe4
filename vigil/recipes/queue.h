// Queue: a job queue shared by workers on any nodes and clients.
//
//   vigil::Queue queue(store, "thumbnails");
//   queue.Push("17.png");
//   queue.Work([](const vigil::Job& job) { return Resize(job.data); }, stop_token);
//
// A job stays in the store until it is done. If its worker's lease expires, the job goes to the
// back of the queue. So a job runs at least once, and must be safe to repeat. Jobs are neither
// evicted nor flushed (kProtectedDatabase). target.h describes what all recipes have in common.
//
// Memory: all queues together take at most half of Options::max_memory. Only Push fails for lack of
// memory, so workers can always finish their jobs. Push fails at 7/16 of max_memory. The rest of
// the half is for errors, and for pushes in a transaction that also ends an attempt. So a worker
// should push the jobs that follow its own in one transaction with Done.
//
// Time: leases and delays go by the master's wall clock, and end up to a tenth of a second late.
// Errors: every call may also return the errors common to all writes.
#ifndef VIGIL_RECIPES_QUEUE_H_
#define VIGIL_RECIPES_QUEUE_H_

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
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

// The options of a Queue. Workers may differ in them: each attempt at a job uses the options of the
// worker that popped the job.
struct QueueOptions {
  // How long a worker may keep a job without extending the lease. Range: 1 ms to 24 hours.
  Duration lease = absl::Seconds(30);
  // A job that has failed this many times becomes a dead letter. Range: positive.
  int max_attempts = 5;
  // After a job's first failure, Work() delays it by 50 % to 100 % of `backoff`. The delay doubles
  // after each further failure, up to `max_backoff`. Range: finite, and not negative.
  Duration backoff = absl::Seconds(1);
  Duration max_backoff = absl::Minutes(10);
  // What each write waits for. The default is kQuorum, plus the disks that the store's default
  // writes wait for, or plus any default_ack that the store names. With less than kQuorum, a
  // failover can lose jobs.
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};  // The time-out of each write.
  // When a handler of Work() has run for this long, it is asked to stop, and its lease is no longer
  // extended. So even if the handler never returns, the attempt fails within one more `lease`.
  // Range: positive.
  Duration time_limit = absl::InfiniteDuration();
};

struct PushOptions {
  // Identifies the job, for deduplication. If empty, the job gets a random id. Range: up to 256
  // bytes. If a job with this id exists, the effect of a push depends on that job's state:
  //   - If the job is ready or delayed, the push adds nothing.
  //   - A dead letter is replaced.
  //   - A running job is replaced when its attempt ends in any way, so the job runs once more. It
  //     gets the data and options of the last such push, and a fresh count of attempts. `delay`
  //     counts from the end of the attempt.
  Owned<std::string> id = {};
  // No worker gets the job before this delay has passed. Range: finite.
  Duration delay = {};
  // Ready jobs with a higher priority are popped first. Range: -100 to 100.
  int priority = 0;
};

struct PushResult {
  std::string id;   // PushOptions::id, or the random id that the job got. Queue::Cancel takes it.
  Receipt receipt;  // Empty in a transaction, whose own receipt covers the push.
};

struct RetryOptions {
  // The delay before the next attempt may begin. Range: finite.
  Duration delay = {};
  Owned<std::string> error = {};  // Why the attempt failed. Stored as Job::error.
};

struct Job {
  std::string data;
  std::string id = {};
  int attempt = 1;
  // The first KiB of the error of the last failed attempt, or "(no room)" if the queues were full.
  std::string error = {};
  uint64_t token = 0;  // Identifies this attempt.
};

class AsyncQueue;

class Queue {
 public:
  static constexpr size_t kMaxJobBytes = 256 << 10;
  using Handler = std::function<absl::Status(const Job& job, std::stop_token stop)>;

  Queue(StoreOrTransaction target, OneString name, const QueueOptions& options = {});
  Queue(CacheNode&, OneString, const QueueOptions& = {}) = delete;  // A queue needs a vigil::Node.

  // --- Transactions and procedures. Declare key(), and call Push, PushMany, Done, Retry or Release
  // on In(transaction). These calls take effect atomically with the transaction's other writes.
  // They never cause a conflict, however busy the queue is. If such a call fails on the master, the
  // whole transaction fails, for example with kNotFound if the attempt is over. In a transaction,
  // it is not an error to push an id that is already waiting.
  Queue In(Transaction& transaction) const;
  KeyName key() const;  // The result is valid as long as this queue.

  // Adds a job.
  //   kAlreadyExists      a job with this id is waiting
  //   kInvalidArgument    `data` is larger than kMaxJobBytes
  //   kResourceExhausted  the queues or the store are full (Reason::kOutOfMemory)
  absl::StatusOr<PushResult> Push(OneString data, const PushOptions& options = {}) const;
  // Pushes all jobs or none, in this order, as one batch (WriteCommands::Write). Each gets a random
  // id, so `options.id` must be empty.
  absl::Status PushMany(Items<std::string_view> jobs, const PushOptions& options = {}) const;

  // Pops jobs one after the other, runs `handler` for each on this thread, and extends the lease
  // meanwhile. For more workers, call Work on more threads. If the handler returns OK, the job is
  // done. If the handler returns an error or throws, the job is retried after a back-off. The
  // handler may also end the attempt itself.
  //
  // The handler's `stop` is requested when the lease may be lost, after Cancel, and at the
  // `time_limit`. It is also requested when `cancel` is requested or the store closes. In these two
  // cases an error of the handler releases the job, and Work returns kCancelled. A closing store
  // waits up to five seconds for the handler. Otherwise Work returns only after a permanent error
  // of Pop.
  absl::Status Work(const Handler& handler, const std::stop_token& cancel = {}) const;
  // The overload for a handler that takes no stop token.
  template <std::invocable<const Job&> Function>
  absl::Status Work(Function&& handler, const std::stop_token& cancel = {}) const {
    return Work(Handler([&](const Job& job, std::stop_token) { return handler(job); }), cancel);
  }

  // Takes the first ready job and begins an attempt. `wait` may be infinite, and the wait continues
  // across a failover. The call writes nothing while it waits. If the outcome of the pop is
  // unknown, the call tries to release the job. Plain reads on this node see all that was written
  // before the job, or together with it.
  //   kNotFound     no job became ready within `wait`
  //   kCancelled    `cancel` was requested, which ends the call at once; or the store was closed
  //   kUnavailable  also: this node lags behind the master by more than the time-out, or than half
  //                 of the lease. The job was given back, which costs it no attempt
  absl::StatusOr<Job> Pop(Duration wait = {}, const std::stop_token& cancel = {}) const;

  // Done, Retry, Release and Extend return kNotFound and change nothing if the attempt is over,
  // that is, if it was ended or cancelled, or its lease has expired.

  // Removes the job, unless its id was pushed again during the attempt.
  absl::Status Done(const Job& job) const;
  // Reports that the attempt has failed. Write Retry(job, {.delay = 30s}), or Retry(job, 30s) for
  // short.
  absl::Status Retry(const Job& job, const RetryOptions& options = {}) const {
    return Retry(job, options.delay, options.error);
  }
  absl::Status Retry(const Job& job, Duration delay, OneString error = {}) const;
  // Makes the job ready again. This attempt does not count.
  absl::Status Release(const Job& job) const;
  // Renews the lease, for a job that takes long.
  absl::Status Extend(const Job& job) const;

  // Removes a job, whatever its state. Does not wait for a running handler: Work notices the
  // cancellation at its next renewal, within a fifth of the lease. Returns kNotFound if no job has
  // this id.
  absl::Status Cancel(OneString id) const;
  // Removes all jobs, also the running ones and the dead letters.
  absl::Status Clear() const;

  // Returns the jobs that have used up their attempts, oldest first. The result may be stale, like
  // that of Store::Get.
  absl::StatusOr<std::vector<Job>> DeadLetters(size_t count = 100, size_t skip = 0) const;
  // Requeues the dead letter `id` with a fresh count of attempts. Returns 1, or 0 if no dead letter
  // has this id. Returns kInvalidArgument if `id` is empty.
  absl::StatusOr<uint64_t> Redrive(OneString id) const;
  // Requeues all dead letters, and returns their number. Each write handles a few dozen jobs, so
  // some may be left after an error.
  absl::StatusOr<uint64_t> RedriveAll() const;
  // Removes all dead letters, and returns their number. Some may be left after an error.
  absl::StatusOr<uint64_t> ClearDeadLetters() const;

  // Counts the jobs in each state. The result may be stale, like that of Store::Get.
  absl::StatusOr<QueueStatus> status() const;
  AsyncQueue async() const;

 private:
  friend class AsyncQueue;

  StoreOrTransaction target_;
  std::shared_ptr<const recipes::QueueCommands> commands_;
};

// Non-blocking versions of the calls of a Queue, for event loops (see async.h).
class AsyncQueue {
 public:
  explicit AsyncQueue(Queue queue) : queue_(std::move(queue)) {}

  Deferred<PushResult> Push(OneString data, const PushOptions& options = {}) const;
  Deferred<Receipt> PushMany(Items<std::string_view> jobs, const PushOptions& options = {}) const;
  Deferred<Job> Pop(Duration wait = {}) const;
  Deferred<Receipt> Done(const Job& job) const;
  Deferred<Receipt> Retry(const Job& job, const RetryOptions& options = {}) const {
    return Retry(job, options.delay, options.error);
  }
  Deferred<Receipt> Retry(const Job& job, Duration delay, OneString error = {}) const;
  Deferred<Receipt> Release(const Job& job) const;
  Deferred<Receipt> Extend(const Job& job) const;

 private:
  Queue queue_;
};

inline AsyncQueue Queue::async() const { return AsyncQueue(*this); }

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_RECIPES_QUEUE_H_
