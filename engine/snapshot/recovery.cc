#include "engine/snapshot/recovery.h"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/base/out_of_memory.h"
#include "engine/base/reason.h"
#include "engine/concurrency/thread.h"
#include "engine/record/record.h"
#include "engine/snapshot/log_replayer.h"
#include "engine/snapshot/snapshot_loader.h"

namespace vigil::engine {
namespace {

// The maximum number of loading threads. More do not help, because all files come from one disk.
constexpr size_t kLoadersMax = 8;

// The number of threads that load: a power of two, so that they share the shards evenly.
size_t LoadersFor(const ShardSet& shard_set) {
  return std::bit_floor(std::min({shard_set.size(), kLoadersMax, Thread::Cores()}));
}

// A part of the snapshot, and the thread that loads it.
struct SnapshotPart {
  absl::Status status;
  SnapshotSums sums;
  Thread thread;
};

// The state of one recovery in progress.
class Loader {
 public:
  Loader(Storage& storage, ShardSet shard_set, size_t log_memory_bytes)
      : storage_(storage),
        snapshot_(storage.snapshot()),
        log_memory_bytes_(log_memory_bytes),
        shard_set_(std::move(shard_set)) {}

  absl::Status LoadSnapshot(TaskRegistry& tasks, const Limit& limit) {
    const SnapshotSums& stored = snapshot_.sums;
    TaskRegistry::Task task(tasks, "load", stored.entries, stored.bytes);
    SnapshotLoader loader(shard_set_, snapshot_.end_index);
    shard_set_.Expect(stored.entries);
    std::vector<SnapshotPart> parts(std::min<uint64_t>(LoadersFor(shard_set_), stored.blobs));
    const auto load = [&](size_t nth) {
      return storage_.LoadSnapshot(stored.blobs * nth / parts.size(),
                                   stored.blobs * (nth + 1) / parts.size(),
                                   [&](std::string_view blob) {
                                     const absl::StatusOr<size_t> entries = loader.Add(blob);
                                     if (!entries.ok()) return entries.status();
                                     parts[nth].sums.Add(blob);
                                     task.Add(*entries, blob.size());
                                     return limit.Check();
                                   });
    };
    for (size_t nth = 0; nth < parts.size(); ++nth) {
      const auto work = [&, nth] {
        parts[nth].status = CatchOutOfMemory([&] { return load(nth); });
      };
      // If no thread can be started, load this part on the calling thread.
      if (!parts[nth].thread.TryStart("vigil-load", work)) work();
    }
    absl::Status status;
    SnapshotSums loaded;
    for (SnapshotPart& part : parts) {
      part.thread.Join();
      status.Update(part.status);
      loaded += part.sums;
    }
    shard_set_.Expect(0);
    if (!status.ok() || loaded == stored) return status;
    return absl::DataLossError("the snapshot is not the one that was written");
  }

  absl::Status LoadLog(TaskRegistry& tasks, const Limit& limit) {
    TaskRegistry::Task task(tasks, "replay", 0,
                            static_cast<uint64_t>(storage_.MeasureRoom().replay_bytes));
    LogReplayer replayer(shard_set_, LoadersFor(shard_set_));
    absl::Status read = storage_.LoadLog([&](const LogSlice& slice) {
      task.Add(slice.last - slice.first + 1, slice.records.size());
      const absl::Status within = limit.Check();
      return within.ok() ? AddLog(slice, replayer) : within;
    });
    read.Update(replayer.Finish());
    return read;
  }

  absl::StatusOr<Recovered> Finish() {
    if (!ring_.has_value()) ring_.emplace(checkpoint_);
    if (snapshot_.end_index > ring_->last_index()) {
      return WithRecoveryHint(
          absl::DataLossError(absl::StrCat("the snapshot knows of record ", snapshot_.end_index,
                                           ", but the log ends at ", ring_->last_index())));
    }
    return Recovered{std::move(shard_set_), *std::move(ring_)};
  }

 private:
  absl::Status AddLog(const LogSlice& slice, LogReplayer& replayer) {
    if (!ring_.has_value()) {
      if (slice.first > checkpoint_ + 1) {
        return absl::DataLossError(absl::StrCat("the snapshot is complete up to ", checkpoint_,
                                                ", but the log begins at ", slice.first));
      }
      ring_.emplace(slice.first - 1);
      ring_->AllocateFrom(shard_set_[0].options().large_memory);
    }
    auto run = std::make_shared<LogReplayer::Run>();
    run->bytes = slice.records;
    auto decoded = DecodeRun(run->bytes, ring_->last_index() + 1);
    if (!decoded.ok()) {
      return absl::DataLossError(
          absl::StrCat("the log after ", ring_->last_index(), ": ", decoded.status().message()));
    }
    for (const EncodedRecord& each : *decoded) ring_->AppendEncoded(each.bytes);
    run->records = *std::move(decoded);
    replayer.Add(std::move(run));
    if (ring_->last_index() != slice.last) {
      return absl::DataLossError(absl::StrCat("the log ends at ", ring_->last_index(),
                                              ", but should end at ", slice.last));
    }
    ring_->Trim(ring_->last_index(), log_memory_bytes_).clear();
    return absl::OkStatus();
  }

  Storage& storage_;
  const StoredSnapshot snapshot_;
  const uint64_t checkpoint_ = snapshot_.begin_index;
  const size_t log_memory_bytes_;
  ShardSet shard_set_;
  std::optional<LogRing> ring_;
};

}  // namespace

absl::Status WithRecoveryHint(const absl::Status& s) {
  if (!absl::IsDataLoss(s) || HasAdvice(s)) return s;
  return DataLossWithAdvice(absl::StrCat(
      s.message(),
      ". Restore a backup, or move the directory away and let the node join its group anew"));
}

absl::StatusOr<Recovered> Recover(Storage& storage, ShardSet shard_set, size_t log_memory_bytes,
                                  TaskRegistry& tasks, const Limit& limit) {
  Loader loader(storage, std::move(shard_set), log_memory_bytes);
  absl::Status loaded = loader.LoadSnapshot(tasks, limit);
  if (loaded.ok()) loaded = loader.LoadLog(tasks, limit);
  if (!loaded.ok()) return WithRecoveryHint(loaded);
  // Sync the log, because all recovered records count as durable from now on. If the last process
  // was killed, they may be only in the page cache.
  if (absl::Status synced = storage.SyncLog(); !synced.ok()) return synced;
  // Return the result directly. Moving a deque allocates, and StatusOr's move must not throw.
  return loader.Finish();
}

}  // namespace vigil::engine
