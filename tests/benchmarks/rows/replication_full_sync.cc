// Rows about full syncs: how long they take, how much they slow down the master, and how much
// memory they need.
#include <algorithm>
#include <atomic>
#include <csignal>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "tests/benchmarks/harness/alternating.h"
#include "tests/benchmarks/harness/isolated.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/benchmarks/harness/own_time.h"
#include "tests/benchmarks/harness/resident_memory.h"
#include "tests/benchmarks/harness/stopwatch.h"
#include "tests/benchmarks/harness/workload.h"
#include "tests/benchmarks/peers/redis.h"
#include "tests/benchmarks/replicated.h"
#include "tests/benchmarks/rows/replication_rows.h"
#include "tests/support/process/free_port.h"
#include "tests/support/temp_dir.h"

namespace vigil::bench {
namespace {

// Two rows that are measured with the same groups.
struct TimeRows {
  const char* time;
  const char* worst_set;
  bool on_disk;
};
constexpr TimeRows kInMemory = {"full_sync_1m_1kib", "full_sync_1m_1kib_worst_set", false};
constexpr TimeRows kOnDisk = {"full_sync_1m_1kib_on_disk", "full_sync_1m_1kib_on_disk_worst_set",
                              true};
constexpr char kMemory[] = "full_sync_extra_memory";

constexpr size_t kBytes = 1024;

void Fill(Node& node, uint64_t begin, uint64_t end) {
  const Values values(kBytes);
  char key[kKeyBytes];
  for (uint64_t i = begin; i < end; ++i) {
    WriteKey(i, key, sizeof(key));
    Must(node.Set({key, sizeof(key)}, values[i]).status());
  }
}

// A master that holds all keys, and one replica that is empty. The log has its default size, so it
// may reach back to the first write.
class SyncedGroup {
 public:
  SyncedGroup(const Settings& settings, uint64_t keys, bool on_disk)
      : keys_(keys), group_(1, settings.dir, on_disk) {
    replica().Kill();
    Fill(master(), 0, keys_);
  }

  Node& master() { return group_.master(); }
  MemberProcess& replica() { return group_.replica(0); }

  // Kills the replica, and removes its data: neither to load them nor to replace them is a part of
  // the sync.
  void LeaveBehind() {
    if (replica().runs()) replica().Kill();
    std::filesystem::remove_all(replica().options().data_dir);
    // Let background work of the master end.
    std::this_thread::sleep_for(std::chrono::seconds(4));
  }

  // Starts the replica, and calls work() repeatedly until the replica has all data. Returns the
  // seconds that this took, including the start of the process.
  double Sync(absl::FunctionRef<void()> work) {
    replica().Restart();
    std::atomic<bool> synced{false};
    const Stopwatch watch;
    double seconds = 0;
    // The replica's process belongs to this thread, so work() gets another one.
    std::thread worker([&] {
      while (!synced) work();
    });
    const member::MemberState state = replica().Await(
        "full sync", [](const member::MemberState& s) { return s.full_syncs > 0 && s.follows(); },
        absl::Seconds(300));
    seconds = watch.seconds();
    synced = true;
    worker.join();
    if (state.keys < keys_) Must(absl::InternalError("the replica lacks keys"));
    // An election now makes the replica a member again. If the next round killed it meanwhile, the
    // group of two would be left without a master.
    while (!master().Set("synced", "", {.ack = Ack::kQuorum}).ok()) {
      if (watch.seconds() > seconds + 60)
        Must(absl::DeadlineExceededError("the replica is no member again"));
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    return seconds;
  }

 private:
  const uint64_t keys_;
  Replicated group_;
};

// The fastest configuration of Redis: nothing touches a disk, and the replica loads the data from
// the socket.
class SyncedRedis {
 public:
  static absl::StatusOr<std::unique_ptr<SyncedRedis>> Start(const std::string& parent,
                                                            uint64_t keys) {
    std::unique_ptr<SyncedRedis> made(new SyncedRedis(parent));
    const std::vector<int> ports = Must(process::FreePorts(2));
    made->port_ = ports[0];
    for (size_t i = 0; i < 2; ++i) {
      auto redis =
          Redis::Start((i == 0 ? made->master_dir_ : made->replica_dir_).path(),
                       {"--port", absl::StrCat(ports[i]), "--repl-diskless-sync", "yes",
                        "--repl-diskless-sync-delay", "0", "--repl-diskless-load", "swapdb"});
      if (!redis.ok()) return redis.status();
      (i == 0 ? made->master_ : made->replica_) = *std::move(redis);
    }
    const Keys each = Keys::Each(keys);
    const Values values(kBytes);
    std::vector<std::string_view> batch;
    for (size_t i = 0; i < keys;) {
      batch.clear();
      for (size_t end = std::min<size_t>(keys, i + 500); i < end; ++i) batch.push_back(each[i]);
      made->master_->SetMany(batch, values[i]);
    }
    return made;
  }

