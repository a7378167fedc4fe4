// Whole nodes and clients under faults, where ThreadSanitizer can see them.
#include <gtest/gtest.h>

#include <atomic>
#include <cstdlib>
#include <future>
#include <map>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "engine/concurrency/clock.h"
#include "tests/support/fakes/memory_storage.h"
#include "tests/support/group.h"
#include "vigil/internal/config/validation.h"
#include "vigil/internal/node/node_impl.h"
#include "vigil/vigil.h"

namespace vigil::testing::nodes {
namespace {

constexpr absl::Duration kPatience = absl::Minutes(1);

// Keeps "a", "b" and the length of "l" equal. Only a check of what it has read does that.
absl::Status CountThrice(Transaction& t) {
  const int a = std::stoi(std::string(t.Get("a").value().data));
  t.Set("a", std::to_string(a + 1)).IgnoreError();
  EXPECT_EQ(t.Get("b").value().data, std::to_string(a));
  t.Increment("b").IgnoreError();
  return t.List("l").PushBack("x").status();
}

TEST(ClientUpdates, AreSerialAndAppliedOnceOverKillsAndAWatchSeesThemWhole) {
  Group group;
  const ClientOptions options{.default_timeout = kPatience, .default_ack = Ack::kQuorum};
  Client& client = group.Connect(options);
  ASSERT_TRUE(client.Write(Batch().Set("a", "0").Set("b", "0"), {.timeout = kPatience}).ok());
  std::atomic<int> applied = 0;
  std::atomic<int> watched = 0;
  const auto await = [](const std::atomic<int>& count, int least) {
    for (int seen = count; seen < least; seen = count) count.wait(seen);
  };
  const auto update = [&](std::stop_token stop, Client* own) {
    while (!stop.stop_requested()) {
      EXPECT_EQ(own->Update({"a", "b", "l"}, &CountThrice, {.timeout = kPatience}).status(),
                absl::OkStatus());
      ++applied;
      applied.notify_all();
    }
  };
  std::vector<std::jthread> writers;
  writers.emplace_back(update, &client);
  writers.emplace_back(update, &group.Connect(options));
  std::map<std::string, std::string> copy;
  const auto follow = [&](const ChangeBatch& batch) {
    batch.ApplyTo(copy);
    EXPECT_EQ(copy["a"], copy["b"]);
    watched = std::stoi(copy["a"]);
    watched.notify_all();
  };
  const Subscription watch = client.Watch({.initial = true}, follow).value();

  for (int kills = 0; kills < 2; ++kills) {
    await(applied, applied + 10);
    const int master = group.WaitForMaster();
    group.Kill(master);
    group.WaitForMaster();
    group.Restart(master);
  }
  writers.clear();
  Node& master = group[group.WaitForMaster()];
  ASSERT_EQ(master.Get("a").value().data, std::to_string(applied));
  EXPECT_EQ(master.List("l").Size().value(), static_cast<uint64_t>(applied));
  await(watched, applied);
}

TEST(WaitUntilReady, TimesOutOnANodeThatCannotGetTheData) {
  Group group;
  const int node = group.replicas()[0];
  group.Isolate(node);
  group.Kill(node);
  group.Restart(node);
  EXPECT_TRUE(absl::IsDeadlineExceeded(group[node].WaitUntilReady(absl::Milliseconds(20))));
  group.Heal();
  EXPECT_EQ(group[node].WaitUntilReady(kPatience), absl::OkStatus());
}

TEST(QuorumOutage, LastsFromTheStartOfANodeUntilItReachesItsGroup) {
  Group group;
  const int node = group.replicas()[0];
  group.Isolate(node);
  group.Kill(node);
  group.Restart(node);
  const sentinel::Monitor& monitor = *PartsOf(group[node]).monitor;
  ASSERT_TRUE(test::Eventually([&] { return monitor.no_quorum_since().has_value(); }));
  group.Heal();
  EXPECT_TRUE(test::Eventually([&] { return !monitor.no_quorum_since().has_value(); }));
}

TEST(Open, RefusesASoleFounderThatWouldForgetItsGroup) {
  const Options founder{
      .group = "g", .node_id = "a", .members = {{"a", "a:1"}}, .autopilot = AutopilotOptions{}};
  const absl::Status refused = Node::Open(founder).status();
  EXPECT_TRUE(absl::IsInvalidArgument(refused)) << refused;
  EXPECT_NE(refused.message().find("second group"), std::string::npos) << refused;
  EXPECT_EQ(founder.Validate(), absl::OkStatus()) << "vigil-server founds groups in this way";

  std::vector<Options> allowed(4, founder);
  allowed[0].join = {"b:1"};
  allowed[1].data_dir = "/data";
  allowed[2].members.push_back({"b", "b:1"});
  allowed[3].autopilot.reset();
  for (const Options& each : allowed) EXPECT_EQ(ValidateFounder(each), absl::OkStatus());
}

TEST(Close, ReportsADiskThatFails) {
  const auto disk = std::make_shared<engine::MemoryDisk>();
  const auto open = [disk](const auto&...) {
    return std::make_unique<engine::MemoryStorage>(disk);
  };
  Options options{.data_dir = "/unused"};
  options.logger = [](auto...) {};
  const auto node = NodeImpl::Open(options, {}, open).value();
  ASSERT_TRUE(node->Set("k", "v").ok());
  disk->FailSyncs(absl::InternalError("the disk is broken"));
  const absl::Status closed = node->Close();
  EXPECT_FALSE(closed.ok() || absl::IsDeadlineExceeded(closed)) << closed;
  EXPECT_EQ(node->Close(), closed);
}

TEST(OpenDeathTest, ExitWaitsForAStartThatWasGivenUp) {
  if (std::getenv("VIGIL_EMULATOR")) GTEST_SKIP() << "emulated: cannot exec";
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  const auto program = [] {
    static std::stop_source cancel;
    static constexpr absl::Duration kCloseTimeout = absl::Milliseconds(200);
    static MonoTime exited_at;
    const auto hang = [](const auto&...) {
      // In the place of a static object of RocksDB.
      std::atexit([] { std::_Exit(SystemClock().Mono() - exited_at < kCloseTimeout); });
      cancel.request_stop();
      std::promise<absl::Status> never;
      return never.get_future().get();
    };
    Options options{.data_dir = "/unused"};
    options.close_timeout = kCloseTimeout;
    NodeImpl::Open(options, {.cancel = cancel.get_token()}, hang).IgnoreError();
    exited_at = SystemClock().Mono();
    std::exit(2);
  };
  EXPECT_EXIT(program(), ::testing::ExitedWithCode(0), "");
}

TEST(AsyncUpdates, OfOneKeyOnAReplicaAllSucceed) {
  Group group;
  Node& replica = group[group.replicas()[0]];
  std::vector<std::future<absl::Status>> results(30);
  for (auto& result : results) {
    std::promise<absl::Status> promise;
    result = promise.get_future();
    const AsyncOperation update =
        replica.async()
            .Update({"n"}, [](Transaction& t) { return t.Increment("n").status(); },
                    {.ack = Ack::kQuorum, .timeout = kPatience})
            .Then([done = std::move(promise)](absl::StatusOr<Receipt> receipt) mutable {
              done.set_value(receipt.status());
            });
    ASSERT_TRUE(update.accepted());
  }
  for (auto& result : results) EXPECT_EQ(result.get(), absl::OkStatus());
  EXPECT_EQ(group[group.WaitForMaster()].Get("n").value().data, "30");
}

}  // namespace
}  // namespace vigil::testing::nodes
