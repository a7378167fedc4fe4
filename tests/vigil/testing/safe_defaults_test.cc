// What a user gets who names no option. default_ack_test.cc goes through every call that writes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include "tests/support/group.h"
#include "tests/support/temp_dir.h"
#include "tests/vigil/promised.h"
#include "vigil/internal/any_age.h"

namespace vigil::safe_defaults_test {
namespace {

using namespace std::chrono_literals;
using ::testing::AllOf;
using ::testing::HasSubstr;

Ack DefaultOf(Store& store) { return store.Set("k", "v").value().receipt.reached; }

std::string Read(const Store& store, const std::string& key) {
  const absl::StatusOr<Value> value = store.Get(key);
  return value.ok() ? value->data : value.status().ToString();
}

TEST(SafeDefaults, WithDirectoriesAPrivateStoreWaitsForItsDiskUnlessItWasToldNotTo) {
  const TempDir dir;
  EXPECT_EQ(DefaultOf(*Node::Open({}).value()), Ack::kMemory);
  EXPECT_EQ(DefaultOf(*Node::Open({.data_dir = dir.path(),
                                   .on_storage_failure = OnStorageFailure::kContinueInMemory})
                           .value()),
            Ack::kMemory);
  const auto node = Node::Open({.data_dir = dir.path()}).value();
  EXPECT_EQ(DefaultOf(*node), Ack::kDisk);
  ASSERT_TRUE(node->admin().SetOptions({.fsync = Fsync::kNever}).ok());
  EXPECT_EQ(DefaultOf(*node), Ack::kMemory);
}

TEST(SafeDefaults, WithDirectoriesAMemberThatIsDownDoesNotLowerTheDefault) {
  testing::Group group(3, {.directories = true});
  Client& client = group.Connect();
  EXPECT_EQ(client.status().value().default_ack, Ack::kInSyncDurable);
  group.Kill(group.master());
  EXPECT_EQ(DefaultOf(group[group.WaitForMaster()]), Ack::kInSyncDurable);
  EXPECT_EQ(DefaultOf(client), Ack::kInSyncDurable);
}

TEST(SafeDefaults, WithDirectoriesOnOnlySomeVotersAWriteWaitsForTheDisksOfItsQuorum) {
  testing::Group group(3, {.directories = true, .configure = [](Options& options) {
                             if (options.node_id == options.members[0].name) return;
                             options.data_dir.clear();
                           }});
  for (int node = 0; node < 3; ++node) EXPECT_EQ(DefaultOf(group[node]), Ack::kInSync);
  // Each quorum now has node 0, whether or not that is the master.
  group.Stop(2);
  for (const int master : {0, 1}) {
    if (group.WaitForMaster() != master) {
      ASSERT_EQ(group[master].admin().Failover(group.options(master).node_id), absl::OkStatus());
    }
    for (const int writer : {0, 1}) {
      const Receipt set = group[writer].Set("k", "v").value().receipt;
      EXPECT_GE(group[0].status().durable_index, set.index);
      const auto held = Lock(group[writer], "lock").TryAcquire().value();
      EXPECT_GE(group[0].status().durable_index, held.token());
    }
  }
  EXPECT_EQ(group[1].status().default_ack, Ack::kInSync);
}

TEST(SafeDefaults, TheNextReadOnEveryNodeSeesAWriteAlsoRightAfterAHandover) {
  testing::Group group(3);
  for (int round = 0; round < 3; ++round) {
    const int old_master = group.WaitForMaster();
    const int next = group.replicas()[0];
    group.Delay(next, group.replicas()[1], 10ms);
    ASSERT_TRUE(group[old_master].admin().Failover(group.options(next).node_id).ok());
    const std::string value = std::to_string(round);
    ASSERT_TRUE(group[old_master].Set("session", value).ok());
    for (int node = 0; node < 3; ++node) EXPECT_EQ(Read(group[node], "session"), value) << node;
    group.Heal();
  }
}

TEST(SafeDefaults, AGroupOfOneWithoutADirectoryTakesWritesAtOnce) {
  EXPECT_EQ(DefaultOf(testing::Group(1)[0]), Ack::kInSync);
}

TEST(SafeDefaults, AMasterThatIsCutOffSaysNoOk) {
  testing::Group group(3);
  Node& master = group[group.master()];
  group.Isolate(group.master());
  EXPECT_FALSE(master.Set("seat", "mine", {.when = When::kIfAbsent, .timeout = 20ms}).ok());
  // Nor does it confirm what the first write has left in its memory.
  EXPECT_FALSE(master.Set("seat", "yours", {.when = When::kIfAbsent, .timeout = 20ms}).ok());
}

TEST(SafeDefaults, AMasterThatIsCutOffShowsNoWriteThatHasFailed) {
  for (const bool blocks : {true, false}) {
    testing::Group group(3);
    Node& old = group[group.master()];
    ASSERT_TRUE(old.Set("order", "open").ok());
    group.Isolate(group.master());
    const absl::Status failed =
        blocks ? old.Set("order", "paid", {.timeout = 20ms}).status()
               : test::ResultOf(old.async().Set("order", "paid", {.timeout = 20ms})).status();
    ASSERT_TRUE(test::Eventually([&] { return !old.Get("order").ok() || !ReceiptOf(failed); }));
    EXPECT_THAT(Read(old, "order"), ReceiptOf(failed) ? HasSubstr("may undo") : HasSubstr("open"));
    group.Heal();
    EXPECT_TRUE(test::Eventually([&] { return old.Get("order").ok(); }));
  }
}

TEST(SafeDefaults, APopOnAMasterThatIsCutOffWaitsUntilTheFailoverHasUndoneIt) {
  testing::Group group(3);
  Node& old = group[group.master()];
  ASSERT_TRUE(old.UnorderedSet("coupons").Add("X7").ok());
  group.Isolate(group.master());
  std::atomic<bool> has_ended = false;
  absl::Status first;
  std::jthread caller([&] {
    first = old.UnorderedSet("coupons").Pop({.timeout = 1ms}).status();
    has_ended = true;
  });
  const auto is_popped = [&] {
    return absl::IsNotFound(old.Get("coupons", Freshness::Local()).status());
  };
  ASSERT_TRUE(test::Eventually([&] { return has_ended || is_popped(); }));
  EXPECT_EQ(group[group.WaitForMaster()].UnorderedSet("coupons").Pop().value().value, "X7");
  group.Heal();
  caller.join();
  EXPECT_THAT(first.ToString(), AllOf(HasSubstr("UNAVAILABLE"), HasSubstr("nothing was applied")));
}

// Begins `pop` on `master`, and closes the node once the pop has emptied the key "jobs".
template <typename Pop>
auto PopWhileClosing(Node& master, Pop pop) {
  auto popped = std::async(std::launch::async, pop);
  EXPECT_TRUE(test::Eventually(
      [&] { return absl::IsNotFound(master.Get("jobs", Freshness::Local()).status()); }));
  master.Close().IgnoreError();
  return popped.get();
}

TEST(SafeDefaults, ANodeThatClosesWaitsForTheFateOfItsPops) {
  for (const bool blocks : {true, false}) {
    testing::Group group(3, {.configure = [](Options& o) { o.sentinel.down_after = 10s; }});
    Node& master = group[group.master()];
    ASSERT_TRUE(master.List("jobs").PushBack("only").ok());
    for (const int replica : group.replicas()) group.Delay(group.master(), replica, 50ms);
    const auto job = PopWhileClosing(master, [&] {
      return blocks ? master.List("jobs").PopFront()
                    : test::ResultOf(master.async().List("jobs").PopFront());
    });
    ASSERT_EQ(job.status(), absl::OkStatus());
    EXPECT_EQ(job->receipt.reached, Ack::kInSync);
    EXPECT_EQ(UnconfirmedValueOf(job), std::nullopt);
  }
}

TEST(SafeDefaults, APopWhoseNodeClosesWithoutAQuorumSaysNoOkButCarriesItsElements) {
  const auto close_during = [](auto pop) {
    testing::Group group(3, {.configure = [](Options& o) {
                           o.sentinel.down_after = 10s;
                           o.close_timeout = 200ms;
                         }});
    Node& master = group[group.master()];
    EXPECT_TRUE(master.SortedSet("jobs").Add("only", 7).ok());
    group.Isolate(group.master());
    const auto popped = PopWhileClosing(master, [&] { return pop(master.SortedSet("jobs")); });
    EXPECT_TRUE(absl::IsCancelled(popped.status()) && MayHaveBeenApplied(popped.status()));
    return UnconfirmedValueOf(popped);
  };
  const ScoredMember only{"only", 7};
  EXPECT_EQ(close_during([](auto jobs) { return jobs.PopMin(); }), only);
  EXPECT_EQ(close_during([](auto jobs) { return jobs.PopMany(ScoreEnd::kMin, 2); }),
            std::vector{only});
}

TEST(SafeDefaults, ASubscriberLearnsThatAFullSyncHasSkippedMessages) {
  testing::Group group(3, {.configure = [](Options& options) {
                         options.max_value_bytes = 128 << 10;
                         options.log_memory_bytes = 1 << 20;
                       }});
  const int away = group.replicas()[0];
  std::atomic<int> gaps = 0, messages = 0;
  const auto count = [&](std::string_view) { ++messages; };
  const Subscription told = group[away].Subscribe("logout", count, [&] { ++gaps; }).value();
  const Subscription untold = group[away].Subscribe("news", count).value();
  group.Isolate(away);
  Node& master = group[group.WaitForMaster()];
  ASSERT_TRUE(master.Publish("logout", "ann").ok());
  for (int i = 0; i < 40; ++i) ASSERT_TRUE(master.Set("page", std::string(100 << 10, 'x')).ok());
  EXPECT_EQ(gaps, 0);
  group.Heal();
  EXPECT_TRUE(test::Logs(group, away, "missed messages of the channel 'news'"));
  ASSERT_TRUE(group[group.WaitForMaster()].Publish("logout", "bob").ok());
  EXPECT_TRUE(test::Eventually([&] { return messages == 1; }));
  EXPECT_EQ(gaps, 1);
}

TEST(SafeDefaults, ADefaultWriteWithoutTimeToWaitIsRefusedUnapplied) {
  testing::Group group(1);
  Node& node = group[0];
  const auto body = [](Transaction& t) { return t.Set("k", "v").status(); };
  Promised<Receipt> later;
  ASSERT_TRUE(node.async().Update({"k"}, body, {.timeout = 0s}).Then(later.done()).accepted());
  for (const absl::Status& refused :
       {node.Set("k", "v", {.timeout = 0s}).status(),
        node.Update({"k"}, body, {.timeout = 0s}).status(), later.Get().status()}) {
    EXPECT_THAT(refused.ToString(), AllOf(HasSubstr("INVALID_ARGUMENT"), HasSubstr("kMemory")));
  }
  EXPECT_FALSE(node.Exists("k").value());
  EXPECT_TRUE(node.Set("k", "v", {.ack = Ack::kMemory, .timeout = 0s}).ok());
}

TEST(SafeDefaults, WithDirectoriesEveryPlainReadNeedsAConfirmation) {
  testing::Group group(3, {.directories = true});
  const int away = group.replicas()[0];
  const Receipt written = group[away].Set("k", "v").value().receipt;
  group.Isolate(away);
  group.Restart(away);
  Node& node = group[away];
  const auto reads = [&] {
    Promised<Value> later;
    EXPECT_TRUE(node.async().Get("k").Then(later.done()).accepted());
    const auto nothing = [](Transaction&) { return absl::OkStatus(); };
    return std::vector{node.Get("k").status(),
                       node.GetPinned("k").status(),
                       node.GetMany({"k"}).status(),
                       node.GetRange("k", 0, 1).status(),
                       node.Exists("k").status(),
                       node.Inspect("k").status(),
                       node.TimeToLive("k").status(),
                       node.KeyCount().status(),
                       node.Scan().status(),
                       node.RandomKey().status(),
                       node.ForEach([](auto, const auto&) {}),
                       node.Hash("h").Size().status(),
                       Table<std::string>(node, "").Get("k").status(),
                       node.Update({"k"}, nothing, {.read_only = true}).status(),
                       later.Get().status()};
  };
  for (const absl::Status& status : reads()) EXPECT_EQ(ReasonOf(status), Reason::kStale) << status;
  EXPECT_TRUE(node.status().refuses_reads);
  EXPECT_FALSE(node.Get("k", Freshness::AtLeast(written), {}, 1ms).ok());
  EXPECT_EQ(node.Get("k", Freshness::Local()).value().data, "v");
  const auto all_work = [&] {
    for (const absl::Status& status : reads()) EXPECT_TRUE(status.ok()) << status;
  };
  EXPECT_TRUE(node.Read(Freshness::Local(), all_work).ok());

  group.Heal();
  ASSERT_TRUE(node.WaitUntilReady().ok());
  all_work();
  EXPECT_FALSE(node.status().refuses_reads);
}

TEST(SafeDefaultsInRealTime, AClientReadsOldDataOnlyIfItAsksForThem) {
  testing::Group group(2, {.configure = [](Options& options) { options.max_staleness = 3s; }});
  Client& client = group.Connect({.default_timeout = 500ms});
  ASSERT_TRUE(client.Set("k", "v", {.timeout = 30s}).ok());
  group.Kill(group.replicas()[0]);
  ASSERT_TRUE(test::Eventually([&] { return !group[group.master()].Get("k").ok(); }));
  const auto reads = [&] {
    const auto get = [](Transaction& t) {
      return t.Get("k") ? absl::OkStatus() : absl::NotFoundError("");
    };
    return std::vector{client.Get("k").status(),
                       client.GetMany({"k"}).status(),
                       client.Exists("k").status(),
                       client.KeyCount().status(),
                       client.Keys("k").status(),
                       client.Hash("h").Size().status(),
                       client.Update({"k"}, get, {.read_only = true}).status()};
  };
  for (const absl::Status& status : reads())
    EXPECT_THAT(status.ToString(), HasSubstr("max_staleness is 3s"));
  EXPECT_EQ(ReasonOf(client.Get("k").status()), Reason::kStale);
  EXPECT_TRUE(client.Get("k", Freshness::Local()).ok());
  const AnyAge exempt(&client);
  for (const absl::Status& status : reads()) EXPECT_TRUE(status.ok()) << status;
}

// Reads on one node every few milliseconds, and counts the reads that fail.
class SteadyReader {
 public:
  SteadyReader(const Node& node, std::atomic<int>& failures)
      : thread_([&](const std::stop_token& stop) {
          const auto read = [&] {
            failures += node.Get("k").ok() ? 0 : 1;
            return stop.stop_requested();
          };
          while (!stop.stop_requested()) test::Eventually(read);
        }) {}

