#include "engine/snapshot/recovery.h"

#include <algorithm>
#include <atomic>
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

namespace vigil::engine {
namespace {

// More threads do not help: RocksDB's files come from one disk.
constexpr size_t kLoadersMax = 8;

// Entries, and their bytes, between two checks of the limit: some milliseconds.
constexpr uint64_t kCheckEvery = 4096;
constexpr uint64_t kCheckEveryBytes = 1 << 20;

// What one thread found in the slices that it loaded.
struct Loaded {
  absl::Status status;
  uint64_t newest_version = 0;
  std::vector<std::pair<uint8_t, uint64_t>> floors;  // database, floor
};

// Fills the shards that slices [begin, end) belong to.
void LoadSlices(Storage& storage, ShardSet& shard_set, int begin, int end,
                TaskRegistry::Task& task, const Limit& limit, Loaded& loaded) {
  // Counted in lumps; otherwise the threads would contend for the counters.
  uint64_t entries = 0;
  uint64_t bytes = 0;
  uint64_t newest = 0;
  const auto report = [&] {
    task.Add(std::exchange(entries, 0), std::exchange(bytes, 0));
  };
  loaded.status = storage.LoadState(begin, end, [&](const RecordView& entry) {
    if (entry.type != RecordType::kSet) {
      return absl::DataLossError("the state holds a record that is no entry");
    }
    const uint64_t hash = HashKey(entry.database, entry.key, shard_set.seed());
    if (SliceOf(hash) < begin || SliceOf(hash) >= end) {
      return absl::DataLossError("the state holds an entry in the wrong slice");
    }
    newest = std::max(newest, entry.index);
    shard_set[ShardOf(hash, shard_set.size())].Load(hash, entry);
    bytes += entry.key.size() + entry.value.size();
    if (++entries >= kCheckEvery || bytes >= kCheckEveryBytes) {
      report();
      if (absl::Status s = limit.Check(); !s.ok()) return s;
    }
    if (entry.database == kOwnDatabase) {
      if (const auto flushed = FlushedBy(entry.key))
        loaded.floors.emplace_back(*flushed, entry.index);
    }
    return absl::OkStatus();
  });
  report();
  loaded.newest_version = std::max(loaded.newest_version, newest);
}

// The number of threads that load: a power of two, so that they share the
// slices evenly. Each has whole shards to itself.
size_t LoadersFor(const ShardSet& shard_set) {
  return std::bit_floor(
      std::min({shard_set.size(), kLoadersMax, Thread::Cores()}));
}

// One recovery under way.
class Loader {
 public:
  Loader(Storage& storage, ShardSet shard_set, size_t log_memory_bytes)
      : storage_(storage),
        checkpoint_(storage.checkpoint()),
        log_memory_bytes_(log_memory_bytes),
        shard_set_(std::move(shard_set)) {}

  absl::Status LoadState(TaskRegistry& tasks, const Limit& limit) {
    const StorageSize size = storage_.size();
    TaskRegistry::Task task(tasks, "load", size.state_keys, size.state_bytes);
    std::vector<Loaded> parts(LoadersFor(shard_set_));
    // A free thread takes the next slices: as many as share a shard.
    // With another seed, the keys of a slice are in all shards.
    const int together =
        storage_.hash_seed() == shard_set_.seed()
            ? std::max(1, kStateSlices / static_cast<int>(shard_set_.size()))
            : kStateSlices;
    std::atomic<int> next{0};
    std::vector<Thread> threads;
    for (Loaded& part : parts) {
      threads.emplace_back("vigil-load", [&] {
        while (part.status.ok()) {
          const int begin = next.fetch_add(together);
          if (begin >= kStateSlices) return;
          part.status = CatchOutOfMemory([&] {
            LoadSlices(storage_, shard_set_, begin, begin + together, task,
                       limit, part);
            return part.status;
          });
        }
        next = kStateSlices;  // the others need not go on
      });
    }
    for (Thread& thread : threads) thread.Join();
    for (const Loaded& part : parts) {
      if (!part.status.ok()) return part.status;
      newest_version_ = std::max(newest_version_, part.newest_version);
      for (const auto& [database, floor] : part.floors)
        shard_set_.Flush(database, floor);
    }
    return absl::OkStatus();
  }

  absl::Status LoadLog(TaskRegistry& tasks, const Limit& limit) {
    TaskRegistry::Task task(tasks, "replay", 0, storage_.size().log_bytes);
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
    // The storage promises that the log is never behind the state.
    const uint64_t known = std::max(newest_version_, checkpoint_);
    if (known > ring_->last_index()) {
      return absl::DataLossError(absl::StrCat("the state knows of record ",
                                              known, ", but the log ends at ",
                                              ring_->last_index()));
    }
    return Recovered{std::move(shard_set_), *std::move(ring_)};
  }

 private:
  absl::Status AddLog(const LogSlice& slice, LogReplayer& replayer) {
    if (!ring_.has_value()) {
      if (slice.first > checkpoint_ + 1) {
        return absl::DataLossError(
            absl::StrCat("the state is complete up to ", checkpoint_,
                         ", but the log begins at ", slice.first));
      }
      ring_.emplace(slice.first - 1);
      ring_->AllocateFrom(shard_set_[0].options().large_memory);
    }
    auto run = std::make_shared<LogReplayer::Run>();
    run->bytes = slice.records;
    auto decoded = DecodeRun(run->bytes, ring_->last_index() + 1);
    if (!decoded.ok()) {
      return absl::DataLossError(absl::StrCat("the log after ",
                                              ring_->last_index(), ": ",
                                              decoded.status().message()));
    }
    for (const EncodedRecord& each : *decoded) ring_->AppendEncoded(each.bytes);
    run->records = *std::move(decoded);
    replayer.Add(std::move(run));
    if (ring_->last_index() != slice.last) {
      return absl::DataLossError(
          absl::StrCat("the log ends at ", ring_->last_index(),
                       ", but should end at ", slice.last));
    }
    ring_->Trim(ring_->last_index(), log_memory_bytes_).clear();
    return absl::OkStatus();
  }

  Storage& storage_;
  const uint64_t checkpoint_;
  const size_t log_memory_bytes_;
  ShardSet shard_set_;
  std::optional<LogRing> ring_;
  uint64_t newest_version_ = 0;
};

}  // namespace

absl::Status WithRecoveryHint(const absl::Status& s) {
  if (!absl::IsDataLoss(s) || HasAdvice(s)) return s;
  return DataLossWithAdvice(
      absl::StrCat(s.message(),
                   ". No data were discarded. Restore a backup, or move the "
                   "directory away and let the node join its group anew"));
}

absl::StatusOr<Recovered> Recover(Storage& storage, ShardSet shard_set,
                                  size_t log_memory_bytes, TaskRegistry& tasks,
                                  const Limit& limit) {
  Loader loader(storage, std::move(shard_set), log_memory_bytes);
  absl::Status loaded = loader.LoadState(tasks, limit);
  if (loaded.ok()) loaded = loader.LoadLog(tasks, limit);
  if (!loaded.ok()) return WithRecoveryHint(loaded);
  // After a killed process the log may be in the system's cache only.
  // It is synced, because everything that was recovered counts as
  // durable from now on.
  if (absl::Status synced = storage.SyncLog(); !synced.ok()) return synced;
  absl::StatusOr<Recovered> recovered = loader.Finish();
  if (!recovered.ok()) return WithRecoveryHint(recovered.status());
  return recovered;
}

}  // namespace vigil::engine
