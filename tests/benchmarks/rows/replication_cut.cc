// Rows about a client that writes, without waiting, to a master that is cut off from its group and
// returns: how long the master accepts writes, and what becomes of them.
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/benchmarks/harness/stopwatch.h"
#include "tests/benchmarks/member_process.h"
#include "tests/benchmarks/replicated.h"
#include "tests/benchmarks/rows/replication_rows.h"
#include "tests/support/process/network.h"
#include "tests/support/process/sandbox.h"
#include "tests/support/temp_dir.h"

namespace vigil::bench {
namespace {

constexpr char kAccepts[] = "client_writes_during_cut";
constexpr char kAfter[] = "client_writes_after_return";
constexpr char kUnreported[] = "client_writes_during_cut_unreported";
constexpr int kMembers = 3;
// The default of isolation_timeout. Writes of any Ack must be refused after the same time.
constexpr absl::Duration kIsolation = absl::Milliseconds(500);

void SleepSeconds(double seconds) {
  std::this_thread::sleep_for(std::chrono::duration<double>(seconds));
}

absl::StatusOr<std::unique_ptr<process::Network>> MakeNetwork(const std::string& folder) {
  if (absl::Status s = process::EnterSandbox(); !s.ok()) return s;
  return process::MakeNamespaces(kMembers, folder);
}

void MeasureCut(const Settings& settings, Report& report) {
  const TempDir dir(settings.dir);
  const auto network = MakeNetwork(dir.path());
  if (!network.ok()) {
    for (const char* row : {kAccepts, kAfter, kUnreported})
      report.LeaveOut(row, std::string(network.status().message()));
    return;
  }

  std::vector<std::unique_ptr<MemberProcess>> members;
  for (member::MemberOptions& own : GroupOptions(**network, dir.path())) {
    own.refuses_when_isolated = true;
    // After its return the old master must refuse writes, not forward them.
    own.forwards_writes = false;
    Must((*network)->RunIn(own.index, [&] {
      members.push_back(std::make_unique<MemberProcess>(own, dir.path()));
      return absl::OkStatus();
    }));
  }
  MemberProcess& cut = *members[0];  // the one with the best priority
  cut.Await("master", [](const member::MemberState& s) { return s.master; });
  for (size_t i = 1; i < members.size(); ++i) {
    members[i]->Await("replica", [](const member::MemberState& s) { return s.follows(); });
  }

  cut.Send(member::Write{.pause_us = 1000});
  SleepSeconds(2);
  const int64_t cut_at = MonoNs();
  Must((*network)->Unplug(0));
  SleepSeconds(settings.Choose(10, 4));
  const int64_t healed_at = MonoNs();
  Must((*network)->Heal());
  cut.Await("return", [](const member::MemberState& s) { return s.follows(); });
  // The client still writes. The dropped writes are reported once the group has newer records.
  SleepSeconds(settings.Choose(5, 2));
  cut.Send(member::GetWritten{.after_ns = healed_at});
  const auto written = cut.Answer<member::Written>();

  const double ms = static_cast<double>(written.last_before_ns - cut_at) / 1e6;
  report.Add(kAccepts,
             {.ours = ms,
              .note = absl::StrFormat("%d accepted, %d handed back, %d refused", written.accepted,
                                      written.handed_back, written.refused)});
  report.Add(kAfter, {.ours = static_cast<double>(written.accepted_after)});
  report.Add(kUnreported, {.ours = static_cast<double>(written.missing)});
}

}  // namespace

std::vector<Measurement> CutRows() {
  const RowSpec accepts = {.name = kAccepts,
                           .unit = "ms",
                           .what =
                               "time until an isolated master refuses kMemory writes, "
                               "with refuse_writes_when_isolated",
                           .target = {Bound::kOursAtMost, absl::ToDoubleMilliseconds(kIsolation)}};
  const RowSpec after = {.name = kAfter,
                         .unit = "writes",
                         .what = "the same: writes accepted after its return",
                         .target = {Bound::kOursAtMost, 0}};
  const RowSpec unreported = {.name = kUnreported,
                              .unit = "writes",
                              .what = "the same: accepted writes that are lost and not handed back",
                              .target = {Bound::kOursAtMost, 0}};
  return {{.rows = {accepts, after, unreported}, .measure = MeasureCut}};
}

}  // namespace vigil::bench
