// Queue: jobs that workers on any nodes and clients share.
//
//   auto queue = vigil::Queue::Open(store, "thumbnails");
//   queue->Push("17.png");
//   auto job = queue->Pop(absl::Seconds(30));
//   if (job.ok() && Resize(job->data)) queue->Done(*job);
//
// A job stays in the store until it is done. If its worker says nothing for a lease, the job
// goes to the back of the queue. So a job runs at least once: make it safe to repeat.
// Jobs are neither evicted nor flushed (kProtectedDatabase).
//
// Time: leases and delays go by wall clocks. If those differ, a job is early or late by the
// difference, but never lost.
// Thread-safety: thread-safe. Lifetime: the store outlives it.
// Errors: also those of Store::Update. If the outcome of a Pop is unknown, its job comes back.
#ifndef VIGIL_RECIPES_QUEUE_H_
#define VIGIL_RECIPES_QUEUE_H_

#include <cstddef>
#include <cstdint>
#include <stop_token>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/duration.h"
#include "vigil/store.h"
#include "vigil/types/stream_values.h"

#pragma GCC visibility push(default)
namespace vigil {

// Give all workers of a queue the same options.
struct QueueOptions {
  // How long a job belongs to its worker after Pop or Extend: the visibility time-out.
  // Range: 1 ms to 24 hours.
  Duration lease = absl::Seconds(30);
  // A job that has failed so often moves to DeadLetters(). Range: positive.
  int attempts_max = 5;
  // With a weaker Ack, a failover can lose jobs.
  Ack ack = Ack::kQuorum;
  Duration timeout = absl::Seconds(5);  // of each write
};

class Queue {
 public:
  static constexpr size_t kJobBytesMax = 256 << 10;

  struct Job {
    std::string data;
    int attempt = 1;
    // These two identify the attempt.
    StreamId id = {};
    std::string queue = {};
  };
  struct Counts {
    uint64_t ready = 0;
    uint64_t running = 0;
    uint64_t delayed = 0;
    bool operator==(const Counts&) const = default;
  };

  // Writes nothing. kInvalidArgument: an option is out of range.
  static absl::StatusOr<Queue> Open(Store& store, std::string_view name,
                                    const QueueOptions& options = {});

  // Adds a job, which no worker gets before `delay` has passed.
  // kInvalidArgument: `data` has more than kJobBytesMax bytes, or `delay` is infinite.
  absl::Status Push(std::string_view data, Duration delay = {}) const;
  // Takes the job at the front. `wait` may be infinite, and outlasts a failover.
  // kNotFound: no job came in that time. kCancelled: `cancel` was requested, which ends
  // the wait within a quarter of a second; or the store was closed.
  absl::StatusOr<Job> Pop(Duration wait = {},
                          const std::stop_token& cancel = {}) const;

  // These three are kNotFound, and change nothing, if the attempt is over: it was ended by
  // Done or Retry, or its lease ran out and the job was queued again.
  // kInvalidArgument: the job is from another queue.

  // Removes the job.
  absl::Status Done(const Job& job) const;
  // The attempt has failed. The next one may begin after `delay`, which is finite.
  absl::Status Retry(const Job& job, Duration delay = {}) const;
  // Begins the lease anew, for a job that takes long.
  absl::Status Extend(const Job& job) const;

  // The queue NAME:dead, with the jobs that have failed too often. It has no limit on attempts.
  Queue DeadLetters() const;
  // For monitoring: the numbers are not from one moment. A job whose lease or delay is
  // over counts as before until a Pop notices that.
  absl::StatusOr<Counts> Count() const;

 private:
  Queue(Store& store, std::string_view name, const QueueOptions& options)
      : store_(&store), name_(name), options_(options) {}

  absl::Status CheckOwns(const Job& job) const;

  Store* store_;
  std::string name_;
  QueueOptions options_;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_RECIPES_QUEUE_H_
