// Tests of how the log is fed to replicas: to one (LogFeed), and to several at
// once (LinkTable).
#include "replication/stream/log_feed.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <thread>
#include <variant>
#include <vector>

#include "replication/stream/link_table.h"
#include "tests/support/fakes/manual_clock.h"
#include "tests/support/fakes/memory_storage.h"
#include "vigil/testing/in_process_transport.h"

namespace vigil::replication {
namespace {

// The replica's end of a stream. It receives everything at once, and
// acknowledges when the test tells it to.
class Replica final : public Link {
 public:
  bool Send(Message message) override {
    MutexLock lock(mu_);
    if (closed_) return false;
    if (std::holds_alternative<Welcome>(message)) return true;
    const auto& records = std::get<Records>(message);
    ++seen_;
    if (!records.records.empty()) {
      in_order_ &= records.first == last_ + 1 && records.last >= records.first;
      last_ = records.last;
      ++with_records_;
    }
    marks_ = {.sync = records.sync, .round = records.round};
    came_.NotifyAll();
    return true;
  }
  bool HasRoom() override { return true; }
  void Close() override {
    MutexLock lock(mu_);
    closed_ = true;
    came_.NotifyAll();
  }

  // Waits until the replica has the log up to `last`.
  void Await(uint64_t last) {
    MutexLock lock(mu_);
    while (last_ < last) came_.Wait(mu_);
  }
  void AwaitRound(uint64_t round) {
    MutexLock lock(mu_);
    while (marks_.round < round) came_.Wait(mu_);
  }
  uint64_t last() {
    MutexLock lock(mu_);
    return last_;
  }
  uint64_t seen() {
    MutexLock lock(mu_);
    return seen_;
  }
  int with_records() {
    MutexLock lock(mu_);
    return with_records_;
  }
  bool closed() {
    MutexLock lock(mu_);
    return closed_;
  }
  bool in_order() {
    MutexLock lock(mu_);
    return in_order_;
  }

 private:
  Mutex mu_;
  CondVar came_;
  uint64_t last_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t seen_ ABSL_GUARDED_BY(mu_) = 0;
  int with_records_ ABSL_GUARDED_BY(mu_) = 0;
  bool in_order_ ABSL_GUARDED_BY(mu_) = true;
  Records marks_ ABSL_GUARDED_BY(mu_);
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
};

class LogFeedTest : public ::testing::Test {
 protected:
  LogFeedTest()
      : engine_(*engine::Engine::Open({.background = false}, nullptr, clock_,
                                      nullptr)) {
    engine_->OpenGate({});
    feed_.Begin({1, NodeId{9}}, 0);
    thread_ = std::thread([this] { feed_.Follow(/*level=*/true); });
  }
  ~LogFeedTest() override {
    feed_.Close();
    thread_.join();
    EXPECT_TRUE(replica_.in_order());
  }

  uint64_t Set() {
    return *engine_->Set("key", "value", {}, MonoTime::InfiniteFuture());
  }

  const SystemClock clock_;
  const std::unique_ptr<engine::Engine> engine_;
  FeedMarks marks_;
  Replica replica_;
  LogFeed feed_{{.heartbeat = absl::Minutes(10), .message_bytes = 64 << 10},
                replica_,
                *engine_,
                clock_,
                marks_};
  std::thread thread_;
};

TEST_F(LogFeedTest, WhatNobodyWaitsForComesAllTheSame) {
  for (int i = 0; i < 1000; ++i) Set();
  replica_.Await(1000);
}

TEST_F(LogFeedTest, OneWhoWaitsAfterTheOtherFindsTheWayFree) {
  for (int i = 0; i < 1000; ++i) {
    const uint64_t index = Set();
    feed_.FlushNow();
    replica_.Await(index);
    feed_.Acknowledged(index, replica_.seen());
  }
}

// The limit depends on the elapsed time, since other processes may use the
// machine.
TEST_F(LogFeedTest, WhileSomethingIsOnItsWayMoreGathers) {
  constexpr int kSets = 500;  // far less than fits into a message
  const MonoTime begun = clock_.Mono();
  for (int i = 0; i < kSets; ++i) {
    Set();
    feed_.FlushNow();
  }
  const absl::Duration took = clock_.Mono() - begun;
  EXPECT_LE(replica_.with_records(), 3 + took / absl::Milliseconds(2));
  replica_.Await(kSets);
}

TEST_F(LogFeedTest, ManyWritersAndAcknowledgementsAtOnceLoseNothing) {
  constexpr int kWriters = 4;
  constexpr uint64_t kSets = 5000;
  std::vector<std::thread> writers;
  for (int w = 0; w < kWriters; ++w) {
    writers.emplace_back([&] {
      for (uint64_t i = 0; i < kSets; ++i) {
        Set();
        feed_.FlushNow();
      }
    });
  }
  while (replica_.last() < kWriters * kSets)
    feed_.Acknowledged(replica_.last(), replica_.seen());
  for (std::thread& writer : writers) writer.join();
}

TEST_F(LogFeedTest, AMarkIsToldWithoutARecord) {
  for (uint64_t round = 1; round <= 100; ++round) {
    marks_.round = round;
    feed_.FlushNow();
    replica_.AwaitRound(round);
    feed_.Acknowledged(0, replica_.seen());
  }
}

TEST_F(LogFeedTest, WhatIsTooMuchForAnotherThreadIsLeftToTheFeeders) {
  const std::string large(1 << 20, 'v');
  const auto index =
      engine_->Set("large", large, {}, MonoTime::InfiniteFuture());
  feed_.FlushNow();
  replica_.Await(*index);
}

// --- Several replicas

// For a table that dials nobody.
class NullHandler final : public LinkHandler {
  void OnMessage(LinkId, Message) override {}
  void OnClosed(LinkId, std::string) override {}
};

// A disk that answers no reader of the log until the test lets it, or for half
// a minute, so that a test which waits for it fails.
class SlowDisk final : public engine::MemoryStorage {
 public:
  SlowDisk() : MemoryStorage(std::make_shared<engine::MemoryDisk>()) {}

