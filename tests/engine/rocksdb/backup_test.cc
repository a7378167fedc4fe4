#include "engine/rocksdb/backup.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <string>
#include <thread>
#include <vector>

#include "engine/rocksdb/files/backup_files.h"
#include "engine/rocksdb/log_history.h"
#include "engine/rocksdb/open.h"
#include "engine/rocksdb/storage.h"
#include "engine/stats/task_registry.h"
#include "tests/engine/engine_fixture.h"
#include "tests/engine/rocksdb/fault_files.h"
#include "tests/engine/rocksdb/file_bytes.h"
#include "tests/engine/rocksdb/storage_model.h"
#include "tests/engine/workload.h"
#include "tests/support/temp_dir.h"

namespace vigil::engine {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;

const MetaMap kLabels = {{"group", "g"}, {"lineage", "l1"}};

class RocksDbBackup : public ::testing::Test {
 protected:
  void Run(int steps) {
    for (int i = 0; i < steps; ++i) ASSERT_TRUE(model_.Step(*storage_).ok());
  }
  absl::Status Backup() { return storage_->Backup(backup(), kLabels, tasks_, {}); }
  absl::StatusOr<BackupManifest> Verify() { return VerifyBackup(backup(), tasks_, {}); }
  absl::StatusOr<BackupManifest> Restore(const MetaMap& expected = kLabels) {
    return RestoreBackup({.backup_dir = backup(),
                          .data_dir = restored(),
                          .expected_labels = expected,
                          .dropped_meta = {"vote", "not there"}},
                         tasks_, {});
  }
  absl::StatusOr<Found> ReadRestored() const {
    const auto copy = OpenRocksDbStorage(restored());
    if (!copy.ok()) return copy.status();
    return ReadBack(**copy);
  }
  // Records what the copy contains, because the model can only check it after its writer has
  // stopped.
  void BackUpAndRestore() {
    const Promised least = model_.promised();
    const absl::Status made = Backup();
    ASSERT_TRUE(made.ok()) << made;
    const auto manifest = Restore();
    ASSERT_TRUE(manifest.ok()) << manifest.status();
    auto found = ReadRestored();
    ASSERT_TRUE(found.ok()) << found.status();
    EXPECT_EQ(found->last, manifest->last_index);
    found->vote = least.vote;  // a backup has no vote
    found_.push_back({*std::move(found), least, model_.promised()});
    fs::remove_all(backup());
    fs::remove_all(restored());
  }
  std::string data() const { return temp_.path() + "/data"; }
  std::string backup() const { return temp_.path() + "/backup"; }
  std::string restored() const { return temp_.path() + "/restored"; }
  bool NothingRestored() const {
    return !fs::exists(restored()) && !fs::exists(restored() + ".restoring");
  }

  struct Copy {
    Found found;
    Promised least;
    Promised most;
  };

