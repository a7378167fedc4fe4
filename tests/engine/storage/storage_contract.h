// StorageContract: the tests that every Storage must pass. The test of each storage includes this
// file, and instantiates the tests with a way to open it repeatedly on the same disk.
#ifndef VIGIL_TESTS_ENGINE_STORAGE_STORAGE_CONTRACT_H_
#define VIGIL_TESTS_ENGINE_STORAGE_STORAGE_CONTRACT_H_

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/record/record.h"
#include "engine/storage/storage.h"
#include "tests/engine/records.h"

namespace vigil::engine {

// A disk. Each call opens the data that the last storage left; that storage must be closed.
class StorageDisk {
 public:
  virtual ~StorageDisk() = default;
  virtual std::unique_ptr<Storage> Open() = 0;
};

// Of a staged snapshot.
inline constexpr uint64_t kSeed = 77;

class StorageContract
    : public ::testing::TestWithParam<std::function<std::unique_ptr<StorageDisk>()>> {
 protected:
  StorageContract() : disk_(GetParam()()), storage_(disk_->Open()) {}

  void Reopen() {
    storage_.reset();
    storage_ = disk_->Open();
  }

  void Append(uint64_t first, uint64_t last) {
    ASSERT_TRUE(storage_->AppendLog(first, last, SetRecords(first, last), false).ok());
  }

  void StageLog(uint64_t first, uint64_t last) {
    ASSERT_TRUE(storage_->StageLog(first, last, SetRecords(first, last)).ok());
  }

  using State = std::map<std::string, uint64_t>;  // key to version

  // Replaces the snapshot by one of these blobs.
  void Checkpoint(uint64_t begin, uint64_t end, const std::vector<std::string>& blobs = {}) {
    ASSERT_TRUE(storage_->BeginStaging(begin, kSeed).ok());
    for (const std::string& blob : blobs) ASSERT_TRUE(storage_->StageEntries(blob).ok());
    ASSERT_TRUE(storage_->CommitCheckpoint(end).ok());
  }
  void CheckpointAndTrim(uint64_t index, uint64_t bytes_kept) {
    Checkpoint(index, index);
    ASSERT_TRUE(storage_->TrimLog(bytes_kept).ok());
  }

  State LoadSnapshot(uint64_t begin, uint64_t end) {
    State state;
    const absl::Status s = storage_->LoadSnapshot(begin, end, [&](std::string_view blob) {
      const std::vector<EncodedRecord> entries = *DecodeRecords(blob);
      for (const auto& [entry, bytes] : entries) state[std::string(entry.key)] = entry.index;
      return absl::OkStatus();
    });
    EXPECT_TRUE(s.ok()) << s;
    return state;
  }

  struct Loaded {
    State state;
    uint64_t first = 0;  // first index in the log
    uint64_t last = 0;
  };
  Loaded Load() {
    Loaded loaded;
    loaded.state = LoadSnapshot(0, storage_->snapshot().sums.blobs);
    const absl::Status s = storage_->LoadLog([&](const LogSlice& slice) {
      EXPECT_TRUE(loaded.last == 0 || slice.first == loaded.last + 1);
      EXPECT_TRUE(DecodeRun(slice.records, slice.first).ok());
      if (loaded.first == 0) loaded.first = slice.first;
      loaded.last = slice.last;
      return absl::OkStatus();
    });
    EXPECT_TRUE(s.ok()) << s;
    return loaded;
  }

  std::unique_ptr<StorageDisk> disk_;
  std::unique_ptr<Storage> storage_;
};

TEST_P(StorageContract, ANewStorageIsEmpty) {
  EXPECT_TRUE(storage_->ReadMeta()->empty());
  EXPECT_EQ(storage_->checkpoint(), 0u);
  const Loaded loaded = Load();
  EXPECT_TRUE(loaded.state.empty());
  EXPECT_EQ(loaded.last, 0u);
  EXPECT_EQ(storage_->ReadLog(1, 100).status().code(), absl::StatusCode::kOutOfRange);
}

TEST_P(StorageContract, KeepsMeta) {
  ASSERT_TRUE(storage_->WriteMeta("promise", std::string("a\0b", 3)).ok());
  ASSERT_TRUE(storage_->WriteMeta("vote", "1").ok());
  ASSERT_TRUE(storage_->WriteMeta("vote", "2").ok());
  Reopen();
  EXPECT_EQ(*storage_->ReadMeta(), (MetaMap{{"promise", std::string("a\0b", 3)}, {"vote", "2"}}));
}

TEST_P(StorageContract, KeepsTheLog) {
  Append(1, 10);
  Append(11, 11);
  ASSERT_TRUE(storage_->SyncLog().ok());
  Reopen();
  Append(12, 20);
  Reopen();
  EXPECT_EQ(Load().first, 1u);
  EXPECT_EQ(Load().last, 20u);
}

TEST_P(StorageContract, ReadsTheLogFromEveryIndex) {
  Append(1, 10);
  Append(11, 11);
  Append(12, 30);
  for (uint64_t from = 1; from <= 30; ++from) {
    for (const size_t bytes : {1, 100, 1 << 20}) {
      const auto slice = storage_->ReadLog(from, bytes);
      ASSERT_TRUE(slice.ok()) << slice.status();
      EXPECT_EQ(slice->first, from);
      const auto run = DecodeRun(slice->records, from);
      ASSERT_TRUE(run.ok());
      EXPECT_EQ(run->size(), slice->last - from + 1);
      EXPECT_TRUE(run->size() == 1 || slice->records.size() <= bytes);
    }
  }
  EXPECT_EQ(storage_->ReadLog(5, 1 << 20)->last, 30u);
  for (const uint64_t absent : {0, 31, 1000}) {
    EXPECT_EQ(storage_->ReadLog(absent, 100).status().code(), absl::StatusCode::kOutOfRange);
  }
}

TEST_P(StorageContract, LoadsTheNewestSnapshotAndTheLogAfterIt) {
  Append(1, 10);
  Append(11, 20);
  Checkpoint(5, 5, {SetRecord(3, "gone", "v")});
  const std::vector<std::string> blobs = {SetRecord(7, "a", "v") + SetRecord(14, "b", "v"),
                                          SetRecord(2, "c", "v")};
  Checkpoint(12, 15, {blobs[0], "", blobs[1]});
  SnapshotSums sums;
  for (const std::string& blob : blobs) sums.Add(blob);
  for (int round = 0; round < 2; ++round) {
    const StoredSnapshot snapshot = storage_->snapshot();
    EXPECT_EQ(snapshot.begin_index, 12u);
    EXPECT_EQ(snapshot.end_index, 15u);
    EXPECT_EQ(snapshot.hash_seed, kSeed);
    EXPECT_EQ(snapshot.sums.entries, 3u);
    EXPECT_TRUE(snapshot.sums == sums);
    EXPECT_EQ(LoadSnapshot(1, 2), (State{{"c", 2}}));
    const Loaded loaded = Load();
    EXPECT_EQ(loaded.state, (State{{"a", 7}, {"b", 14}, {"c", 2}}));
    EXPECT_EQ(loaded.first, 11u);
    EXPECT_EQ(loaded.last, 20u);
    Reopen();
  }
}

TEST_P(StorageContract, TheLogContinuesDuringACheckpointThatIsNeverCommitted) {
  Append(1, 10);
  Checkpoint(5, 5, {SetRecord(3, "old", "v")});
  for (const bool dropped : {true, false}) {
    const uint64_t last = Load().last;
    ASSERT_TRUE(storage_->BeginStaging(last, kSeed).ok());
    ASSERT_TRUE(storage_->StageEntries(SetRecord(9, "new", "v")).ok());
    Append(last + 1, last + 5);
    ASSERT_TRUE(storage_->TrimLog(0).ok());
    if (dropped) {
      ASSERT_TRUE(storage_->DropStaging().ok());
    } else {
      Reopen();
    }
    EXPECT_EQ(Load().state, (State{{"old", 3}}));
    EXPECT_EQ(Load().first, 1u);
    EXPECT_EQ(Load().last, last + 5);
  }
}

TEST_P(StorageContract, ReplacesTheTailOfTheLog) {
  struct Case {
    uint64_t common;
    uint64_t checkpoint;
    uint64_t last;  // last index of the new log
  };
  for (const Case& c : {Case{14, 8, 25}, {10, 10, 25}, {20, 12, 21}, {29, 29, 29}, {14, 14, 16}}) {
    storage_.reset();
    disk_ = GetParam()();
    storage_ = disk_->Open();
    Append(1, 10);
    Append(11, 20);
    Append(21, 30);
    Checkpoint(c.checkpoint, c.checkpoint, {SetRecord(5, "stays", "v")});
    ASSERT_TRUE(storage_->BeginTail(c.common).ok());
    if (c.last > c.common) StageLog(c.common + 1, c.last);
    EXPECT_EQ(storage_->ReadLog(1, 1 << 20)->last, 30u) << "until the switch";
    ASSERT_TRUE(storage_->CommitTail({{"member", "m"}}).ok());
    for (int round = 0; round < 2; ++round) {
      EXPECT_EQ(storage_->checkpoint(), c.checkpoint);
      const Loaded loaded = Load();
      EXPECT_EQ(loaded.state, (State{{"stays", 5}}));
      EXPECT_EQ(loaded.last, c.last == c.checkpoint ? 0 : c.last);
      EXPECT_EQ(storage_->ReadLog(1, 1 << 20)->records, SetRecords(1, c.last));
      EXPECT_EQ(storage_->ReadMeta()->at("member"), "m");
      Reopen();
    }
    Append(c.last + 1, 40);
    CheckpointAndTrim(35, 0);
    Reopen();
    EXPECT_EQ(Load().last, 40u);
  }
}

// Each rewind may go behind the one before.
TEST_P(StorageContract, ReplacesTheTailAgainAndAgain) {
  struct Case {
    uint64_t common;
    uint64_t last;  // last index of the new log
  };
  Append(1, 10);
  Append(11, 30);
  for (const Case& c : {Case{20, 40}, {35, 50}, {36, 60}, {8, 25}, {22, 24}, {23, 70}}) {
    const uint64_t middle = (c.common + 1 + c.last) / 2;
    ASSERT_TRUE(storage_->BeginTail(c.common).ok());
    StageLog(c.common + 1, middle);
    if (middle < c.last) StageLog(middle + 1, c.last);
    ASSERT_TRUE(storage_->CommitTail({}).ok());
    Append(c.last + 1, c.last + 2);
    for (int round = 0; round < 2; ++round) {
      for (uint64_t from = 1; from <= c.last + 2; ++from) {
        const auto rest = storage_->ReadLog(from, 1 << 20);
        ASSERT_TRUE(rest.ok()) << rest.status();
        EXPECT_EQ(rest->last, c.last + 2);
        EXPECT_EQ(rest->records, SetRecords(from, c.last + 2));
      }
      EXPECT_EQ(storage_->size().log_bytes, SetRecords(1, c.last + 2).size());
      Reopen();
    }
  }
  // What is left of all of them is one log, and is trimmed like one.
  CheckpointAndTrim(23, 0);
  for (int round = 0; round < 2; ++round) {
    EXPECT_FALSE(storage_->ReadLog(8, 10).ok());
    EXPECT_EQ(storage_->ReadLog(24, 1 << 20)->last, 72u);
    EXPECT_EQ(Load().last, 72u);
    Reopen();
  }
  ASSERT_TRUE(storage_->BeginStaging(100, kSeed).ok());
  StageLog(101, 110);
  ASSERT_TRUE(storage_->CommitStaging({}).ok());
  Reopen();
  EXPECT_FALSE(storage_->ReadLog(70, 10).ok());
  EXPECT_EQ(Load().first, 101u);
}

TEST_P(StorageContract, ATailThatIsNotPutInForceLeavesNothing) {
  Append(1, 30);
  ASSERT_TRUE(storage_->BeginTail(20).ok());
  StageLog(21, 40);
  Reopen();
  EXPECT_EQ(storage_->ReadLog(1, 1 << 20)->last, 30u);
  ASSERT_TRUE(storage_->BeginTail(20).ok());
  StageLog(21, 40);
  ASSERT_TRUE(storage_->DropStaging().ok());
  EXPECT_EQ(storage_->ReadLog(1, 1 << 20)->last, 30u);
  ASSERT_TRUE(storage_->BeginTail(25).ok());
  ASSERT_TRUE(storage_->CommitTail({}).ok());
  EXPECT_EQ(storage_->ReadLog(1, 1 << 20)->last, 25u);
  EXPECT_EQ(storage_->size().log_bytes, SetRecords(1, 25).size());
}

TEST_P(StorageContract, LoadPassesACallbacksErrorOn) {
  Append(1, 10);
  Checkpoint(5, 5, {SetRecord(5, "a", "v")});
  const absl::Status no = absl::DataLossError("no");
  EXPECT_EQ(storage_->LoadLog([&](const LogSlice&) { return no; }), no);
  EXPECT_EQ(storage_->LoadSnapshot(0, 1, [&](std::string_view) { return no; }), no);
}

TEST_P(StorageContract, KeepsItsHashSeedUntilItGetsAnotherSnapshot) {
  const uint64_t seed = storage_->snapshot().hash_seed;
  EXPECT_NE(seed, 0u);
  Reopen();
  EXPECT_EQ(storage_->snapshot().hash_seed, seed);
  ASSERT_TRUE(storage_->BeginStaging(1, kSeed).ok());
  EXPECT_EQ(storage_->snapshot().hash_seed, seed);
  ASSERT_TRUE(storage_->CommitStaging({}).ok());
  EXPECT_EQ(storage_->snapshot().hash_seed, kSeed);
  Reopen();
  EXPECT_EQ(storage_->snapshot().hash_seed, kSeed);
}

TEST_P(StorageContract, KnowsItsSize) {
  EXPECT_EQ(storage_->size().log_bytes, 0u);
  const auto blob = std::ssize(SetRecords(1001, 1010));
  const auto expect = [&](int64_t snapshot_bytes, int64_t blobs, int64_t replayed) {
    for (int round = 0; round < 2; ++round) {
      const StorageRoom room = storage_->MeasureRoom();
      EXPECT_EQ(room.snapshot_bytes, snapshot_bytes);
      EXPECT_EQ(room.log_bytes, blobs * blob);
      EXPECT_EQ(room.replay_bytes, replayed * blob);
      EXPECT_EQ(storage_->size().log_bytes, static_cast<uint64_t>(blobs * blob));
      Reopen();
    }
  };
  for (uint64_t i = 0; i < 100; ++i) Append(1001 + 10 * i, 1010 + 10 * i);
  Checkpoint(1980, 1990, {SetRecords(1001, 1010)});
  expect(blob, 100, 2);
  CheckpointAndTrim(2000, static_cast<uint64_t>(5 * blob));
  expect(0, 5, 0);
  ASSERT_TRUE(storage_->BeginStaging(5000, kSeed).ok());
  StageLog(5001, 5010);
  ASSERT_TRUE(storage_->CommitStaging({}).ok());
  expect(0, 1, 1);
}

TEST_P(StorageContract, TrimsTheLogToItsNewestBytes) {
  for (uint64_t i = 0; i < 100; ++i) Append(1 + 10 * i, 10 + 10 * i);
  const size_t blob = SetRecords(901, 910).size();
  CheckpointAndTrim(1000, 5 * blob);
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(storage_->ReadLog(940, 10).status().code(), absl::StatusCode::kOutOfRange);
    EXPECT_TRUE(storage_->ReadLog(951, 10).ok()) << "within the newest five blobs";
    EXPECT_EQ(storage_->ReadLog(951, 1 << 20)->last, 1000u);
    Reopen();
  }
  // The sizes of the blobs are still known after a restart.
  Append(1001, 1010);
  CheckpointAndTrim(1010, 2 * blob);
  EXPECT_FALSE(storage_->ReadLog(970, 10).ok());
  EXPECT_TRUE(storage_->ReadLog(995, 10).ok());
}

