// Long random sequences of all engine operations, compared with the simplest possible model: live,
// after crashes, and on a replica. VIGIL_SEEDS=n runs n seeds, from VIGIL_SEED or else from 1.
#include <gtest/gtest.h>

#include <cstdlib>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tests/engine/model/collection_run.h"
#include "tests/engine/model/external_replica_run.h"
#include "tests/engine/model/model_run.h"
#include "tests/support/mutation.h"

namespace vigil::engine {
namespace {

constexpr int kSteps = 1500;

struct Scenario {
  const char* name;
  ModelRun::Disk disk;
  uint64_t seeds;
};

class EngineModel : public ::testing::TestWithParam<Scenario> {};

std::string Repeat(uint64_t seed) {
  const auto* info = ::testing::UnitTest::GetInstance()->current_test_info();
  return absl::StrCat("\nVIGIL_SEED=", seed,
                      " engine_test --gtest_filter=", info->test_suite_name(), ".", info->name());
}

uint64_t FromEnvironment(const char* name, uint64_t otherwise) {
  const char* value = std::getenv(name);
  return value == nullptr ? otherwise : std::strtoull(value, nullptr, 10);
}

// The first and the last.
std::pair<uint64_t, uint64_t> ChosenSeeds(uint64_t usually) {
  const uint64_t first = FromEnvironment("VIGIL_SEED", 1);
  if (std::getenv("VIGIL_SEED") != nullptr) usually = 1;
  return {first, first - 1 + FromEnvironment("VIGIL_SEEDS", usually)};
}

TEST(CollectionModel, AgreesWithTheEngine) {
  constexpr uint64_t kRuns = 30;
  const auto [first, last] = ChosenSeeds(kRuns);
  CollectionRun::Tally sum;
  for (uint64_t seed = first; seed <= last; ++seed)
    ASSERT_EQ(CollectionRun(seed, sum).Run(/*steps=*/660), "") << Repeat(seed);
  for (const auto& [what, count] : sum) RecordProperty("of_" + what, static_cast<int>(count));
  if (last - first + 1 < kRuns) return;
  for (const char* what : {"proposals", "evictions", "expired_keys", "expired_fields", "orphans",
                           "crashes", "full_syncs", "rewinds"})
    EXPECT_GT(sum[what], kRuns / 2) << what;
}

TEST(ExternalReplicaModel, DataAndOffsetAlwaysAgree) {
  constexpr uint64_t kRuns = 10;
  const auto [first, last] = ChosenSeeds(kRuns);
  uint64_t full_syncs = 0, rewinds = 0;
  for (uint64_t seed = first; seed <= last; ++seed) {
    ExternalReplicaRun run(seed);
    ASSERT_EQ(run.Run(/*steps=*/600), "") << Repeat(seed);
    full_syncs += run.replica().full_syncs();
    rewinds += run.replica().rewinds();
  }
  if (last - first + 1 < kRuns) return;
  EXPECT_GT(full_syncs, kRuns / 2);
  EXPECT_GT(rewinds, kRuns / 2);
}

// A new rule needs a line in tests/support/collections/call_maker.cc.
TEST(CollectionModel, EveryRuleThatWritesIsCalledSoThatItChangesSomething) {
  std::set<std::string, std::less<>> idle;
  for (const Rule& rule : AllRules()) {
    if (rule.has(Rule::kWrites)) idle.emplace(rule.name);
  }
  // MutationMaker and EngineModel call these.
  for (const char* name :
       {"batch", "publish", "database.flush", "database.swap", "key.check", "key.delete",
        "key.expire", "key.rename", "string.set", "string.increment", "string.increment_float",
        "string.append", "string.set_range"})
    idle.erase(name);
  // CacheWorkload calls these.
  for (const char* name :
       {"cache.invalidate", "cache.set", "cache.fill", "cache.claim", "cache.update"})
    idle.erase(name);
  idle.erase("cache.guard");  // It changes no key. The simulation's GuardClients model its effect.
  ManualClock clock;
  const auto engine = *Engine::Open({.background = false}, nullptr, clock, nullptr);
  engine->OpenGate({});
  Random random(1);
  CallMaker maker(random, 0, 1);
  for (int i = 0; i < 200'000 && !idle.empty(); ++i) {
    clock.Advance(absl::Milliseconds(10));
    const MadeCall call = maker.Next(clock.Wall());
    const auto result = Mutate(*engine, call.mutation(), MonoTime{});
    if (result.ok() && result->applied) idle.erase(std::string(call.rule()));
  }
  EXPECT_EQ(idle, decltype(idle)());
}

TEST_P(EngineModel, AgreesWithTheEngine) {
  const auto [first, last] = ChosenSeeds(GetParam().seeds);
  ModelRun::Tally sum;
  for (uint64_t seed = first; seed <= last; ++seed) {
    ModelRun run(seed, GetParam().disk, sum);
    for (int i = 0; i < kSteps && run.violation().empty(); ++i) run.Step();
    if (run.violation().empty()) run.Finish();
    ASSERT_EQ(run.violation(), "") << Repeat(seed);
  }
  for (const auto& [what, count] : {std::pair("changes", sum.changes),
                                    {"refused", sum.refused},
                                    {"commits", sum.commits},
                                    {"aborts", sum.aborts},
                                    {"messages", sum.messages},
                                    {"expired", sum.expired},
                                    {"scans", sum.scans},
                                    {"crashes", sum.crashes},
                                    {"lost_records", sum.lost_records},
                                    {"full_syncs", sum.full_syncs},
                                    {"rewinds", sum.rewinds}}) {
    RecordProperty(what, static_cast<int>(count));
  }
  // Make sure that the runs did something.
  const uint64_t runs = last - first + 1;
  if (runs < 10) return;
  EXPECT_GT(sum.changes, 500 * runs);
  EXPECT_GT(sum.refused, 50 * runs);
  EXPECT_GT(sum.commits, 50 * runs);
  EXPECT_GT(sum.aborts, 20 * runs);
  EXPECT_GT(sum.messages, 30 * runs);
  EXPECT_GT(sum.expired, 20 * runs);
  EXPECT_GT(sum.evicted, runs);
  EXPECT_GT(sum.scans, 5 * runs);
  EXPECT_GT(sum.full_syncs, runs / 2);
  EXPECT_GT(sum.rewinds, runs / 4);
  if (GetParam().disk == ModelRun::Disk::kNone) return;
  EXPECT_GT(sum.crashes, 3 * runs);
  EXPECT_GT(sum.lost_records, 10 * runs);
}

INSTANTIATE_TEST_SUITE_P(, EngineModel,
                         ::testing::Values(Scenario{"OnDisk", ModelRun::Disk::kQuiet, 40},
                                           Scenario{"OnDiskWithCheckpointsBeside",
                                                    ModelRun::Disk::kBusy, 40},
                                           Scenario{"InMemory", ModelRun::Disk::kNone, 20}),
                         [](const auto& scenario) { return std::string(scenario.param.name); });

}  // namespace
}  // namespace vigil::engine
