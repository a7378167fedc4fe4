// Digester: takes the digests that the log asks for (record/digest.h), and keeps the newest
// result and the newest verdict until replication fetches them.
//
//   master   Ask ─▶ Run: begins the scans, appends the request ─┬─▶ Run, Run, ... ─▶ TakeDigest
//   replica  OnNote: begins the scans ──────────────────────────┘
//
// No two shards are ever locked at once. A digest that is not urgent takes half a percent of a
// core. A new request ends the one before it.
//
// Thread-safety: Run() and RunOnce() have one caller at a time; the rest is thread-safe.
// Lifetime: what the constructor gets outlives it.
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
  // `wakeup` moves when Run() has new work.
  Digester(DataSet& data, Log& log, TaskRegistry& tasks, Signal& wakeup)
      : data_(data), log_(log), tasks_(tasks), wakeup_(wakeup) {}

  // For a master. It gives no digest if the gate closes before the request is in the log.
  void Ask(DigestRequest request);
  // For a replica that has applied all records before `note`, and none after it.
  void OnNote(const RecordView& note);
  // The data set or the log is about to be replaced.
  void Reset();

  // Works for about `piece`, if its rest is over. Returns when to call it again.
  MonoTime Run(absl::Duration piece);
  // Begins a new request, or else ends the present one. It looks at no clock.
  void RunOnce();

  // Each result is returned once.
  std::optional<TakenDigest> TakeDigest();
  std::optional<std::string> TakeVerdict();

  // One bucket for all keys as they are now, on the caller's thread. Writers go on meanwhile.
  Digest::Bucket DigestNow() const;

 private:
  class Sink;

  void BeginScans(const std::shared_ptr<Sink>& sink);
  void AppendRequest(const std::shared_ptr<Sink>& sink);
  bool FollowWanted();
  bool ScanUntil(MonoTime deadline);
  void Finish(bool complete);

  DataSet& data_;
  Log& log_;
  TaskRegistry& tasks_;
  Signal& wakeup_;

  Mutex mu_;
  std::shared_ptr<Sink> wanted_ ABSL_GUARDED_BY(mu_);
  std::optional<TakenDigest> taken_ ABSL_GUARDED_BY(mu_);
  std::optional<std::string> verdict_ ABSL_GUARDED_BY(mu_);

  // Of the caller of Run().
  std::shared_ptr<Sink> running_;
  size_t shard_id_ = 0;
  MonoTime rests_until_;
  std::optional<TaskRegistry::Task> task_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_HOUSEKEEPING_DIGESTER_H_