TEST_P(StorageContract, NeverTrimsPastTheCheckpoint) {
  for (uint64_t i = 0; i < 100; ++i) Append(1 + 10 * i, 10 + 10 * i);
  CheckpointAndTrim(504, 0);
  EXPECT_TRUE(storage_->ReadLog(505, 10).ok());
  EXPECT_FALSE(storage_->ReadLog(500, 10).ok());
  const Loaded loaded = Load();
  EXPECT_EQ(loaded.first, 501u);
  EXPECT_EQ(loaded.last, 1000u);
}

TEST_P(StorageContract, KeepsTheLogWhileItIsSmall) {
  Append(1, 10);
  Append(11, 20);
  CheckpointAndTrim(20, 1 << 20);
  EXPECT_TRUE(storage_->ReadLog(1, 10).ok());
}

TEST_P(StorageContract, CommitsAStagedGeneration) {
  Append(1, 10);
  Checkpoint(5, 5, {SetRecord(5, "old", "v")});
  ASSERT_TRUE(storage_->WriteMeta("kept", "k").ok());
  ASSERT_TRUE(storage_->BeginStaging(100, kSeed).ok());
  ASSERT_TRUE(storage_->StageEntries(SetRecord(90, "new", "v")).ok());
  StageLog(101, 110);
  EXPECT_EQ(Load().last, 10u) << "nothing shows before the commit";
  ASSERT_TRUE(storage_->CommitStaging({{"lineage", "l"}}).ok());
  Append(111, 120);
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(storage_->checkpoint(), 100u);
    EXPECT_EQ(storage_->snapshot().end_index, 110u);
    EXPECT_EQ(*storage_->ReadMeta(), (MetaMap{{"kept", "k"}, {"lineage", "l"}}));
    const Loaded loaded = Load();
    EXPECT_EQ(loaded.state, (State{{"new", 90}}));
    EXPECT_EQ(loaded.first, 101u);
    EXPECT_EQ(loaded.last, 120u);
    EXPECT_FALSE(storage_->ReadLog(5, 10).ok());
    Reopen();
  }
}

