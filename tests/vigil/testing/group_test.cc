#include "tests/support/group.h"

#include <gmock/gmock.h>

#include <future>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "vigil/vigil.h"

namespace vigil::testing {
namespace {

constexpr absl::Duration kLong = absl::Minutes(1);
const SetOptions kSafely = {.ack = Ack::kQuorum, .timeout = kLong};

std::string ValueOf(Node& node) { return node.Get("k").value_or(Value{}).data; }

TEST(TestGroup, AKilledMasterIsReplacedAndComesBack) {
  Group group;
  const int first = group.master();
  Node& killed = group[first];
  ASSERT_TRUE(group[group.replicas()[0]].Set("k", "v", kSafely).ok());
  std::jthread waiter([&] { EXPECT_FALSE(killed.List("l").PopFront({.wait = kLong}).ok()); });

  group.Kill(first);
  EXPECT_NE(group.WaitForMaster(), first);
  group.Restart(first);
  group.WaitForMaster();
  EXPECT_EQ(ValueOf(group[first]), "v");
  EXPECT_FALSE(killed.Set("k", "w").ok());
}

TEST(TestGroup, AStoppedMasterLosesNothing) {
  Group group;
  ASSERT_TRUE(group[group.master()].Set("k", "v").ok());
  group.Stop(group.master());
  EXPECT_EQ(ValueOf(group[group.WaitForMaster()]), "v");
}

TEST(TestGroup, MembersWithoutADiskGiveUpTheirVotesWhenTheyClose) {
  Group group(6, {.configure = [](Options& options) {
                options.autopilot.emplace();
                options.close_timeout = 4 * kLong;
              }});
  const std::vector<int> replicas = group.replicas();
  ASSERT_TRUE(group[group.master()].Set("k", "v").ok());
  {
    std::vector<std::jthread> closing;
    for (const int node : {group.master(), replicas[0], replicas[1]})
      closing.emplace_back([&old = group[node]] { EXPECT_EQ(old.Close(), absl::OkStatus()); });
  }
  Node& survivor = group[replicas[2]];
  EXPECT_EQ(survivor.Set("later", "v", kSafely).status(), absl::OkStatus());
  EXPECT_EQ(ValueOf(survivor), "v");
}

TEST(TestGroup, AMasterInAMinorityLosesItsClientsAndItsWrites) {
  Group group(5);
  Client& client = group.Connect({.default_timeout = kLong});
  const int first = group.master();
  group.Partition({first, group.replicas()[0]});
  EXPECT_TRUE(client.Set("k", "kept", kSafely).ok());
  EXPECT_TRUE(group[first].Set("k", "lost", {.ack = Ack::kMemory}).ok());
  EXPECT_NE(group.WaitForMaster(), first);

  group.Heal();
  group.WaitForMaster();
  EXPECT_EQ(ValueOf(group[first]), "kept");
  EXPECT_EQ(client.Get("k").value().data, "kept");
}

TEST(TestGroup, ACutSeparatesOnlyTwoNodes) {
  Group group;
  const std::vector<int> replicas = group.replicas();
  group.Cut(group.master(), replicas[0]);
  EXPECT_TRUE(group[replicas[1]].Set("k", "v", kSafely).ok());
  EXPECT_EQ(ValueOf(group[replicas[0]]), "");
}

absl::StatusOr<std::string> Count(Transaction& t, absl::Span<const KeyName>, std::string_view) {
  t.Increment("k").IgnoreError();
  return "";
}
void AddCount(Options& options) { options.procedures["count"] = Count; }

TEST(TestGroup, WaitForMasterReturnsUnderSteadyWritesToADelayedReplica) {
  Group group(3, {.configure = [](Options& o) { o.sentinel.down_after = absl::Seconds(10); }});
  const int master = group.master(), distant = group.replicas()[0];
  group.Delay(master, distant, absl::Milliseconds(50));
  const std::jthread writer([&node = group[master]](const std::stop_token& stop) {
    while (!stop.stop_requested()) EXPECT_TRUE(node.Set("steady", "v", kSafely).ok());
  });
  ASSERT_TRUE(group[master].Set("k", "v").ok());
  EXPECT_EQ(group.WaitForMaster(), master);
  EXPECT_EQ(ValueOf(group[distant]), "v");
}

TEST(ProceduresInOptions, AreThereFromTheStartUntilTheEndOfALoneNode) {
  const auto captured = std::make_shared<int>();
  auto node =
      Node::Open({.procedures = {{"count", [captured](auto&&... all) { return Count(all...); }}}})
          .value();
  EXPECT_EQ(node->Call("count", {"k"}, "").status(), absl::OkStatus());
  const absl::Status missing = node->Call("other", {"k"}, "").status();
  EXPECT_TRUE(absl::IsUnimplemented(missing));
  EXPECT_THAT(missing.ToString(), ::testing::HasSubstr("Options::procedures"));
  EXPECT_EQ(node->Close(), absl::OkStatus());
  EXPECT_TRUE(absl::IsCancelled(node->Call("count", {"k"}, "").status()));
  EXPECT_EQ(ValueOf(*node), "1");
  node.reset();
  EXPECT_EQ(captured.use_count(), 1);
}

// A group of one is master before Open returns. The call waits for it, and comes at once.
TEST(ProceduresInOptions, ServeACallThatWaitsForThePromotion) {
  Group group(1, {.configure = AddCount});
  Client& client = group.Connect();
  group.Stop(0);
  std::promise<absl::Status> called;
  const AsyncOperation call =
      client.async().Call("count", {"k"}, "", {.timeout = kLong}).Then([&](const auto& result) {
        called.set_value(result.status());
      });
  group.Restart(0);
  EXPECT_EQ(called.get_future().get(), absl::OkStatus());
}

TEST(TestGroup, EachStartGetsTheProceduresAndCallsAreAppliedOnceOverKills) {
  int starts = 0;
  Group group(3, {.configure = AddCount, .on_start = [&](int, Node&) { ++starts; }});
  Client& client = group.Connect();
  int calls = 0;
  std::jthread caller([&](std::stop_token stop) {
    for (; calls == 0 || !stop.stop_requested(); ++calls)
      EXPECT_EQ(client.Call("count", {"k"}, "", {.ack = Ack::kQuorum, .timeout = kLong}).status(),
                absl::OkStatus());
  });
  for (int node = 0; node < 3; ++node) {
    group.Kill(node);
    group.Restart(node);
    group.WaitForMaster();
  }
  caller = {};
  EXPECT_EQ(ValueOf(group[group.WaitForMaster()]), std::to_string(calls));
  EXPECT_EQ(starts, 6);
}

TEST(TestGroup, WithDirectoriesTheDataOutlastAllNodes) {
  Group group(3, {.directories = true});
  ASSERT_TRUE(group[group.replicas()[0]].Set("k", "v", kSafely).ok());
  group.Stop(0);
  group.Kill(1);
  group.Kill(2);
  for (int node = 0; node < 3; ++node) group.Restart(node);
  EXPECT_EQ(ValueOf(group[group.WaitForMaster()]), "v");
}

TEST(TestGroup, AnImpossibleOperationThrowsAndSaysWhy) {
  const auto says = [](const char* text) {
    return ThrowsMessage<std::runtime_error>(HasSubstr(text));
  };
  EXPECT_THAT([] { Group(1).Kill(1); }, says("there is no node 1"));
  const GroupOptions invalid = {.configure = [](Options& o) { o.databases = 0; }};
  EXPECT_THAT([&] { Group(3, invalid); }, says("databases"));
  EXPECT_THAT([] { Group(3, {.timeout = {}}); }, says("no master"));
}

}  // namespace
}  // namespace vigil::testing
