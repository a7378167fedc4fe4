// Tests with random faults that depend on a seed: lost messages, pauses, crashes (also between
// saving a vote and sending it), power losses and partitions. SimCluster checks the safety rules
// during the run. At the end the faults stop, and a master must be elected in bounded time.
//
// To repeat a seed: VIGIL_SEED=17 sentinel_test
#include <cstdlib>
#include <set>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tests/sentinel/sim_cluster.h"
#include "tests/simulation/seeds.h"

namespace vigil::sentinel {
namespace {

constexpr uint64_t kSeeds = simulation::kSlow ? 50 : 300;
constexpr absl::Duration kFaults = absl::Seconds(20);
// The limit after the last fault: a back-off of up to failover_timeout (2 s) and half as much
// again, down_after for an unused promise, and a second attempt if the first was disturbed.
constexpr absl::Duration kRecovery = absl::Seconds(10);

class Chaos {
 public:
  explicit Chaos(uint64_t seed)
      : random_(seed), names_(NamesFor(seed)), cluster_(SettingsFor(seed, names_)) {}

  void Run() {
    for (const std::string& name : names_) cluster_.Start(name);
    const MonoTime end = MonoTime{} + kFaults;
    while (cluster_.now() < end && cluster_.violation().empty()) {
      Step();
      cluster_.RunUntil(cluster_.now() +
                        random_.Between(absl::Milliseconds(5), absl::Milliseconds(700)));
    }
    cluster_.SetLoss(0);
    cluster_.SetCrashAfterSave(0);
    cluster_.Heal();
    for (const std::string& name : names_) {
      cluster_.Resume(name);
      cluster_.Start(name);
    }
    cluster_.RunUntil(cluster_.now() + kRecovery);
  }

  SimCluster& cluster() { return cluster_; }

 private:
  static std::vector<std::string> NamesFor(uint64_t seed) {
    const std::vector<std::string> all = {"a", "b", "c", "d", "e"};
    // Mostly three members; also one, two, four and five.
    const std::vector<size_t> sizes = {3, 3, 3, 5, 2, 3, 4, 3, 5, 1};
    return {all.begin(), all.begin() + static_cast<ptrdiff_t>(sizes[seed % 10])};
  }

  static SimCluster::Settings SettingsFor(uint64_t seed, const std::vector<std::string>& names) {
    const int size = static_cast<int>(names.size());
    return {.names = names,
            .quorum = seed % 7 == 0 ? 1 : size / 2 + 1,
            .down_after = absl::Milliseconds(seed % 2 == 0 ? 500 : 200),
            .failover_timeout = absl::Seconds(2),
            .fast_fail = seed % 3 != 0,
            .seed = seed,
            .loss = static_cast<int>(seed % 4) * 5,
            .crash_after_save = seed % 5 == 0 ? 20 : 0};
  }

  const std::string& AnyNode() { return names_[random_.Uniform(names_.size())]; }

  void Step() {
    const std::string& name = AnyNode();
    switch (random_.Uniform(12)) {
      case 0:
        if (cluster_.running(name)) cluster_.Kill(name);
        return;
      case 1:
        return LosePower(name);
      case 2:
      case 3:
      case 4:
        return cluster_.Start(name);
      case 5:
        if (cluster_.running(name)) cluster_.Pause(name);
        return;
      case 6:
      case 7:
        return cluster_.Resume(name);
      case 8:
        return Partition();
      case 9:
        return cluster_.Heal();
      default:
        for (const std::string& each : names_) {
          if (cluster_.running(each)) cluster_.Write(each, 3);
        }
    }
  }

  // The machine stops, not only the process, so the end of the log may be lost.
  // Only one machine at a time: after two such losses a formed member may be behind an unformed
  // one, and then no member is promoted until an operator copies the tail.
  void LosePower(const std::string& name) {
    if (!cluster_.running(name)) return;
    for (const std::string& other : names_) {
      if (other != name && !cluster_.member(other).view().formed) return;
    }
    cluster_.Kill(name);
    cluster_.member(name).LoseTail(random_.Uniform(6));
  }

  void Partition() {
    std::vector<std::set<std::string>> groups(2);
    for (const std::string& name : names_) groups[random_.Uniform(2)].insert(name);
    cluster_.Partition(groups);
  }

  Random random_;
  std::vector<std::string> names_;
  SimCluster cluster_;
};

void RunSeed(uint64_t seed) {
  SCOPED_TRACE(testing::Message() << "VIGIL_SEED=" << seed << " sentinel_test");
  Chaos chaos(seed);
  chaos.Run();
  SimCluster& cluster = chaos.cluster();
  const bool good = cluster.violation().empty() && cluster.SettledMaster().has_value();
  ASSERT_TRUE(good) << (cluster.violation().empty() ? "no master at the end" : cluster.violation())
                    << "\n"
                    << cluster.LogText();
}

TEST(RandomFaults, NeverBreakAPromiseAndEndWithAMaster) {
  if (const char* seed = std::getenv("VIGIL_SEED"); seed != nullptr) {
    return RunSeed(std::stoull(seed));
  }
  for (uint64_t seed = 1; seed <= kSeeds && !testing::Test::HasFailure(); ++seed) {
    RunSeed(seed);
  }
}

TEST(RandomFaults, SameSeedSameLines) {
  Chaos one(42);
  one.Run();
  Chaos two(42);
  two.Run();
  EXPECT_EQ(one.cluster().LogText(), two.cluster().LogText());
}

}  // namespace
}  // namespace vigil::sentinel
