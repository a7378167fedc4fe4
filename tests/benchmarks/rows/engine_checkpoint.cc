// Rows about what the log and the snapshots cost, over whole cycles of both, and what callers feel
// of it. Keys have 16 bytes, and values 100.
#include <atomic>
#include <chrono>
#include <fstream>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/base/random.h"
#include "tests/benchmarks/harness/latency.h"
#include "tests/benchmarks/harness/stopwatch.h"
#include "tests/benchmarks/harness/workload.h"
#include "tests/benchmarks/ours.h"
#include "tests/benchmarks/rows/engine_rows.h"
#include "tests/support/temp_dir.h"
#include "vigil/internal/hooks.h"

namespace vigil::bench {
namespace {

constexpr char kBytes1M[] = "disk_bytes_1m_keys";
constexpr char kBytes10M[] = "disk_bytes_10m_keys";
constexpr char kBytesFields[] = "disk_bytes_hash_fields";
constexpr char kCpu[] = "cycle_10m_cpu_vs_caller";
constexpr char kGetTail[] = "cycle_10m_get_p999_in_checkpoint";
constexpr char kGrowingRate[] = "grow_to_20m_rate";
constexpr char kGrowingTail[] = "grow_to_20m_set_p99";

constexpr size_t kNameBytes = 16;
constexpr uint64_t kFieldsOfAHash = 1000;

// A node on disk, with numbered strings or fields.
class FilledNode {
 public:
  FilledNode(const Settings& settings, uint64_t entries, bool fields = false)
      : dir_(settings.dir), entries_(entries), fields_(fields) {
    for (uint64_t i = 0; i < entries; ++i) Write(i);
  }

  Node* operator->() const { return node_.get(); }
  void Write(uint64_t number) {
    char name[kNameBytes];
    WriteKey(fields_ ? number % kFieldsOfAHash : number, name, sizeof name);
    if (!fields_) return Must(node_->Set({name, sizeof name}, values_[number]).status());
    Must(node_->Hash(absl::StrCat("hash:", number / kFieldsOfAHash))
             .Set({name, sizeof name}, values_[number])
             .status());
  }
  void WriteAny(Random& random) { Write(random.Uniform(entries_)); }
  void GetAny(Random& random) const {
    char name[kNameBytes];
    WriteKey(random.Uniform(entries_), name, sizeof name);
    Must(node_->Get({name, sizeof name}).status());
  }

