// Tests of patches: what they cost, and who may see them. That they survive crashes, full syncs and
// rewinds is shown by the model and the simulation.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "engine/log/change_filter.h"
#include "engine/record/patch.h"
#include "engine/transaction/transaction.h"
#include "tests/engine/engine_fixture.h"

namespace vigil::engine {
namespace {

class EnginePatch : public EngineTest {
 protected:
  using Kind = Mutation::Kind;
  static constexpr size_t kLarge = 100'000;

  void SetUp() override {
    OpenMasterOnDisk();
    Set("k", std::string(kLarge, 'v'));
    before_ = engine_->appended_bytes();
  }
  static Mutation Write(uint64_t offset, std::string_view bytes) {
    return {.kind = Kind::kSetRange, .key = "k", .value = bytes, .offset = offset};
  }
  void Do(const Mutation& mutation) { ASSERT_TRUE(Mutate(*engine_, mutation, kForever).ok()); }
  uint64_t logged() const { return engine_->appended_bytes() - before_; }

  uint64_t before_ = 0;
};

TEST_F(EnginePatch, OnlyTheChangeIsLogged) {
  const std::string piece(100, 'a');
  for (int i = 0; i < 100; ++i) Do({.kind = Kind::kAppend, .key = "k", .value = piece});
  Do(Write(2 * kLarge, "end"));
  Do({.kind = Kind::kExpire, .key = "k", .expires_at = {clock_.Wall().ms + 1000}});
  EXPECT_LT(logged(), 102u * 140);
  EXPECT_TRUE(Get("k") == std::string(kLarge, 'v') + std::string(10'000, 'a') +
                              std::string(kLarge - 10'000, '\0') + "end");
  ExpectSameAfterReopening();
}

TEST_F(EnginePatch, AValueOfTheSameSizeIsEditedInPlaceUnlessAReaderHasIt) {
  const char* const place = engine_->GetPinned("k")->value().data();
  Do(Write(0, "a"));
  const auto pinned = engine_->GetPinned("k");
  EXPECT_EQ(static_cast<const void*>(pinned->value().data()), place);
  Do(Write(0, "b"));
  EXPECT_EQ(pinned->value()[0], 'a');
  EXPECT_EQ(Get("k")[0], 'b');
}

TEST_F(EnginePatch, TheEditsOfATransactionAreOnePatch) {
  const auto body = [&](Transaction* t) {
    const std::optional<EntryView> view = t->Get("k", 0);
    for (uint64_t i = 0; i < 1000; ++i) {
      EXPECT_TRUE(Mutate(*t, Write(i, "x")).ok());
      EXPECT_EQ(t->GetRange("k", i, 2, 0), "xv");
    }
    EXPECT_EQ(view->value[0], 'v');
    return absl::OkStatus();
  };
  ASSERT_TRUE(engine_->Transact({.all_keys = true}, body, kForever).ok());
  EXPECT_LT(logged(), 5000u);
  EXPECT_EQ(Get("k").find('v'), 1000u);
  ExpectSameAfterReopening();
}

TEST_F(EnginePatch, APatchThatIsLongerThanTheValueIsNotLogged) {
  const std::string most(kLarge - 100, 'x');
  ASSERT_TRUE(MutateMany(*engine_, {Write(0, most), Write(50, most)}, kForever).ok());
  EXPECT_LT(logged(), kLarge + 100);
}

TEST_F(EnginePatch, ASubscriberToSetsReceivesEachPatch) {
  ASSERT_TRUE(MutateMany(*engine_, {Write(5, "a"), Write(9, "b")}, kForever).ok());
  Do({.kind = Kind::kExpire, .key = "k", .expires_at = {clock_.Wall().ms + 1000}});
  const LogSlice slice = *engine_->ReadLog(2, 1 << 20);
  DatabaseNumbers numbers;
  const auto changes =
      FilterChanges(slice, 3, {.kinds = static_cast<uint32_t>(ChangeKind::kSet)}, numbers);
  std::vector<std::string> seen;
  for (const ChangeView& change : changes.value()) {
    EXPECT_EQ(change.kind, ChangeKind::kPatched);
    seen.push_back(std::to_string(change.offset) + std::string(change.value));
  }
  EXPECT_THAT(seen, ::testing::ElementsAre("5a", "9b", "0"));
  EXPECT_NE(changes->back().expires_at, WallTime{});
}

TEST_F(EnginePatch, AReplicaThatLacksTheBaseStops) {
  engine_->CloseGate();
  const auto patch = [](uint64_t index, uint64_t base) {
    return Encoded({.type = RecordType::kPatch,
                    .index = index,
                    .key = "k",
                    .value = EncodePatch(base, {0, std::to_string(index)})});
  };
  EXPECT_TRUE(engine_->Apply(patch(2, 1)).ok());
  EXPECT_THAT(engine_->Apply(patch(3, 1)).ToString(), ::testing::HasSubstr("does not match"));
  EXPECT_EQ(Get("k")[0], '2');
  EXPECT_FALSE(engine_->health().ok());
}

TEST_F(EnginePatch, ARewindUndoesATailThatConsistsOfOnePatch) {
  const auto master = *Engine::Open(options_, nullptr, clock_, nullptr);
  master->OpenGate({});
  ASSERT_TRUE(SetKey(*master, "k", Get("k"), {}, kForever).ok());
  Do(Write(0, "lost"));
  engine_->CloseGate();
  const std::vector<std::string> keys = engine_->BeginRewind(1, kLarge).value();
  const auto stage = [&](const std::string& entries) {
    return engine_->StageEntries(entries).ok();
  };
  ASSERT_TRUE(master->LookUp(keys.at(0), kLarge, stage).ok());
  ASSERT_TRUE(engine_->CommitStaging({}).ok());
  EXPECT_EQ(Get("k").substr(0, 4), "vvvv");
  ExpectSameAfterReopening();
}

TEST(PatchEncoding, ATruncatedOrOversizedPatchIsRejected) {
  const std::string patch = EncodePatch(7, {300, "edit"});
  EXPECT_TRUE(Patch::IsValid(patch));
  for (size_t size = 0; size < patch.size(); ++size)
    EXPECT_EQ(Patch::IsValid(patch.substr(0, size)), size == 1) << size;
  EXPECT_FALSE(Patch::IsValid(EncodePatch(7, {kRecordBytesMax, "edit"})));
  EXPECT_FALSE(Patch::IsValid(EncodePatch(7, {UINT64_MAX, "edit"})));
}

}  // namespace
}  // namespace vigil::engine
