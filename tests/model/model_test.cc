// Runs the table of cases.h: the design is safe in every scope, and each rule is needed in at least
// one.
//
//   model_test --gtest_filter='*unformed_counts*'
//   tests/model/run --variant unformed_counts      # the trace
#include <iostream>
#include <set>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/model/cases.h"
#include "tests/model/invariants.h"
#include "tests/model/search.h"
#include "tests/model/text.h"

namespace vigil::model {
namespace {

// Several times the states of the largest scope (some 620,000).
constexpr size_t kStatesMax = 3'000'000;

class ModelCase : public testing::TestWithParam<Case> {};

TEST_P(ModelCase, FindsWhatTheTableSays) {
  const Case& param = GetParam();
  const Model model = ModelOf(param.scope, param.variant);
  const Result result = Search(model, kStatesMax);
  std::cout << absl::StrCat("    ", std::string(ToString(result.violation)), ", ", result.depth,
                            " steps, ", result.states, " states\n");
  EXPECT_EQ(ToString(result.violation), ToString(param.finds)) << TraceOf(model.scope, result);
  if (param.finds == Violation::kNone) {
    EXPECT_TRUE(result.exhausted) << "not all states were seen";
  } else {
    // The length of the shortest trace changes only when the rules do.
    EXPECT_EQ(result.depth, param.steps) << TraceOf(model.scope, result);
    EXPECT_EQ(result.depth, static_cast<int>(result.trace.size()));
  }
}

INSTANTIATE_TEST_SUITE_P(Table, ModelCase, testing::ValuesIn(Cases()),
                         [](const testing::TestParamInfo<Case>& each) {
                           const Case& param = each.param;
                           return param.variant.empty()
                                      ? absl::StrCat("design_in_", std::string(param.scope))
                                      : absl::StrCat(std::string(param.variant), "_in_",
                                                     std::string(param.scope));
                         });

TEST(ModelTable, EveryVariantHasToBeCaught) {
  std::set<std::string_view> caught;
  for (const Case& each : Cases()) {
    if (each.finds != Violation::kNone) caught.insert(each.variant);
  }
  for (const NamedVariant& variant : Variants()) {
    EXPECT_TRUE(caught.contains(variant.name)) << variant.name;
  }
}

TEST(ModelText, ATraceNamesEachNodeByOneName) {
  const Model model = ModelOf("three", "leader_promotes_twice");
  const Result result = Search(model, kStatesMax);
  ASSERT_FALSE(result.trace.empty());
  // The last step promotes a second node; another one is master already.
  const auto& [step, before] = result.trace[result.trace.size() - 2];
  const auto& [last, after] = result.trace.back();
  EXPECT_EQ(last.action, Action::kPromote);
  EXPECT_FALSE(before.members[last.member].HasBegun(last.epoch));
}

}  // namespace
}  // namespace vigil::model
