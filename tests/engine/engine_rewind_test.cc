// Tests of rewinds, which replace the tail of an engine's log by that of another engine, the
// master. model_test.cc has long random runs.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/snapshot/rewind.h"
#include "tests/engine/engine_fixture.h"

namespace vigil::engine {
namespace {

constexpr size_t kPlenty = 1 << 20;

std::string FlushRecord(uint64_t index) {
  std::string effects;
  AppendEffect({.type = RecordType::kSet, .key = FlushKey(0), .database = kOwnDatabase}, effects);
  return Encoded({.type = RecordType::kBatch, .index = index, .value = effects});
}

// Two masters with ten common records, after which each wrote its own.
class EngineRewind : public EngineTest {
 protected:
  void SetUp() override {
    OpenOnDisk();
    master_ = *Engine::Open(options_, nullptr, clock_, nullptr);
    for (Engine* engine : {engine_.get(), master_.get()})
      ASSERT_TRUE(engine->Apply(SetRecords(1, 10)).ok());
  }

  // Does a rewind up to its commit.
  void Stage() {
    const auto keys = engine_->BeginRewind(10, 100);
    ASSERT_TRUE(keys.ok()) << keys.status();
    for (const std::string& piece : *keys) {
      const absl::Status found = master_->LookUp(piece, 100, [&](const std::string& records) {
        return engine_->StageEntries(records).ok();
      });
      ASSERT_TRUE(found.ok()) << found;
    }
    const auto log = master_->ReadLog(11, kPlenty);
    ASSERT_TRUE(log.ok() && engine_->StageLog(log->records).ok());
  }

  void RewindToMaster() {
    Stage();
    ASSERT_TRUE(engine_->CommitStaging({}).ok());
    ExpectLikeMaster();
  }

  void ExpectLikeMaster() {
    EXPECT_EQ(engine_->last_index(), master_->last_index());
    EXPECT_EQ(ContentOf(*engine_), ContentOf(*master_));
  }

