#include "tests/support/group.h"

#include <gmock/gmock.h>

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
  std::jthread waiter(
      [&] { EXPECT_FALSE(killed.List("l").PopFront({.wait = kLong}).ok()); });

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

TEST(TestGroup, AMasterInAMinorityLosesItsClientsAndItsWrites) {
  Group group(5);
  Client& client = group.Connect({.timeout = kLong});
  const int first = group.master();
  group.Partition({first, group.replicas()[0]});
  EXPECT_TRUE(client.Set("k", "kept", kSafely).ok());
  EXPECT_TRUE(group[first].Set("k", "lost").ok());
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

TEST(TestGroup, EachStartGetsTheProceduresAndCallsAreAppliedOnceOverKills) {
  const auto count = [](Transaction& t, auto,
                        auto) -> absl::StatusOr<std::string> {
    t.Increment("k").IgnoreError();
    return "";
  };
  int starts = 0;
  Group group(3, {.procedures = {{"count", count}},
                  .on_start = [&](int, Node&) { ++starts; }});
  Client& client = group.Connect();
  int calls = 0;
  std::jthread caller([&](std::stop_token stop) {
    for (; calls == 0 || !stop.stop_requested(); ++calls)
      EXPECT_EQ(
          client
              .Call("count", {"k"}, "", {.ack = Ack::kQuorum, .timeout = kLong})
              .status(),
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

TEST(TestGroup, WhatCannotGoOnThrowsAndSaysWhy) {
  const auto says = [](const char* text) {
    return ThrowsMessage<std::runtime_error>(HasSubstr(text));
  };
  EXPECT_THAT([] { Group(1).Kill(1); }, says("there is no node 1"));
  const GroupOptions invalid = {
      .configure = [](Options& o) { o.databases = 0; }};
  EXPECT_THAT([&] { Group(3, invalid); }, says("databases"));
  EXPECT_THAT([] { Group(3, {.timeout = {}}); }, says("no master"));
}

}  // namespace
}  // namespace vigil::testing
