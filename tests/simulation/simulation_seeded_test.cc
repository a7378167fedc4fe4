// The simulation must find each bug of bugs.txt within kSeedsOfBugMax seeds, and nothing in the
// same run without the bug.
#include <cstdint>
#include <cstdio>
#include <optional>
#include <ostream>
#include <string>

#include "gtest/gtest.h"
#include "tests/simulation/each_seed.h"
#include "tests/simulation/seeded.h"
#include "tests/simulation/seeds.h"
#include "tests/simulation/simulation.h"

namespace vigil::seeded {

// Failures name the bug.
void PrintTo(const Bug& bug, std::ostream* out) { *out << bug.name; }

}  // namespace vigil::seeded

namespace vigil::simulation {
namespace {

class Chosen {
 public:
  explicit Chosen(const std::string& bug) { seeded::chosen = bug; }
  ~Chosen() { seeded::chosen = {}; }
};

std::optional<uint64_t> FirstSeedThatFinds(const seeded::Bug& bug) {
  const Chosen chosen(bug.name);
  std::optional<uint64_t> found;
  EachSeed::Run(
      1, kSeedsOfBugMax, {.faults = bug.faults}, [&](uint64_t seed, const Outcome& outcome) {
        if (outcome.violation.empty()) return true;
        std::printf("found by --seed %d: %s\n", static_cast<int>(seed), outcome.violation.c_str());
        found = seed;
        return false;
      });
  return found;
}

class SeededBug : public testing::TestWithParam<seeded::Bug> {};

TEST_P(SeededBug, IsFound) {
  const seeded::Bug& bug = GetParam();
  const std::optional<uint64_t> seed = FirstSeedThatFinds(bug);
  ASSERT_TRUE(seed.has_value()) << "pitfall " << bug.pitfall << ", not found in " << kSeedsOfBugMax
                                << " seeds: " << bug.what;
  EXPECT_EQ(Simulation(*seed, {.faults = bug.faults}).Run().violation, "")
      << "seed " << *seed << " fails without the bug, too";
}

INSTANTIATE_TEST_SUITE_P(Each, SeededBug, testing::ValuesIn(seeded::Bugs()),
                         [](const auto& bug) { return bug.param.name; });

}  // namespace
}  // namespace vigil::simulation