 private:
  std::jthread thread_;
};

TEST(SafeDefaultsInRealTime, NeitherARollingRestartNorAFailoverMakesAReadFail) {
  testing::Group group(3, {.directories = true});
  Client& client = group.Connect({.default_timeout = 30s});
  ASSERT_TRUE(client.Set("k", "v").ok());
  std::atomic<int> failures = 0;
  const std::jthread writer([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) failures += !client.Increment("n").ok();
  });
  std::vector<std::optional<SteadyReader>> readers(3);
  const auto read_on = [&](int node) {
    ASSERT_TRUE(group[node].WaitUntilReady().ok());
    readers[static_cast<size_t>(node)].emplace(group[node], failures);
  };
  for (int node = 0; node < 3; ++node) read_on(node);
  for (int node = 0; node < 3; ++node) {
    readers[static_cast<size_t>(node)].reset();
    group.Restart(node);
    read_on(node);
    group.WaitForMaster();
  }
  readers[static_cast<size_t>(group.master())].reset();
  group.Pause(group.master());
  ASSERT_TRUE(group[group.WaitForMaster()].Set("k", "w").ok());
  EXPECT_EQ(failures, 0);
}

TEST(SafeDefaultsInRealTime, AHungReplicaCostsWritersOnePause) {
  testing::Group group(3);
  Node& master = group[group.master()];
  ASSERT_TRUE(master.Set("k", "v").ok());
  group.Pause(group.replicas()[0]);
  int pauses = 0;
  // The writes go on until after the master has closed the replica's stream.
  for (const absl::Time end = absl::Now() + absl::Seconds(2); absl::Now() < end;) {
    const absl::Time began = absl::Now();
    ASSERT_TRUE(master.Set("k", "v").ok());
    pauses += absl::Now() - began >= absl::Milliseconds(250);
  }
  EXPECT_EQ(pauses, 1);
}

}  // namespace
}  // namespace vigil::safe_defaults_test
