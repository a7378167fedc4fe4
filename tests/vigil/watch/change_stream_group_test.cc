// Tests of what subscribers get while masters fail and logs are replaced.
#include <gtest/gtest.h>

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "tests/replication/engine_group.h"
#include "tests/vigil/watch/collected_changes.h"
#include "vigil/internal/watch/change_stream.h"

namespace vigil {
namespace {

using replication::EngineGroup;

constexpr Epoch kFirst{1, NodeId{9}};
constexpr Epoch kSecond{2, NodeId{9}};

// A node's change stream, connected as in a node.
class NodeStream {
 public:
  // With a `patience`, subscriptions begin at the group's present.
  explicit NodeStream(EngineGroup::Node& node, std::optional<absl::Duration> patience = {})
      : node_(node),
        now_(*node.engine, *node.replicator, clock_, [this] { stream_.Wake(); }),
        stream_(
            *node.engine, [&node] { return node.replicator->log_facts(); }, executor_,
            patience ? AskNow([this, patience](absl::Duration) { return now_.Ask(*patience); })
                     : nullptr) {
    node.on_log = [this] { stream_.Wake(); };
  }
  ~NodeStream() {
    node_.replicator->Stop();
    stream_.Stop();
    executor_.Stop();
  }

  Subscription Watch(const WatchOptions& options, CollectedChanges& received) {
    return *stream_.Watch(options, std::ref(received));
  }

