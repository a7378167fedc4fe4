// Tests of Failover, of the handover of a master that closes, of priority 0 and of SetHealth.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <cstdint>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/support/group.h"

namespace vigil::test {
namespace {

constexpr absl::Duration kHandoverTimeout = absl::Seconds(60);

// No failover may happen but those that the test causes, however busy the machine.
void NoFalseFailovers(Options& options) {
  options.sentinel.down_after = absl::Seconds(4);
  options.sentinel.failover_timeout = absl::Seconds(20);
}

// Increments the key "n" on one node: on a thread for each Ack, blocking and asynchronously in
// turn. Every error fails the test.
class Incrementers {
 public:
  Incrementers(Node& node, const std::vector<Ack>& acks, std::atomic<int64_t>& acknowledged) {
    for (const Ack ack : acks) {
      threads_.emplace_back([&node, ack, &acknowledged](const std::stop_token& stop) {
        const WriteOptions options{.ack = ack, .timeout = kHandoverTimeout};
        while (!stop.stop_requested()) {
          const auto done = std::make_shared<std::promise<absl::Status>>();
          ASSERT_EQ(node.async()
                        .Increment("n", 1, options)
                        .Then([done](const auto& result) { done->set_value(result.status()); })
                        .status(),
                    absl::OkStatus());
          ASSERT_EQ(node.Increment("n", 1, options).status(), absl::OkStatus());
          ASSERT_EQ(done->get_future().get(), absl::OkStatus());
          acknowledged += 2;
        }
      });
    }
  }

