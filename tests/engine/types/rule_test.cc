#include "engine/types/rule.h"

#include <gtest/gtest.h>

namespace vigil::engine {
namespace {

TEST(Rules, NoTwoNamesHaveOneNumber) {
  for (const Rule& rule : AllRules())
    EXPECT_EQ(FindRule(internal::RuleId::Of(rule.name)), &rule) << rule.name;
  EXPECT_EQ(FindRule("no such rule"), nullptr);
  EXPECT_EQ(FindRule({}), nullptr);
}

}  // namespace
}  // namespace vigil::engine
