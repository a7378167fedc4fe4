// Tests of large values. A command copies them while nothing is locked, and what a writer leaves
// over is freed in the background.
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "engine/base/thread_sanitizer.h"
#include "engine/transaction/transaction.h"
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

  // What the log says is what the shards have, also on a replica.
  void ExpectThatAReplicaGetsTheSame() {
    const auto log = engine_->ReadLog(1, SIZE_MAX / 2);
    ASSERT_TRUE(log.ok());
    const auto replica = *Engine::Open(options_, nullptr, clock_, nullptr);
    ASSERT_TRUE(replica->Apply(log->records).ok());
    EXPECT_TRUE(ContentOf(*replica) == ContentOf(*engine_));
  }

  // Sets each key to a value of its own.
  std::vector<Mutation> SetsOf(std::string_view keys, size_t value_bytes) {
    std::vector<Mutation> sets;
    for (const char& key : keys) {
      sets.push_back({.key = {&key, 1}, .value = values_.emplace_back(value_bytes, key)});
    }
    return sets;
  }

  // Calls `attempt` when an attempt of the write has its locks.
  static DedupEntry OnEachAttempt(std::function<void()> attempt, size_t entry_bytes = 10) {
    return {.key = "once/1",
            .check =
                [attempt](const KeyState&) {
                  attempt();
                  return absl::OkStatus();
                },
            .value = [entry_bytes](const absl::Status&,
                                   bool) { return std::string(entry_bytes, 'd'); }};
  }

  std::deque<std::string> values_;
};

long PageFaultsOfThisThread() {
  rusage usage{};
  getrusage(RUSAGE_THREAD, &usage);
  return usage.ru_minflt;
}

// The sizes are around those from which cells, and records, are copied in advance.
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
  ExpectThatAReplicaGetsTheSame();
  OpenOnDisk();
  EXPECT_TRUE(ContentOf(*engine_) == content);
}

// Regression test: Gets waited while a batch made three copies of its values.
TEST_F(EngineLargeValues, ABatchTakesItsMemoryWhileNoShardIsLocked) {
  OpenWithoutThreads();
  const std::string commands = CommandsOf(SetsOf("abcdefghijklmnop", 1 << 20));
  std::vector<long> faults;
  DedupEntry dedup = OnEachAttempt([&] { faults.push_back(PageFaultsOfThisThread()); });
  internal::Outcome outcome;
  ASSERT_TRUE(
      engine_->Execute({.rule = "batch", .value = commands}, outcome, kPlainWrite, {}, &dedup)
          .ok());
  const long at_end = PageFaultsOfThisThread();
  ASSERT_EQ(faults.size(), 2u);
  // ThreadSanitizer takes shadow memory also for what is only read.
  if (!kThreadSanitizer) {
    EXPECT_LT(4 * (at_end - faults[1]), faults[1] - faults[0]);
  }
  EXPECT_TRUE(Get("p") == values_.back());
  ExpectThatAReplicaGetsTheSame();
}

// A key expires between the attempts, so the values move within the record. Or the record outgrows
// its memory.
TEST_F(EngineLargeValues, TheSecondAttemptOfABatchMayMakeAnotherRecord) {
  for (const size_t appended_to : {0, 10, 100'000}) {
    for (const size_t entry_bytes : {10, 100'000}) {
      SCOPED_TRACE(testing::Message() << appended_to << ", " << entry_bytes);
      OpenWithoutThreads();
      Set("old", std::string(appended_to, 'o'), {clock_.Wall().ms + 1000});
      std::vector<Mutation> batch = SetsOf("abc", 200'000);
      batch.insert(batch.begin() + 1,
                   {{.kind = Mutation::Kind::kAppend, .key = "old", .value = "+"},
                    {.kind = Mutation::Kind::kPublish, .key = "c", .value = "m"}});
      batch.push_back({.kind = Mutation::Kind::kAppend, .key = "c", .value = "+"});
      int attempts = 0;
      DedupEntry dedup =
          OnEachAttempt([&] { clock_.Advance(absl::Seconds(2 * attempts++)); }, entry_bytes);
      ASSERT_TRUE(MutateMany(*engine_, batch, kForever, &dedup).ok());
      EXPECT_EQ(attempts, 2);
      EXPECT_EQ(Get("old"), "+");
      EXPECT_TRUE(Get("b") == std::string(200'000, 'b'));
      EXPECT_TRUE(Get("c") == std::string(200'000, 'c') + "+");
      ExpectThatAReplicaGetsTheSame();
    }
  }
}

TEST_F(EngineLargeValues, ATransactionThatWritesLargeValuesRunsOnce) {
  OpenWithoutThreads();
  int runs = 0;
  const auto body = [&](Transaction* t) {
    ++runs;
    EXPECT_TRUE(MutateMany(*t, SetsOf("abc", 200'000)).ok());
    EXPECT_TRUE(t->CommitAndContinue().has_value());
    return MutateMany(*t, SetsOf("de", 200'000)).status();
  };
  ASSERT_TRUE(engine_->Transact({.all_keys = true}, body).ok());
  EXPECT_EQ(runs, 1);
  EXPECT_TRUE(Get("a") == std::string(200'000, 'a'));
  EXPECT_TRUE(Get("e") == std::string(200'000, 'e'));
  ExpectThatAReplicaGetsTheSame();
}

// Each takes milliseconds, with the shard locked.
TEST_F(EngineLargeValues, ABatchThatWouldCopyALargeValueRepeatedlyIsRefused) {
  OpenWithoutThreads();
  const uint64_t last = Set("k", std::string(1 << 20, 'v'));
  std::vector<Mutation> renames;
  for (int i = 0; i < 150; ++i) {
    renames.push_back({.kind = Mutation::Kind::kRename, .key = "k", .value = "l"});
    renames.push_back({.kind = Mutation::Kind::kRename, .key = "l", .value = "k"});
  }
  EXPECT_TRUE(absl::IsInvalidArgument(MutateMany(*engine_, renames, kForever).status()));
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
