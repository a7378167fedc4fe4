// Short chaos runs with fixed seeds (chaos/main.cc), and the ways to end one.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <iostream>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "tests/cluster/program_run.h"

namespace vigil::test {
namespace {

class ChaosRun : public ProgramRun {
 public:
  explicit ChaosRun(const std::vector<std::string>& arguments)
      : ProgramRun(VIGIL_CHAOS_BINARY, arguments) {}
};

// Many times the duration of a run on a busy machine.
constexpr absl::Duration kRunTimeout = absl::Minutes(5);

void ExpectAllKept(ChaosRun& run) {
  const int exit_status = run.AwaitEnd(kRunTimeout);
  std::cout << run.LastLine() << "\n";  // the figures
  EXPECT_EQ(exit_status, 0) << run.Output();
  EXPECT_EQ(run.Field("lost"), "0");
  EXPECT_EQ(run.Field("wrong"), "0");
  EXPECT_EQ(run.Field("equal"), "true");
  EXPECT_EQ(run.Number("reported"), run.Number("measured"));
  EXPECT_GT(run.Number("acknowledged"), 1000);
  EXPECT_GT(run.Number("transactions"), 0);
  EXPECT_GT(run.Number("messages"), 0);
  EXPECT_GT(run.Number("reads_in_sync"), 0);
  EXPECT_TRUE(std::filesystem::is_empty(run.folder() + "/tmp"));
}

void ExpectAllKeptUnder(const std::vector<std::string>& faults, int seed, int seconds,
                        int dropped_min = 0) {
  ChaosRun run({"--seconds=" + std::to_string(seconds), "--seed=" + std::to_string(seed),
                "--faults=" + absl::StrJoin(faults, ",")});
  ExpectAllKept(run);
  if (run.Field("network") == "\"loopback\"")
    GTEST_SKIP() << "no faults of the network: they need namespaces, nft and tc";
  EXPECT_GE(run.Number("measured"), dropped_min);
  // In a short run, the faults may leave no time for one.
  EXPECT_TRUE(run.Number("locks") > 0 || seconds < 20);
  for (const std::string& fault : faults)
    EXPECT_THAT(run.LastLine(), ::testing::HasSubstr("\"" + fault + "\":"));
}

TEST(Chaos, OneFaultOfProcessNetworkAndDiskLosesNothing) {
  ExpectAllKeptUnder({"kill", "isolate", "full_disk"}, /*seed=*/1,
                     /*seconds=*/6);
}

TEST(Chaos, AMasterIsElectedAfterTheClocksHaveSteppedBack) {
  ExpectAllKeptUnder({"clock_step"}, /*seed=*/1, /*seconds=*/3);
}

TEST(Chaos, NothingIsLostAndWhatIsDroppedIsReported) {
  ExpectAllKeptUnder({"kill", "kill_two", "kill_all", "restart", "pause", "isolate", "unplug",
                      "reset", "slow_link", "full_disk"},
                     /*seed=*/1, /*seconds=*/20, /*dropped_min=*/1);
}

TEST(Chaos, CutsInOneDirectionAndFaultsDuringASyncLoseNothing) {
  ExpectAllKeptUnder({"cut_one_way", "cut_between_two", "loss", "in_full_sync", "in_rewind"},
                     /*seed=*/5, /*seconds=*/20);
}

TEST(Chaos, FaultsDuringTheRecoveriesOfAFullGroupLoseNothing) {
  ExpectAllKeptUnder({"in_unloaded_sync", "in_two_full_syncs", "in_rewind", "in_repair",
                      "in_handover", "in_start"},
                     /*seed=*/6, /*seconds=*/60);
}

TEST(Chaos, TheDefaultsKeepTheirPromise) {
  ChaosRun run({"--seconds=20", "--seed=1", "--loopback",
                "--faults=power_cut,stutter,wake_alone,start_alone"});
  ExpectAllKept(run);
  EXPECT_GT(run.Number("refused_reads"), 0);
}

TEST(Chaos, WithoutNamespacesProcessesAreKilledAllTheSame) {
  ChaosRun run({"--seconds=5", "--seed=2", "--loopback"});
  ExpectAllKept(run);
  EXPECT_EQ(run.LastLine().find("isolate"), std::string::npos);
  EXPECT_EQ(run.Field("network"), "\"loopback\"");
}

// ---- ways to end ------------------------------------------------------------

std::string Mounts() {
  std::ostringstream text;
  text << std::ifstream("/proc/mounts").rdbuf();
  return text.str();
}

TEST(ChaosEnd, InterruptedLeavesNothingBehind) {
  ChaosRun run({"--seed=3"});
  EXPECT_TRUE(run.AwaitNodes(3)) << run.Output();
  run.process().Terminate();
  EXPECT_EQ(run.AwaitEnd(absl::Seconds(20)), 130) << run.Output();
  EXPECT_TRUE(run.AwaitNodes(0)) << run.Output();
  EXPECT_TRUE(std::filesystem::is_empty(run.folder() + "/tmp"));
}

TEST(ChaosEnd, KillingTheRunRemovesItsNodesAndDisks) {
  ChaosRun run({"--seed=4"});
  EXPECT_TRUE(run.AwaitNodes(3)) << run.Output();
  EXPECT_EQ(Mounts().find(run.folder()), std::string::npos) << "nobody else sees its disks";
  run.process().Kill();
  EXPECT_EQ(run.AwaitEnd(absl::Seconds(20)), -1);
  EXPECT_TRUE(run.AwaitNodes(0)) << run.Output();
}

TEST(ChaosEnd, WrongOptionsAreNamed) {
  ChaosRun run({"--faults=flood"});
  EXPECT_EQ(run.AwaitEnd(absl::Seconds(20)), 2);
  EXPECT_NE(run.Output().find("--faults: \"flood\" is not one of kill, "), std::string::npos)
      << run.Output();
}

}  // namespace
}  // namespace vigil::test
