// Tests of crashes at any moment. The storage then opens with a prefix of the writes that includes
// everything acknowledged for that kind of crash, or reports why it cannot be opened and what to
// do. Each test is one seed, but RocksDB's own threads are not seeded. To replay a test, or to run
// it many times:
//   vigil_engine_crash_test --gtest_filter='*Crash*/3' --gtest_repeat=100
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "engine/rocksdb/open.h"
#include "engine/rocksdb/storage.h"
#include "engine/storage/shortage.h"
#include "tests/engine/rocksdb/fault_files.h"
#include "tests/engine/rocksdb/file_bytes.h"
#include "tests/engine/rocksdb/storage_model.h"
#include "tests/support/temp_dir.h"

namespace vigil::engine {
namespace {

namespace fs = std::filesystem;
using rocksdb::IOStatus;
using ::testing::HasSubstr;

constexpr int kSteps = 250;

enum class Cut { kKill, kPower };

// What a crash left on disk, and what had been acknowledged before it.
struct Remains {
  Cut cut;
  Promised least;
  std::unique_ptr<TempDir> dir = std::make_unique<TempDir>(TempDir::FastParent());
};

// Small buffers, so that RocksDB writes tables and changes logs all the time.
absl::StatusOr<std::unique_ptr<Storage>> Open(const std::string& dir,
                                              std::shared_ptr<rocksdb::FileSystem> files) {
  return OpenRocksDbStorage(
      dir, RocksDbOptions{.file_system = std::move(files), .write_buffer_bytes = 64 << 10});
}

// Opens what a crash left, and reads all of it.
absl::StatusOr<Found> ReadRemains(const std::string& dir) {
  const auto storage = Open(dir, std::make_shared<FaultFiles>(dir));
  if (!storage.ok()) return storage.status();
  return ReadBack(**storage);
}

class RocksDbCrash : public ::testing::TestWithParam<uint64_t> {
 protected:
  RocksDbCrash()
      : random_(GetParam()),
        model_(GetParam()),
        files_(std::make_shared<FaultFiles>(dir_.path())) {}

  void CutNow(const FaultFiles& files, Cut cut, const Promised& least,
              std::vector<Remains>& remains) {
    remains.push_back({cut, least});
    const std::string& to = remains.back().dir->path();
    if (cut == Cut::kKill) {
      files.CopyAfterKill(to);
    } else {
      files.CopyAfterPowerCut(to, random_);
    }
  }

  // Simulates a crash before about one in `every` changes.
  void CutEvery(uint64_t every) {
    files_->SetHook([this, every](FileChange, const std::string&) {
      const Promised least = model_.promised();
      MutexLock lock(mu_);
      if (random_.Uniform(every) != 0) return;
      CutNow(*files_, random_.Uniform(4) == 0 ? Cut::kKill : Cut::kPower, least, remains_);
    });
  }

  // Runs the workload to its end or to the first error.
  absl::Status Run(Storage& storage) {
    for (int i = 0; i < kSteps; ++i) {
      if (absl::Status s = model_.Step(storage); !s.ok()) return s;
    }
    return absl::OkStatus();
  }

  // Opens and checks what a crash left. Crashes again during the opening, up to `depth` times.
  void Check(const Remains& remains, int depth) {
    const std::string& dir = remains.dir->path();
    std::vector<Remains> more;
    bool opened = false;
    {
      auto files = std::make_shared<FaultFiles>(dir);
      if (depth > 0) {
        files->SetHook([&](FileChange, const std::string&) {
          MutexLock lock(mu_);
          if (opened || random_.Uniform(20) != 0) return;
          // Opening acknowledges nothing, so the result is checked like the first crash.
          CutNow(*files, Cut::kPower, remains.least, more);
          more.back().cut = remains.cut;
        });
      }
      const auto storage = Open(dir, files);
      {
        MutexLock lock(mu_);
        opened = true;
      }
      ASSERT_TRUE(storage.ok()) << "does not open: " << storage.status();
      const auto found = ReadBack(**storage);
      ASSERT_TRUE(found.ok()) << found.status();
      const std::string wrong =
          model_.Evaluate(*found, remains.least, model_.promised(), remains.cut == Cut::kPower);
      EXPECT_EQ(wrong, "");
      const uint64_t next = found->last + 1;
      EXPECT_TRUE((*storage)->AppendLog(next, next, SetRecord(next, "k", "v"), true).ok());
    }
    for (const Remains& again : more) Check(again, depth - 1);
  }

