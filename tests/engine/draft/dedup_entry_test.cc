// Tests of dedup entries: a dedup entry is in the same record as its write, or neither exists.
#include "engine/draft/dedup_entry.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/command/requests.h"
#include "engine/record/databases.h"
#include "tests/engine/engine_fixture.h"

namespace vigil::engine {
namespace {

class DedupEntryTest : public EngineTest {
 protected:
  void SetUp() override { OpenMasterOnDisk(); }

  // A dedup entry with the value "<text>", which is refused if it already exists with that value.
  DedupEntry Once(std::string text, bool always = false) {
    return {.key = "once/1",
            .always = always,
            .check = [text](const KeyState& present) -> absl::Status {
              if (present.exists && present.value == text)
                return absl::AlreadyExistsError(absl::StrCat(present.version));
              return absl::OkStatus();
            },
            .value = [text](const absl::Status&, bool) { return text; }};
  }

  struct LogEffect {
    uint64_t index;
    std::string key;
    uint8_t database;
    friend bool operator==(const LogEffect&, const LogEffect&) = default;
  };
  std::vector<LogEffect> LogAfter(uint64_t index) {
    std::vector<LogEffect> effects;
    const auto slice = engine_->ReadLog(index + 1, 1 << 20);
    const auto records = DecodeRecords(slice->records);
    for (const EncodedRecord& each : *records) {
      ForEachEffect(each.record, [&](const RecordView& effect) {
        effects.push_back({effect.index, std::string(effect.key), effect.database});
      });
    }
    return effects;
  }
  static LogEffect DedupEntryAt(uint64_t index) { return {index, "once/1", kOwnDatabase}; }

