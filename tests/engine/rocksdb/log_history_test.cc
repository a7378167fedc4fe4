#include "engine/rocksdb/log_history.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "engine/rocksdb/files/backup_files.h"
#include "engine/rocksdb/storage.h"
#include "tests/engine/engine_fixture.h"
#include "tests/support/temp_dir.h"

namespace vigil::engine {
namespace {

class RocksDbLogHistory : public EngineTest {
 protected:
  void OpenAt(const std::string& dir) {
    options_.background = false;  // All records up to a Sync() then share one blob.
    engine_ = Engine::Open(options_, OpenRocksDbStorage(dir).value(), clock_, nullptr).value();
    engine_->OpenGate({});
  }
  void SyncAndClose() {
    ASSERT_TRUE(engine_->Sync().ok());
    engine_.reset();
  }
  absl::Status Copy(uint64_t index, const std::string& to) const {
    const auto history = LogHistory::Open(source_);
    return history.ok() ? (*history)->CopyUpTo(index, to, {{"id", "new"}}, {}) : history.status();
  }
  std::map<std::string, std::string> FilesOfSource() const {
    std::map<std::string, std::string> files;
    const std::vector<std::string> names = ListDirectory(source_).value();
    for (const std::string& name : names) files[name] = ReadWholeFile(source_, name).value();
    return files;
  }

  const TempDir temp_;
  const std::string source_ = temp_.path() + "/source";
  const std::string copy_ = temp_.path() + "/copy";
};

TEST_F(RocksDbLogHistory, EachIndexSinceTheSnapshotIsRestoredExactlyAndTheSourceStays) {
  OpenAt(source_);
  ASSERT_TRUE(engine_->WriteMeta("vote", "old").ok());
  std::map<uint64_t, Content> states;
  const auto remember = [&](uint64_t index) { states[index] = ContentOf(*engine_); };
  remember(Set("in the snapshot", std::string(1 << 20, 's')));
  ASSERT_TRUE(engine_->Checkpoint().ok());
  remember(Set("in parts", std::string(2 << 20, 'p')));
  remember(Set("small", "v"));
  remember(Flush(*engine_, {0}, kForever).value());
  remember(Set("later", "v"));
  SyncAndClose();
  const auto files = FilesOfSource();

  for (const auto& [index, content] : states) {
    ASSERT_EQ(Copy(index, copy_), absl::OkStatus());
    OpenAt(copy_);
    EXPECT_TRUE(ContentOf(*engine_) == content) << index;
    EXPECT_EQ(engine_->ReadMeta("id"), "new");
    EXPECT_EQ(engine_->ReadMeta("vote"), "");
    EXPECT_EQ(Set("next", "v"), index + 1);
    SyncAndClose();
    std::filesystem::remove_all(copy_);
  }
  EXPECT_TRUE(absl::IsFailedPrecondition(Copy(1, source_ + "/within")));
  EXPECT_TRUE(FilesOfSource() == files);
}

TEST_F(RocksDbLogHistory, AnIndexDuringTheSnapshotOrAfterTheLogIsRefused) {
  {
    const auto storage = OpenRocksDbStorage(source_).value();
    ASSERT_TRUE(storage->AppendLog(1, 6, SetRecords(1, 6), /*sync=*/true).ok());
    ASSERT_TRUE(storage->BeginStaging(/*begin_index=*/2, /*hash_seed=*/1).ok());
    ASSERT_TRUE(storage->CommitCheckpoint(/*end_index=*/4).ok());
    EXPECT_THAT(Copy(4, copy_).message(), ::testing::HasSubstr("in use by a node"));
  }
  for (const uint64_t index : {0, 2, 3, 7}) {
    EXPECT_THAT(Copy(index, copy_).message(), ::testing::HasSubstr("from 4 to 6, but not"));
    EXPECT_FALSE(std::filesystem::exists(copy_));
  }
  EXPECT_EQ(Copy(4, copy_), absl::OkStatus());
  std::vector<uint64_t> listed;
  const auto list = [&](const ChangeView& change) { listed.push_back(change.index); };
  EXPECT_TRUE(LogHistory::Open(source_).value()->ForEachChange(kAllChanges, list).ok());
  EXPECT_THAT(listed, ::testing::ElementsAre(5, 6));
}

TEST_F(RocksDbLogHistory, AGapInTheLogIsReportedAndNothingIsRestored) {
  {
    const auto storage = OpenRocksDbStorage(source_).value();
    ASSERT_TRUE(storage->AppendLog(1, 3, SetRecords(1, 2), /*sync=*/false).ok());
    ASSERT_TRUE(storage->AppendLog(4, 5, SetRecords(4, 5), /*sync=*/true).ok());
  }
  EXPECT_TRUE(absl::IsDataLoss(Copy(5, copy_)));
  EXPECT_THAT(ListDirectory(temp_.path()).value(), ::testing::ElementsAre("source"));
}

}  // namespace
}  // namespace vigil::engine