  TempDir temp_;
  StorageModel model_{1};
  std::vector<Copy> found_;
  std::unique_ptr<Storage> storage_ =
      *OpenRocksDbStorage(data(), RocksDbOptions{.write_buffer_bytes = 64 << 10});
  SystemClock task_clock_;
  TaskRegistry tasks_{task_clock_, nullptr};
};

TEST_F(RocksDbBackup, RestoresExactlyWhatThereWasWithoutTheNodesIdentity) {
  Run(300);
  ASSERT_TRUE(storage_->WriteMeta("vote", "7").ok());
  ASSERT_TRUE(storage_->WriteMeta("kept", "k").ok());
  const Found before = *ReadBack(*storage_);
  ASSERT_TRUE(Backup().ok());
  Run(100);  // not in the backup

  const auto manifest = Verify();
  ASSERT_TRUE(manifest.ok()) << manifest.status();
  EXPECT_EQ(manifest->labels, kLabels);
  EXPECT_EQ(manifest->last_index, before.last);
  EXPECT_LE(manifest->checkpoint, before.last);

  ASSERT_TRUE(Restore().ok());
  const uint64_t seed = storage_->snapshot().hash_seed;
  storage_ = *OpenRocksDbStorage(restored());
  EXPECT_EQ(storage_->snapshot().hash_seed, seed);
  const Found after = *ReadBack(*storage_);
  EXPECT_EQ(after.content, before.content);
  EXPECT_EQ(after.last, before.last);
  EXPECT_EQ(after.life, before.life);
  const MetaMap meta = *storage_->ReadMeta();
  EXPECT_FALSE(meta.contains("vote"));
  EXPECT_EQ(meta.at("kept"), "k");
  const uint64_t next = after.last + 1;
  EXPECT_TRUE(storage_->AppendLog(next, next, SetRecords(next, next), true).ok());
}

TEST_F(RocksDbBackup, HasCollectionsWhosePagesWerePatchedAfterTheCheckpoint) {
  const ManualClock clock;
  EngineOptions options = QuietOptions();
  options.page_bytes_max = kTinyPageBytes;
  auto engine = Engine::Open(options, std::move(storage_), clock, nullptr).value();
  engine->OpenGate({});
  Workload workload(1);
  for (int round = 0; round < 2; ++round) {
    ASSERT_TRUE(engine->Checkpoint().ok());
    for (int i = 0; i < 200; ++i) ASSERT_TRUE(Workload::Perform(workload.Next(), *engine));
  }
  ASSERT_TRUE(engine->Sync().ok());
  ASSERT_TRUE(engine->Backup(backup(), kLabels).ok());
  ASSERT_TRUE(Restore().ok());
  engine = Engine::Open(options, *OpenRocksDbStorage(restored()), clock, nullptr).value();
  EXPECT_EQ(Workload::ContentIn(*engine), workload.content());
}

TEST_F(RocksDbBackup, HoldsTheLogSinceItsSnapshotAndNoOlderLog) {
  for (uint64_t i = 1; i <= 50; ++i) {
    const std::string record = SetRecord(i, i <= 45 ? "outdated" : "k", std::string(4000, 'v'));
    ASSERT_TRUE(storage_->AppendLog(i, i, record, /*sync=*/false).ok());
  }
  ASSERT_TRUE(storage_->BeginStaging(45, /*hash_seed=*/1).ok());
  ASSERT_TRUE(storage_->CommitCheckpoint(45).ok());
  ASSERT_EQ(Backup(), absl::OkStatus());
  for (const auto& file : fs::directory_iterator(backup()))
    EXPECT_EQ(ReadFile(file.path()).find("outdated"), std::string::npos) << file.path();
  EXPECT_EQ(storage_->ReadLog(1, SIZE_MAX).value().last, 50u) << "the node keeps its log";

  const auto history = LogHistory::Open(backup()).value();
  EXPECT_EQ(history->oldest_index(), 45u);
  EXPECT_EQ(history->last_index(), 50u);
  ASSERT_EQ(history->CopyUpTo(47, restored(), {}, {}), absl::OkStatus());
  EXPECT_EQ(ReadRestored().value().last, 47u);
}

TEST_F(RocksDbBackup, IsExactWhileWritesContinue) {
  std::atomic<bool> stop{false};
  std::thread writer([&] {
    while (!stop) EXPECT_TRUE(model_.Step(*storage_).ok());
  });
  for (int round = 0; round < 5; ++round) BackUpAndRestore();
  stop = true;
  writer.join();
  EXPECT_EQ(found_.size(), 5u);
  for (const auto& [found, least, most] : found_)
    EXPECT_EQ(model_.Evaluate(found, least, most, false), "");
}

TEST_F(RocksDbBackup, EveryDamagedOrMissingFileIsNamedAndNotRestored) {
  Run(200);
  ASSERT_TRUE(Backup().ok());
  const BackupManifest manifest = *Verify();
  for (const BackupFile& file : manifest.files) {
    const fs::path path = fs::path(backup()) / file.name;
    const fs::path aside = fs::path(temp_.path()) / "aside";
    fs::copy_file(path, aside, fs::copy_options::overwrite_existing);
    for (const std::string change : {"bit", "short", "long", "gone"}) {
      fs::remove(path);  // do not write through a hard link
      fs::copy_file(aside, path);
      if (change == "bit") {
        if (file.bytes == 0) continue;
        FlipBits(path, file.bytes / 2);
      } else if (change == "short") {
        if (file.bytes == 0) continue;
        fs::resize_file(path, file.bytes - 1);
      } else if (change == "long") {
        fs::resize_file(path, file.bytes + 1);
      } else {
        fs::remove(path);
      }
      for (const auto& result : {Verify(), Restore()}) {
        EXPECT_EQ(result.status().code(), absl::StatusCode::kDataLoss)
            << file.name << " " << change;
        EXPECT_THAT(std::string(result.status().message()), HasSubstr(file.name));
      }
      EXPECT_TRUE(NothingRestored());
    }
    fs::remove(path);
    fs::copy_file(aside, path);
  }
  EXPECT_TRUE(Verify().ok()) << Verify().status();
}

TEST_F(RocksDbBackup, RefusesDamagedUnfinishedAndForeignBackups) {
  Run(20);
  ASSERT_TRUE(Backup().ok());
  EXPECT_EQ(Restore({{"group", "other"}}).status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(Restore({{"tenant", "t"}}).status().code(), absl::StatusCode::kFailedPrecondition);
  const fs::path manifest = fs::path(backup()) / "BACKUP";
  const std::string text = ReadFile(manifest);
  const auto with = [&](const std::string& bytes) {
    Overwrite(manifest, bytes);
    EXPECT_EQ(Restore().status().code(), Verify().status().code());
    return Verify().status().code();
  };
  EXPECT_EQ(with(text.substr(0, text.size() - 1)), absl::StatusCode::kDataLoss);
  EXPECT_EQ(with("a shopping list"), absl::StatusCode::kFailedPrecondition);
  fs::remove(manifest);
  EXPECT_EQ(Verify().status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(VerifyBackup(temp_.path() + "/nothing", tasks_, {}).status().code(),
            absl::StatusCode::kFailedPrecondition);
  EXPECT_TRUE(NothingRestored());
}

TEST_F(RocksDbBackup, OverwritesNothing) {
  Run(20);
  fs::create_directory(backup());
  ASSERT_TRUE(Backup().ok()) << "an empty directory will do";
  EXPECT_EQ(Backup().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_TRUE(Verify().ok()) << "and left the one that is there alone";
  EXPECT_EQ(storage_->Backup(temp_.path() + "/no/parent", {}, tasks_, {}).code(),
            absl::StatusCode::kFailedPrecondition);

  fs::remove_all(backup());
  fs::create_directory(backup() + ".tmp");
  EXPECT_EQ(Backup().code(), absl::StatusCode::kFailedPrecondition) << "it may be somebody else's";
  EXPECT_TRUE(fs::exists(backup() + ".tmp"));
  fs::remove(backup() + ".tmp");
  ASSERT_TRUE(Backup().ok());

  fs::create_directory(restored());
  std::ofstream(restored() + "/precious") << "x";
  EXPECT_EQ(Restore().status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_TRUE(fs::exists(restored() + "/precious"));
  fs::remove(restored() + "/precious");
  EXPECT_TRUE(Restore().ok()) << "an empty directory will do";
}

TEST_F(RocksDbBackup, OnlyItsOwnerCanReadIt) {
  Run(20);
  ASSERT_TRUE(Backup().ok());
  EXPECT_EQ(fs::status(backup()).permissions(), fs::perms::owner_all);
  EXPECT_FALSE(fs::exists(backup() + ".tmp"));
}

TEST_F(RocksDbBackup, DoesNotReplaceALinkToAnotherDisk) {
  Run(20);
  const std::string elsewhere = temp_.path() + "/elsewhere";
  fs::create_directory(elsewhere);
  fs::create_directory_symlink(elsewhere, backup());
  EXPECT_EQ(Backup().code(), absl::StatusCode::kFailedPrecondition);
  fs::rename(backup(), restored());
  ASSERT_TRUE(Backup().ok());
  EXPECT_EQ(Restore().status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_TRUE(fs::is_symlink(restored()));
}

TEST_F(RocksDbBackup, IsNotOpenedAsTheDataOfANode) {
  Run(20);
  ASSERT_TRUE(Backup().ok());
  EXPECT_EQ(OpenRocksDbStorage(backup()).status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_TRUE(Verify().ok());
}

TEST_F(RocksDbBackup, LeftoversOfACrashedRestoreAreReplaced) {
  Run(20);
  ASSERT_TRUE(Backup().ok());
  fs::create_directory(restored() + ".restoring");
  std::ofstream(restored() + ".restoring/CURRENT") << "half";
  ASSERT_TRUE(Restore().ok());
  EXPECT_TRUE(OpenRocksDbStorage(restored()).ok());
  EXPECT_FALSE(fs::exists(restored() + ".restoring"));
}

// The first restore was given up while its disk hung. Later it would delete the files of the
// second.
TEST_F(RocksDbBackup, TwoRestoresDoNotShareADirectory) {
  Run(20);
  ASSERT_TRUE(Backup().ok());
  {
    const auto first = ClaimDirectory(restored() + ".restoring");
    ASSERT_TRUE(first.ok()) << first.status();
    const absl::Status second = Restore().status();
    EXPECT_TRUE(absl::IsFailedPrecondition(second)) << second;
    EXPECT_THAT(std::string(second.message()), HasSubstr("another restore"));
  }
  EXPECT_TRUE(Restore().ok());
}

TEST_F(RocksDbBackup, ReportsItsProgress) {
  Run(100);
  std::vector<TaskStatus> reported;
  TaskRegistry report(task_clock_, [&](const TaskStatus& work) { reported.push_back(work); });
  ASSERT_TRUE(storage_->Backup(backup(), kLabels, report, {}).ok());
  ASSERT_FALSE(reported.empty());
  EXPECT_EQ(reported.back().what, "backup");
  const uint64_t bytes = Verify()->bytes();
  EXPECT_EQ(reported.back().bytes, bytes);
  EXPECT_EQ(reported.back().total_bytes, bytes);
  ASSERT_TRUE(VerifyBackup(backup(), report, {}).ok());
  EXPECT_EQ(reported.back().what, "verify");
  EXPECT_EQ(reported.back().bytes, bytes);
}

// Each file operation fails in turn: the result is a complete backup, or nothing.
TEST_F(RocksDbBackup, AnErrorInTheMiddleLeavesNothing) {
  int failed = 0;
  for (uint64_t nth = 0; nth < 12; ++nth) {
    const TempDir temp;
    const std::string dir = temp.path() + "/data";
    fs::create_directory(dir);
    auto files = std::make_shared<FaultFiles>(dir);
    const auto storage = OpenRocksDbStorage(
        dir, RocksDbOptions{.file_system = files, .write_buffer_bytes = 64 << 10});
    ASSERT_TRUE(storage.ok());
    StorageModel model(nth);
    for (int i = 0; i < 50; ++i) ASSERT_TRUE(model.Step(**storage).ok());
    const std::string to = temp.path() + "/backup";
    files->Fail([&](FileChange, const std::string& path) { return path.starts_with(to); }, nth, 1,
                rocksdb::IOStatus::NoSpace("full"));
    const absl::Status s = (*storage)->Backup(to, kLabels, tasks_, {});
    if (!s.ok()) {
      ++failed;
      EXPECT_FALSE(fs::exists(to));
      EXPECT_FALSE(fs::exists(to + ".tmp"));
    } else {
      EXPECT_TRUE(VerifyBackup(to, tasks_, {}).ok());
    }
    EXPECT_TRUE(model.Step(**storage).ok()) << "the node goes on";
  }
  EXPECT_GT(failed, 3);
}

TEST_F(RocksDbBackup, EndsWithItsLimitAndLeavesNothing) {
  Run(100);
  Limit late;
  late.deadline = SystemClock().Mono();
  EXPECT_EQ(storage_->Backup(backup(), kLabels, tasks_, late).code(),
            absl::StatusCode::kDeadlineExceeded);
  // Cancel in the middle of the copy.
  std::stop_source stop;
  TaskRegistry cancel(task_clock_, [&](const TaskStatus&) { stop.request_stop(); });
  Limit cancelled;
  cancelled.stop = stop.get_token();
  EXPECT_EQ(storage_->Backup(backup(), kLabels, cancel, cancelled).code(),
            absl::StatusCode::kCancelled);
  EXPECT_FALSE(fs::exists(backup()));

  ASSERT_TRUE(Backup().ok());
  EXPECT_EQ(VerifyBackup(backup(), tasks_, late).status().code(),
            absl::StatusCode::kDeadlineExceeded);
  stop = std::stop_source();
  cancelled.stop = stop.get_token();
  EXPECT_EQ(RestoreBackup({.backup_dir = backup(), .data_dir = restored()}, cancel, cancelled)
                .status()
                .code(),
            absl::StatusCode::kCancelled);
  EXPECT_TRUE(NothingRestored());
}

}  // namespace
}  // namespace vigil::engine
