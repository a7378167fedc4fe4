#include "vigil/internal/option_table.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "vigil/internal/control/live_options.h"

namespace vigil {
namespace {

TEST(OptionTable, EachChangeableOptionIsReadAndWrittenByItsName) {
  const OptionTexts texts = {{"max_memory", "2097152"},
                             {"eviction", "volatile-ttl"},
                             {"min_replicas_to_write", "1"},
                             {"min_replicas_max_lag", "2s"},
                             {"max_unreplicated_bytes", "4"},
                             {"max_unreplicated_time", "50ms"},
                             {"slow_log_threshold", "inf"},
                             {"slow_log_length", "6"},
                             {"priority", "7"},
                             {"down_after", "8s"},
                             {"failover_timeout", "9m"},
                             {"quorum", "2"},
                             {"labels", "http=h:80/?a=b,zone="}};
  const Options options = WithChanges({}, ParseOptions(texts).value());
  EXPECT_THAT(FormatOptions(options), testing::IsSupersetOf(texts));
  EXPECT_EQ(options.eviction, Eviction::kVolatileTtl);
  EXPECT_EQ(options.sentinel.down_after, absl::Seconds(8));
  EXPECT_EQ(options.labels.at("http"), "h:80/?a=b");
  EXPECT_EQ(WithChanges(options, {.quorum = 0}).sentinel.quorum, std::nullopt);
}

// Regression test: a store that got a limit became a cache, and evicted.
TEST(OptionTable, ANewLimitLeavesAllKeys) {
  EXPECT_EQ(WithChanges({}, {.max_memory = 1 << 20}).eviction_policy(), Eviction::kCacheEntries);
}

TEST(OptionTable, UnitsAreThoseOfRedis) {
  EXPECT_EQ(ParseOptions({{"max_memory", "3GB"}})->max_memory, size_t{3} << 30);
  EXPECT_EQ(ParseOptions({{"max_memory", "5m"}})->max_memory, 5'000'000u);
}

TEST(OptionTable, ShowsTheFixedOptionsButNoSecret) {
  Options options{.fsync = Fsync::kNever};
  options.security.secrets = {"a secret of some length"};
  const OptionTexts texts = FormatOptions(options);
  EXPECT_EQ(texts.at("fsync"), "never");
  EXPECT_EQ(texts.at("databases"), "16");
  EXPECT_THAT(texts,
              testing::Each(testing::Pair(testing::_, testing::Not(testing::HasSubstr("secret")))));
}

TEST(OptionTable, ErrorsSayWhatIsAllowed) {
  const std::string rows[][3] = {
      {"maxmemory", "1", "not an option; these change at run time: max_memory, "},
      {"databases", "2", "only when the node is opened again"},
      {"max_memory", "", "a whole number"},
      {"max_memory", "1.5gb", "a whole number"},
      {"max_memory", "17179869184gb", "a whole number"},
      {"priority", "-1", "priority is '-1'"},
      {"down_after", "300", "with its unit"},
      {"eviction", "lru", "allkeys-lru"},
      {"labels", "zone", "name=value"}};
  for (const auto& [name, text, error] : rows) {
    const absl::Status status = ParseOptions({{name, text}}).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << name << " " << text;
    EXPECT_THAT(status.ToString(), testing::HasSubstr(error));
  }
}

TEST(LiveOptions, OneBadValueChangesNothing) {
  int applied = 0;
  LiveOptions live(
      {}, [&](const Options&) { ++applied; }, nullptr);
  Labels many;
  for (int i = 0; i < 17; ++i) many[std::to_string(i)] = "";
  for (const OptionChanges& bad :
       std::vector<OptionChanges>{{.max_memory = 1 << 20, .down_after = absl::Minutes(1)},
                                  {.priority = 5, .quorum = 4},
                                  {.labels = many},
                                  {.labels = Labels{{"a b", "x"}}},
                                  {.labels = Labels{{"a", "x,y"}}},
                                  {.labels = Labels{{"a", std::string(256, 'x')}}}}) {
    EXPECT_TRUE(absl::IsInvalidArgument(live.Set(bad, 3)));
  }
  EXPECT_EQ(applied, 0);
  EXPECT_EQ(FormatOptions(*live.get()), FormatOptions({}));
}

TEST(LiveOptions, RangesFollowThePresentMembers) {
  LiveOptions live(
      {}, [](const Options&) {}, nullptr);
  EXPECT_FALSE(live.Set({.min_replicas_to_write = 2}, 2).ok());
  EXPECT_TRUE(live.Set({.min_replicas_to_write = 2}, 3).ok());
  EXPECT_TRUE(live.Set({.priority = 1}, 2).ok()) << "the group has shrunk";
}

}  // namespace
}  // namespace vigil