  std::unique_ptr<Engine> master_;
};

class EngineRewindOfALittleLog : public EngineRewind {
 protected:
  EngineRewindOfALittleLog() { options_.log_memory_bytes = 1 << 20; }
};

// A node that was away for a while needs everything that its group has changed since. While that is
// less than the data set, a full sync would cost more.
TEST_F(EngineRewindOfALittleLog, MayTakeMoreThanTheLogInMemoryIfTheDataSetIsLarge) {
  const std::string value(64 << 10, 'v');
  const size_t values = options_.log_memory_bytes / value.size() * 4;
  for (Engine* engine : {engine_.get(), master_.get()}) {
    for (uint64_t i = 11; i <= 10 + values; ++i) {
      ASSERT_TRUE(engine->Apply(SetRecord(i, absl::StrCat("large", i), value)).ok());
    }
  }
  const uint64_t common = 10 + values;
  ASSERT_TRUE(engine_->Apply(SetRecord(common + 1, "mine", "v")).ok());
  ASSERT_TRUE(engine_->BeginRewind(common, 100).ok());
  const size_t news = options_.log_memory_bytes / value.size() + 1;
  for (uint64_t i = common + 1; i <= common + news; ++i) {
    const std::string record = SetRecord(i, absl::StrCat("theirs", i), value);
    const absl::Status staged = engine_->StageLog(record);
    ASSERT_TRUE(staged.ok()) << staged;
  }
  EXPECT_GT(engine_->status().memory.staging_bytes, options_.log_memory_bytes);
  ASSERT_TRUE(engine_->CommitStaging({}).ok());
  EXPECT_FALSE(engine_->Exists("mine"));
  EXPECT_EQ(engine_->Get(absl::StrCat("theirs", common + news))->version, common + news);
  EXPECT_EQ(engine_->status().memory.staging_bytes, 0u);
}

// What counts is how many keys the group has changed, not how often.
TEST_F(EngineRewindOfALittleLog, AHotKeyCostsOnceHoweverLongTheLogIs) {
  const std::string value(64 << 10, 'v');
  ASSERT_TRUE(engine_->Apply(SetRecord(11, "mine", "v")).ok());
  ASSERT_TRUE(engine_->BeginRewind(10, 100).ok());
  const uint64_t last = 10 + options_.log_memory_bytes / value.size() * 8;
  for (uint64_t i = 11; i <= last; ++i) {
    const std::string record = SetRecord(i, "hot", value);
    ASSERT_TRUE(engine_->StageLog(record).ok());
    ASSERT_TRUE(master_->Apply(record).ok());
  }
  EXPECT_LT(engine_->status().memory.staging_bytes, 2 * options_.log_memory_bytes);
  EXPECT_EQ(disk_->Read().present.last_index(), 11u) << "until the switch";
  ASSERT_TRUE(engine_->CommitStaging({}).ok());
  for (int round = 0; round < 2; ++round) {
    ExpectLikeMaster();
    // The whole log is on disk.
    for (uint64_t next = 11; next <= last;) {
      const auto slice = engine_->ReadLog(next, kPlenty);
      ASSERT_TRUE(slice.ok()) << slice.status();
      next = slice->last + 1;
    }
    PowerCut();
  }
}

// It may lack a key that the tail has deleted, so no version would tell.
TEST_F(EngineRewind, ATailThatTheSnapshotOnDiskHasSeenIsLeftToAFullSync) {
  ASSERT_TRUE(engine_->Apply(DeleteRecord(11, "k2")).ok());
  ASSERT_TRUE(engine_->Checkpoint().ok());
  EXPECT_TRUE(absl::IsOutOfRange(engine_->BeginRewind(10, 100).status()));
  EXPECT_TRUE(engine_->Checkpoint().ok()) << "checkpoints go on";
}

TEST_F(EngineRewind, ReplacesWhatTheTailTouchedAndContinues) {
  ASSERT_TRUE(engine_->Checkpoint().ok());
  ASSERT_TRUE(engine_
                  ->Apply(SetRecord(11, "k1", "dropped") + DeleteRecord(12, "k2") +
                          SetRecord(13, "mine", "v") + SetRecord(14, "k3", "dropped"))
                  .ok());
  ASSERT_TRUE(master_
                  ->Apply(SetRecord(11, "k3", "theirs") + DeleteRecord(12, "k4") +
                          SetRecord(13, "new", "v"))
                  .ok());
  Stage();
  EXPECT_TRUE(absl::IsUnavailable(engine_->Checkpoint()));
  EXPECT_EQ(Get("k1"), "dropped") << "until the switch";
  ASSERT_TRUE(engine_->CommitStaging({{"member", "m"}}).ok());
  ExpectLikeMaster();
  EXPECT_EQ(Get("k1"), "v1");
  EXPECT_EQ(Get("k2"), "v2");
  EXPECT_EQ(Get("mine"), "(none)");
  EXPECT_EQ(Get("k3"), "theirs");
  EXPECT_EQ(engine_->durable_index(), 13u);
  EXPECT_EQ(engine_->ReadLog(1, kPlenty)->records, master_->ReadLog(1, kPlenty)->records);
  PowerCut();
  ExpectLikeMaster();
  EXPECT_EQ(engine_->ReadMeta("member"), "m");
  // The next checkpoint and the next start work, too.
  ASSERT_TRUE(engine_->Apply(SetRecords(14, 20)).ok());
  ASSERT_TRUE(master_->Apply(SetRecords(14, 20)).ok());
  ASSERT_TRUE(engine_->Checkpoint().ok());
  OpenOnDisk();
  ExpectLikeMaster();
}

// The log since the common index may empty and swap databases: only the tail must not.
TEST_F(EngineRewind, AppliesTheFlushesAndSwapsOfTheGroup) {
  engine_->OpenGate({});
  Set("mine", "v");
  Set("k1", "dropped");
  engine_->CloseGate();
  master_->OpenGate({});
  ASSERT_TRUE(SetKey(*master_, "before", "v", {}, kForever).ok());
  const int first[] = {0};
  ASSERT_TRUE(Flush(*master_, first, kForever).ok());
  ASSERT_TRUE(SetKey(*master_, "after", "v", {}, kForever).ok());
  ASSERT_TRUE(SetKey(*master_, "k2", "theirs", {}, kForever).ok());
  ASSERT_TRUE(SwapDatabases(*master_, 0, 1, kForever).ok());
  ASSERT_TRUE(SetKey(*master_, "k3", "other database", {}, kForever).ok());
  Stage();
  ASSERT_TRUE(engine_->CommitStaging({}).ok());
  for (int round = 0; round < 2; ++round) {
    ExpectLikeMaster();
    EXPECT_EQ(Get("k3"), "other database");
    EXPECT_EQ(engine_->KeyCount(0), 1u);
    EXPECT_EQ(engine_->KeyCount(1), 2u);
    EXPECT_EQ(engine_->Get("k2", 1)->value, "theirs");
    PowerCut();
  }
}

TEST_F(EngineRewind, ASwitchThatTheDiskRefusesChangesNothing) {
  ASSERT_TRUE(engine_->Apply(SetRecord(11, "k1", "dropped")).ok());
  ASSERT_TRUE(master_->Apply(SetRecord(11, "k1", "theirs")).ok());
  Stage();
  disk_->FailWrites(absl::InternalError("full"));
  EXPECT_FALSE(engine_->CommitStaging({}).ok());
  EXPECT_EQ(Get("k1"), "dropped");
  EXPECT_FALSE(engine_->health().ok());
}

TEST_F(EngineRewind, ATailOfNothingButMarkersAsksForNoKey) {
  ASSERT_TRUE(
      engine_->Apply(Encoded({.type = RecordType::kEpoch, .index = 11, .value = "2"})).ok());
  ASSERT_TRUE(master_->Apply(SetRecords(11, 12)).ok());
  EXPECT_EQ(*engine_->BeginRewind(10, 100), std::vector<std::string>{""});
  RewindToMaster();
}

TEST_F(EngineRewind, WorksWithoutADisk) {
  OpenInMemory();
  ASSERT_TRUE(engine_->Apply(SetRecords(1, 10)).ok());
  ASSERT_TRUE(engine_->Apply(SetRecord(11, "k1", "dropped")).ok());
  ASSERT_TRUE(master_->Apply(SetRecords(11, 12)).ok());
  RewindToMaster();
  EXPECT_EQ(engine_->ReadLog(1, kPlenty)->last, 12u) << "it can go on feeding others";
}

TEST_F(EngineRewind, LargeValuesAndExpiryComeAsTheyAre) {
  const std::string large(100'000, 'x');
  const WallTime soon{clock_.Wall().ms + 10};
  ASSERT_TRUE(engine_->Apply(SetRecord(11, "k1", "dropped") + SetRecord(12, "k2", "dropped")).ok());
  ASSERT_TRUE(master_->Apply(SetRecord(11, "k1", large) + SetRecord(12, "k2", "brief", soon)).ok());
  clock_.Advance(absl::Milliseconds(20));
  RewindToMaster();
  EXPECT_EQ(Get("k1"), large);
  EXPECT_EQ(engine_->status().keys, 10u) << "k2 is expired, and there";
}

TEST_F(EngineRewind, ATailThatChangesMoreThanSingleKeysNeedsAFullSync) {
  ASSERT_TRUE(engine_->Apply(FlushRecord(11)).ok());
  EXPECT_TRUE(absl::IsUnimplemented(engine_->BeginRewind(10, 100).status()));
}

TEST_F(EngineRewind, RefusesWhatItDidNotAskFor) {
  ASSERT_TRUE(engine_->Apply(SetRecord(11, "k1", "dropped")).ok());
  ASSERT_TRUE(engine_->BeginRewind(10, 100).ok());
  EXPECT_TRUE(absl::IsDataLoss(engine_->StageEntries(SetRecords(2, 2))));
  EXPECT_TRUE(absl::IsDataLoss(engine_->StageEntries(DeleteRecord(2, "k1"))));
  EXPECT_TRUE(absl::IsDataLoss(engine_->StageEntries("rubbish")));
  EXPECT_TRUE(absl::IsOutOfRange(engine_->StageLog(SetRecords(12, 12))));
  const auto never = [](const std::string&) { return true; };
  EXPECT_TRUE(absl::IsDataLoss(master_->LookUp(SetRecords(1, 1), 1, never)));
  EXPECT_TRUE(absl::IsDataLoss(master_->LookUp("rubbish", 1, never)));
  engine_->DropStaging();
  EXPECT_TRUE(engine_->health().ok());
  EXPECT_EQ(Get("k1"), "dropped");
}

TEST(Rewind, IsBounded) {
  Rewind keys(LogRing(10), kPlenty, 300);
  EXPECT_TRUE(keys.AddTail(SetRecords(11, 11)).ok());
  EXPECT_TRUE(absl::IsResourceExhausted(keys.AddTail(SetRecords(12, 12))));

  Rewind log(LogRing(10), kPlenty, 1000);
  ASSERT_TRUE(log.AddTail(SetRecord(11, "k", "v")).ok());
  EXPECT_TRUE(absl::IsResourceExhausted(
      log.AddEntries(SetRecord(5, "k", std::string(1000, 'v'))).status()));
  EXPECT_TRUE(log.AddLog(SetRecords(11, 13)).ok());
  EXPECT_TRUE(absl::IsResourceExhausted(log.AddLog(SetRecords(14, 30))));
  EXPECT_EQ(log.last_index(), 13u);
}

TEST(Rewind, KeepsTheLastEffectOfEachKey) {
  Rewind rewind(LogRing(10), kPlenty, kPlenty);
  ASSERT_TRUE(rewind
                  .AddTail(SetRecord(11, "a", "mine") + SetRecord(12, "b", "mine") +
                           SetRecord(13, "c", "mine") + SetRecord(14, "d", "mine"))
                  .ok());
  // The entries were read when the log had reached 12.
  ASSERT_TRUE(rewind.AddEntries(SetRecord(12, "a", "2") + SetRecord(3, "b", "old")).ok());
  ASSERT_TRUE(rewind
                  .AddLog(SetRecord(11, "a", "1") + SetRecord(12, "a", "2") +
                          DeleteRecord(13, "b") + SetRecord(14, "c", "3") +
                          SetRecord(15, "e", "4") + SetRecord(16, "e", "5"))
                  .ok());
  std::vector<std::string> left;
  rewind.ForEach([&](const RecordView& effect, bool of_tail) {
    left.push_back(absl::StrCat(
        std::string(effect.key), of_tail ? " of the tail " : " ",
        effect.type == RecordType::kSet ? std::string(effect.value) : "gone", "@", effect.index));
  });
  std::sort(left.begin(), left.end());
  EXPECT_EQ(left,
            (std::vector<std::string>{"a of the tail 2@12", "b of the tail gone@13",
                                      "c of the tail 3@14", "d of the tail gone@0", "e 5@16"}));
}

// Regression test: the keys came in the order of a hash table, which differs between processes, so
// that a seed of the simulation had several runs.
TEST(Rewind, AsksInTheOrderOfTheKeys) {
  Rewind rewind(LogRing(0), kPlenty, kPlenty);
  std::string tail;
  for (uint64_t i = 1; i <= 100; ++i) tail += SetRecord(i, "k" + std::to_string(1000 - i * 7), "v");
  ASSERT_TRUE(rewind.AddTail(tail).ok());
  std::vector<std::string> keys;
  for (const std::string& piece : rewind.Keys(200)) {
    const auto decoded = DecodeRecords(piece);
    ASSERT_TRUE(decoded.ok());
    for (const auto& each : *decoded) keys.emplace_back(each.record.key);
  }
  EXPECT_EQ(keys.size(), 100u);
  EXPECT_TRUE(std::is_sorted(keys.begin(), keys.end()));
}

TEST(Rewind, RequestsEachKeyOnceInChunks) {
  Rewind rewind(LogRing(10), kPlenty, kPlenty);
  std::string tail;
  for (uint64_t i = 0; i < 100; ++i) tail += SetRecord(11 + i, "k" + std::to_string(i % 20), "v");
  ASSERT_TRUE(rewind.AddTail(tail).ok());
  const std::vector<std::string> pieces = rewind.Keys(60);
  EXPECT_GT(pieces.size(), 3u);
  size_t keys = 0;
  for (const std::string& piece : pieces) keys += DecodeRecords(piece)->size();
  EXPECT_EQ(keys, 20u);
}

}  // namespace
}  // namespace vigil::engine
