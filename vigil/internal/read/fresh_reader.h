// FreshReader: runs the reads that wait until this node is fresh enough.
//
// Thread-safety: thread-safe.
// Lifetime: the arguments of the constructor must outlive it.
// Invariant: after Stop() no read is waiting, and every read that had begun has been answered.
#ifndef VIGIL_INTERNAL_READ_FRESH_READER_H_
#define VIGIL_INTERNAL_READ_FRESH_READER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/executor.h"
#include "engine/concurrency/mutex.h"
#include "engine/engine.h"
#include "replication/replicator.h"
#include "vigil/freshness.h"
#include "vigil/internal/read/fresh_read.h"
#include "vigil/internal/steps.h"
#include "vigil/internal/tasks/deadline_timer.h"

namespace vigil {

class FreshReader final : public Cancellable {
 public:
  FreshReader(engine::Engine& engine, replication::Replicator& replicator, Executor& executor,
              const Clock& clock, const StalenessLimit& staleness)
      : executor_(executor),
        clock_(clock),
        node_{engine, replicator, clock, staleness},
        late_(executor, clock, [this](MonoTime now) { return EndLate(now); }) {}
  ~FreshReader() override { Stop(); }

  // Implements Node::Read. `read` runs on the caller's thread.
  absl::StatusOr<ReadPoint> Read(const Freshness& freshness, const std::function<void()>& read,
                                 absl::Duration timeout);
  // Implements Async::Read. `read` and `done` run on the executor. Returns the number for Cancel().
  // REQUIRES: the caller bounds the number of reads in progress.
  uint64_t Begin(const Freshness& freshness, std::function<void()> read, absl::Duration timeout,
                 FreshRead::Done done);
  void Cancel(uint64_t number) override;
  // Answers kCancelled to the reads that wait, and to all that begin later.
  // Idempotent. REQUIRES: the executor runs.
  void Stop();

 private:
  uint64_t Add(FreshRead::Request request, MonoTime expiry);
  MonoTime EndLate(MonoTime now);
  void Forget(uint64_t number, MonoTime expiry);

  Executor& executor_;
  const Clock& clock_;
  FreshNode node_;

  Mutex mu_;
  CondVar ended_;
  uint64_t numbers_ ABSL_GUARDED_BY(mu_) = 0;
  std::map<uint64_t, std::shared_ptr<FreshRead>> reads_ ABSL_GUARDED_BY(mu_);
  // The time at which each read expires, with its number.
  std::set<std::pair<MonoTime, uint64_t>> expiries_ ABSL_GUARDED_BY(mu_);
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  DeadlineTimer late_;  // Declared last, because its callback uses the other members.
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_READ_FRESH_READER_H_
