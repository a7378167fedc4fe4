// Callbacks that throw: the process lives, and the next call is made.
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <memory>
#include <stdexcept>
#include <string>

#include "tests/cluster/live_node.h"
#include "tests/support/group.h"
#include "tests/support/temp_dir.h"

namespace vigil::test {
namespace {

// A callback of any type.
constexpr auto kThrows = [](const auto&...) { throw std::runtime_error("oops"); };

TEST(Callbacks, ExceptionsFromNodeCallbacksAreLoggedAndCounted) {
  LiveNode live({});
  Node& node = *live;
  const auto caught = [&](uint64_t count) {
    return Eventually([&] { return node.status().callback_exceptions == count; });
  };
  const Subscription role = node.OnRole([](const RoleView&) { throw 1; });
  EXPECT_TRUE(caught(1));

  const auto watch = node.Watch({.prefix = "watched"}, kThrows);
  const auto news = node.Subscribe("news", kThrows);
  ASSERT_TRUE(node.Set("watched", "").ok());
  EXPECT_TRUE(caught(2));
  ASSERT_TRUE(node.Set("watched", "again").ok());
  EXPECT_TRUE(caught(3));
  ASSERT_TRUE(node.Write(Batch().Publish("news", "1").Publish("news", "2")).ok());
  EXPECT_TRUE(caught(5)) << "each message is a call";

  ASSERT_TRUE(node.async().Set("k", "v").Then(kThrows).accepted());
  EXPECT_TRUE(caught(6));
  std::promise<absl::Status> read;
  ASSERT_TRUE(node.async()
                  .Read(Freshness::Local(), kThrows, absl::Seconds(30))
                  .Then([&](auto point) { read.set_value(point.status()); })
                  .accepted());
  EXPECT_TRUE(absl::IsUnknown(read.get_future().get()));

  EXPECT_TRUE(live.AwaitLog("for Watch threw an exception, which was ignored: oops"));
  EXPECT_NE(Metrics(node.status()).find("vigil_callback_exceptions_total"), std::string::npos);
  EXPECT_EQ(node.status().callback_exceptions, 7u);
}

TEST(Callbacks, ALoggerThatThrowsIsCounted) {
  const TempDir folder;
  const auto node = Node::Open({.data_dir = folder.path() + "/data", .logger = kThrows}).value();
  EXPECT_TRUE(Eventually([&] { return node->status().callback_exceptions > 0; }));
}

TEST(Callbacks, EventCallbacksAndClientCallbacksMayThrow) {
  Group group(3, InMemory([](Options& options) { options.on_event = kThrows; }));
  const Subscription events = Master(group).OnEvent(kThrows);
  const auto lines = std::make_shared<std::atomic<int>>(0);
  const auto count = [lines](LogSeverity, std::string_view line) {
    *lines += line.find("on_event") != line.npos;
  };
  Client& client = group.Connect({.on_topology = kThrows, .on_event = kThrows, .logger = count});
  EXPECT_TRUE(Eventually([&] { return client.callback_exceptions() > 0; }));
  group.Stop(group.replicas()[0]);
  EXPECT_TRUE(Logs(group, group.master(), "for on_event threw"));
  EXPECT_TRUE(Logs(group, group.master(), "for OnEvent threw"));
  EXPECT_TRUE(Eventually([&] { return *lines > 0; }));
}

TEST(Callbacks, CallbacksOfCallsWithoutANodeMayThrow) {
  const TempDir folder;
  const auto node = Node::Open({.data_dir = folder.path() + "/data"}).value();
  ASSERT_TRUE(node->admin().Backup(folder.path() + "/backup").ok());
  EXPECT_TRUE(VerifyBackup(folder.path() + "/backup", kThrows).ok());
}

}  // namespace
}  // namespace vigil::test
