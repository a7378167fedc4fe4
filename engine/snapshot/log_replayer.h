// LogReplayer applies a log to shards that nobody else uses yet, on several threads.
//
//   Add(records) ─▶ every thread reads all, and applies those of its own shards
//
// The order of the log is kept only within each shard. That suffices, because nobody sees the
// shards before the replay is complete. Each thread collects a few key changes and prefetches their
// hash table buckets before it applies the first change, so that their cache misses overlap.
//
// Thread-safety: one caller. Threads: "vigil-load".
// Lifetime: `shard_set` outlives the replayer, and is not used by anyone else until Finish().
#ifndef VIGIL_ENGINE_SNAPSHOT_LOG_REPLAYER_H_
#define VIGIL_ENGINE_SNAPSHOT_LOG_REPLAYER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/thread.h"
#include "engine/keyspace/shard_set.h"
#include "engine/record/record.h"

namespace vigil::engine {

class LogReplayer {
 public:
  // A run of records, and the bytes that they point into.
  struct Run {
    std::string bytes;
    std::vector<EncodedRecord> records;
  };

  // REQUIRES: 0 < threads <= shard_set.size().
  LogReplayer(ShardSet& shard_set, size_t threads);
  ~LogReplayer() { Finish().IgnoreError(); }
  LogReplayer(const LogReplayer&) = delete;
  LogReplayer& operator=(const LogReplayer&) = delete;

  // Queues `run` for all threads. Blocks while a thread is a few runs behind, to bound memory use.
  void Add(std::shared_ptr<const Run> run);
  // Returns when everything added is applied. Nothing can be added afterwards.
  // kResourceExhausted: memory ran out, and the shards are incomplete.
  absl::Status Finish();

 private:
  // One thread and its queue. The thread applies the changes to the shards [begin, end).
  struct Part {
    size_t begin;
    size_t end;
    Mutex mu;
    CondVar moved;
    std::deque<std::shared_ptr<const Run>> runs ABSL_GUARDED_BY(mu);
    bool finished ABSL_GUARDED_BY(mu) = false;
    absl::Status applied;  // Only the thread accesses this until it is joined.
    Thread thread;
    bool has_thread = false;  // If false, Add() applies this part on the caller's thread.
  };
  struct Effect {
    uint64_t hash;
    Shard* shard;
    RecordView record;
  };
  class Group;

  void Work(Part& part);
  void Apply(const Run& run, const Part& part);

  ShardSet& shard_set_;
  std::vector<std::unique_ptr<Part>> parts_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_LOG_REPLAYER_H_
