#include "engine/snapshot/log_replayer.h"

#include <array>
#include <utility>

#include "engine/base/out_of_memory.h"
#include "engine/record/databases.h"
#include "engine/record/hash.h"

namespace vigil::engine {
namespace {

// How many runs of records may be queued for one thread. A run is about a megabyte.
constexpr size_t kRunsMax = 4;
// The size of a prefetch group: a little more than the cache misses a core can have in flight.
constexpr size_t kReplayedTogether = 16;

}  // namespace

// Collects a few key changes, and prefetches their hash table buckets before applying them.
class LogReplayer::Group {
 public:
  void Add(const Effect& effect) {
    effect.shard->PrefetchBucket(effect.hash);
    effects_[size_++] = effect;
    if (size_ == kReplayedTogether) Apply();
  }

  // Applies the effects in the order in which they were added.
  void Apply() {
    for (size_t i = 0; i < size_; ++i) effects_[i].shard->PrefetchCell(effects_[i].hash);
    for (size_t i = 0; i < size_; ++i)
      effects_[i].shard->Apply(effects_[i].hash, effects_[i].record);
    size_ = 0;
  }

 private:
  std::array<Effect, kReplayedTogether> effects_;
  size_t size_ = 0;
};

LogReplayer::LogReplayer(ShardSet& shard_set, size_t threads) : shard_set_(shard_set) {
  const size_t shards = shard_set.size();
  for (size_t i = 0; i < threads; ++i) {
    parts_.push_back(std::make_unique<Part>());
    Part& part = *parts_.back();
    part.begin = i * shards / threads;
    part.end = (i + 1) * shards / threads;
  }
  // Start the threads last. If the constructor threw afterwards, nobody would stop them.
  for (const auto& part : parts_) {
    part->has_thread = part->thread.TryStart("vigil-load", [this, &each = *part] { Work(each); });
  }
}

void LogReplayer::Add(std::shared_ptr<const Run> run) {
  for (const auto& part : parts_) {
    if (!part->has_thread) {
      Apply(*run, *part);
      continue;
    }
    MutexLock lock(part->mu);
    while (part->runs.size() >= kRunsMax) part->moved.Wait(part->mu);
    part->runs.push_back(run);
    part->moved.NotifyAll();
  }
}

absl::Status LogReplayer::Finish() {
  for (const auto& part : parts_) {
    MutexLock lock(part->mu);
    part->finished = true;
    part->moved.NotifyAll();
  }
  absl::Status applied;
  for (const auto& part : parts_) {
    part->thread.Join();
    applied.Update(part->applied);
  }
  return applied;
}

void LogReplayer::Work(Part& part) {
  for (;;) {
    std::shared_ptr<const Run> run;
    {
      MutexLock lock(part.mu);
      while (part.runs.empty() && !part.finished) part.moved.Wait(part.mu);
      if (part.runs.empty()) return;
      run = std::move(part.runs.front());
      part.runs.pop_front();
      part.moved.NotifyAll();
    }
    // Keep draining the queue after an error, or Add() would block.
    if (!part.applied.ok()) continue;
    part.applied = CatchOutOfMemory([&] {
      Apply(*run, part);
      return absl::OkStatus();
    });
  }
}

void LogReplayer::Apply(const Run& run, const Part& part) {
  Group group;
  for (const EncodedRecord& each : run.records) {
    ForEachEffect(each.record, [&](const RecordView& effect) {
      const uint64_t hash = HashKey(effect.database, effect.key, shard_set_.seed());
      const size_t shard_id = ShardOf(hash, shard_set_.size());
      if (part.begin <= shard_id && shard_id < part.end)
        group.Add({hash, &shard_set_[shard_id], effect});
      if (effect.database != kOwnDatabase) return;
      const auto flushed = FlushedBy(effect.key);
      if (!flushed) return;
      group.Apply();
      for (size_t i = part.begin; i < part.end; ++i) shard_set_[i].Flush(*flushed, effect.index);
    });
  }
  // Apply the remaining effects now, because they point into `run`.
  group.Apply();
}

}  // namespace vigil::engine