 private:
  EngineGroup::Node& node_;
  const SystemClock clock_;
  GroupNow now_;
  Executor executor_;
  ChangeStream stream_;
};

TEST(ChangeStreamGroup, CommittedChangesAreDeliveredOnceOnEveryNodeAcrossAFailover) {
  EngineGroup group;
  NodeStream b(group[1]);
  NodeStream c(group[2]);
  group.Bootstrap();
  CollectedChanges received_b;
  CollectedChanges received_c;
  const Subscription on_b = b.Watch({.prefix = "k"}, received_b);
  const Subscription on_c = c.Watch({.prefix = "k"}, received_c);
  for (int i = 0; i < 100; ++i) group[0].Set("k" + std::to_string(i), "old");
  EXPECT_EQ(received_b.Lines(100).size(), 100u);

  group.Separate();
  EngineGroup::Node& master = group[group.FailOver(kSecond)];
  for (int i = 0; i < 100; ++i) master.Set("k" + std::to_string(i), "new");
  const Lines lines = received_b.Lines(200);
  EXPECT_EQ(lines, received_c.Lines(200));
  ASSERT_EQ(lines.size(), 200u);
  for (size_t i = 0; i < 200; ++i) {
    EXPECT_TRUE(
        absl::EndsWith(lines[i], absl::StrCat(" set k", i % 100, i < 100 ? "=old" : "=new")))
        << lines[i];
  }
}

TEST(ChangeStreamGroup, APositionOfOneNodeIsGoodOnAnother) {
  EngineGroup group;
  NodeStream b(group[1]);
  NodeStream c(group[2]);
  group.Bootstrap();
  CollectedChanges received_b;
  {
    const Subscription on_b = b.Watch({.prefix = "k", .after = LogPosition{}}, received_b);
    group[0].Set("k1", "v");
    received_b.Lines(1);
  }
  group.Separate();
  group[group.FailOver(kSecond)].Set("k2", "v");
  // A node that has less than the subscriber has seen would tell of a gap.
  ASSERT_TRUE(group.AreLevel(group[1], group[2]));
  CollectedChanges received_c;
  const Subscription on_c = c.Watch({.prefix = "k", .after = received_b.position()}, received_c);
  const Lines lines = received_c.Lines(1);
  ASSERT_EQ(lines.size(), 1u);
  EXPECT_TRUE(absl::EndsWith(lines[0], " set k2=v")) << lines[0];
}

TEST(ChangeStreamGroup, ChangesLostInAFailoverAreReportedAsAGap) {
  EngineGroup group;
  NodeStream a(group[0]);
  group.Bootstrap();
  CollectedChanges hasty;
  CollectedChanges patient;
  const Subscription at_once = a.Watch({.prefix = "k", .uncommitted = true}, hasty);
  const Subscription committed = a.Watch({.prefix = "k"}, patient);
  const uint64_t kept = group[0].Set("kept", "v");
  patient.Lines(1);
  group.Separate();
  for (int i = 0; i < 5; ++i) group[0].Set("klost", std::to_string(i));
  EXPECT_EQ(hasty.Lines(6).size(), 6u);

  EngineGroup::Node& master = group[group.FailOver(kSecond)];
  group.Join();
  master.Set("knew", "v");
  group.Follow(group[0], master, kSecond);
  ASSERT_TRUE(group.AreLevel(group[0], master));
  EXPECT_TRUE(absl::StartsWith(hasty.Lines(7)[6], absl::StrCat("gap ", kept + 1, "-")))
      << hasty.Lines(7)[6];
  const uint64_t last = master.Set("klast", "v");
  const std::string last_line = absl::StrCat(last, " set klast=v");
  hasty.AwaitPosition(last);
  patient.AwaitPosition(last);
  EXPECT_EQ(hasty.Lines(0).back(), last_line);
  EXPECT_EQ(patient.Lines(0).back(), last_line);
  for (const std::string& line : patient.Lines(0)) {
    EXPECT_FALSE(absl::StrContains(line, "klost")) << line;
  }
}

TEST(ChangeStreamGroup, OnANodeThatIsBehindOldChangesAreAGap) {
  EngineGroup group(replication::Patient());
  group.Bootstrap();
  group.Close(group[2]);
  const uint64_t old = group[0].Set("k", "old");
  group.Open(group[2]);
  NodeStream c(group[2], absl::ZeroDuration());
  CollectedChanges received;
  CollectedChanges local;
  const Subscription watch = c.Watch({}, received);
  const Subscription copy = c.Watch({.from_local_data = true}, local);
  group.Follow(group[2], group[0], kFirst);
  EXPECT_TRUE(absl::EndsWith(received.Lines(1).at(0), absl::StrCat("-", old)));
  const uint64_t next = group[0].Set("k", "new");
  EXPECT_EQ(received.Lines(2).back(), absl::StrCat(next, " set k=new"));
  EXPECT_EQ(local.Lines(2).at(0), absl::StrCat(old, " set k=old"));
}

TEST(ChangeStreamGroup, ANewWatchOnAReplicaSkipsEarlierWritesStillInFlight) {
  EngineGroup group(replication::Patient());
  NodeStream b(group[1], absl::Minutes(1));
  group.Bootstrap();
  for (int i = 0; i < 20; ++i) {
    group[0].Set("k", "old");
    CollectedChanges received;
    const Subscription watch = b.Watch({.uncommitted = true}, received);
    const uint64_t next = group[0].Set("k", "new");
    ASSERT_EQ(received.Lines(1), Lines{absl::StrCat(next, " set k=new")});
  }
}

TEST(ChangeStreamGroup, AWatchBegunBeforeAnElectionMissesNothingOfTheNewEpoch) {
  EngineGroup group(replication::Patient());
  NodeStream c(group[2], absl::ZeroDuration());
  group.Bootstrap();
  ASSERT_TRUE(group.AreLevel(group[0], group[1]));
  ASSERT_TRUE(group.AreLevel(group[0], group[2]));
  group.Separate();
  CollectedChanges received;
  const Subscription watch = c.Watch({}, received);
  group.Fence(group[2], kSecond);
  ASSERT_TRUE(group.Promote(group[1], kSecond, group.Fence(group[1], kSecond)));
  const uint64_t first = group[1].Set("k", "first");
  group.Follow(group[2], group[1], kSecond);
  EXPECT_EQ(received.Lines(1), Lines{absl::StrCat(first, " set k=first")});
}

TEST(ChangeStreamGroup, ANodeThatWasAwayTooLongReportsTheGapAfterTheFullSync) {
  EngineGroup group(replication::LittleLog());
  group.Bootstrap();
  group.Close(group[2]);
  for (int i = 0; i < 3000; ++i) {
    group[0].Set("k" + std::to_string(i), std::string(100, 'v'));
  }
  ASSERT_TRUE(group[0].engine->Checkpoint().ok());
  ASSERT_FALSE(group[0].engine->ReadLog(100, 1).ok()) << "no longer held";
  group.Open(group[2]);
  NodeStream c(group[2]);
  CollectedChanges received;
  const Subscription watch = c.Watch({.prefix = "k", .values = false}, received);
  group.Follow(group[2], group[0], kFirst);
  ASSERT_TRUE(group.AreLevel(group[0], group[2]));
  EXPECT_TRUE(absl::StartsWith(received.Lines(1)[0], "gap "));
  const uint64_t last = group[0].Set("klast", "v");
  received.AwaitPosition(last);
  EXPECT_EQ(received.Lines(0).back(), absl::StrCat(last, " set klast="));
}

}  // namespace
}  // namespace vigil
