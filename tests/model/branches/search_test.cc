// Takeovers keep their promises in every scope of branches/cases.cc, and each rule is needed.
#include "tests/model/branches/search.h"

#include "gtest/gtest.h"
#include "tests/model/branches/invariants.h"

namespace vigil::model::branches {
namespace {

constexpr size_t kStatesMax = 3'000'000;

TEST(Branches, TheDesignViolatesNothing) {
  for (const Scope& scope : Scopes()) {
    const Result result = Search({scope}, kStatesMax);
    EXPECT_TRUE(result.exhausted) << scope.name << ": " << ToString(result.violation) << "\n"
                                  << result.trace;
  }
}

TEST(Branches, EveryVariantIsCaught) {
  for (const Variant& variant : Variants()) {
    SCOPED_TRACE(variant.name);
    const Result result = Search({*FindScope(variant.scope), variant.flaw}, kStatesMax);
    EXPECT_EQ(ToString(result.violation), ToString(variant.finds)) << result.trace;
    EXPECT_EQ(result.depth, variant.steps) << result.trace;
  }
}

}  // namespace
}  // namespace vigil::model::branches