  absl::StatusOr<MutationResult> Increment(DedupEntry& dedup) {
    return Mutate(*engine_, {.kind = Mutation::Kind::kIncrement, .key = "n", .delta = 1}, kAtOnce,
                  &dedup);
  }
};

TEST_F(DedupEntryTest, IsInTheRecordOfItsWrite) {
  DedupEntry dedup = Once("a");
  const uint64_t before = engine_->last_index();
  const auto done = Increment(dedup);
  ASSERT_TRUE(done.ok()) << done.status();
  EXPECT_EQ(done->integer, 1);
  EXPECT_EQ(done->index, dedup.index);
  EXPECT_EQ(LogAfter(before),
            (std::vector<LogEffect>{{dedup.index, "n", 0}, DedupEntryAt(dedup.index)}));
}

TEST_F(DedupEntryTest, ItsCheckRefusesADuplicateAndSeesTheIndexOfTheOriginal) {
  DedupEntry first = Once("a");
  ASSERT_TRUE(Increment(first).ok());
  DedupEntry again = Once("a");
  const auto refused = Increment(again);
  EXPECT_EQ(refused.status(), absl::AlreadyExistsError(absl::StrCat(first.index)));
  EXPECT_EQ(again.index, 0u);
  EXPECT_EQ(Get("n"), "1");
}

TEST_F(DedupEntryTest, APowerCutKeepsOrLosesTheEntryAndItsWriteTogether) {
  for (int synced = 0; synced < 2; ++synced) {
    const std::string text = absl::StrCat("t", synced);
    const std::string before = Get("n");
    DedupEntry dedup = Once(text);
    const auto done = Increment(dedup);
    ASSERT_TRUE(done.ok());
    if (synced != 0) {
      ASSERT_TRUE(engine_->Sync().ok());
    }
    PowerCut();
    engine_->OpenGate({});
    const bool there = Get("n") != before && Get("n") != "(none)";
    EXPECT_EQ(there, synced != 0);
    DedupEntry again = Once(text);
    EXPECT_EQ(absl::IsAlreadyExists(Increment(again).status()), there);
  }
}

TEST_F(DedupEntryTest, ANoOpWriteStoresAnEntryOnlyOnRequest) {
  const Mutation absent{.kind = Mutation::Kind::kDelete, .key = "none"};
  const uint64_t before = engine_->last_index();
  DedupEntry plain = Once("a");
  const auto done = Mutate(*engine_, absent, kAtOnce, &plain);
  ASSERT_TRUE(done.ok());
  EXPECT_FALSE(done->applied);
  EXPECT_EQ(plain.index, 0u);
  EXPECT_EQ(engine_->last_index(), before);

  DedupEntry always = Once("a", /*always=*/true);
  const auto recorded = Mutate(*engine_, absent, kAtOnce, &always);
  ASSERT_TRUE(recorded.ok());
  EXPECT_FALSE(recorded->applied);
  EXPECT_EQ(recorded->index, 0u) << "nothing was changed";
  EXPECT_EQ(LogAfter(before), std::vector<LogEffect>{DedupEntryAt(before + 1)});
}

TEST_F(DedupEntryTest, AFailedWriteStoresAnEntryOnlyOnRequest) {
  Set("n", "no number");
  DedupEntry plain = Once("a");
  EXPECT_TRUE(absl::IsInvalidArgument(Increment(plain).status()));
  EXPECT_EQ(plain.index, 0u);
  absl::Status reported;
  DedupEntry always = Once("a", /*always=*/true);
  always.value = [&](const absl::Status& verdict, auto) {
    reported = verdict;
    return std::string("a");
  };
  EXPECT_TRUE(absl::IsInvalidArgument(Increment(always).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(reported)) << reported;
  EXPECT_EQ(always.index, engine_->last_index());
  const Mutation batch[] = {
      {.key = "k", .value = "v"},
      {.kind = Mutation::Kind::kCheck, .key = "k2", .existence = Mutation::Existence::kPresent}};
  DedupEntry aborted = Once("b", /*always=*/true);
  const uint64_t before = engine_->last_index();
  EXPECT_TRUE(absl::IsAborted(MutateMany(*engine_, batch, kAtOnce, &aborted).status()));
  EXPECT_EQ(LogAfter(before), std::vector<LogEffect>{DedupEntryAt(before + 1)});
  EXPECT_EQ(Get("k"), "(none)");
}

TEST_F(DedupEntryTest, IsRefusedInAnotherGenerationOfTheGate) {
  const uint64_t gate = engine_->gate();
  engine_->CloseGate();
  engine_->OpenGate({});
  for (internal::Request request :
       {internal::IncrementRequest("n", 1, {}), internal::FlushRequest(false, {})}) {
    DedupEntry dedup = Once("a");
    internal::Outcome outcome;
    EXPECT_TRUE(absl::IsFailedPrecondition(
        engine_->Execute(request.command(), outcome, {.gate = gate}, kAtOnce, &dedup).status()));
  }
  DedupEntry now = Once("a");
  EXPECT_TRUE(Increment(now).ok());
}

TEST_F(DedupEntryTest, IsAlsoStoredWithFlushAndSwap) {
  Set("k", "v");
  const int first[] = {0};
  DedupEntry flush = Once("f");
  ASSERT_TRUE(Flush(*engine_, first, kAtOnce, &flush).ok());
  EXPECT_EQ(Get("k"), "(none)");
  DedupEntry swap = Once("s");
  const auto swapped = SwapDatabases(*engine_, 0, 1, kAtOnce, &swap);
  ASSERT_TRUE(swapped.ok());
  EXPECT_EQ(*swapped, swap.index);
  DedupEntry again = Once("s");
  EXPECT_TRUE(absl::IsAlreadyExists(SwapDatabases(*engine_, 0, 1, kAtOnce, &again).status()));
}

TEST_F(DedupEntryTest, IsRewoundWithItsWrite) {
  Set("k", "v");
  const uint64_t common = engine_->last_index();
  DedupEntry dedup = Once("a");
  ASSERT_TRUE(Increment(dedup).ok());
  ASSERT_TRUE(engine_->Persist().ok());
  engine_->CloseGate();
  const auto keys = engine_->BeginRewind(common, 1 << 20);
  ASSERT_TRUE(keys.ok()) << keys.status();
  // This is the answer of a master that has neither the key nor the dedup entry.
  EXPECT_TRUE(engine_->LookUp((*keys)[0], 1 << 20, [](const std::string&) { return true; }).ok());
  std::string other;
  EncodeRecord({.index = common + 1, .key = "x", .value = "y"}, other);
  ASSERT_TRUE(engine_->StageLog(other).ok());
  ASSERT_TRUE(engine_->CommitStaging({}).ok());
  engine_->OpenGate({});
  EXPECT_EQ(Get("n"), "(none)");
  DedupEntry again = Once("a");
  EXPECT_TRUE(Increment(again).ok()) << "the first one is in nobody's data";
}

TEST_F(DedupEntryTest, ExpiresWithoutCountingAsAKey) {
  DedupEntry dedup = Once("a");
  dedup.expires_at = {clock_.Wall().ms + 1000};
  ASSERT_TRUE(Increment(dedup).ok());
  EXPECT_EQ(engine_->status().keys, 1u);
  clock_.Advance(absl::Seconds(2));
  engine_->DeleteExpired();
  EXPECT_EQ(engine_->status().expired_keys, 0u);
  DedupEntry again = Once("a");
  EXPECT_TRUE(Increment(again).ok());
}

TEST_F(DedupEntryTest, TakesNoPartInMaxMemory) {
  options_.max_memory = 1 << 20;
  options_.eviction = Eviction::kNoEviction;
  OpenMasterOnDisk();
  const std::string value(10000, 'v');
  int keys = 0;
  while (SetKey(*engine_, absl::StrCat(keys), value, {}, kAtOnce).ok()) ++keys;
  DedupEntry dedup = Once("a");
  const auto deleted =
      Mutate(*engine_, {.kind = Mutation::Kind::kDelete, .key = "0"}, kAtOnce, &dedup);
  EXPECT_TRUE(deleted.ok()) << deleted.status();
}

}  // namespace
}  // namespace vigil::engine
