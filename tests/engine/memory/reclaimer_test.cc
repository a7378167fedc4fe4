// Tests that very large values are freed on a background thread, whoever releases them last.
#include "engine/memory/reclaimer.h"

#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "engine/keyspace/cell_heap.h"
#include "engine/memory/page_pool.h"
#include "tests/engine/engine_fixture.h"

namespace vigil::engine {
namespace {

constexpr size_t kBytes = LargeMemory::kBytesMin;
constexpr MonoTime kPast{};

TEST(Reclaimer, DrainFreesAllQueuedMemory) {
  Signal wakeup;
  Reclaimer reclaimer(wakeup);
  constexpr uint64_t kMany = 3000;
  for (uint64_t i = 0; i < kMany; ++i) {
    const uint64_t seen = wakeup.Seen();
    reclaimer.Give(reclaimer.Allocate(kBytes), kBytes);
    EXPECT_NE(wakeup.Seen(), seen);
  }
  EXPECT_EQ(reclaimer.counts().waiting, kMany);
  EXPECT_EQ(reclaimer.counts().waiting_bytes, kMany * kBytes);
  EXPECT_EQ(reclaimer.counts().freed, 0u);
  reclaimer.Drain();
  EXPECT_EQ(reclaimer.counts().waiting, 0u);
  EXPECT_EQ(reclaimer.counts().waiting_bytes, 0u);
  EXPECT_EQ(reclaimer.counts().freed, kMany);
}

TEST(Reclaimer, AllocationWaitsWhileTooMuchMemoryIsQueued) {
  Signal wakeup;
  Reclaimer reclaimer(wakeup);
  EXPECT_TRUE(reclaimer.AwaitCapacity(kPast).ok());
  reclaimer.Give(reclaimer.Allocate(Reclaimer::kWaitingMax - 1), Reclaimer::kWaitingMax - 1);
  EXPECT_TRUE(reclaimer.AwaitCapacity(kPast).ok());
  reclaimer.Give(reclaimer.Allocate(kBytes), kBytes);
  EXPECT_EQ(reclaimer.AwaitCapacity(kPast).code(), absl::StatusCode::kResourceExhausted);
  EXPECT_EQ(reclaimer.counts().refused, 1u);
  EXPECT_EQ(reclaimer.counts().delays.ended, 0u) << "it has not waited";
  std::thread waits([&] { EXPECT_TRUE(reclaimer.AwaitCapacity(kForever).ok()); });
  while (reclaimer.counts().delays.now == 0) std::this_thread::yield();
  reclaimer.Drain();
  waits.join();
  EXPECT_EQ(reclaimer.counts().delays.now, 0u);
  EXPECT_EQ(reclaimer.counts().delays.ended, 1u);
}

TEST(Reclaimer, AfterCloseTheCallerFreesTheMemoryItself) {
  auto wakeup = std::make_unique<Signal>();
  Reclaimer reclaimer(*wakeup);
  reclaimer.Give(reclaimer.Allocate(kBytes), kBytes);
  reclaimer.Close();
  wakeup.reset();
  EXPECT_EQ(reclaimer.counts().waiting, 0u);
  reclaimer.Give(reclaimer.Allocate(kBytes), kBytes);
  EXPECT_EQ(reclaimer.counts().waiting, 0u);
}

// --- Cells

class CellReclaim : public testing::Test {
 protected:
  Cell* Make(size_t bytes) {
    const std::string value(bytes, 'v');
    return heap_.Make({.key = "k", .value = value});
  }
  uint64_t waiting() const { return reclaimer_->counts().waiting; }

