// Each test repeats its work with every allocation failing in turn: once alone, and once with all
// later ones.
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "engine/base/out_of_memory.h"
#include "tests/allocation/failing_allocations.h"
#include "tests/engine/engine_fixture.h"
#include "tests/engine/workload.h"

namespace vigil::engine {
namespace {

class FailedAllocation : public EngineTest {
 protected:
  using Which = FailingAllocations::Which;
  using Write = std::function<absl::Status(Engine&)>;

  FailedAllocation() {
    options_.background = false;
    options_.page_bytes_max = kTinyPageBytes;
  }

  static void ForEachAllocation(const std::function<void(Which)>& attempt) {
    for (const bool persistent : {false, true}) {
      Which which{.persistent = persistent};
      do {
        SCOPED_TRACE(
            absl::StrCat("allocation ", which.after, persistent ? " and all later ones" : ""));
        attempt(which);
        ++which.after;
      } while (FailingAllocations::happened() && !HasFailure());
    }
  }
  // Returns work(), or kUnknown if it throws.
  static absl::Status Try(Which which, absl::FunctionRef<absl::Status()> work) {
    absl::Status status = absl::UnknownError("std::bad_alloc");
    const FailingAllocations failing(which);
    CatchBadAlloc([&] { status = work(); });
    return status;
  }

  std::unique_ptr<Engine> OpenOn(std::shared_ptr<MemoryDisk> disk) {
    auto storage = disk ? std::make_unique<MemoryStorage>(disk) : nullptr;
    return Engine::Open(options_, std::move(storage), clock_, nullptr).value();
  }
  static std::string LogAfter(uint64_t index, const Engine& engine) {
    std::string records;
    while (index < engine.last_index()) {
      const LogSlice slice = engine.ReadLog(index + 1, 1 << 20).value();
      records += slice.records;
      index = slice.last;
    }
    return records;
  }

  // Tries `write` on copies of engine_, and then does it there.
  void Sweep(const Write& write) {
    ASSERT_TRUE(engine_->Checkpoint().ok());
    const MemoryImage image = disk_->Read();
    const RawCells before = CellsOf(*engine_);
    ForEachAllocation([&](Which which) {
      const auto disk = std::make_shared<MemoryDisk>(image);
      const auto master = OpenOn(disk);
      const uint64_t last = master->OpenGate({});
      const absl::Status status = Try(which, [&] { return write(*master); });
      if (!master->health().ok()) return ExpectFailed(*master, status, write);
      if (master->last_index() == last) {
        not_applied_ += absl::IsResourceExhausted(status);
        EXPECT_EQ(CellsOf(*master), before) << status;
        return;
      }
      // Only evictions may precede a refusal.
      EXPECT_TRUE(!absl::IsResourceExhausted(status) || options_.max_memory != 0);
      const auto replica = OpenOn(std::make_shared<MemoryDisk>(image));
      ASSERT_TRUE(replica->Apply(LogAfter(last, *master)).ok());
      EXPECT_EQ(CellsOf(*master), CellsOf(*replica)) << status;
    });
    write(*engine_).IgnoreError();
  }
  void ExpectFailed(Engine& failed, const absl::Status& status, const Write& write) {
    ++failed_;
    EXPECT_TRUE(absl::IsDeadlineExceeded(status) || absl::IsUnknown(status) ||
                options_.max_memory != 0)
        << status;
    EXPECT_NE(failed.absent(), 0);
    EXPECT_EQ(CellsOf(failed), RawCells());
    EXPECT_FALSE(write(failed).ok());
    EXPECT_FALSE(failed.Checkpoint().ok());
  }

  // Returns the cells of engine_ before the first write, and after each.
  std::vector<RawCells> RunWorkload(uint64_t seed, int writes) {
    std::vector<RawCells> states = {CellsOf(*engine_)};
    for (Workload workload(seed); writes > 0; --writes) {
      EXPECT_TRUE(Workload::Perform(workload.Next(), *engine_));
      states.push_back(CellsOf(*engine_));
    }
    return states;
  }
  static void ExpectOneOf(const std::vector<RawCells>& states, const Engine& engine) {
    const RawCells cells = CellsOf(engine);
    EXPECT_TRUE(engine.absent() != 0 ? cells.empty() : std::ranges::count(states, cells) > 0);
  }