  // From the end of a snapshot to the end of the next one, which the node begins by itself.
  // Returns the number of writes. Each `together` of them are persisted at once; 0: as they come.
  uint64_t RunCycle(uint64_t together) {
    const uint64_t before = node_->status().checkpoint_index;
    Random random(1);
    for (uint64_t writes = 1;; ++writes) {
      WriteAny(random);
      if (together != 0 && writes % together == 0) Must(Hooks(*node_).PersistLog());
      if (writes % 20'000 == 0 && node_->status().checkpoint_index != before) return writes;
    }
  }

 private:
  const TempDir dir_;
  const uint64_t entries_;
  const bool fields_;
  const Values values_;
  const std::unique_ptr<Node> node_ = OpenMaster(OneMember(dir_.path()));
};

// That this process has caused to be written to a disk.
double BytesWritten() {
  std::ifstream io("/proc/self/io");
  std::string name;
  for (double bytes = 0; io >> name >> bytes;) {
    if (name == "write_bytes:") return bytes;
  }
  return 0;
}

// At 5,000 writes a second, the log gets a blob for every five of them. This has the same blobs,
// but does not wait. So many writes come during the snapshot, and only the next one is paid by
// them.
void DiskBytes(const Settings& settings, Report& report, const char* row, uint64_t entries) {
  FilledNode node(settings, settings.Choose(entries, uint64_t{100'000}), row == kBytesFields);
  Must(node->admin().Checkpoint());
  const uint64_t begin = node->status().checkpoint_index;
  const double before = BytesWritten();
  const auto writes = static_cast<double>(node.RunCycle(/*together=*/5));
  const auto after = node->status();
  constexpr double kSet = kNameBytes + kValueBytes;
  const auto state = static_cast<double>(after.state_disk_bytes);
  const double log = (BytesWritten() - before - state) / writes / kSet;
  const double snapshot = state / static_cast<double>(after.checkpoint_index - begin) / kSet;
  report.Add(row, {.ours = log + snapshot, .note = absl::StrCat("the log's share: ", log)});
}

// Makes 5,000 calls a second until it is stopped. Calls that fall due during a slow one count as
// having waited for its end.
std::jthread OpenLoop(std::function<void(Random&)> call, Latency& latency) {
  static constexpr int64_t kPeriodNs = 200'000;
  return std::jthread([call, &latency](std::stop_token stop) {
    Random random(2);
    while (!stop.stop_requested()) {
      std::this_thread::sleep_for(std::chrono::nanoseconds(kPeriodNs));
      const Stopwatch watch;
      call(random);
      for (int64_t ns = watch.ns(); ns > 0; ns -= kPeriodNs) latency.Add(ns);
    }
  });
}

void Cycle(const Settings& settings, Report& report) {
  FilledNode node(settings, settings.Choose(10'000'000, 100'000));
  Latency gets, sets;
  {
    const std::jthread loops[] = {OpenLoop([&](Random& random) { node.GetAny(random); }, gets),
                                  OpenLoop([&](Random& random) { node.WriteAny(random); }, sets)};
    Must(node->admin().Checkpoint());
  }
  report.Add(kGetTail, {.ours = gets.QuantileNs(0.999) / 1e6,
                        .note = absl::StrCat("Set: ", sets.QuantileNs(0.999) / 1e6, " ms")});
  const int64_t all = ProcessCpuNs(), own = ThreadCpuNs();
  const auto writes = static_cast<double>(node.RunCycle(/*together=*/0));
  report.Add(kCpu, {.ours = static_cast<double>(ProcessCpuNs() - all) / writes,
                    .peer = static_cast<double>(ThreadCpuNs() - own) / writes});
}

void GrowTo20M(const Settings& settings, Report& report) {
  const uint64_t keys = settings.Choose(20'000'000, 500'000);
  FilledNode node(settings, 100'000);
  Latency sets;
  const Stopwatch watch;
  {
    const std::jthread other = OpenLoop([&](Random& random) { node.WriteAny(random); }, sets);
    for (uint64_t i = 0; i < keys; ++i) node.Write(i);
  }
  report.Add(kGrowingRate, {.ours = static_cast<double>(keys) / watch.seconds() / 1e3});
  report.Add(kGrowingTail, {.ours = sets.QuantileNs(0.99) / 1e6});
}

Measurement DiskBytesOf(const char* row, const char* what, uint64_t entries, double most) {
  return {.rows = {{.name = row,
                    .unit = "bytes/byte",
                    .what = what,
                    .target = {Bound::kOursAtMost, most}}},
          .measure = [=](const Settings& s, Report& r) { DiskBytes(s, r, row, entries); }};
}

}  // namespace

std::vector<Measurement> CheckpointRows() {
  const RowSpec cpu = {.name = kCpu,
                       .unit = "ns/Set",
                       .what =
                           "CPU of all threads, over a cycle of log and "
                           "snapshot; peer: the caller's alone",
                       .target = {Bound::kRatioAtMost, 3}};
  const RowSpec get_tail = {.name = kGetTail,
                            .unit = "ms",
                            .what =
                                "Get's p99.9 during a snapshot of 10 M keys, "
                                "beside 5,000 Sets a second",
                            .target = {Bound::kOursAtMost, 5}};
  const RowSpec growth = {.name = kGrowingRate,
                          .unit = "k Sets/s",
                          .what = "one thread adds 20 M keys, with a directory",
                          .target = {Bound::kOursAtLeast, 345}};
  const RowSpec growth_tail = {.name = kGrowingTail,
                               .unit = "ms",
                               .what = "the p99 of another thread's Sets meanwhile",
                               .target = {Bound::kOursAtMost, 20}};
  return {DiskBytesOf(kBytes1M, "to disk for each byte set, over a cycle of log and snapshot",
                      1'000'000, 4.5),
          DiskBytesOf(kBytes10M, "the same with 10 M keys", 10'000'000, 4.5),
          DiskBytesOf(kBytesFields, "the same with 9,000 hashes of 1,000 fields", 9'000'000, 15),
          {.rows = {get_tail, cpu}, .measure = Cycle},
          {.rows = {growth, growth_tail}, .measure = GrowTo20M}};
}

}  // namespace vigil::bench
