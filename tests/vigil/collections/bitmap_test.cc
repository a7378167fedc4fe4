#include "vigil/types/bitmap.h"

#include <string>

#include "tests/support/fakes/manual_clock.h"
#include "tests/support/workbench.h"
#include "tests/vigil/collections/private_store.h"

namespace vigil {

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
    EXPECT_TRUE(absl::IsInvalidArgument(bitmap.UpdateFields({good, bad}).status()));
  EXPECT_FALSE(bitmap.GetFields({good}).ok());
  EXPECT_EQ(ReasonOf(bitmap.Set(UINT64_MAX, true).status()), Reason::kTooLarge);
  EXPECT_EQ(*node_->KeyCount(), 0u);
  EXPECT_EQ(*bitmap.Find(false), 0u);
}

// One transaction, whose draft shows what is copied and logged.
class LargeBitmap : public testing::Test, public WriteCommands {
 protected:
  static constexpr size_t kBytes = 12 << 20;

  void InATransaction(absl::FunctionRef<void(engine::Draft&)> body) {
    bench_.With([](engine::Workspace& workspace) {
      for (const char* key : {"a", "b"})
        workspace.draft().Put(workspace.Locate({key}), std::string(kBytes, 0));
      return true;
    });
    bench_.With([&](engine::Workspace& workspace) {
      workspace_ = &workspace;
      body(workspace.draft());
      return false;
    });
  }

 private:
  absl::Status ExecuteCommand(const internal::Command& command,
                              internal::Outcome& outcome) override {
    return bench_.Execute(command, *workspace_, outcome);
  }

  ManualClock clock_;
  engine::Workbench bench_{{100, 16 << 20, 2048}, clock_};
  engine::Workspace* workspace_ = nullptr;
};

TEST_F(LargeBitmap, OneWriteCopiesNothing) {
  using enum BitField::Action;
  InATransaction([&](engine::Draft& draft) {
    ASSERT_TRUE(Bitmap("a").Set(5, true).ok());
    ASSERT_TRUE(Bitmap("b")
                    .UpdateFields({{.action = kSet, .value = 1},
                                   {.action = kIncrement, .offset = 90'000'000, .value = 2}})
                    .ok());
    EXPECT_EQ(draft.copied_bytes(), 0u);
    EXPECT_LT(draft.logged_bytes(), 100u);
    EXPECT_THAT(*Bitmap("b").GetFields({{.offset = 0}, {.offset = 90'000'000}}),
                testing::ElementsAre(1, 2));
  });
}

TEST_F(LargeBitmap, ManyWritesCopyItOnce) {
  InATransaction([&](engine::Draft& draft) {
    for (uint64_t i = 0; i < 1000; ++i) {
      ASSERT_FALSE(Bitmap("a").Set(i * 90'001, true)->value);
    }
    EXPECT_LT(draft.copied_bytes(), kBytes + 8000);
    EXPECT_LT(draft.logged_bytes(), 8000u);
    EXPECT_EQ(*Bitmap("a").Count(), 1000u);
  });
}

}  // namespace
}  // namespace vigil