  PagePool pool_;
  std::shared_ptr<Reclaimer> reclaimer_ = std::make_shared<Reclaimer>(pool_.wakeup());
  CellHeap heap_{pool_, reclaimer_};
};

TEST_F(CellReclaim, OnlyCellsThatAreSlowToFreeGoToTheReclaimer) {
  for (const size_t bytes : {100, 3000, 60'000}) heap_.Free(Make(bytes));
  EXPECT_EQ(waiting(), 0u);
  Cell* const large = Make(100'000);
  EXPECT_EQ(heap_.used_bytes(), CellHeap::BytesOf(*large));
  heap_.Free(large);
  EXPECT_EQ(waiting(), 1u);
  EXPECT_EQ(heap_.used_bytes(), 0u) << "it no longer counts";
  EXPECT_GT(reclaimer_->counts().waiting_bytes, 100'000u);
}

TEST_F(CellReclaim, ADraftBecomesTheCellUnlessOnlyOneOfThemExpires) {
  const std::string value(100'000, 'v');
  const Cell::Content drafted{.key = "k", .value = value, .expires_at = {5000}};
  uint64_t given = 0;
  for (const WallTime expires_at : {WallTime{5000}, WallTime{6000}, WallTime{}}) {
    const bool used = expires_at != WallTime{};
    CellDraft draft(drafted, reclaimer_);
    Cell::Content content = drafted;
    content.database = 3;
    content.version = 42;
    content.expires_at = expires_at;
    Cell* const cell = heap_.Make(content, &draft);
    EXPECT_EQ(waiting(), given += used ? 0u : 1u) << "what was not used";
    EXPECT_EQ(cell->database(), 3u);
    EXPECT_EQ(cell->version(), 42u);
    EXPECT_EQ(cell->expires_at(), expires_at);
    EXPECT_TRUE(cell->value() == value);
    EXPECT_EQ(heap_.used_bytes(), CellHeap::BytesOf(*cell));
    heap_.Free(cell);
    EXPECT_EQ(waiting(), ++given);
  }
  EXPECT_EQ(heap_.used_bytes(), 0u);
}

TEST_F(CellReclaim, TheLastPinPassesTheCellToTheReclaimer) {
  Cell* const cell = Make(100'000);
  CellPin pin(*cell);
  heap_.Free(cell);
  EXPECT_EQ(waiting(), 0u);
  EXPECT_EQ(pin.get()->value().size(), 100'000u);
  pin = {};
  EXPECT_EQ(waiting(), 1u);
}

TEST_F(CellReclaim, APinMayOutliveReclaimerAndHeap) {
  CellPin pin;
  {
    auto reclaimer = std::make_shared<Reclaimer>(pool_.wakeup());
    CellHeap heap(pool_, reclaimer);
    const std::string value(100'000, 'v');
    Cell* const cell = heap.Make({.key = "k", .value = value});
    pin = CellPin(*cell);
    heap.Free(cell);
    reclaimer->Close();
  }
  EXPECT_EQ(pin.get()->value().back(), 'v');
}

// --- The engine

class EngineReclaim : public EngineTest {
 protected:
  void SetUp() override { OpenMasterInMemory(); }
  static std::string Key(uint64_t i) { return "k" + std::to_string(i); }
  // Waits, because the housekeeper may still be freeing them, and old parts of the log.
  void AwaitFreed(uint64_t values) {
    EXPECT_TRUE(Soon([&] {
      const EngineStatus status = engine_->status();
      return status.memory.freed_values >= values && status.memory.unfreed_bytes == 0;
    }));
  }
};

// More at once than fitted into a former, bounded list.
TEST_F(EngineReclaim, NoValueIsFreedByTheThreadThatDeletesOrReadsIt) {
  constexpr uint64_t kMany = 2000;
  constexpr uint64_t kPinned = 20;
  const std::string value(kBytes, 'v');
  std::vector<PinnedEntry> pins;
  std::vector<std::string> keys;
  std::vector<Mutation> deletes;
  for (uint64_t i = 0; i < kMany; ++i) {
    keys.push_back(Key(i));
    Set(keys.back(), value);
    if (i < kPinned) pins.push_back(*engine_->GetPinned(keys.back()));
  }
  for (const std::string& key : keys)
    deletes.push_back({.kind = Mutation::Kind::kDelete, .key = key});
  ASSERT_TRUE(MutateMany(*engine_, deletes, kForever).ok());
  engine_->DeleteExpired();  // what the housekeeper has not deleted yet
  AwaitFreed(kMany - kPinned);
  EXPECT_EQ(engine_->status().memory.freed_values, kMany - kPinned);
  for (const PinnedEntry& pin : pins) EXPECT_EQ(pin.value(), value);
  pins.clear();
  engine_->DeleteExpired();
  AwaitFreed(kMany);
  EXPECT_EQ(engine_->status().memory.freed_values, kMany);
  EXPECT_EQ(engine_->status().memory.unfreed_values, 0u);
  EXPECT_EQ(engine_->status().memory.unfreed_bytes, 0u);
}

// For AddressSanitizer and ThreadSanitizer.
TEST_F(EngineReclaim, PinsAreLetGoWhileTheEngineEnds) {
  for (int round = 0; round < 20; ++round) {
    OpenMasterInMemory();
    Set("k", std::string(kBytes * 2, 'v'));
    std::atomic<int> holding{0};
    std::vector<std::thread> readers;
    for (int i = 0; i < 3; ++i) {
      readers.emplace_back([&, pin = *engine_->GetPinned("k")]() mutable {
        ++holding;
        EXPECT_EQ(pin.value().back(), 'v');
        pin = {};
      });
    }
    while (holding == 0) std::this_thread::yield();
    Set("k", "small");
    engine_.reset();
    for (std::thread& reader : readers) reader.join();
  }
}

}  // namespace
}  // namespace vigil::engine
