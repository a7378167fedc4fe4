#include "vigil/internal/watch/change_stream.h"

#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "engine/concurrency/mutex.h"
#include "tests/engine/engine_fixture.h"
#include "tests/vigil/watch/collected_changes.h"
#include "vigil/internal/watch/message_router.h"

namespace vigil {
namespace {

using engine::SetRecord;
using replication::LogFacts;

constexpr Epoch kOne{1, NodeId{9}};
constexpr Epoch kTwo{2, NodeId{9}};

// The facts that the replicator would provide.
class TestFacts {
 public:
  TestFacts() { facts_.history = History({{kOne, 1}}); }
  // Each step of a subscriber through the log asks at least once.
  int asked() const { return asked_; }
  LogFacts Get() const {
    ++asked_;
    MutexLock lock(mu_);
    return facts_;
  }
  void Change(const std::function<void(LogFacts&)>& change) {
    MutexLock lock(mu_);
    change(facts_);
  }

 private:
  mutable std::atomic<int> asked_{0};
  mutable Mutex mu_;
  LogFacts facts_ ABSL_GUARDED_BY(mu_);
};

class ChangeStreamTest : public engine::EngineTest {
 protected:
  void SetUp() override {
    OpenInMemory();
    Begin();
  }
  void Begin() {
    engine_->OpenGate({});
    stream_ = std::make_unique<ChangeStream>(
        *engine_, [this] { return facts_.Get(); }, executor_);
  }
  void TearDown() override {
    stream_.reset();
    executor_.Stop();
  }

  void Commit(uint64_t index) {
    facts_.Change([&](LogFacts& facts) { facts.commit = index; });
    stream_->Wake();
  }
  void Delete(std::string_view key) {
    EXPECT_TRUE(engine::DeleteKey(*engine_, key, engine::kForever).ok());
  }
  Subscription Watch(const WatchOptions& options, CollectedChanges& received) {
    auto watch = stream_->Watch(options, std::ref(received));
    EXPECT_TRUE(watch.ok()) << watch.status();
    return *std::move(watch);
  }

