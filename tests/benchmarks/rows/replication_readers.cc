// Rows about a group of three with read replicas: how long those take to come up, and what the
// group costs while it is idle.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/benchmarks/harness/stopwatch.h"
#include "tests/benchmarks/member_process.h"
#include "tests/benchmarks/replicated.h"
#include "tests/benchmarks/rows/replication_rows.h"
#include "tests/support/process/network.h"
#include "tests/support/temp_dir.h"

namespace vigil::bench {
namespace {

using Readers = std::vector<std::unique_ptr<MemberProcess>>;

std::string ReadersRow(int readers, const char* what) {
  return absl::StrCat("read_replicas_", readers, "_", what);
}

// Returns when each of them is recorded, and has the record of the last one.
Readers AddReaders(Replicated& group, int count, const std::string& dir) {
  const std::vector<std::string> addresses =
      absl::StrSplit(Must(process::MakeLoopback(count))->addresses(), ',');
  Readers readers;
  for (int i = 0; i < count; ++i) {
    member::MemberOptions options = group.replica(0).options();
    options.index = i;
    options.own_address = addresses[i];
    readers.push_back(std::make_unique<MemberProcess>(options, dir));
    // One start at a time: 32 at once can hold up the fork, and with it the master, for a second.
    readers.back()->GetState();
  }
  for (const auto& reader : readers)
    Must(group.master().admin().AddReadReplica(reader->options().name()));
  const uint64_t last = group.master().status().last_index;
  for (const auto& reader : readers) {
    reader->Await("read replica", [&](const member::MemberState& s) {
      return s.follows() && s.last_index >= last;
    });
  }
  return readers;
}

void MeasureReaders(int count, const Settings& settings, Report& report) {
  const TempDir dir(settings.dir);
  Replicated group(2, settings.dir, /*on_disk=*/false);
  const Stopwatch start;
  const Readers readers = AddReaders(group, count, dir.path());
  report.Add(ReadersRow(count, "come_up"), {.ours = start.seconds()});

  const auto group_ns = [&] {
    int64_t ns = group.CpuNs();
    for (const auto& reader : readers) ns += reader->CpuNs();
    return ns;
  };
  std::this_thread::sleep_for(std::chrono::seconds(2));
  const int64_t all = group_ns(), master = ProcessCpuNs();
  const Stopwatch watch;
  std::this_thread::sleep_for(std::chrono::seconds(settings.Choose(10, 2)));
  const auto percent = [&](int64_t ns) {
    return 100 * static_cast<double>(ns) / static_cast<double>(watch.ns());
  };
  const Numbers idle{.ours = percent(group_ns() - all),
                     .note = absl::StrFormat("the master: %.1f", percent(ProcessCpuNs() - master))};
  const NodeStatus status = group.master().status();
  if (std::ranges::count(status.replicas, true, &ReplicaStatus::linked) != 2 + count ||
      std::ranges::any_of(status.peers, &PeerStatus::sdown))
    Must(absl::InternalError("the group has not settled"));
  report.Add(ReadersRow(count, "idle_cpu"), idle);
}

}  // namespace

std::vector<Measurement> ReadReplicaRows() {
  std::vector<Measurement> measurements;
  for (const int count : {2, 8, 32}) {
    const RowSpec come_up = {.name = ReadersRow(count, "come_up"),
                             .unit = "s",
                             .what = "from the start of their processes until all are added",
                             .target = {}};
    const RowSpec idle_cpu = {
        .name = ReadersRow(count, "idle_cpu"),
        .unit = "% of a core",
        .what = "all processes of an idle group of three with its read replicas",
        .target = count == 8 ? Target{Bound::kOursAtMost, 12} : Target{}};
    measurements.push_back(
        {.rows = {come_up, idle_cpu}, .measure = [count](const Settings& settings, Report& report) {
           MeasureReaders(count, settings, report);
         }});
  }
  return measurements;
}

}  // namespace vigil::bench