  double Sync() {
    // Begin with an empty replica: removing its old data must not count.
    replica_->Command({"REPLICAOF", "NO", "ONE"});
    replica_->Command({"FLUSHALL"});
    const Stopwatch watch;
    replica_->Command({"REPLICAOF", "127.0.0.1", absl::StrCat(port_)});
    replica_->AwaitLink();
    return watch.seconds();
  }

 private:
  explicit SyncedRedis(const std::string& parent) : master_dir_(parent), replica_dir_(parent) {}

  const TempDir master_dir_;
  const TempDir replica_dir_;
  int port_ = 0;
  std::unique_ptr<Redis> master_;
  std::unique_ptr<Redis> replica_;
};

void Time(const TimeRows& rows, const Settings& settings, Report& report) {
  const uint64_t keys = settings.Choose(1'000'000, 100'000);
  const int rounds = settings.Choose(3, 1);
  SyncedGroup group(settings, keys, rows.on_disk);
  std::unique_ptr<SyncedRedis> redis;
  if (report.Wanted(rows.time)) {
    auto started = SyncedRedis::Start(settings.dir, keys);
    if (started.ok()) {
      redis = *std::move(started);
    } else {
      report.LeaveOut(rows.time, std::string(started.status().message()));
    }
  }
  const auto nothing = [] { std::this_thread::sleep_for(std::chrono::milliseconds(100)); };
  const Values values(kBytes);
  uint64_t next = 0;
  std::vector<double> ours, peer, busy, worst;
  for (int round = 0; round < rounds; ++round) {
    if (redis != nullptr) {
      group.LeaveBehind();
      ours.push_back(group.Sync(nothing));
      peer.push_back(redis->Sync());
    }
    group.LeaveBehind();
    int64_t worst_ns = 0;
    busy.push_back(group.Sync([&] {
      OwnTime time;
      char key[kKeyBytes];
      WriteKey(next * 7919 % keys, key, sizeof(key));
      time.Begin();
      Must(group.master().Set({key, sizeof(key)}, values[next++]).status());
      worst_ns = std::max(worst_ns, time.End());
      std::this_thread::sleep_for(std::chrono::microseconds(100));
    }));
    worst.push_back(static_cast<double>(worst_ns) / 1e6);
  }
  if (redis != nullptr) {
    report.Add(rows.time,
               {.ours = Median(ours),
                .peer = Median(peer),
                .note = absl::StrCat("ours: ", absl::StrJoin(ours, ", "),
                                     "; with writes on the master: ", absl::StrJoin(busy, ", "))});
  }
  report.Add(rows.worst_set,
             {.ours = Median(worst), .note = absl::StrCat("each: ", absl::StrJoin(worst, ", "))});
}

void ExtraMemory(const Settings& settings, Report& report) {
  const uint64_t keys = settings.Choose(500'000, 100'000);
  SyncedGroup group(settings, keys, /*on_disk=*/true);
  group.LeaveBehind();
  const Values values;
  uint64_t next = 0;
  char key[kKeyBytes];
  // Overwrite the same keys with small values, so that the data do not grow.
  const auto write = [&] {
    WriteKey(next * 7919 % keys, key, sizeof(key));
    Must(group.master().Set({key, sizeof(key)}, values[next++]).status());
  };
  const auto write_for = [&](double seconds) {
    for (const Stopwatch watch; watch.seconds() < seconds;) write();
  };
  // Write until the memory that this load alone takes has reached its peak: the log in memory, and
  // RocksDB's memtables.
  write_for(settings.Choose(10, 2));
  // As long as the sync takes, because the load's own peaks come and go.
  PeakMemory before;
  write_for(settings.Choose(20, 2));
  const double without = before.StopMib();
  PeakMemory during;
  // In a quick run the writer ends: with few cores it is faster than the sync, which would begin
  // again and again.
  const uint64_t end = settings.Choose<uint64_t>(UINT64_MAX, next + 500'000);
  const double seconds = group.Sync([&] {
    if (next < end) return write();
    std::this_thread::yield();
  });
  const double with = during.StopMib();
  report.Add(kMemory,
             {.ours = std::max(0.0, with - without),
              .note = absl::StrFormat("%.0f MiB at most before, %.0f MiB during %.1f s of sync",
                                      without, with, seconds)});
}

struct LimitRow {
  const char* name;
  uint64_t limit_mib;
  bool on_disk;
  double times_max;
};
// A replica with a disk unloads its old data during a full sync. A replica without a disk holds
// both data sets, so its bound is higher by one limit.
constexpr LimitRow kLimitRows[] = {{"memory_per_limit_128mib", 128, false, 2.4},
                                   {"memory_per_limit_128mib_on_disk", 128, true, 1.4},
                                   {"memory_per_limit_256mib_on_disk", 256, true, 1.4}};

// The members are programs that leave malloc as it is.
void MemoryPerLimit(const LimitRow& row, const Settings& settings, Report& report) {
  const uint64_t limit_mib = settings.Choose(row.limit_mib, row.limit_mib / 16);
  const uint64_t keys = (limit_mib << 20) / kBytes;  // more than fit
  Replicated group(2, settings.dir, row.on_disk,
                   [&](member::MemberOptions& o) { o.max_memory_mib = limit_mib; });
  const auto peak_of = [](pid_t pid) { return PeakMemory([pid] { return AnonymousBytes(pid); }); };
  MemberProcess& away = group.replica(0);
  PeakMemory master = peak_of(getpid());
  PeakMemory replica = peak_of(group.replica(1).pid());
  PeakMemory synced = peak_of(away.pid());
  // Without a disk these writes can outrun both replicas.
  Fill(group.master(), 0, keys);
  group.AwaitInSync();
  kill(away.pid(), SIGSTOP);
  Fill(group.master(), keys, 5 * keys);
  kill(away.pid(), SIGCONT);
  // Slowly, or the writes would overtake the sync.
  for (uint64_t next = 5 * keys; next < 6 * keys; next += 64) {
    Fill(group.master(), next, next + 64);
    std::this_thread::sleep_for(std::chrono::milliseconds(3));
  }
  group.AwaitInSync();
  const double mib[] = {master.StopMib(), replica.StopMib(), synced.StopMib()};
  report.Add(row.name, {.ours = std::ranges::max(mib) / static_cast<double>(limit_mib),
                        .note = absl::StrFormat("master %.0f MiB; replicas %.0f and "
                                                "%.0f, after %d and %d full syncs",
                                                mib[0], mib[1], mib[2],
                                                group.replica(1).GetState().full_syncs,
                                                away.GetState().full_syncs)});
}

Measurement MemoryPerLimitOf(const LimitRow& row) {
  return {.rows = {{.name = row.name,
                    .unit = "times",
                    .what = "highest anonymous memory of a member's process, "
                            "divided by max_memory: "
                            "a full cache under full write load, then a full "
                            "sync under writes",
                    .target = {Bound::kOursAtMost, row.times_max}}},
          .measure = std::bind_front(MemoryPerLimit, row)};
}

Measurement TimeOf(const TimeRows& rows, const std::string& where, const Target& target) {
  return {.rows = {{.name = rows.time,
                    .unit = "s",
                    .what = absl::StrCat("full sync of 1 M values of 1 KiB, ", where,
                                         ", from the start of the replica's process; peer: "
                                         "Redis, diskless, swapdb, delay 0"),
                    .target = target},
                   {.name = rows.worst_set,
                    .unit = "ms",
                    .what = "another sync: own time of the master's longest "
                            "Set meanwhile",
                    .target = {Bound::kOursAtMost, 5}}},
          .measure = [&rows](const Settings& settings, Report& report) {
            Time(rows, settings, report);
          }};
}

}  // namespace

std::vector<Measurement> FullSyncRows() {
  const RowSpec memory = {.name = kMemory,
                          .unit = "MiB",
                          .what =
                              "growth of the master's resident memory in a full sync under "
                              "full write load",
                          .target = {Bound::kOursAtMost, 64}};
  return {TimeOf(kInMemory, "in memory", {Bound::kRatioAtMost, 1}),
          TimeOf(kOnDisk, "which the replica writes to its disk", {}),
          {.rows = {memory}, .measure = ExtraMemory},
          MemoryPerLimitOf(kLimitRows[0]),
          MemoryPerLimitOf(kLimitRows[1]),
          MemoryPerLimitOf(kLimitRows[2])};
}

}  // namespace vigil::bench