  TestFacts facts_;
  Executor executor_;
  std::unique_ptr<ChangeStream> stream_;
};

TEST_F(ChangeStreamTest, DeliversWhatIsWrittenFromNowOn) {
  Set("before", "x");
  CollectedChanges received;
  const Subscription watch = Watch({.uncommitted = true}, received);
  Set("a", "one");
  Delete("a");
  EXPECT_EQ(received.Lines(2), (Lines{"2 set a=one", "3 gone a"}));
  EXPECT_EQ(received.position(), (LogPosition{1, 9, 3}));
}

TEST_F(ChangeStreamTest, DeliversByDefaultOnlyWhatIsCommitted) {
  CollectedChanges received;
  const Subscription watch = Watch({}, received);
  Set("a", "1");
  Set("b", "2");
  Set("c", "3");
  Commit(2);
  EXPECT_EQ(received.Lines(2), (Lines{"1 set a=1", "2 set b=2"}));
  Commit(3);
  EXPECT_EQ(received.Lines(3).back(), "3 set c=3");
}

TEST_F(ChangeStreamTest, ACommitAheadOfThisLogDeliversNoMoreThanThereIs) {
  CollectedChanges received;
  const Subscription watch = Watch({}, received);
  Commit(2);
  Set("a", "1");
  stream_->Wake();
  EXPECT_EQ(received.Lines(1), (Lines{"1 set a=1"}));
  Set("b", "2");
  stream_->Wake();
  EXPECT_EQ(received.Lines(2).back(), "2 set b=2");
}

TEST_F(ChangeStreamTest, EachSubscriberGetsTheChangesThatItAskedFor) {
  CollectedChanges users;
  CollectedChanges deletes;
  CollectedChanges names;
  const Subscription a = Watch({.prefix = "user:", .uncommitted = true}, users);
  const Subscription b = Watch({.kinds = ChangeKind::kDeleted, .uncommitted = true}, deletes);
  const Subscription c = Watch({.values = false, .uncommitted = true}, names);
  Set("item", "1");
  Set("user:1", "ann");
  Delete("item");
  EXPECT_EQ(users.Lines(1), (Lines{"2 set user:1=ann"}));
  EXPECT_EQ(deletes.Lines(1), (Lines{"3 gone item"}));
  EXPECT_EQ(names.Lines(3), (Lines{"1 set item=", "2 set user:1=", "3 gone item"}));
}

TEST_F(ChangeStreamTest, ContinuesFromAPositionAfterwards) {
  CollectedChanges first;
  {
    const Subscription watch = Watch({.uncommitted = true}, first);
    Set("a", "1");
    first.Lines(1);
  }
  Set("b", "2");
  CollectedChanges second;
  const Subscription watch = Watch({.after = first.position(), .uncommitted = true}, second);
  EXPECT_EQ(second.Lines(1), (Lines{"2 set b=2"}));
}

TEST_F(ChangeStreamTest, BeginsWithTheLogIfAsked) {
  Set("a", "1");
  CollectedChanges received;
  const Subscription watch = Watch({.after = LogPosition{}, .uncommitted = true}, received);
  EXPECT_EQ(received.Lines(1), (Lines{"1 set a=1"}));
}

// There are far more changes than fit into one group while the callback blocks.
// The subscriber misses nothing as long as the log holds them, and the size of groups is limited.
TEST_F(ChangeStreamTest, ASlowSubscriberFallsBehindInTheLogAndMissesNothing) {
  options_.log_memory_bytes = 64 << 20;
  OpenInMemory();
  stream_.reset();
  Begin();
  std::promise<void> entered;
  std::promise<void> release;
  bool first = true;
  size_t largest = 0;
  CollectedChanges received;
  auto watch = stream_->Watch({.uncommitted = true}, [&](const ChangeBatch& batch) {
    if (std::exchange(first, false)) {
      entered.set_value();
      release.get_future().wait();
    }
    size_t bytes = 0;
    for (const Change& change : batch.changes) bytes += change.value.size();
    largest = std::max(largest, bytes);
    received(batch);
  });
  Set("k", "v");
  entered.get_future().wait();
  const std::string value(1000, 'v');
  for (int i = 0; i < 3000; ++i) Set("k", value);
  release.set_value();
  EXPECT_EQ(received.Lines(3001).size(), 3001u);
  EXPECT_LE(largest, ChangeReader::kBatchLogBytes);
  EXPECT_GE(received.calls(), 3000 * 1000 / static_cast<int>(ChangeReader::kBatchLogBytes));
}

TEST_F(ChangeStreamTest, ASubscriberBehindTheTrimmedLogGetsAGapAndContinues) {
  options_.log_memory_bytes = 1 << 20;
  stream_.reset();
  OpenInMemory();
  Begin();
  const std::string value(10'000, 'v');
  for (int i = 0; i < 500; ++i) Set("k", value);
  const uint64_t held = engine_->status().log_first_index;
  ASSERT_GT(held, 1u);
  CollectedChanges received;
  const Subscription watch =
      Watch({.after = LogPosition{}, .values = false, .uncommitted = true}, received);
  const Lines lines = received.Lines(1 + 500 - (held - 1));
  EXPECT_EQ(lines.front(), absl::StrCat("gap 1-", held - 1));
  EXPECT_EQ(lines[1], absl::StrCat(held, " set k="));
  EXPECT_EQ(lines.back(), "500 set k=");
}

TEST_F(ChangeStreamTest, ChangesNoLongerInMemoryAreReadFromDisk) {
  stream_.reset();
  options_.log_memory_bytes = 1 << 20;
  OpenOnDisk();
  Begin();
  const std::string value(10'000, 'v');
  for (int i = 0; i < 500; ++i) Set("k", value);
  AwaitPersisted(500);
  ASSERT_GT(engine_->status().log_first_index, 1u);
  CollectedChanges received;
  const Subscription watch =
      Watch({.after = LogPosition{}, .values = false, .uncommitted = true}, received);
  EXPECT_EQ(received.Lines(500).front(), "1 set k=");
}

TEST_F(ChangeStreamTest, AGapEndsWhereTheLogOnDiskBegins) {
  stream_.reset();
  options_.log_memory_bytes = 1 << 20;
  options_.log_disk_bytes = 3 << 20;
  OpenOnDisk();
  Begin();
  const std::string value(10'000, 'v');
  for (int i = 0; i < 900; ++i) Set("k", value);
  AwaitPersisted(900);
  ASSERT_TRUE(engine_->Checkpoint().ok());
  const uint64_t in_memory = engine_->status().log_first_index;
  ASSERT_FALSE(engine_->ReadLog(1, 1).ok());
  ASSERT_TRUE(engine_->ReadLog(in_memory - 100, 1).ok());
  CollectedChanges received;
  const Subscription watch =
      Watch({.after = LogPosition{}, .values = false, .uncommitted = true}, received);
  const Lines lines = received.Lines(1 + 900 - (in_memory - 100));
  uint64_t gone = 0;
  ASSERT_TRUE(absl::SimpleAtoi(lines.front().substr(6), &gone)) << lines[0];
  EXPECT_LT(gone, in_memory - 100);
  EXPECT_FALSE(engine_->ReadLog(gone, 1).ok());
  EXPECT_EQ(lines[1], absl::StrCat(gone + 1, " set k="));
}

TEST_F(ChangeStreamTest, ASlowReloadDoesNotCauseOneGapAfterTheOther) {
  stream_.reset();
  options_.log_disk_bytes = options_.log_memory_bytes = 4 << 20;
  OpenOnDisk();
  Begin();
  const auto write_and_trim = [&](int records) {
    for (int i = 0; i < records; ++i) {
      Set("k", std::string(100'000, 'v'));
      AwaitPersisted(engine_->last_index());
    }
    EXPECT_TRUE(engine_->Checkpoint().ok());
  };
  write_and_trim(90);
  CollectedChanges received;
  const auto watch = stream_->Watch({.after = LogPosition{}, .values = false, .uncommitted = true},
                                    [&](const ChangeBatch& batch) {
                                      if (batch.gap) write_and_trim(15);
                                      received(batch);
                                    });
  const Lines lines = received.Lines(3);
  EXPECT_TRUE(lines[1].starts_with("gap")) << lines[1];
  EXPECT_TRUE(lines[2].ends_with("set k=")) << lines[2];
}

// A master wrote up to 3 in epoch 1, and was replaced at 2. A full sync then replaces its log by
// that of epoch 2.
TEST_F(ChangeStreamTest, AFullSyncThatDropsWhatWasDeliveredIsAGap) {
  Set("a", "1");
  Set("b", "2");
  CollectedChanges received;
  const Subscription watch = Watch({.after = LogPosition{}, .uncommitted = true}, received);
  Set("c", "dropped");
  received.Lines(3);

  facts_.Change([](LogFacts& facts) {
    facts.generation = 2;
    facts.replacing = true;
  });
  engine_->CloseGate();
  ASSERT_TRUE(engine_->BeginStaging(2).ok());
  ASSERT_TRUE(engine_->StageEntries(SetRecord(1, "a", "1") + SetRecord(2, "b", "2")).ok());
  ASSERT_TRUE(engine_->StageLog(SetRecord(3, "d", "3") + SetRecord(4, "e", "4")).ok());
  ASSERT_TRUE(engine_->CommitStaging({}).ok());
  stream_->Wake();
  EXPECT_EQ(received.Lines(3).size(), 3u) << "nothing of the new log before its history is known";
  facts_.Change([](LogFacts& facts) {
    facts.replacing = false;
    facts.history = History({{kOne, 1}, {kTwo, 3}});
  });
  stream_->Wake();
  EXPECT_EQ(received.Lines(4).back(), "gap 3-4");
  EXPECT_EQ(received.position(), (LogPosition{2, 9, 4}));
  ASSERT_TRUE(engine_->Apply(SetRecord(5, "f", "5")).ok());
  EXPECT_EQ(received.Lines(5).back(), "5 set f=5");
}

TEST_F(ChangeStreamTest, APositionThatAFailoverDroppedIsAGap) {
  facts_.Change([](LogFacts& facts) { facts.history = History({{kOne, 1}, {kTwo, 2}}); });
  Set("a", "1");
  Set("b", "2");
  CollectedChanges received;
  const Subscription watch = Watch({.after = LogPosition{1, 9, 2}, .uncommitted = true}, received);
  EXPECT_EQ(received.Lines(1), (Lines{"gap 2-2"}));
  Set("c", "3");
  EXPECT_EQ(received.Lines(2).back(), "3 set c=3");
}

TEST_F(ChangeStreamTest, BeginsAfterAReceiptUnlessItsWriteIsLost) {
  Set("a", "1");
  Set("b", "2");
  Commit(2);
  CollectedChanges kept, lost;
  const Subscription one = Watch({.after = LogPosition(1, 9, 1)}, kept);
  EXPECT_EQ(kept.Lines(1), (Lines{"2 set b=2"}));
  const Subscription two = Watch({.after = LogPosition(7, 9, 1)}, lost);
  EXPECT_EQ(lost.Lines(1), (Lines{"gap 1-2"}));
}

TEST_F(ChangeStreamTest, ASwapWhileTheSubscriberWasAwayIsAGap) {
  Set("a", "1");
  Set("b", "2");
  ASSERT_TRUE(engine::SwapDatabases(*engine_, 0, 1, engine::kForever).ok());
  Set("c", "3");
  Commit(4);
  CollectedChanges resumed;
  const Subscription one = Watch({.database = 0, .after = LogPosition{1, 9, 1}}, resumed);
  EXPECT_EQ(resumed.Lines(2), (Lines{"gap 2-3", "4 set c=3"}));
  // At the beginning of the log the numbers are known.
  CollectedChanges all;
  const Subscription two = Watch({.database = 0, .after = LogPosition{}}, all);
  EXPECT_EQ(all.Lines(4), (Lines{"1 set a=1", "2 set b=2", "3 gone ", "4 set c=3"}));
}

TEST_F(ChangeStreamTest, ThePositionAdvancesWithoutMatchingChanges) {
  CollectedChanges received;
  const Subscription watch = Watch({.prefix = "nothing", .uncommitted = true}, received);
  for (uint64_t i = 0; i < ChangeReader::kSilentRecordsMax + 10'000; ++i) {
    Set("k", "");
  }
  received.AwaitPosition(ChangeReader::kSilentRecordsMax);
  EXPECT_TRUE(received.Lines(0).empty());
}

TEST_F(ChangeStreamTest, RefusesOptionsOutOfRange) {
  const auto code = [&](const WatchOptions& options) {
    return stream_->Watch(options, [](const ChangeBatch&) {}).status().code();
  };
  EXPECT_EQ(code({.kinds = 0}), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(code({.kinds = 512}), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(code({.after = LogPosition{}, .from_local_data = true}),
            absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(code({.database = -1}), absl::StatusCode::kInvalidArgument);
  // No write can reach that database, so the number must be a mistake.
  const absl::Status above = stream_->Watch({.database = 16}, [](const ChangeBatch&) {}).status();
  EXPECT_EQ(above, absl::InvalidArgumentError("WatchOptions::database is 16; allowed: 0 to 15"));
  EXPECT_EQ(code({.database = 15}), absl::StatusCode::kOk);
}

TEST_F(ChangeStreamTest, CancelWaitsForTheCallThatRuns) {
  auto alive = std::make_unique<int>(0);
  std::promise<void> entered;
  bool first = true;
  auto watch = stream_->Watch({.uncommitted = true}, [&](const ChangeBatch&) {
    if (std::exchange(first, false)) entered.set_value();
    for (int i = 0; i < 1000; ++i) *alive = i;
  });
  Set("a", "1");
  Set("b", "2");
  entered.get_future().wait();
  watch->Cancel();
  alive.reset();  // a call that is still running would use freed memory
  Set("c", "3");
}

TEST_F(ChangeStreamTest, ASubscriberMayEndItself) {
  std::promise<void> subscribed;
  std::promise<void> done;
  int calls = 0;
  Subscription watch;
  watch = *stream_->Watch({.uncommitted = true}, [&](const ChangeBatch&) {
    subscribed.get_future().wait();
    ++calls;
    watch.Cancel();
    done.set_value();
  });
  subscribed.set_value();
  Set("a", "1");
  done.get_future().wait();
  Set("b", "2");
  stream_->Stop();
  executor_.Stop();
  EXPECT_EQ(calls, 1);
}

TEST_F(ChangeStreamTest, EndsWhileACallbackRuns) {
  std::promise<void> entered;
  std::promise<void> release;
  auto watch = stream_->Watch({.uncommitted = true}, [&](const ChangeBatch&) {
    entered.set_value();
    release.get_future().wait();
  });
  Set("a", "1");
  entered.get_future().wait();
  Set("b", "2");
  stream_.reset();
  engine_.reset();  // a running call needs neither of them at its end
  release.set_value();
  executor_.Stop();
  watch->Cancel();
}

// Writers, subscriptions that begin and end, and commits at the same time, for ThreadSanitizer.
TEST_F(ChangeStreamTest, WritesCommitsAndSubscriptionsMayRunConcurrently) {
  constexpr int kWrites = 2000;
  CollectedChanges committed;
  CollectedChanges all;
  const Subscription a = Watch({}, committed);
  const Subscription b = Watch({.uncommitted = true}, all);
  std::vector<std::thread> threads;
  for (int t = 0; t < 2; ++t) {
    threads.emplace_back([&] {
      for (int i = 0; i < kWrites; ++i) Set("k", "v");
    });
  }
  threads.emplace_back([&] {
    for (int i = 0; i < 50; ++i) {
      CollectedChanges briefly;
      const Subscription c = Watch({.uncommitted = i % 2 == 0}, briefly);
      Commit(engine_->last_index());
    }
  });
  for (std::thread& thread : threads) thread.join();
  Commit(2 * kWrites);
  EXPECT_EQ(all.Lines(2 * kWrites).size(), 2u * kWrites);
  EXPECT_EQ(committed.Lines(2 * kWrites), all.Lines(0));
}

class MessageRouterTest : public ChangeStreamTest {
 protected:
  void SetUp() override {
    ChangeStreamTest::SetUp();
    router_ = std::make_unique<MessageRouter>(
        *stream_, [this] { return facts_.Get(); },
        [this](absl::Duration) -> Now {
          return [now = Position{kOne, engine_->last_index()}] { return now; };
        },
        executor_.exceptions(), Logger());
  }
  void Publish(std::string_view channel, std::string_view message) {
    EXPECT_TRUE(
        engine::Mutate(*engine_,
                       {.kind = engine::Mutation::Kind::kPublish, .key = channel, .value = message},
                       engine::kForever)
            .ok());
  }
  // The next message on `channel` fulfils `heard`.
  Subscription Expect(std::string_view channel, std::promise<std::string>& heard) {
    return *router_->Subscribe(
        channel, [&heard](std::string_view message) { heard.set_value(std::string(message)); });
  }

  std::unique_ptr<MessageRouter> router_;
};

TEST_F(MessageRouterTest, TheWorkForAMessageDoesNotGrowWithOtherChannels) {
  std::vector<Subscription> others;
  for (int i = 0; i < 5000; ++i) {
    others.push_back(
        *router_->Subscribe(absl::StrCat("news", i), [](std::string_view) { ADD_FAILURE(); }));
  }
  std::promise<std::string> heard;
  const Subscription news = Expect("news", heard);
  const int before = facts_.asked();
  Publish("news", "hello");
  Commit(1);
  EXPECT_EQ(heard.get_future().get(), "hello");
  EXPECT_LT(facts_.asked() - before, 20);
}

TEST_F(MessageRouterTest, ALaterSubscriberDoesNotGetWhatIsStillOnItsWay) {
  std::promise<std::string> earlier;
  std::promise<std::string> later;
  const Subscription first = Expect("other", earlier);
  Publish("news", "old");
  const Subscription second = Expect("news", later);
  Publish("news", "new");
  Commit(2);
  EXPECT_EQ(later.get_future().get(), "new");
  EXPECT_EQ(executor_.exceptions().caught(), 0u);
}

TEST_F(MessageRouterTest, TheLastSubscriberMayEndItselfAndThatEndsTheStream) {
  std::promise<void> ended;
  Subscription news;
  news = *router_->Subscribe("news", [&](std::string_view) {
    news.Cancel();
    ended.set_value();
  });
  Publish("news", "1");
  Publish("news", "2");
  Commit(2);
  ended.get_future().wait();
  EXPECT_TRUE(stream_->status().empty());

  std::promise<std::string> heard;
  const Subscription again = Expect("news", heard);
  Publish("news", "3");
  Commit(3);
  EXPECT_EQ(heard.get_future().get(), "3");
  EXPECT_EQ(executor_.exceptions().caught(), 0u) << "a promise was set twice";
}

}  // namespace
}  // namespace vigil
