// Random sequences of all operations of node.h on a real node, compared with the same model as the
// engine, live and after restarts. VIGIL_SEED=n runs seed n.
#include <gtest/gtest.h>

#include <cstdlib>

#include "absl/strings/str_cat.h"
#include "tests/cluster/node/node_model.h"

namespace vigil::test {
namespace {

uint64_t ModelSeed() {
  const char* const wanted = std::getenv("VIGIL_SEED");
  return wanted == nullptr ? 1 : std::strtoull(wanted, nullptr, 10);
}

TEST(NodeModel, AgreesWithTheNode) {
  const uint64_t seed = ModelSeed();
  NodeModel run(seed, /*with_replica=*/false);
  for (int part = 0; part < 4 && run.violation().empty(); ++part) {
    for (int i = 0; i < 1500 && run.violation().empty(); ++i) run.Step();
    if (run.violation().empty()) run.CompareMessages();
    if (run.violation().empty()) run.Reopen();
  }
  ASSERT_EQ(run.violation(), "") << "\nVIGIL_SEED=" << seed
                                 << " node_api_test --gtest_filter=NodeModel.AgreesWithTheNode";
  // Make sure that the run did something.
  EXPECT_GT(run.changes(), 1000u);
  EXPECT_GT(run.refused(), 100u);
  EXPECT_GT(run.messages(), 100u);
}

TEST(NodeModel, AgreesWithUpdatesOnAReplica) {
  uint64_t messages = 0, reruns = 0;
  // Several runs, because each has other options.
  for (uint64_t seed = ModelSeed(); seed < ModelSeed() + 5; ++seed) {
    NodeModel run(seed, /*with_replica=*/true);
    for (int i = 0; i < 800 && run.violation().empty(); ++i) run.Step();
    if (run.violation().empty()) run.CompareMessages();
    ASSERT_EQ(run.violation(), "") << "\nVIGIL_SEED=" << seed
                                   << " node_api_test "
                                      "--gtest_filter=NodeModel.AgreesWithUpdatesOnAReplica";
    messages += run.messages();
    reruns += run.reruns();
  }
  EXPECT_GT(messages, 100u);
  RecordProperty("reruns", static_cast<int>(reruns));  // depends on timing
}

}  // namespace
}  // namespace vigil::test