  void CheckAll() {
    files_->SetHook(nullptr);
    for (const Remains& remains : remains_) {
      Check(remains, /*depth=*/random_.Uniform(8) == 0 ? 1 : 0);
      if (HasFailure()) {
        ADD_FAILURE() << "seed " << GetParam() << ", cut " << &remains - remains_.data() << " of "
                      << remains_.size();
        return;
      }
    }
  }

  Mutex mu_;
  Random random_;
  StorageModel model_;
  TempDir dir_{TempDir::FastParent()};
  std::shared_ptr<FaultFiles> files_;
  std::vector<Remains> remains_;
};

TEST_P(RocksDbCrash, EveryCutLeavesWhatWasAcknowledged) {
  CutEvery(40);
  for (int lives = 0; lives < 2; ++lives) {
    const auto storage = Open(dir_.path(), files_);
    ASSERT_TRUE(storage.ok()) << storage.status();
    ASSERT_TRUE(Run(**storage).ok());
  }
  EXPECT_GT(remains_.size(), 5u);
  CheckAll();
}

bool IsLog(const std::string& path) { return fs::path(path).extension() == ".log"; }

// Fails one change, or all changes from then on, at a place that depends on the seed.
TEST_P(RocksDbCrash, AFailureIsFinalAndLosesNothing) {
  for (int round = 0; round < 4; ++round) {
    SCOPED_TRACE(round);
    const TempDir dir(TempDir::FastParent());
    auto files = std::make_shared<FaultFiles>(dir.path());
    StorageModel model(random_.Next());
    const bool full = random_.Uniform(2) == 0;
    const auto storage = Open(dir.path(), files);
    ASSERT_TRUE(storage.ok());
    const bool syncs = random_.Uniform(2) == 0;
    files->Fail(
        [syncs](FileChange change, const std::string& path) {
          return IsLog(path) &&
                 (syncs ? change == FileChange::kSync : change == FileChange::kAppend);
        },
        random_.Uniform(syncs ? 40 : 300), full ? UINT64_MAX : 1,
        full ? IOStatus::NoSpace("full") : IOStatus::IOError("EIO"));
    absl::Status s;
    for (int i = 0; i < 2 * kSteps && s.ok(); ++i) s = model.Step(**storage);
    if (s.ok()) continue;  // nothing failed
    EXPECT_GT(files->failed(), 0u);
    files->Fail(nullptr, 0, 0, IOStatus::OK());  // the disk works again
    EXPECT_FALSE((*storage)->SyncLog().ok());
    EXPECT_FALSE((*storage)->WriteMeta("vote", "1000000").ok());
    EXPECT_FALSE((*storage)->AppendLog(1, 1, SetRecords(1, 1), /*sync=*/true).ok());

    for (const Cut cut : {Cut::kKill, Cut::kPower, Cut::kPower}) {
      std::vector<Remains> remains;
      CutNow(*files, cut, model.promised(), remains);
      const auto found = ReadRemains(remains[0].dir->path());
      ASSERT_TRUE(found.ok()) << found.status();
      EXPECT_EQ(model.Evaluate(*found, remains[0].least, model.promised(), cut == Cut::kPower), "");
    }
  }
}

// By itself, RocksDB would abort the process when a sync meets a failed write.
TEST_P(RocksDbCrash, SyncsBesideAFailingWriteAreErrors) {
  for (int round = 0; round < 4; ++round) {
    SCOPED_TRACE(round);
    const TempDir dir(TempDir::FastParent());
    auto files = std::make_shared<FaultFiles>(dir.path());
    const auto storage = Open(dir.path(), files);
    ASSERT_TRUE(storage.ok());
    const FileChange fails = round % 2 == 0 ? FileChange::kAppend : FileChange::kSync;
    files->Fail([fails](FileChange change,
                        const std::string& path) { return IsLog(path) && change == fails; },
                random_.Uniform(100), UINT64_MAX, IOStatus::NoSpace("full"));
    std::thread syncer([&] {
      while ((*storage)->SyncLog().ok()) continue;
    });
    std::thread voter([&] {
      while ((*storage)->WriteMeta("vote", "1").ok()) continue;
    });
    uint64_t next = 1;
    while ((*storage)->AppendLog(next, next, SetRecords(next, next), false).ok()) ++next;
    const uint64_t persisted = next - 1;
    syncer.join();
    voter.join();
    const TempDir copy(TempDir::FastParent());
    files->CopyAfterKill(copy.path());
    const auto found = ReadRemains(copy.path());
    ASSERT_TRUE(found.ok()) << found.status();
    EXPECT_GE(found->last, persisted);
  }
}

// Whichever file fails, in any thread of RocksDB, nothing acknowledged is lost.
TEST_P(RocksDbCrash, FailuresOfAnyFileLoseNothing) {
  files_->Fail([](FileChange, const std::string&) { return true; }, random_.Uniform(1500),
               1 + random_.Uniform(3),
               random_.Uniform(2) == 0 ? IOStatus::NoSpace("full") : IOStatus::IOError("EIO"));
  {
    auto storage = Open(dir_.path(), files_);
    if (storage.ok()) Run(**storage).IgnoreError();
    CutEvery(20);
    if (storage.ok()) (*storage)->WriteMeta("last", "1").IgnoreError();
    if (storage.ok()) Run(**storage).IgnoreError();
    const Promised least = model_.promised();
    MutexLock lock(mu_);  // RocksDB's threads still run the hook
    CutNow(*files_, Cut::kPower, least, remains_);
    CutNow(*files_, Cut::kKill, least, remains_);
  }
  CheckAll();
}

// As RocksDB reports them.
IOStatus AnyShortage(Random& random) {
  constexpr int kErrors[] = {EDQUOT, EMFILE, ENFILE, ENOMEM};
  if (random.Uniform(3) == 0) return IOStatus::NoSpace("full");
  return IOStatus::IOError("While open a file", std::strerror(kErrors[random.Uniform(4)]));
}

bool IsNoSync(FileChange change, const std::string&) {
  return change != FileChange::kSync && change != FileChange::kSyncDirectory;
}

// In the log, a checkpoint, a compaction, a full sync or a vote; and the power may fail meanwhile.
TEST_P(RocksDbCrash, AShortageOfAnyFileIsOutlastedAndLosesNothing) {
  Random faults(GetParam());
  CutEvery(60);
  const auto storage = Open(dir_.path(), files_);
  ASSERT_TRUE(storage.ok()) << storage.status();
  (*storage)->shortage()->BeginWaits();
  for (int i = 0; i < kSteps; ++i) {
    if (i % 25 == 0) {
      // Most changes are appends to the write-ahead log.
      const bool of_log = i % 75 == 0;
      files_->Fail(
          [of_log](FileChange change, const std::string& path) {
            return IsNoSync(change, path) &&
                   of_log == (IsLog(path) && change == FileChange::kAppend);
          },
          faults.Uniform(10), 1 + faults.Uniform(2), AnyShortage(faults));
    }
    const absl::Status s = model_.Step(**storage);
    ASSERT_TRUE(s.ok()) << "step " << i << ": " << s;
  }
  EXPECT_GE(files_->failed(), 4u);
  files_->SetHook(nullptr);
  {
    MutexLock lock(mu_);
    CutNow(*files_, Cut::kKill, model_.promised(), remains_);
  }
  CheckAll();
}

TEST_P(RocksDbCrash, AShortageThatLastsUntilTheEndLosesNothing) {
  const auto storage = Open(dir_.path(), files_);
  ASSERT_TRUE(storage.ok()) << storage.status();
  Shortage& shortage = *(*storage)->shortage();
  shortage.BeginWaits();
  const uint64_t nth = random_.Uniform(kSteps / 2);
  files_->Fail(IsNoSync, nth, UINT64_MAX, AnyShortage(random_));
  absl::Status ran;
  std::thread writer([&] { ran = Run(**storage); });
  while (!shortage.blocked()) std::this_thread::yield();
  EXPECT_TRUE(absl::IsResourceExhausted(shortage.status()));
  shortage.EndWaits();
  writer.join();
  EXPECT_FALSE(ran.ok());
  CutNow(*files_, Cut::kPower, model_.promised(), remains_);
  CutNow(*files_, Cut::kKill, model_.promised(), remains_);
  CheckAll();
}

TEST(RocksDbShortage, ASyncThatLacksSpaceIsNotRepeated) {
  const TempDir dir(TempDir::FastParent());
  const auto files = std::make_shared<FaultFiles>(dir.path());
  const auto storage = *Open(dir.path(), files);
  storage->shortage()->BeginWaits();
  files->Fail([](FileChange change, const std::string&) { return change == FileChange::kSync; },
              /*nth=*/0, /*times=*/1, IOStatus::NoSpace("full"));
  EXPECT_FALSE(storage->AppendLog(1, 1, SetRecords(1, 1), /*sync=*/true).ok());
  EXPECT_FALSE(storage->SyncLog().ok());
}

TEST(RocksDbShortage, OpeningDoesNotWaitButSaysWhatIsLacking) {
  const TempDir dir(TempDir::FastParent());
  ASSERT_TRUE(Open(dir.path(), nullptr).ok());
  const auto files = std::make_shared<FaultFiles>(dir.path());
  files->Fail(IsNoSync, /*nth=*/0, UINT64_MAX, IOStatus::NoSpace("full"));
  const absl::Status full = Open(dir.path(), files).status();
  EXPECT_TRUE(absl::IsResourceExhausted(full)) << full;
  EXPECT_TRUE(Open(dir.path(), nullptr).ok());
}

// Flips one bit anywhere in the synced data: it is detected, or has no effect.
TEST_P(RocksDbCrash, AFlippedBitIsNeverCutOffSilently) {
  {
    const auto storage = Open(dir_.path(), files_);
    ASSERT_TRUE(storage.ok()) << storage.status();
    ASSERT_TRUE(Run(**storage).ok());
    ASSERT_TRUE((*storage)->WriteMeta("last", "1").ok());  // syncs everything
    CutNow(*files_, Cut::kKill, model_.promised(), remains_);
  }
  Promised all = model_.promised();
  all.durable = all.persisted;
  std::vector<fs::path> paths;
  for (const auto& file : fs::directory_iterator(remains_[0].dir->path())) {
    // The loss of the mark alone is harmless, but it is needed to detect damage.
    if (file.file_size() > 0 && file.path().filename() != "SYNCED") paths.push_back(file.path());
  }
  for (int flips = 0; flips < 8; ++flips) {
    const TempDir copy(TempDir::FastParent());
    fs::copy(remains_[0].dir->path(), copy.path(), fs::copy_options::recursive);
    const fs::path path = paths[random_.Uniform(paths.size())].filename();
    const size_t size = fs::file_size(copy.path() / path);
    const size_t at = random_.Uniform(size);
    FlipBits(copy.path() / path, at, static_cast<char>(1 << random_.Uniform(8)));
    SCOPED_TRACE(absl::StrCat("seed ", GetParam(), " ", path.string(), " byte ", at, " of ", size));

    const auto found = ReadRemains(copy.path());
    if (found.ok()) {
      EXPECT_EQ(model_.Evaluate(*found, all, model_.promised(), true), "");
    } else {
      EXPECT_EQ(found.status().code(), absl::StatusCode::kDataLoss) << found.status();
      EXPECT_THAT(std::string(found.status().message()), HasSubstr("restore a backup"));
    }
  }
}

INSTANTIATE_TEST_SUITE_P(Seed, RocksDbCrash, ::testing::Range<uint64_t>(0, 4),
                         ::testing::PrintToStringParamName());

}  // namespace
}  // namespace vigil::engine
