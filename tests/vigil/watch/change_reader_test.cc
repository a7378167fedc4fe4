// WatchOptions::initial, a step at a time. The rest is in change_stream_test.cc.
#include "vigil/internal/watch/change_reader.h"

#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <random>
#include <string>

#include "absl/strings/str_cat.h"
#include "tests/engine/engine_fixture.h"

namespace vigil {
namespace {

class InitialKeysTest : public engine::EngineTest {
 protected:
  using Copy = std::map<std::string, std::string>;

  void SetUp() override {
    OpenInMemory();
    engine_->OpenGate({});
    source_.emplace(ChangeReader::Source{*engine_, [this] { return facts_; }});
    reader_.emplace(*source_, WatchOptions{.prefix = "k", .initial = true}, nullptr);
  }
  void Commit() { facts_.commit = engine_->last_index(); }
  std::optional<ChangeBatch> NextBatch() {
    for (;;) {
      const ChangeReader::Progress progress = reader_->Step();
      if (progress.batch || !progress.moved) return progress.batch;
    }
  }
  Copy Stored() {
    Copy all;
    engine_->ForEach([&](std::string_view key, const engine::Entry& entry) {
      if (key.starts_with("k")) all.emplace(key, entry.value);
    });
    return all;
  }

  replication::LogFacts facts_{.history = History({{Epoch{1, NodeId{9}}, 1}})};
  std::optional<ChangeReader::Source> source_;
  std::optional<ChangeReader> reader_;
};

TEST_F(InitialKeysTest, AreThoseOfOnePositionWhateverIsWrittenDuringTheScan) {
  using Kind = engine::Mutation::Kind;
  for (int i = 0; i < 8000; ++i) Set(absl::StrCat("other", i), "");
  const std::string large(3000, 'x');  // so that an Append is a patch
  std::mt19937 random(1);
  std::map<uint64_t, Copy> stored_at;
  Copy copy;
  int initial_batches = 0;
  for (int step = 0; step < 30; ++step) {
    stored_at[engine_->last_index()] = Stored();
    Commit();  // so the scan is ahead of the changes
    for (int i = 0; i < 10; ++i) {
      const Kind kinds[] = {Kind::kSet, Kind::kAppend, Kind::kAppend, Kind::kDelete};
      const Kind kind = kinds[random() % 4];
      const std::string key = absl::StrCat("k", random() % 30);
      const std::string value = kind == Kind::kSet ? large : absl::StrCat(step);
      ASSERT_TRUE(
          engine::Mutate(*engine_, {.kind = kind, .key = key, .value = value}, engine::kForever)
              .ok());
    }
    const std::optional<ChangeBatch> batch = reader_->Step().batch;
    if (!batch) continue;
    initial_batches += batch->initial;
    batch->ApplyTo(copy);
    ASSERT_TRUE(copy == stored_at.at(batch->position.index)) << step;
  }
  EXPECT_EQ(initial_batches, 1);
}

TEST_F(InitialKeysTest, WaitForTheCommitOfWhatTheScanHasSeen) {
  Set("k", "1");
  EXPECT_FALSE(NextBatch());
  ASSERT_TRUE(engine::Flush(*engine_, {0}, engine::kForever).ok());
  Commit();
  const ChangeBatch none = NextBatch().value();
  EXPECT_TRUE(none.initial && none.changes.empty());
}

// A master whose clock is behind may still patch such a key.
TEST_F(InitialKeysTest, IncludeThoseThatOnlyTheLocalClockHasEnded) {
  const std::string large(100'000, 'x');
  Set("k", large, {clock_.Wall().ms + 1000});
  Commit();
  engine_->CloseGate();  // a replica deletes nothing
  clock_.Advance(absl::Seconds(2));
  EXPECT_TRUE(NextBatch().value().changes.at(0).value == large);
}

TEST_F(InitialKeysTest, ComeAgainInPlaceOfAGap) {
  Set("k", "1");
  Commit();
  ASSERT_TRUE(NextBatch());
  facts_.replacing = true;
  EXPECT_FALSE(NextBatch());
  facts_ = {.generation = 1, .history = History({{Epoch{2, NodeId{9}}, 1}}), .commit = 1};
  const ChangeBatch again = NextBatch().value();
  EXPECT_TRUE(again.initial && !again.gap);
  EXPECT_EQ(again.changes.size(), 1u);
}

}  // namespace
}  // namespace vigil
