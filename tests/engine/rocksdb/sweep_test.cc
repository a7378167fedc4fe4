// Sweeps: every file of a directory is damaged in every way, and the power is cut before every step
// of a snapshot. The node then has all that it had synced, or refuses with kDataLoss.
#include <gtest/gtest.h>

#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/rocksdb/open.h"
#include "engine/rocksdb/storage.h"
#include "tests/engine/rocksdb/fault_files.h"
#include "tests/engine/rocksdb/file_bytes.h"
#include "tests/engine/rocksdb/storage_model.h"
#include "tests/support/temp_dir.h"

namespace vigil::engine {
namespace {

namespace fs = std::filesystem;

using Files = std::map<std::string, std::string>;  // by name, the content

Files FilesOf(const std::string& dir) {
  Files files;
  for (const auto& file : fs::directory_iterator(dir)) {
    if (file.path().filename() != "BALLAST") files[file.path().filename()] = ReadFile(file.path());
  }
  return files;
}

std::unique_ptr<TempDir> DirectoryOf(const Files& files) {
  auto dir = std::make_unique<TempDir>(TempDir::FastParent());
  for (const auto& [name, bytes] : files) Overwrite(dir->path() + "/" + name, bytes);
  return dir;
}

// Small buffers, so that there are many tables and write-ahead logs.
absl::StatusOr<std::unique_ptr<Storage>> OpenSmall(const std::string& dir,
                                                   std::shared_ptr<FaultFiles> files = nullptr) {
  if (files == nullptr) files = std::make_shared<FaultFiles>(dir);  // it does not wait for syncs
  return OpenRocksDbStorage(dir,
                            RocksDbOptions{.file_system = files, .write_buffer_bytes = 64 << 10});
}

absl::StatusOr<Found> ReadDirectory(const std::string& dir) {
  const auto storage = OpenSmall(dir);
  if (!storage.ok()) return storage.status();
  return ReadBack(**storage);
}

class RocksDbCrashSweep : public ::testing::TestWithParam<uint64_t> {
 protected:
  // Takes what a kill would leave, and remembers each file's content as an older self.
  Files Observe() {
    const TempDir copy(TempDir::FastParent());
    files_->CopyAfterKill(copy.path());
    const Files now = FilesOf(copy.path());
    for (const auto& [name, bytes] : now) older_[name].insert(bytes);
    return now;
  }

  // Twice, because a refusal must not mend what it has found.
  void ExpectAllOrDataLoss(const Files& files, const std::string& damage) {
    const auto dir = DirectoryOf(files);
    for (int start = 0; start < 2; ++start) {
      const auto found = ReadDirectory(dir->path());
      if (found.ok()) {
        EXPECT_EQ(model_.Evaluate(*found, model_.promised(), model_.promised(),
                                  /*durable_only=*/true),
                  "")
            << damage;
        return;
      }
      EXPECT_TRUE(absl::IsDataLoss(found.status())) << damage << ": " << found.status();
    }
    ++refused_;
  }

  void DamageEachFileOf(const Files& whole) {
    for (const auto& [name, bytes] : whole) {
      Files damaged = whole;
      damaged.erase(name);
      ExpectAllOrDataLoss(damaged, name + " is missing");
      // A table that is cut anywhere has lost its footer.
      const size_t cuts = name.starts_with("MANIFEST") ? 24 : name.ends_with(".log") ? 8 : 2;
      const size_t length = bytes.find_last_not_of('\0') + 1;
      for (size_t nth = 0; nth < cuts && length > 0; ++nth) {
        damaged[name] = bytes.substr(0, length * nth / cuts);
        ExpectAllOrDataLoss(
            damaged, absl::StrCat(name, " is cut at ", damaged[name].size(), " of ", length));
      }
      for (const std::string& older : older_[name]) {
        damaged[name] = older;
        if (older != bytes) ExpectAllOrDataLoss(damaged, name + " is its older self");
      }
    }
  }

  StorageModel model_{GetParam()};
  const TempDir dir_{TempDir::FastParent()};
  const std::shared_ptr<FaultFiles> files_ = std::make_shared<FaultFiles>(dir_.path());
  std::map<std::string, std::set<std::string>> older_;
  int refused_ = 0;
};

TEST_P(RocksDbCrashSweep, AnyOneFileMissingCutOrOlderIsHarmlessOrRefused) {
  Files last;
  for (int life = 0; life < 2; ++life) {
    const auto storage = *OpenSmall(dir_.path(), files_);
    for (int step = 1; step <= 120; ++step) {
      ASSERT_TRUE(model_.Step(*storage).ok());
      if (step % 20 == 0) Observe();
    }
    // The newest vote and the newest rewind are in an older write-ahead log than the last records.
    ASSERT_TRUE(model_.Rewind(*storage).ok());
    ASSERT_TRUE(model_.Vote(*storage).ok());
    for (int blobs = 0; blobs < 60; ++blobs)
      ASSERT_TRUE(model_.Append(*storage, /*sync=*/true).ok());
    last = Observe();
  }
  ExpectAllOrDataLoss(last, "none");
  ASSERT_EQ(refused_, 0);
  DamageEachFileOf(last);
  EXPECT_GT(refused_, 20);
}

// RocksDbCrash cuts at random steps of a long workload.
TEST_P(RocksDbCrashSweep, APowerCutBeforeAnyStepOfASnapshotOrARewindLosesNothing) {
  const auto storage = *OpenSmall(dir_.path(), files_);
  for (int blobs = 0; blobs < 10; ++blobs)
    ASSERT_TRUE(model_.Append(*storage, /*sync=*/false).ok());
  ASSERT_TRUE(model_.Checkpoint(*storage).ok());
  Mutex mu;
  Random random(GetParam());
  std::vector<std::pair<Promised, std::unique_ptr<TempDir>>> cuts;
  files_->SetHook([&](FileChange, const std::string&) {
    const Promised least = model_.promised();
    MutexLock lock(mu);
    cuts.emplace_back(least, std::make_unique<TempDir>(TempDir::FastParent()));
    files_->CopyAfterPowerCut(cuts.back().second->path(), random);
  });
  ASSERT_TRUE(model_.Checkpoint(*storage).ok());
  ASSERT_TRUE(model_.Append(*storage, /*sync=*/true).ok());
  ASSERT_TRUE(model_.Rewind(*storage).ok());
  storage->Halt();
  files_->SetHook(nullptr);
  EXPECT_GT(cuts.size(), 10u);
  for (const auto& [least, dir] : cuts) {
    const auto found = ReadDirectory(dir->path());
    ASSERT_TRUE(found.ok()) << found.status();
    EXPECT_EQ(model_.Evaluate(*found, least, model_.promised(),
                              /*durable_only=*/true),
              "");
  }
}

INSTANTIATE_TEST_SUITE_P(Seed, RocksDbCrashSweep, ::testing::Range<uint64_t>(0, 2),
                         ::testing::PrintToStringParamName());

}  // namespace
}  // namespace vigil::engine