  absl::StatusOr<engine::LogSlice> ReadLog(uint64_t from,
                                           size_t bytes_max) override {
    {
      const MonoTime patience = SystemClock().Mono() + absl::Seconds(30);
      MutexLock lock(mu_);
      reads_ = true;
      changed_.NotifyAll();
      while (!answers_ && changed_.WaitUntil(mu_, patience)) {
      }
    }
    return MemoryStorage::ReadLog(from, bytes_max);
  }
  void AwaitReader() {
    MutexLock lock(mu_);
    while (!reads_) changed_.Wait(mu_);
  }
  void Answer() {
    MutexLock lock(mu_);
    answers_ = true;
    changed_.NotifyAll();
  }

 private:
  Mutex mu_;
  CondVar changed_;
  bool reads_ ABSL_GUARDED_BY(mu_) = false;
  bool answers_ ABSL_GUARDED_BY(mu_) = false;
};

TEST(LinkTable, AReplicaThatIsFedFromDiskHoldsUpNobodyElse) {
  const SystemClock clock;
  auto storage = std::make_unique<SlowDisk>();
  SlowDisk& disk = *storage;
  const auto engine =
      *engine::Engine::Open({.background = false, .log_memory_bytes = 1 << 20},
                            std::move(storage), clock, nullptr);
  engine->OpenGate({});
  const auto set = [&](size_t bytes) {
    return *engine->Set("key", std::string(bytes, 'v'), {},
                        MonoTime::InfiniteFuture());
  };
  // There is room for one of these two in memory.
  uint64_t old = 0;
  for (int i = 0; i < 2; ++i) {
    old = set(1 << 20);
    ASSERT_TRUE(engine->Persist().ok());
  }

  InProcessNetwork network;
  const auto transport = network.From("a:1");
  FeedMarks marks;
  NullHandler handler;
  LinkTable links({}, *engine, *transport, handler, clock, marks);
  const auto feed = [&](const std::shared_ptr<Replica>& replica,
                        uint64_t from) {
    const LinkId link = links.Accept(replica);
    links.Feed({link, Welcome{.epoch = {1, NodeId{9}}, .from = from}, {}});
    return link;
  };
  const auto returned = std::make_shared<Replica>();
  feed(returned, 0);
  disk.AwaitReader();
  const auto live = std::make_shared<Replica>();
  const LinkId link = feed(live, old);
  uint64_t last = old;
  for (int i = 0; i < 100; ++i) {
    last = set(1);
    links.SendLogNow();
    live->Await(last);
    links.Acknowledged(link, last, live->seen());
  }
  EXPECT_EQ(returned->last(), 0u) << "somebody has waited for the disk";
  disk.Answer();
  returned->Await(last);
  EXPECT_TRUE(returned->in_order());
  links.CloseAll();
}

TEST(LinkTable, AStreamThatBringsNoHelloIsClosed) {
  ManualClock clock;
  const auto engine =
      *engine::Engine::Open({.background = false}, nullptr, clock, nullptr);
  InProcessNetwork network;
  const auto transport = network.From("a:1");
  const FeedMarks marks;
  const Options options;
  NullHandler handler;
  LinkTable links(options, *engine, *transport, handler, clock, marks);
  const auto mute = std::make_shared<Replica>();
  const auto fed = std::make_shared<Replica>();
  links.Accept(mute);
  links.Feed({links.Accept(fed), Welcome{.epoch = {1, NodeId{9}}}, {}});
  clock.Advance(options.dial_timeout);
  links.Reap();
  EXPECT_FALSE(mute->closed());
  clock.Advance(options.tick());
  links.Reap();
  EXPECT_TRUE(mute->closed());
  EXPECT_FALSE(fed->closed());
  links.CloseAll();
}

}  // namespace
}  // namespace vigil::replication
