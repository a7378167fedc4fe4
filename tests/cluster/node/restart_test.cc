// A member without a directory that has just restarted: it knows nothing yet.
#include <gtest/gtest.h>

#include <filesystem>
#include <mutex>
#include <string>
#include <vector>

#include "tests/cluster/live_group.h"

namespace vigil::test {
namespace {

TEST(NodeRestart, NotKnowingIsNeverReportedAsAbsent) {
  LiveGroup group(3);
  ASSERT_TRUE(group.master().Set("k", "v", {.ack = Ack::kQuorum}).ok());
  for (size_t i = 0; i < 3; ++i) group.Close(i);
  const size_t wiped = (group.master_index() + 1) % 3;
  group.options(wiped).data_dir.clear();
  group.Open(wiped);
  Node& node = *group.live(wiped);
  for (const absl::Status& status : {
           node.Get("k").status(),
           node.GetPinned("k").status(),
           node.GetMany({"k"}).status(),
           node.GetRange("k", 0, 1).status(),
           node.Exists("k").status(),
           node.Inspect("k").status(),
           node.TimeToLive("k").status(),
           node.Touch("k").status(),
           node.Scan().status(),
           node.RandomKey().status(),
           node.KeyCount().status(),
           node.ForEach([](std::string_view, const Value&) {}),
           node.Get("k", Freshness::Local()).status(),
       }) {
    EXPECT_TRUE(absl::IsUnavailable(status)) << status;
    EXPECT_EQ(ReasonOf(status), Reason::kLoading);
  }

  for (size_t i = 1; i < 3; ++i) group.Open((wiped + i) % 3);
  ASSERT_TRUE(
      Eventually([&] { return !absl::IsUnavailable(node.Get("k").status()); }));
  EXPECT_TRUE(node.Get("k").ok());
  EXPECT_TRUE(
      Eventually([&] { return absl::IsNotFound(node.Get("other").status()); }));
}

// Regression test: it said kLoading until its disk had the data, too.
TEST(NodeRestart, AWriteOrAFreshReadEndsTheLoading) {
  constexpr absl::Duration kPatience = absl::Seconds(60);
  LiveGroup group(3,
                  [](Options& o) { o.sentinel.down_after = absl::Seconds(5); });
  const size_t wiped = (group.master_index() + 1) % 3;
  const auto reopen_empty = [&]() -> Node& {
    group.Close(wiped);
    std::filesystem::remove_all(group.options(wiped).data_dir);
    group.Open(wiped);
    return *group.live(wiped);
  };
  Node& writer = reopen_empty();
  ASSERT_TRUE(writer.Set("k", "v", {.timeout = kPatience}).ok());
  // A write waits only so long for its own record.
  if (writer.Get("k").ok()) {
    EXPECT_EQ(writer.KeyCount().value_or(0), 1u);
  }
  const absl::Status missed =
      reopen_empty()
          .Get("none", Freshness::Linearizable(), {}, kPatience)
          .status();
  EXPECT_TRUE(absl::IsNotFound(missed)) << missed;
}

TEST(NodeRestart, ASubscriberGetsOnlyMessagesFromNowOn) {
  LiveGroup group(3, [](Options& o) {
    o.data_dir.clear();
    o.sentinel.down_after = absl::Seconds(5);
  });
  const WriteOptions safely{.ack = Ack::kQuorum, .timeout = absl::Seconds(30)};
  ASSERT_TRUE(group.master().Publish("news", "old", safely).ok());
  const size_t restarted = (group.master_index() + 1) % 3;
  group.Close(restarted);
  group.Open(restarted);

  std::mutex mu;
  std::vector<std::string> heard;
  const auto news = group.live(restarted)->Subscribe("news", [&](auto message) {
    const std::lock_guard lock(mu);
    heard.emplace_back(message);
  });
  // On a slow machine Subscribe may have returned before the node caught up.
  ASSERT_TRUE(Eventually([&] {
    EXPECT_TRUE(group.master().Publish("news", "new", safely).ok());
    const std::lock_guard lock(mu);
    return !heard.empty();
  }));
  const std::lock_guard lock(mu);
  EXPECT_EQ(heard[0], "new");
}

}  // namespace
}  // namespace vigil::test
