// Digester computes the digests (checksums of the data set, record/digest.h) that log records
// request. It keeps the newest digest, and the newest result of the master's comparison, until
// replication fetches them.
//
//   1. On the master, Ask() requests a digest. The next Run() begins to scan the shards, and
//      appends the request to the log. A replica begins its scans when OnNote() gets that record.
//   2. Further calls of Run() continue the scans, one time slice per call.
//   3. TakeDigest() returns the finished digest.
//
// Only one shard is locked at a time. A digest that is not urgent uses half a percent of a core. A
// new request cancels the previous request.
//
// Thread-safety: Run() and RunOnce() have one caller at a time; the rest is thread-safe.
// Lifetime: the constructor's arguments must outlive this object.
#ifndef VIGIL_ENGINE_HOUSEKEEPING_DIGESTER_H_
#define VIGIL_ENGINE_HOUSEKEEPING_DIGESTER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/signal.h"
#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"
#include "engine/record/digest.h"
#include "engine/stats/task_registry.h"

namespace vigil::engine {

class Digester {
 public:
  // `wakeup` is notified when Run() has new work.
  Digester(DataSet& data, Log& log, TaskRegistry& tasks, Signal& wakeup)
      : data_(data), log_(log), tasks_(tasks), wakeup_(wakeup) {}

  // Requests a digest on the master. No digest is computed if this node stops accepting writes
  // before the request is in the log.
  void Ask(DigestRequest request);
  // Handles a record with a digest request or a comparison result on a replica.
  // REQUIRES: all records before `note` have been applied, and no later record.
  void OnNote(const RecordView& note);
  // Discards the request and the results. Call it before the data set or the log is replaced.
  void Reset();

  // Works for about the duration `time_slice`, unless the pause after the last call has not ended.
  // Returns the time at which to call Run() again.
  MonoTime Run(absl::Duration time_slice);
  // Starts a new request if there is one, and otherwise completes the current request. The outcome
  // does not depend on the time.
  void RunOnce();

  // Return the newest digest, and the newest comparison result. Each is returned only once.
  std::optional<TakenDigest> TakeDigest();
  std::optional<std::string> TakeCheckResult();

  // Computes one sum over all keys on the caller's thread. Writes continue meanwhile.
  Digest::Bucket DigestNow() const;

 private:
  class Sink;

  void BeginScans(const std::shared_ptr<Sink>& sink);
  void AppendRequest(const std::shared_ptr<Sink>& sink);
  bool SwitchToNewestRequest();
  bool ScanUntil(MonoTime deadline);
  void Finish(bool complete);

  DataSet& data_;
  Log& log_;
  TaskRegistry& tasks_;
  Signal& wakeup_;

  Mutex mu_;
  std::shared_ptr<Sink> wanted_ ABSL_GUARDED_BY(mu_);
  std::optional<TakenDigest> taken_ ABSL_GUARDED_BY(mu_);
  std::optional<std::string> check_result_ ABSL_GUARDED_BY(mu_);

  // Only the thread that calls Run() uses the remaining fields.
  std::shared_ptr<Sink> running_;
  size_t shard_id_ = 0;
  MonoTime paused_until_;
  std::optional<TaskRegistry::Task> task_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_HOUSEKEEPING_DIGESTER_H_
