#include "vigil/types/bitmap.h"

#include <string>

#include "engine/types/invocation.h"
#include "tests/vigil/collections/private_store.h"

namespace vigil {

template class BitmapHandle<Async>;

namespace {

using Bitmaps = PrivateStoreTest;

TEST_F(Bitmaps, ABadFieldChangesNothing) {
  using enum BitField::Action;
  const auto bitmap = node_->Bitmap("a");
  const BitField good{.action = kSet, .value = 7};
  for (const BitField& bad : {BitField{.width = 0},
                              {.width = 64},
                              {.width = -1},
                              {.offset = UINT64_MAX},
                              {.action = kSet, .offset = INT64_MAX}})
    EXPECT_TRUE(
        absl::IsInvalidArgument(bitmap.UpdateFields({good, bad}).status()));
  EXPECT_FALSE(bitmap.GetFields({good}).ok());
  EXPECT_EQ(ReasonOf(bitmap.Set(UINT64_MAX, true).status()), Reason::kTooLarge);
  EXPECT_EQ(*node_->KeyCount(), 0u);
  EXPECT_EQ(*bitmap.Find(false), 0u);
}

// One transaction, whose batch shows what is copied and logged.
class LargeBitmap : public testing::Test,
                    public WriteCommands,
                    engine::RuleStore {
 protected:
  engine::MutationBatch batch_;

 private:
  absl::StatusOr<internal::Outcome> ExecuteCommand(
      const internal::Command& command) override {
    const engine::MutationLimits limits{100, 16 << 20, 2048};
    const auto call = engine::RuleCall::Of(
        {.key = command.operation.key, .value = command.operation.value},
        limits);
    engine::MutationResult result;
    EXPECT_EQ(
        engine::Invocation::Run(*call, {*this, batch_, limits, 1, 100}, result),
        absl::OkStatus());
    return internal::Outcome{.tuple = result.tuple};
  }
  WallTime now() override { return {1}; }
  uint8_t Physical(int) const override { return 0; }
  uint64_t NewCollectionId(uint8_t, std::string_view) override { return 1; }
  engine::KeyState Find(uint8_t, std::string_view key) override {
    if (const auto* change = batch_.Find(0, key)) return change->StateAt(now());
    return {.exists = true, .value = stored_, .version = 1};
  }

  const std::string stored_ = std::string(12 << 20, '\0');
};

TEST_F(LargeBitmap, OneWriteCopiesNothing) {
  using enum BitField::Action;
  ASSERT_TRUE(Bitmap("a").Set(5, true).ok());
  ASSERT_TRUE(
      Bitmap("b")
          .UpdateFields(
              {{.action = kSet, .value = 1},
               {.action = kIncrement, .offset = 90'000'000, .value = 2}})
          .ok());
  EXPECT_EQ(batch_.value_bytes(), 0u);
  EXPECT_LT(batch_.Encode().size(), 100u);
  EXPECT_THAT(*Bitmap("b").GetFields({{.offset = 0}, {.offset = 90'000'000}}),
              testing::ElementsAre(1, 2));
}

TEST_F(LargeBitmap, ManyWritesCopyItOnce) {
  const void* copy = nullptr;
  for (uint64_t i = 0; i < 1000; ++i) {
    ASSERT_FALSE(Bitmap("a").Set(i * 90'001, true)->value);
    if (i <= 1) copy = batch_.changes()[0].value.data();
    ASSERT_EQ(copy, batch_.changes()[0].value.data());
  }
  EXPECT_LT(batch_.Encode().size(), 8000u);
  EXPECT_EQ(*Bitmap("a").Count(), 1000u);
}

}  // namespace
}  // namespace vigil