 private:
  std::vector<std::jthread> threads_;
};

bool AwaitMoreWrites(const std::atomic<int64_t>& acknowledged) {
  const int64_t before = acknowledged;
  return Eventually([&] { return acknowledged > before + 100; });
}

bool IsMemberAgain(Node& node) {
  const NodeStatus status = node.status();
  return status.linked && status.kind == MemberKind::kMember;
}

void ExpectCounter(Group& group, int64_t acknowledged) {
  for (int i = 0; i < 3; ++i) {
    const auto read = group[i].Get("n", Freshness::Linearizable(), {}, kHandoverTimeout);
    ASSERT_TRUE(read.ok()) << read.status();
    EXPECT_EQ(read->data, absl::StrCat(acknowledged));
    EXPECT_EQ(group[i].status().dropped_writes, 0u);
  }
}

TEST(NodeHandover, NoWriterOnAnyNodeSeesAnErrorOrLosesAWrite) {
  Group group(3, OnDisk(NoFalseFailovers));
  std::atomic<int64_t> acknowledged = 0;
  {
    const std::vector<Ack> acks = {Ack::kMemory, Ack::kDisk, Ack::Replicas(2), Ack::kQuorum,
                                   Ack::kQuorumDurable};
    const Incrementers a(group[0], acks, acknowledged);
    const Incrementers b(group[1], acks, acknowledged);
    const Incrementers c(group[2], acks, acknowledged);
    int master = group.master();
    // The caller is the master, its successor, and the third.
    for (int caller = 0; caller < 3; ++caller) {
      // A handover does not wait for a replica that does not follow yet.
      const SetOptions everywhere{.ack = Ack::Replicas(2), .timeout = kHandoverTimeout};
      ASSERT_EQ(group[master].Set("k", "v", everywhere).status(), absl::OkStatus());
      ASSERT_TRUE(AwaitMoreWrites(acknowledged));
      Node& node = group[(master + caller) % 3];
      master = (master + 1) % 3;
      ASSERT_EQ(node.admin().Failover(group.options(master).node_id, kHandoverTimeout),
                absl::OkStatus());
      EXPECT_TRUE(BecomesMaster(group[master]));
    }
    ASSERT_TRUE(AwaitMoreWrites(acknowledged));
  }
  ExpectCounter(group, acknowledged);
}

// The parameter: whether the nodes have directories.
class NodeRollingRestart : public testing::TestWithParam<bool> {};

TEST_P(NodeRollingRestart, ShowsNoErrorAndLosesNothing) {
  Group group(3, OnDisk([](Options& options) {
                NoFalseFailovers(options);
                if (GetParam()) return;
                options.data_dir.clear();
                options.fsync = Fsync::kAlways;  // has no effect without a disk
              }));
  std::atomic<int64_t> acknowledged = 0;
  std::unique_ptr<Incrementers> load[3];
  const auto start = [&](int i) {
    load[i] = std::make_unique<Incrementers>(group[i], std::vector<Ack>{Ack::kMemory, Ack::kQuorum},
                                             acknowledged);
  };
  for (int i = 0; i < 3; ++i) start(i);
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(AwaitMoreWrites(acknowledged));
    load[i].reset();
    group.Restart(i);
    start(i);
    ASSERT_TRUE(Eventually([&] { return IsMemberAgain(group[i]); }));
    EXPECT_THAT(group.log((i + 1) % 3), testing::Not(testing::HasSubstr("+sdown master")))
        << "a master hands over before it goes";
  }
  for (auto& each : load) each.reset();
  ExpectCounter(group, acknowledged);
}

INSTANTIATE_TEST_SUITE_P(Directories, NodeRollingRestart, testing::Bool());

TEST(NodeHandover, PriorityZeroAndAnUnhealthyApplicationAreNotChosen) {
  Group group(3, OnDisk([](Options& options) {
                NoFalseFailovers(options);
                if (options.node_id == "a") options.priority = 1;
                if (options.node_id == "b") options.priority = 0;
              }));
  Node& a = group[0];
  Node& c = group[2];
  ASSERT_EQ(group.master(), 0);
  a.SetHealth(absl::InternalError("no database"));
  ASSERT_TRUE(BecomesMaster(group[2]));
  EXPECT_TRUE(Logs(group, 0, "no database"));
  for (const char* target : {"a", "b", ""})
    EXPECT_TRUE(absl::IsFailedPrecondition(c.admin().Failover(target))) << target;
  EXPECT_TRUE(absl::IsNotFound(c.admin().Failover("d")));
  a.SetHealth(absl::OkStatus());
  EXPECT_EQ(c.admin().Failover({}, kHandoverTimeout), absl::OkStatus());
  EXPECT_TRUE(BecomesMaster(group[0]));
}

TEST(NodeHandover, RecordsThatOnlyAMemberWithPriorityZeroHasReachTheNewMaster) {
  Group group(3, OnDisk([](Options& options) {
                if (options.node_id == "a") options.priority = 1;
                if (options.node_id == "b") options.priority = 0;
              }));
  std::atomic<bool> was_master = false;
  const Subscription roles = group[1].OnRole([&](const RoleView& view) {
    if (view.role == NodeRole::kMaster) was_master = true;
  });
  const SetOptions patient{.ack = Ack::Replicas(2), .timeout = kHandoverTimeout};
  ASSERT_TRUE(group[0].Set("k", "old", patient).ok());
  group.Stop(2);
  ASSERT_TRUE(
      group[0].Set("k", "new", {.ack = Ack::Replicas(1), .timeout = kHandoverTimeout}).ok());
  group.Stop(0);
  group.Restart(2);
  ASSERT_TRUE(BecomesMaster(group[2])) << group.log(1);
  EXPECT_EQ(group[2].Get("k")->data, "new");
  EXPECT_TRUE(Logs(group, 1, "interim master"));
  EXPECT_FALSE(was_master);
}

TEST(NodeHandover, IsOneLineInTheLogOfTheOldMaster) {
  std::vector<std::string> lines;
  {
    const auto log = [&](LogSeverity severity, std::string_view line) {
      if (line.starts_with("+handover ")) lines.clear();
      // A replica may dial again before it has heard of the handover.
      if (line.starts_with("refused replica")) return;
      if (severity != LogSeverity::kDebug) lines.emplace_back(line);
    };
    Group group(2, InMemory([&](Options& options) {
                  NoFalseFailovers(options);
                  if (options.node_id != "a") return;
                  options.priority = 1;
                  options.logger = log;
                }));
    ASSERT_EQ(group[0].admin().Failover("b", kHandoverTimeout), absl::OkStatus());
    ASSERT_TRUE(Logs(group, 0, "replica of 'b'") && Logs(group, 0, "took over"));
  }
  EXPECT_THAT(lines, testing::ElementsAre(testing::HasSubstr("b took over from a")));
}

TEST(NodeHandover, APrivateStoreStaysMaster) {
  const std::unique_ptr<Node> store = Node::Open({.priority = 0}).value();
  store->SetHealth(absl::InternalError("no database"));
  EXPECT_TRUE(absl::IsFailedPrecondition(store->admin().Failover()));
  EXPECT_TRUE(store->Set("k", "v").ok());
}

}  // namespace
}  // namespace vigil::test
