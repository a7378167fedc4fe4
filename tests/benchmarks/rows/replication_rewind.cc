// Rows about a master that returns with writes that its group does not have:
// how long it takes to follow the group again.
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_format.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "tests/benchmarks/harness/alternating.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/benchmarks/harness/workload.h"
#include "tests/benchmarks/member_process.h"
#include "tests/benchmarks/replicated.h"
#include "tests/benchmarks/rows/replication_rows.h"
#include "tests/support/temp_dir.h"

namespace vigil::bench {
namespace {

constexpr char kRewind[] = "rewind_1000_on_1m";
constexpr uint64_t kDropped = 1000;

using Members = std::vector<std::unique_ptr<MemberProcess>>;

// Returns the index of the master, after waiting until a master has committed a record of its
// epoch.
size_t AwaitMaster(Members& members) {
  const absl::Time deadline = absl::Now() + absl::Seconds(60);
  while (absl::Now() < deadline) {
    for (size_t i = 0; i < members.size(); ++i) {
      if (!members[i]->runs()) continue;
      const member::MemberState state = members[i]->GetState();
      if (state.master && state.commit_index >= state.last_index) return i;
    }
  }
  Must(absl::DeadlineExceededError("no master"));
  return 0;
}

void AwaitInSync(Members& members, size_t master) {
  const member::MemberState goal = members[master]->GetState();
  for (size_t i = 0; i < members.size(); ++i) {
    if (i == master) continue;
    members[i]->Await("replica in sync", [&](const member::MemberState& state) {
      return state.follows() && state.last_index >= goal.last_index;
    });
  }
}

void Fill(MemberProcess& member, uint64_t first, uint64_t count) {
  member.Send(member::FillKeys{first, count, kValueBytes});
  member.Answer<member::Filled>();
}

// Returns the milliseconds that one rewind takes. All members hold the same data before and after
// it.
double Rewind(Members& members, uint64_t round) {
  const size_t old = AwaitMaster(members);
  AwaitInSync(members, old);
  for (size_t i = 0; i < members.size(); ++i) {
    if (i != old) members[i]->Kill();
  }
  Fill(*members[old], round * kDropped, kDropped);
  const uint64_t last = members[old]->GetState().last_index;
  members[old]->Await("end of writing", [&](const member::MemberState& state) {
    return state.persisted_index >= last;
  });
  members[old]->Kill();
  for (size_t i = 0; i < members.size(); ++i) {
    if (i != old) members[i]->Restart();
  }
  const size_t master = AwaitMaster(members);
  members[old]->Restart();
  const member::MemberState state = members[old]->Await(
      "rewind", [](const member::MemberState& s) { return s.rewinds > 0 && s.follows(); });
  members[old]->Await("dropped writes",
                      [](const member::MemberState& s) { return s.dropped_writes == kDropped; });
  if (state.full_syncs > 0) Must(absl::InternalError("a full sync"));
  AwaitInSync(members, master);
  return static_cast<double>(state.synced_ns) / 1e6;
}

void MeasureRewind(const Settings& settings, Report& report) {
  const uint64_t keys = settings.Choose(1'000'000, 50'000);
  const TempDir dir(settings.dir);
  Members members;
  for (const member::MemberOptions& options : GroupOptions(3, dir.path())) {
    members.push_back(std::make_unique<MemberProcess>(options, dir.path()));
  }
  Fill(*members[AwaitMaster(members)], 0, keys);
  std::vector<double> ms;
  std::string all;
  for (int round = 0; round < settings.Choose(3, 1); ++round) {
    ms.push_back(Rewind(members, static_cast<uint64_t>(round)));
    absl::StrAppendFormat(&all, "%s%.0f", round == 0 ? "" : ", ", ms.back());
  }
  report.Add(kRewind, {.ours = Median(ms), .note = all});
}

}  // namespace

std::vector<Measurement> RewindRows() {
  const RowSpec rewind = {.name = kRewind,
                          .unit = "ms",
                          .what =
                              "1,000 dropped writes among 1 M keys: from the new master's "
                              "answer until the data are the group's",
                          .target = {Bound::kOursAtMost, 200}};
  return {{.rows = {rewind}, .measure = MeasureRewind}};
}

}  // namespace vigil::bench