TEST_P(StorageContract, StagingThatWasNotCommittedIsGoneAfterACrash) {
  Append(1, 10);
  ASSERT_TRUE(storage_->BeginStaging(100, kSeed).ok());
  ASSERT_TRUE(storage_->StageEntries(SetRecord(90, "new", "v")).ok());
  StageLog(101, 110);
  Reopen();
  EXPECT_EQ(Load().last, 10u);
  // The old data do not come back with the next staging.
  ASSERT_TRUE(storage_->BeginStaging(200, kSeed).ok());
  ASSERT_TRUE(storage_->CommitStaging({}).ok());
  Reopen();
  EXPECT_TRUE(Load().state.empty());
  EXPECT_EQ(Load().last, 0u);
  EXPECT_EQ(storage_->checkpoint(), 200u);
}

TEST_P(StorageContract, DroppedOrRepeatedStagingLeavesNothing) {
  Append(1, 10);
  ASSERT_TRUE(storage_->BeginStaging(100, kSeed).ok());
  ASSERT_TRUE(storage_->StageEntries(SetRecord(90, "first", "v")).ok());
  ASSERT_TRUE(storage_->BeginStaging(100, kSeed).ok());
  ASSERT_TRUE(storage_->StageEntries(SetRecord(91, "second", "v")).ok());
  ASSERT_TRUE(storage_->DropStaging().ok());
  ASSERT_TRUE(storage_->DropStaging().ok());
  EXPECT_EQ(Load().last, 10u);
  ASSERT_TRUE(storage_->BeginStaging(100, kSeed).ok());
  ASSERT_TRUE(storage_->StageEntries(SetRecord(92, "third", "v")).ok());
  ASSERT_TRUE(storage_->CommitStaging({}).ok());
  EXPECT_EQ(Load().state, (State{{"third", 92}}));
}

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_ENGINE_STORAGE_STORAGE_CONTRACT_H_
