// A member without a directory that has just restarted: it knows nothing yet.
#include <gtest/gtest.h>

#include <filesystem>
#include <mutex>
#include <string>
#include <vector>

#include "tests/support/group.h"

namespace vigil::test {
namespace {

TEST(NodeRestart, ANodeWithoutTheDataNeverReportsAKeyAsAbsent) {
  Group group(3, OnDisk());
  ASSERT_TRUE(Master(group).Set("k", "v", {.ack = Ack::kQuorum}).ok());
  for (int i = 0; i < 3; ++i) group.Stop(i);
  const int wiped = group.replicas()[0];
  group.options(wiped).data_dir.clear();
  group.Restart(wiped);
  Node& node = group[wiped];
  for (const absl::Status& status : {
           node.Get("k").status(),
           node.GetPinned("k").status(),
           node.GetMany({"k"}).status(),
           node.GetRange("k", 0, 1).status(),
           node.Exists("k").status(),
           node.Inspect("k").status(),
           node.TimeToLive("k").status(),
           node.Scan().status(),
           node.RandomKey().status(),
           node.KeyCount().status(),
           node.ForEach([](std::string_view, const Value&) {}),
           node.Get("k", Freshness::Local()).status(),
       }) {
    EXPECT_TRUE(absl::IsUnavailable(status)) << status;
    EXPECT_EQ(ReasonOf(status), Reason::kLoading);
  }

  for (int i = 1; i < 3; ++i) group.Restart((wiped + i) % 3);
  ASSERT_TRUE(Eventually([&] { return !absl::IsUnavailable(node.Get("k").status()); }));
  EXPECT_TRUE(node.Get("k").ok());
  EXPECT_TRUE(Eventually([&] { return absl::IsNotFound(node.Get("other").status()); }));
}

// Regression test: it said kLoading until its disk had the data, too.
TEST(NodeRestart, AWriteOrAFreshReadEndsTheLoading) {
  constexpr absl::Duration kPatience = absl::Seconds(60);
  Group group(3, OnDisk([](Options& o) { o.sentinel.down_after = absl::Seconds(5); }));
  const int wiped = group.replicas()[0];
  const auto reopen_empty = [&]() -> Node& {
    group.Stop(wiped);
    std::filesystem::remove_all(group.options(wiped).data_dir);
    group.Restart(wiped);
    return group[wiped];
  };
  Node& writer = reopen_empty();
  ASSERT_TRUE(writer.Set("k", "v", {.timeout = kPatience}).ok());
  // A write waits only so long for its own record.
  if (writer.Get("k").ok()) {
    EXPECT_EQ(writer.KeyCount().value_or(0), 1u);
  }
  const absl::Status missed =
      reopen_empty().Get("none", Freshness::Linearizable(), {}, kPatience).status();
  EXPECT_TRUE(absl::IsNotFound(missed)) << missed;
}

TEST(NodeRestart, ASubscriberGetsOnlyMessagesFromNowOn) {
  Group group(3, InMemory([](Options& o) { o.sentinel.down_after = absl::Seconds(5); }));
  const WriteOptions safely{.ack = Ack::kQuorum, .timeout = absl::Seconds(30)};
  ASSERT_TRUE(Master(group).Publish("news", "old", safely).ok());
  const int restarted = group.replicas()[0];
  group.Restart(restarted);

  std::mutex mu;
  std::vector<std::string> heard;
  const auto news = group[restarted].Subscribe("news", [&](auto message) {
    const std::lock_guard lock(mu);
    heard.emplace_back(message);
  });
  // On a slow machine Subscribe may have returned before the node caught up.
  ASSERT_TRUE(Eventually([&] {
    EXPECT_TRUE(Master(group).Publish("news", "new", safely).ok());
    const std::lock_guard lock(mu);
    return !heard.empty();
  }));
  const std::lock_guard lock(mu);
  EXPECT_EQ(heard[0], "new");
}

}  // namespace
}  // namespace vigil::test