  int not_applied_ = 0;
  int failed_ = 0;
};

TEST_F(FailedAllocation, InACallOnACollectionLeavesAllOfItOrNothing) {
  OpenMasterOnDisk();
  Random random(1);
  CallMaker maker(random, 0, 1);
  for (int i = 0; i < 150 && !HasFailure(); ++i) {
    const MadeCall call = maker.Next(clock_.Wall());
    SCOPED_TRACE(call.Text());
    Sweep([&](Engine& e) { return Mutate(e, call.mutation(), kAtOnce).status(); });
  }
  EXPECT_GT(not_applied_, 0);
  EXPECT_GT(failed_, 0);
}

TEST_F(FailedAllocation, InABatchOrATransactionLeavesAllOfItOrNothing) {
  using enum Mutation::Kind;
  OpenMasterOnDisk();
  const std::string large(100'000, 'v');
  const Mutation steps[] = {{.kind = kIncrement, .key = "from", .delta = -1},
                            {.kind = kSetRange, .key = "text", .value = "y", .offset = 80'000},
                            {.kind = kSet, .key = "large", .value = large, .want_previous = true},
                            {.kind = kAppend, .key = "large", .value = "more"},
                            {.kind = kRename, .key = "large", .value = "renamed"},
                            {.kind = kExpire, .key = "text", .expires_at = {INT64_MAX / 2}},
                            {.kind = kPublish, .key = "channel", .value = "message"},
                            {.kind = kDelete, .key = "renamed"},
                            {.kind = kIncrement, .key = "to", .delta = 1}};
  for (const Mutation& step : steps)
    Sweep([&](Engine& e) { return Mutate(e, step, kAtOnce).status(); });
  Sweep([&](Engine& e) { return MutateMany(e, steps, kAtOnce).status(); });
  Sweep([&](Engine& e) {
    const auto body = [&](Transaction* t) {
      absl::Status status = SwapDatabases(*t, 0, 1);
      for (const Mutation& step : steps) status.Update(Mutate(*t, step).status());
      return status.ok() ? Flush(*t, {1}) : status;
    };
    return e.Transact({.all_keys = true}, body, kAtOnce).status();
  });
  EXPECT_GT(not_applied_, 0);
  EXPECT_GT(failed_, 0);
}

TEST_F(FailedAllocation, InAnEvictionLeavesTheKeysAsTheLogSays) {
  options_.max_memory = 12 << 10;
  options_.eviction = Eviction::kS3Fifo;
  OpenMasterOnDisk();
  const std::string value(1000, 'v');
  for (int i = 0; i < 16; ++i) {
    const std::string key = absl::StrCat("k", i);
    Sweep([&](Engine& e) { return SetKey(e, key, value, {}, kAtOnce).status(); });
  }
  EXPECT_LT(engine_->KeyCount(), 16u);
}

TEST_F(FailedAllocation, InHousekeepingIsMadeUpForByTheNextRound) {
  constexpr size_t kKept = 16;  // as many as the list of big keys holds
  ForEachAllocation([&](Which which) {
    OpenMasterInMemory();
    for (int i = 0; i < 8; ++i) Set(absl::StrCat("flushed", i), "v");
    const auto flush = [](Transaction* t) { return Flush(*t, {0}); };
    ASSERT_TRUE(engine_->Transact({.all_keys = true}, flush).ok());
    for (int i = 0; i < 8; ++i) Set(absl::StrCat("expired", i), "v", {clock_.Wall().ms + 1});
    std::vector<std::string> kept;
    for (size_t i = 0; i < kKept; ++i) Set(kept.emplace_back(100 - i, 'k'), "v");
    clock_.Advance(absl::Seconds(1));

    Try(which, [&] {
      engine_->DeleteExpired();
      return absl::OkStatus();
    }).IgnoreError();
    if (!engine_->health().ok()) return;
    engine_->DeleteExpired();

    EXPECT_EQ(engine_->KeyCount(), kKept);
    std::vector<std::string> biggest;
    for (const BigKey& big : engine_->big_keys()) biggest.push_back(big.key);
    EXPECT_EQ(biggest, kept);
  });
}

// The body was admitted before the node failed, and finds no keys.
TEST_F(FailedAllocation, ElsewhereMakesNoTransactionAnswerFromAnEmptyStore) {
  OpenMasterInMemory();
  const auto body = [&](Transaction* t) {
    engine_->FailForLackOfMemory();
    EXPECT_FALSE(t->CommitAndContinue().has_value());
    return absl::NotFoundError("no such account");
  };
  EXPECT_TRUE(absl::IsResourceExhausted(engine_->Transact({.all_keys = true}, body).status()));
}

TEST_F(FailedAllocation, OnAReplicaLeavesWholeRecordsOrNoKeys) {
  OpenMasterInMemory();
  const std::vector<RawCells> states = RunWorkload(/*seed=*/2, /*writes=*/60);
  const std::string records = LogAfter(0, *engine_);
  ForEachAllocation([&](Which which) {
    const auto replica = OpenOn(nullptr);
    if (Try(which, [&] { return replica->Apply(records); }).ok())
      return ExpectOneOf({states.back()}, *replica);
    ExpectOneOf(states, *replica);
  });
}

TEST_F(FailedAllocation, InAFullSyncLeavesTheOldKeysOrTheNewOnes) {
  OpenMasterInMemory();
  const RawCells wanted = RunWorkload(/*seed=*/3, /*writes=*/40).back();
  const auto snapshot = engine_->NewSnapshotIterator();
  std::vector<std::string> blobs;
  while (!snapshot->done()) blobs.push_back(snapshot->Next(1 << 10));
  ForEachAllocation([&](Which which) {
    const auto replica = OpenOn(nullptr);
    ASSERT_TRUE(replica->Apply(SetRecords(1, 3)).ok());
    const RawCells old = CellsOf(*replica);
    const absl::Status synced = Try(which, [&] {
      absl::Status status = replica->BeginStaging(snapshot->begin_index());
      for (const std::string& blob : blobs) {
        if (status.ok()) status = replica->StageEntries(blob);
      }
      return status.ok() ? replica->CommitStaging({}) : status;
    });
    ExpectOneOf({synced.ok() ? wanted : old, wanted}, *replica);
  });
}

TEST_F(FailedAllocation, AtAStartIsAnErrorAndHarmsNothing) {
  OpenMasterOnDisk();
  Workload workload(4);
  for (int i = 0; i < 40; ++i) {
    ASSERT_TRUE(Workload::Perform(workload.Next(), *engine_));
    ASSERT_TRUE(i != 20 || engine_->Checkpoint().ok());
  }
  const RawCells wanted = CellsOf(*engine_);
  engine_.reset();
  ForEachAllocation([&](Which which) {
    auto storage = std::make_unique<MemoryStorage>(disk_);
    absl::StatusOr<std::unique_ptr<Engine>> opened;
    const absl::Status status = Try(which, [&] {
      opened = Engine::Open(options_, std::move(storage), clock_, nullptr);
      return opened.status();
    });
    EXPECT_FALSE(absl::IsDataLoss(status)) << status;
    if (status.ok()) ExpectOneOf({wanted}, **opened);
  });
}

}  // namespace
}  // namespace vigil::engine
