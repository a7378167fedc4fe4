// Tests of large values. A Set copies them before it locks anything, and what a
// writer leaves over is freed in the background.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/engine/engine_fixture.h"

namespace vigil::engine {
namespace {

class EngineLargeValues : public EngineTest {
 protected:
  // Without threads, nothing is freed before DeleteExpired() is called.
  void OpenWithoutThreads() {
    options_.background = false;
    OpenMasterInMemory();
  }
};

// The sizes are around those from which cells, and records, are copied in
// advance.
TEST_F(EngineLargeValues, AreSetLikeSmallOnes) {
  OpenMasterOnDisk();
  const WallTime later{clock_.Wall().ms + 3'600'000};
  std::string before = "small";
  uint64_t version = Set("k", before, later);
  for (const size_t bytes : {60'000, 70'000, 262'143, 262'144, 300'000}) {
    SCOPED_TRACE(bytes);
    const std::string value(bytes, static_cast<char>('a' + bytes % 26));
    Mutation set{.key = "k",
                 .value = value,
                 .version = version + 1,
                 .keep_expiry = true,
                 .want_previous = true};
    const auto refused = Mutate(*engine_, set, kForever);
    ASSERT_TRUE(refused.ok() && refused->previous.has_value());
    EXPECT_FALSE(refused->applied);
    EXPECT_TRUE(refused->previous->value == before);
    set.version = version;
    const auto done = Mutate(*engine_, set, kForever);
    ASSERT_TRUE(done.ok() && done->applied && done->previous.has_value());
    EXPECT_TRUE(done->previous->value == before);
    EXPECT_EQ(done->previous->version, version);
    before = value;
    version = done->index;
    const auto entry = engine_->Get("k");
    EXPECT_TRUE(entry->value == value);
    EXPECT_EQ(entry->version, version);
    EXPECT_EQ(entry->expires_at, later);
    Set("k" + std::to_string(bytes), value);
  }
  const Content content = ContentOf(*engine_);
  const auto log = engine_->ReadLog(1, SIZE_MAX / 2);
  ASSERT_TRUE(log.ok());
  const auto replica = *Engine::Open(options_, nullptr, clock_, nullptr);
  ASSERT_TRUE(replica->Apply(log->records).ok());
  EXPECT_TRUE(ContentOf(*replica) == content);
  OpenOnDisk();
  EXPECT_TRUE(ContentOf(*engine_) == content);
}

// Each takes milliseconds, with the shard locked.
TEST_F(EngineLargeValues, ABatchThatWouldCopyOneAgainAndAgainIsRefused) {
  OpenWithoutThreads();
  const uint64_t last = Set("k", std::string(1 << 20, 'v'));
  std::vector<Mutation> renames;
  for (int i = 0; i < 150; ++i) {
    renames.push_back(
        {.kind = Mutation::Kind::kRename, .key = "k", .value = "l"});
    renames.push_back(
        {.kind = Mutation::Kind::kRename, .key = "l", .value = "k"});
  }
  EXPECT_TRUE(absl::IsInvalidArgument(
      MutateMany(*engine_, renames, kForever).status()));
  EXPECT_EQ(engine_->last_index(), last);
  renames.resize(20);
  EXPECT_TRUE(MutateMany(*engine_, renames, kForever).ok());
}

TEST_F(EngineLargeValues, NoWriterFreesTheOldLog) {
  options_.log_memory_bytes = 1 << 10;
  OpenWithoutThreads();
  const std::string large(8 << 20, 'v');
  Set("large", large);
  while (engine_->status().log_first_index == 1) Set("k", "v");
  EXPECT_GT(engine_->status().idle_page_bytes, large.size() / 2);
  engine_->DeleteExpired();
  EXPECT_LT(engine_->status().idle_page_bytes, large.size() / 2);
}

}  // namespace
}  // namespace vigil::engine
