// Tests that a torn end of the log is cut off, while damage before it is reported. They change
// bytes in copies of a directory, as a power cut or a bad disk would.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/escaping.h"
#include "engine/base/reason.h"
#include "engine/rocksdb/backup.h"
#include "engine/rocksdb/blobs.h"
#include "engine/rocksdb/files/schema.h"
#include "engine/rocksdb/open.h"
#include "engine/rocksdb/storage.h"
#include "engine/rocksdb/superblock.h"
#include "engine/rocksdb/wal/manifest.h"
#include "engine/rocksdb/wal/synced_mark.h"
#include "engine/rocksdb/wal/wal_markers.h"
#include "engine/rocksdb/wal/wal_reader.h"
#include "engine/rocksdb/wal/wal_stamps.h"
#include "engine/stats/task_registry.h"
#include "tests/engine/records.h"
#include "tests/engine/rocksdb/fault_files.h"
#include "tests/engine/rocksdb/file_bytes.h"
#include "tests/support/temp_dir.h"

namespace vigil::engine {
namespace {

namespace fs = std::filesystem;

constexpr uint64_t kBlob = 50;  // records

fs::path NewestWal(const std::string& dir) {
  fs::path newest;
  for (const auto& file : fs::directory_iterator(dir)) {
    if (file.path().extension() == ".log" && file.path() > newest) {
      newest = file.path();
    }
  }
  return newest;
}

// The size without the zeros ahead. (No record in these tests ends with a zero.)
size_t RecordBytes(const fs::path& wal) { return ReadFile(wal).find_last_not_of('\0') + 1; }

// Where the records in the first block of a log or a manifest begin.
std::vector<size_t> HeadersIn(std::string_view file) {
  std::vector<size_t> headers;
  RecordsEnd(file, [&](uint8_t, std::string_view part) {
    headers.push_back(static_cast<size_t>(part.data() - file.data()) - kWalHeaderBytes);
    return true;
  });
  return headers;
}

// What the disk holds of `dir` if the machine stops now.
class CopiedDirectory : public TempDir {
 public:
  explicit CopiedDirectory(const std::string& dir) {
    fs::copy(dir, path(), fs::copy_options::recursive);
  }
  fs::path wal() const { return NewestWal(path()); }
};

// Opens `dir` that many times, and appends one synced record each time.
// Each opening writes tables.
void AppendInOpenings(const std::string& dir, uint64_t openings) {
  for (uint64_t i = 1; i <= openings; ++i) {
    const auto storage = *OpenRocksDbStorage(dir);
    ASSERT_TRUE(storage->AppendLog(i, i, SetRecords(i, i), true).ok());
  }
}

// The directory of a running node, with `synced` synced blobs and `unsynced` others.
class RunningDirectory {
 public:
  RunningDirectory(int synced, int unsynced) {
    storage_ = *OpenRocksDbStorage(dir_.path());
    Append(synced);
    EXPECT_TRUE(storage_->SyncLog().ok());
    durable_ = last_;
    synced_bytes_ = RecordBytes(NewestWal(dir_.path()));
    Append(unsynced);
  }

  CopiedDirectory Copy() const { return CopiedDirectory(dir_.path()); }
  fs::path wal() const { return NewestWal(dir_.path()); }
  uint64_t durable() const { return durable_; }
  uint64_t last() const { return last_; }
  size_t synced_bytes() const { return synced_bytes_; }

 private:
  void Append(int blobs) {
    for (int i = 0; i < blobs; ++i) {
      const uint64_t first = last_ + 1;
      last_ += kBlob;
      EXPECT_TRUE(storage_->AppendLog(first, last_, SetRecords(first, last_), false).ok());
    }
  }

  TempDir dir_;
  std::unique_ptr<Storage> storage_;
  uint64_t last_ = 0;
  uint64_t durable_ = 0;
  size_t synced_bytes_ = 0;
};

// Returns the last index that can be loaded, or the error.
absl::StatusOr<uint64_t> LastIndex(const std::string& dir) {
  auto storage = OpenRocksDbStorage(dir);
  if (!storage.ok()) return storage.status();
  uint64_t last = 0;
  const absl::Status loaded = (*storage)->LoadLog([&](const LogSlice& slice) {
    if (slice.first != last + 1) return absl::DataLossError("gap");
    last = slice.last;
    return DecodeRun(slice.records, slice.first).status();
  });
  if (!loaded.ok()) return loaded;
  return last;
}

TEST(RocksDbDamage, PowerCutAnywhereInTheUnsyncedPartKeepsWhatWasSynced) {
  const RunningDirectory running(5, 5);
  const CopiedDirectory whole = running.Copy();
  const fs::path whole_wal = whole.wal();
  const size_t size = RecordBytes(whole_wal);
  ASSERT_GT(size, running.synced_bytes());
  ASSERT_GT(fs::file_size(whole_wal), size) << "zeros were written ahead";
  for (size_t cut = running.synced_bytes(); cut < size; cut += 197) {
    const CopiedDirectory copy = running.Copy();
    const fs::path wal = copy.wal();
    fs::resize_file(wal, cut);
    if (cut % 2 == 0) fs::resize_file(wal, fs::file_size(whole_wal));
    const auto last = LastIndex(copy.path());
    ASSERT_TRUE(last.ok()) << last.status();
    EXPECT_GE(*last, running.durable());
    EXPECT_EQ(*last % kBlob, 0u) << "a blob is there whole or not at all";
    EXPECT_EQ(*LastIndex(copy.path()), *last) << "and again after that";
  }
}

TEST(RocksDbDamage, ALogThatIsTruncatedInItsUnsyncedPartSetsTheFailureMark) {
  const RunningDirectory running(5, 5);
  const size_t whole = RecordBytes(running.wal());
  for (const size_t size : {running.synced_bytes(), whole - 1, whole}) {
    const CopiedDirectory copy = running.Copy();
    fs::resize_file(copy.wal(), size);
    // The first start ends before it has acted on the mark.
    for (int start = 0; start < 3; ++start) {
      const auto storage = *OpenRocksDbStorage(copy.path());
      EXPECT_EQ(storage->HasFailureMark(), size < whole && start < 2) << size << ", " << start;
      ASSERT_TRUE(start != 1 || storage->SetFailureMark(false).ok());
    }
  }
}

TEST(RocksDbDamage, ATornEndIsLogged) {
  const RunningDirectory running(5, 5);
  for (const size_t torn : {0, 3}) {
    const CopiedDirectory copy = running.Copy();
    fs::resize_file(copy.wal(), RecordBytes(copy.wal()) - torn);
    std::string reported;
    const auto storage = OpenRocksDbStorage(
        copy.path(), [&](LogSeverity, std::string_view line) { reported += line; });
    ASSERT_TRUE(storage.ok()) << storage.status();
    if (torn == 0) {
      EXPECT_EQ(reported, "");
    } else {
      EXPECT_THAT(reported, ::testing::HasSubstr("is cut off"));
    }
  }
}

TEST(RocksDbDamage, UnsyncedPagesThatNeverReachedTheDiskAreCutOff) {
  const RunningDirectory running(5, 5);
  for (const int fill : {0x00, 0xff, 0x5a}) {
    const CopiedDirectory copy = running.Copy();
    std::string bytes = ReadFile(copy.wal());
    // A hole in the middle of the unsynced part.
    const size_t size = RecordBytes(copy.wal());
    const size_t from = (running.synced_bytes() + size) / 2;
    std::fill_n(&bytes[from], std::min<size_t>(700, size - from), static_cast<char>(fill));
    Overwrite(copy.wal(), bytes);
    const auto last = LastIndex(copy.path());
    ASSERT_TRUE(last.ok()) << last.status();
    EXPECT_GE(*last, running.durable());
    EXPECT_LT(*last, running.last());
  }
}

// By itself, RocksDB would continue after such a hole with the next block of its log.
TEST(RocksDbDamage, APageOfZerosExactlyBetweenRecordsIsABreak) {
  constexpr size_t kBlock = 32 << 10;  // in RocksDB's log
  const TempDir temp;
  const TempDir copy;
  uint64_t last = 0;
  {
    const auto storage = *OpenRocksDbStorage(temp.path());
    const auto append = [&](size_t value_bytes) {
      ++last;
      const std::string record = SetRecord(last, "k", std::string(value_bytes, 'v'));
      EXPECT_TRUE(storage->AppendLog(last, last, record, false).ok());
      return RecordBytes(NewestWal(temp.path()));
    };
    size_t begin = append(1000);
    size_t end = append(1000);
    const size_t overhead = end - begin - 1000;
    while (kBlock - end % kBlock > 12'000) end = append(1000);
    begin = end;
    end = append(kBlock - end % kBlock - overhead);
    ASSERT_EQ(end % kBlock, 0u);
    append(1000);
    fs::copy(temp.path(), copy.path(), fs::copy_options::recursive);
    std::string bytes = ReadFile(NewestWal(copy.path()));
    bytes.replace(begin, end - begin, end - begin, '\0');
    Overwrite(NewestWal(copy.path()), bytes);
  }
  const auto left = LastIndex(copy.path());
  ASSERT_TRUE(left.ok()) << left.status();
  EXPECT_EQ(*left, last - 2);
}

TEST(RocksDbDamage, InTheSyncedPartIsReportedAndNothingIsCutOff) {
  const RunningDirectory running(5, 5);
  for (size_t at = 200; at < running.synced_bytes() - 100; at += 503) {
    const CopiedDirectory copy = running.Copy();
    const fs::path wal = copy.wal();
    const std::string bytes = FlipBits(wal, at, 0x10);
    for (int attempt = 0; attempt < 2; ++attempt) {
      const auto last = LastIndex(copy.path());
      EXPECT_EQ(last.status().code(), absl::StatusCode::kDataLoss)
          << "byte " << at << ": " << last.status();
      EXPECT_THAT(std::string(last.status().message()), ::testing::HasSubstr(copy.path()));
    }
    EXPECT_TRUE(ReadFile(wal) == bytes);
  }
}

TEST(RocksDbDamage, InTheMiddleIsReportedEvenIfThePowerCutLeftAnOldMark) {
  const RunningDirectory running(5, 1);
  for (size_t at = 200; at < RecordBytes(running.wal()); at += 211) {
    const CopiedDirectory copy = running.Copy();
    fs::remove(copy.path() + "/SYNCED");
    ASSERT_TRUE(SyncedMark::Create(copy.path()).ok());
    FlipBits(copy.wal(), at);
    EXPECT_EQ(LastIndex(copy.path()).status().code(),
              at < running.synced_bytes() ? absl::StatusCode::kDataLoss : absl::StatusCode::kOk)
        << "byte " << at;
  }
}

TEST(RocksDbDamage, OfAnyBitOfARecordsHeaderIsReportedAndNothingIsCutOff) {
  const RunningDirectory running(2, 1);
  const std::string whole = ReadFile(running.wal());
  const std::vector<size_t> headers = HeadersIn(whole);  // the blobs are last
  ASSERT_GE(headers.size(), 3u);
  for (size_t bit = 0; bit < 8 * kWalHeaderBytes; ++bit) {
    const CopiedDirectory copy = running.Copy();
    const fs::path wal = copy.wal();
    const std::string bytes = Flipped(whole, 8 * headers[headers.size() - 3] + bit);
    Overwrite(wal, bytes);
    EXPECT_EQ(LastIndex(copy.path()).status().code(), absl::StatusCode::kDataLoss) << "bit " << bit;
    EXPECT_TRUE(ReadFile(wal) == bytes) << "bit " << bit;
  }
}

TEST(RocksDbDamage, AStampCountsOnlyIfItIsWholeAndOfThisDatabase) {
  const TempDir ours, theirs, logs;
  const WalStamps stamps(*(*OpenRocksDb(ours.path(), {}))->get());
  const WalStamps foreign(*(*OpenRocksDb(theirs.path(), {}))->get());
  const std::string header(kWalHeaderBytes, 'h');
  const auto highest = [&](const std::string& log) {
    Overwrite(logs.path() + "/1.log", log);
    return *stamps.HighestIn(logs.path());
  };
  EXPECT_EQ(highest(header + foreign.Encode(9)), 0u);
  const std::string stamp = stamps.Encode(9);
  for (size_t at = 0; at < stamp.size(); ++at) {
    std::string flipped = stamp;
    flipped[at] ^= 0x10;
    EXPECT_EQ(highest(header + flipped + stamps.Encode(7)), 7u);
    EXPECT_EQ(highest(header + stamp.substr(0, at)), 0u);
    std::string two_blocks = std::string(kWalBlockBytes - at, 'v') + stamp;
    EXPECT_EQ(highest(two_blocks.insert(kWalBlockBytes, header)), 9u);
  }
}

// Nobody can tell what was synced, so nothing is cut off.
TEST(RocksDbDamage, OfALogWithoutAMarkIsReported) {
  const RunningDirectory running(5, 5);
  for (const bool damaged : {false, true}) {
    SCOPED_TRACE(damaged);
    const CopiedDirectory copy = running.Copy();
    const fs::path mark = copy.path() + "/SYNCED";
    if (damaged) {
      Overwrite(mark, "noise");
    } else {
      fs::remove(mark);
    }
    const CopiedDirectory intact(copy.path());
    const fs::path wal = copy.wal();
    const std::string bytes = FlipBits(wal, running.synced_bytes() / 2);
    const auto last = LastIndex(copy.path());
    EXPECT_EQ(last.status().code(), absl::StatusCode::kDataLoss);
    EXPECT_THAT(std::string(last.status().message()), ::testing::HasSubstr("SYNCED"));
    EXPECT_TRUE(ReadFile(wal) == bytes);

    EXPECT_EQ(*LastIndex(intact.path()), running.last());
    EXPECT_TRUE(SyncedMark::Read(intact.path()).has_value());
  }
}

TEST(RocksDbDamage, OfAMetaValueIsReported) {
  const TempDir temp;
  {
    const auto storage = *OpenRocksDbStorage(temp.path());
    ASSERT_TRUE(storage->WriteMeta("promise", "the epoch that I promised").ok());
    ASSERT_TRUE(storage->AppendLog(1, 1, SetRecords(1, 1), false).ok());
  }
  const fs::path wal = NewestWal(temp.path());
  const size_t at = ReadFile(wal).find("the epoch");
  ASSERT_NE(at, std::string::npos);
  FlipBits(wal, at);
  EXPECT_EQ(OpenRocksDbStorage(temp.path()).status().code(), absl::StatusCode::kDataLoss);
}

TEST(RocksDbDamage, ALogThatEndsEarlyOrIsGoneIsReported) {
  const RunningDirectory running(5, 5);
  for (const bool gone : {false, true}) {
    const CopiedDirectory copy = running.Copy();
    if (gone) {
      fs::remove(copy.wal());
    } else {
      fs::resize_file(copy.wal(), running.synced_bytes() / 2);
    }
    EXPECT_EQ(LastIndex(copy.path()).status().code(), absl::StatusCode::kDataLoss);
  }
}

TEST(RocksDbDamage, AnyMissingLogIsReportedEvenIfNoneOfItWasSynced) {
  const TempDir temp(TempDir::FastParent());
  AppendInOpenings(temp.path(), 1);
  {
    // The unflushed row of the default column family keeps all three logs in use.
    const auto db = *OpenRocksDb(temp.path(), {});
    for (int log = 0; log < 2; ++log) {
      ASSERT_TRUE((*db)->Put({}, db->main(), "row", "v").ok());
      ASSERT_TRUE((*db)->Put({}, db->state(), "row", "v").ok());
      ASSERT_TRUE((*db)->Flush({}, db->state()).ok());
    }
  }
  int logs = 0;
  for (const auto& file : fs::directory_iterator(temp.path())) {
    if (file.path().extension() != ".log") continue;
    ++logs;
    const CopiedDirectory copy(temp.path());
    fs::remove(copy.path() / file.path().filename());
    for (int start = 0; start < 2; ++start)
      EXPECT_TRUE(absl::IsDataLoss(OpenRocksDb(copy.path(), {}).status())) << file.path();
  }
  EXPECT_EQ(logs, 3);
}

TEST(RocksDbDamage, AfterVersion05AnOutdatedMarkerIsNoDamageButAMissingLogIs) {
  const TempDir temp(TempDir::FastParent());
  AppendInOpenings(temp.path(), 1);
  const std::string outdated = WalMarkerOf(NewestWal(temp.path()).string());
  // Build a directory whose log was replaced, but whose markers still name the old log.
  ASSERT_TRUE(LastIndex(temp.path()).ok());
  fs::remove(WalMarkerOf(NewestWal(temp.path()).string()));
  const CopiedDirectory unmarked(temp.path());
  Overwrite(outdated, "");
  for (int start = 0; start < 2; ++start)
    EXPECT_EQ(LastIndex(temp.path()).status(), absl::OkStatus());

  fs::remove(unmarked.wal());
  EXPECT_TRUE(absl::IsDataLoss(LastIndex(unmarked.path()).status()));
}

TEST(RocksDbDamage, OfATableFileIsReported) {
  const TempDir temp;
  AppendInOpenings(temp.path(), 3);
  int tables = 0;
  for (const auto& file : fs::directory_iterator(temp.path())) {
    if (file.path().extension() != ".sst") continue;
    const size_t value = ReadFile(file.path()).find("v1");
    FlipBits(file.path(), value == std::string::npos ? 10 : value);
    ++tables;
  }
  ASSERT_GT(tables, 0);
  EXPECT_EQ(LastIndex(temp.path()).status().code(), absl::StatusCode::kDataLoss);
}

TEST(RocksDbFormats, ATableOfALaterFormatIsNoDamageButAFlippedFormatIs) {
  const TempDir temp;
  AppendInOpenings(temp.path(), 2);
  const auto open_with_format = [&](bool has_new_footer) {
    const CopiedDirectory copy(temp.path());
    for (const auto& file : fs::directory_iterator(copy.path())) {
      if (file.path().extension() != ".sst") continue;
      std::string table = ReadFile(file.path());
      EXPECT_EQ(table[table.size() - 12], 5) << "the pinned format_version";
      table[table.size() - 12] = 69;
      if (has_new_footer) table.replace(table.size() - 52, 4, ">\0z\0", 4);
      Overwrite(file.path(), table);
    }
    return LastIndex(copy.path()).status();
  };
  const absl::Status later = open_with_format(/*has_new_footer=*/true);
  EXPECT_EQ(later.code(), absl::StatusCode::kFailedPrecondition) << later;
  EXPECT_FALSE(HasAdvice(later)) << "the node would give up its directory";
  EXPECT_EQ(open_with_format(/*has_new_footer=*/false).code(), absl::StatusCode::kDataLoss);
}

// From its `nth` call on, it can neither open a file for reading nor tell a file's size.
class UnreadableFiles final : public rocksdb::FileSystemWrapper {
 public:
  explicit UnreadableFiles(int nth)
      : FileSystemWrapper(rocksdb::FileSystem::Default()), left_(nth) {}

  bool failed() const { return left_ < 0; }

  const char* Name() const override { return "UnreadableFiles"; }
  rocksdb::IOStatus NewSequentialFile(const std::string& path, const rocksdb::FileOptions& options,
                                      std::unique_ptr<rocksdb::FSSequentialFile>* file,
                                      rocksdb::IODebugContext* debug) override {
    return Or(target()->NewSequentialFile(path, options, file, debug));
  }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    return Or(target()->NewRandomAccessFile(path, options, file, debug));
  }
  rocksdb::IOStatus GetFileSize(const std::string& path, const rocksdb::IOOptions& options,
                                uint64_t* size, rocksdb::IODebugContext* debug) override {
    return Or(target()->GetFileSize(path, options, size, debug));
  }

 private:
  rocksdb::IOStatus Or(const rocksdb::IOStatus& status) {
    return --left_ < 0 ? rocksdb::IOStatus::IOError("the disk has failed") : status;
  }

  std::atomic<int> left_;
};

TEST(RocksDbFormats, AnIoErrorAtAnyPointOfOpeningIsNoDamage) {
  const TempDir temp;
  AppendInOpenings(temp.path(), 2);
  // A torn end, so that the opening takes its longest path.
  const fs::path wal = NewestWal(temp.path());
  Overwrite(wal, ReadFile(wal).substr(0, RecordBytes(wal)) + "a torn record");
  for (int nth = 0;; ++nth) {
    const CopiedDirectory copy(temp.path());
    const auto files = std::make_shared<UnreadableFiles>(nth);
    const absl::Status opened =
        OpenRocksDbStorage(copy.path(), RocksDbOptions{.file_system = files}).status();
    EXPECT_NE(opened.code(), absl::StatusCode::kDataLoss) << nth << ": " << opened;
    if (files->failed()) continue;
    EXPECT_EQ(opened, absl::OkStatus());
    break;
  }
}

TEST(RocksDbFormats, TheSuperblockKeepsItsBytes) {
  Superblock all;
  all.serial = 1;
  all.next_generation = 2;
  all.snapshot_generation = 3;
  all.snapshot.begin_index = 4;
  all.snapshot.end_index = 5;
  all.snapshot.hash_seed = 6;
  all.snapshot.stored_at = absl::FromUnixMillis(7);
  all.snapshot.sums.blobs = 8;
  all.snapshot.sums.entries = 9;
  all.snapshot.sums.bytes = 10;
  all.snapshot.sums.checksum = 11;
  all.log_generation = 12;
  all.log_begin = "b";
  all.rewinds = {{13, 14}};
  all.meta = {{"k", "v"}};
  EXPECT_EQ(absl::BytesToHexString(EncodeSuperblock(all)),
            "020406080a0c0e10121416180162021a1c0002016b017600");
}

// Fills `dir` with tables of the log and of a snapshot that follow each other in one level. Returns
// their paths within `dir`.
std::vector<std::string> WriteLevelsOfTables(const std::string& dir) {
  constexpr uint64_t kTables = 4;
  AppendInOpenings(dir, kTables);
  {
    const auto storage = *OpenRocksDbStorage(dir, RocksDbOptions{.write_buffer_bytes = 64 << 10});
    EXPECT_TRUE(storage->BeginStaging(/*begin_index=*/0, /*hash_seed=*/1).ok());
    // A table ends with the blob after the one that has filled it.
    for (uint64_t i = 0; i < 2 * kTables; ++i)
      EXPECT_TRUE(storage
                      ->StageEntries(SetRecord(1, std::to_string(i),
                                               std::string(i % 2 == 0 ? 256 << 10 : 1, 'v')))
                      .ok());
    EXPECT_TRUE(storage->CommitCheckpoint(kTables).ok());
  }
  const auto db = *OpenRocksDb(dir, {});
  db->jobs().Begin();
  EXPECT_TRUE((*db)->CompactRange({}, db->log(), nullptr, nullptr).ok());
  std::vector<std::string> tables;
  for (auto* family : {db->log(), db->state()}) {
    rocksdb::ColumnFamilyMetaData files;
    (*db)->GetColumnFamilyMetaData(family, &files);
    const auto& level = family == db->log() ? files.levels[1] : files.levels.back();
    EXPECT_EQ(level.files.size(), kTables);
    for (const auto& file : level.files) tables.push_back(file.name);
  }
  return tables;
}

absl::Status LoadStateAndLog(const std::string& dir) {
  const auto storage = OpenRocksDbStorage(dir);
  if (!storage.ok()) return storage.status();
  const auto accept = [](const auto&) { return absl::OkStatus(); };
  const absl::Status snapshot =
      (*storage)->LoadSnapshot(0, (*storage)->snapshot().sums.blobs, accept);
  return snapshot.ok() ? (*storage)->LoadLog(accept) : snapshot;
}

TEST(RocksDbDamage, OfOneTableAmongOthersIsNeitherSkippedNorBackedUp) {
  const TempDir whole;
  const std::vector<std::string> tables = WriteLevelsOfTables(whole.path());
  ASSERT_TRUE(LoadStateAndLog(whole.path()).ok());
  for (const std::string& table : tables) {
    for (const bool footer : {false, true}) {
      SCOPED_TRACE(table + (footer ? ", footer" : ", first block"));
      const CopiedDirectory copy(whole.path());
      const TempDir backup;
      const fs::path path = copy.path() + table;
      FlipBits(path, footer ? fs::file_size(path) - 1 : 10);
      EXPECT_EQ(LoadStateAndLog(copy.path()).code(), absl::StatusCode::kDataLoss);
      const auto db = OpenRocksDb(copy.path(), {});
      if (!db.ok()) continue;
      const SystemClock clock;
      TaskRegistry tasks(clock, nullptr);
      EXPECT_EQ(CreateBackup(**db, backup.path(), {}, tasks, {}).status().code(),
                absl::StatusCode::kDataLoss);
    }
  }
}

TEST(RocksDbDamage, AFullDiskWhileOldTablesAreDeletedCausesNoDamage) {
  const TempDir dir;
  WriteLevelsOfTables(dir.path());
  const auto files = std::make_shared<FaultFiles>(dir.path());
  auto storage = *OpenRocksDbStorage(dir.path(), RocksDbOptions{.file_system = files});
  ASSERT_TRUE(storage->BeginStaging(/*begin_index=*/9, /*hash_seed=*/1).ok());
  files->Fail(
      [](FileChange change, const std::string& path) {
        return change == FileChange::kAppend && path.find("MANIFEST") != std::string::npos;
      },
      /*nth=*/0, /*times=*/UINT64_MAX, rocksdb::IOStatus::NoSpace());
  EXPECT_TRUE(storage->CommitStaging({}).ok()) << "the switch itself is durable";
  EXPECT_GT(files->failed(), 0u);
  EXPECT_FALSE(storage->SyncLog().ok());
  storage.reset();
  const auto again = OpenRocksDbStorage(dir.path());
  ASSERT_TRUE(again.ok()) << again.status();
  EXPECT_EQ((*again)->checkpoint(), 9u);
}

// The manifest then names the table, although RocksDB takes it for not added.
// The sync before that one only reserves the table's number.
TEST(RocksDbDamage, AFailedManifestSyncDuringAFullSyncCausesNoDamage) {
  const TempDir dir;
  const auto files = std::make_shared<FaultFiles>(dir.path());
  auto storage =
      *OpenRocksDbStorage(dir.path(), {.file_system = files, .write_buffer_bytes = 64 << 10});
  ASSERT_TRUE(storage->AppendLog(1, 1, SetRecords(1, 1), /*sync=*/true).ok());
  ASSERT_TRUE(storage->BeginStaging(/*begin_index=*/9, /*hash_seed=*/1).ok());
  files->Fail(
      [](FileChange change, const std::string& path) {
        return change == FileChange::kSync && path.find("MANIFEST") != std::string::npos;
      },
      /*nth=*/1, /*times=*/1, rocksdb::IOStatus::IOError("EIO"));
  ASSERT_TRUE(storage->StageEntries(SetRecord(9, "k", std::string(10'000, 'v'))).ok());
  EXPECT_FALSE(storage->CommitStaging({}).ok());
  EXPECT_EQ(files->failed(), 1u);
  storage.reset();
  const auto again = OpenRocksDbStorage(dir.path());
  ASSERT_TRUE(again.ok()) << again.status();
  EXPECT_EQ((*again)->ReadLog(1, SIZE_MAX)->records, SetRecords(1, 1));
}

TEST(RocksDbDamage, OfTheManifestOrAMissingFileIsReported) {
  for (const std::string prefix : {"MANIFEST", "CURRENT", ".sst"}) {
    const TempDir temp;
    AppendInOpenings(temp.path(), 3);
    for (const auto& file : fs::directory_iterator(temp.path())) {
      const std::string name = file.path().filename().string();
      if (prefix == ".sst" && file.path().extension() == prefix) {
        fs::remove(file.path());
      } else if (name.rfind(prefix, 0) == 0) {
        Overwrite(file.path(), std::string(30, 'x'));
      }
    }
    const auto last = LastIndex(temp.path());
    EXPECT_EQ(last.status().code(), absl::StatusCode::kDataLoss) << prefix << ": " << last.status();
  }
}

// RocksDB would take such a directory for a new one and delete the rest.
TEST(RocksDbDamage, AMissingCurrentFileIsReportedAndNothingIsDeleted) {
  const TempDir temp;
  AppendInOpenings(temp.path(), 3);
  const std::string current = ReadFile(temp.path() + "/CURRENT");
  fs::remove(temp.path() + "/CURRENT");
  for (int start = 0; start < 2; ++start) {
    EXPECT_EQ(LastIndex(temp.path()).status().code(), absl::StatusCode::kDataLoss);
  }
  Overwrite(temp.path() + "/CURRENT", current);
  const auto last = LastIndex(temp.path());
  ASSERT_TRUE(last.ok()) << last.status();
  EXPECT_EQ(*last, 3u);
}

// RocksDB syncs a manifest after each append, so only a power cut between the two leaves pages that
// were never written. RocksDB cannot distinguish these from damage, and refuses to open.
TEST(RocksDbDamage, AManifestThatEndsInNoiseIsReported) {
  const TempDir temp;
  AppendInOpenings(temp.path(), 1);
  for (const auto& file : fs::directory_iterator(temp.path())) {
    if (file.path().filename().string().rfind("MANIFEST", 0) != 0) continue;
    std::string bytes = ReadFile(file.path());
    bytes.replace(bytes.size() - 5, 5, "noise");
    Overwrite(file.path(), bytes);
  }
  EXPECT_EQ(LastIndex(temp.path()).status().code(), absl::StatusCode::kDataLoss);
}

TEST(RocksDbDamage, EveryRefusalSaysWhatTheOperatorCanDo) {
  const TempDir temp;
  AppendInOpenings(temp.path(), 1);
  fs::remove(NewestWal(temp.path()));
  const std::string message(LastIndex(temp.path()).status().message());
  EXPECT_THAT(message, ::testing::HasSubstr("restore a backup"));
  EXPECT_THAT(message, ::testing::HasSubstr("synchronise from its group"));
}

// Writes `batch` as a table of the log in `level`, and returns its name.
std::string WriteLogTable(const RocksDb& db, rocksdb::WriteBatch batch, int level) {
  EXPECT_TRUE(db->Write({}, &batch).ok());
  EXPECT_TRUE(db->Flush({}, db.log()).ok());
  rocksdb::ColumnFamilyMetaData files;
  db->GetColumnFamilyMetaData(db.log(), &files);
  std::vector<std::string> written;
  EXPECT_TRUE(
      db->CompactFiles({}, db.log(), {files.levels[0].files.at(0).name}, level, -1, &written).ok());
  return written.at(0);
}

// Writes a log whose record `replaced` a rewind has replaced, but which is still on the disk.
// Returns the path of a table before the one that hides it.
std::string WriteRewoundLog(const std::string& dir, uint64_t replaced) {
  const auto db = *OpenRocksDb(dir, {});
  EXPECT_TRUE((*db)->SetOptions(db->log(), {{"disable_auto_compactions", "true"}}).ok());
  db->jobs().Begin();
  const auto blob = [&](uint64_t generation, uint64_t index) {
    rocksdb::WriteBatch batch;
    PutBlob(*db, {generation, index, index, 0, SetRecords(index, index)}, batch);
    return batch;
  };
  WriteLogTable(*db, blob(2, replaced), 2);
  // Level 2 has all old records, so there is no gap if level 1 is skipped.
  std::vector<std::string> tables;
  for (uint64_t i = 1; i <= replaced; ++i) {
    WriteLogTable(*db, blob(1, i), 2);
    if (i < replaced) tables.push_back(WriteLogTable(*db, blob(1, i), 1));
  }
  rocksdb::WriteBatch rewind;
  rewind.DeleteRange(db->log(), schema::LogKey(1, replaced), schema::EncodeU64(2));
  WriteLogTable(*db, rewind, 1);
  return tables[tables.size() / 2];
}

TEST(RocksDbDamage, OfATableDoesNotUncoverATailThatARewindHasReplaced) {
  constexpr uint64_t kReplaced = 50;  // more tables than opening looks into
  const TempDir temp;
  const std::string table = WriteRewoundLog(temp.path(), kReplaced);
  const auto visit_up_to = [&](uint64_t last) {
    const auto db = OpenRocksDb(temp.path(), {});
    if (!db.ok()) return db.status().code();
    return BlobCursor(**db, {.log_generation = 2})
        .VisitFrom(1, [&](const Blob& blob) { return blob.last < last; })
        .code();
  };
  ASSERT_EQ(visit_up_to(kReplaced), absl::StatusCode::kOk);
  FlipBits(table, fs::file_size(table) - 1);
  EXPECT_EQ(visit_up_to(kReplaced), absl::StatusCode::kDataLoss);
  EXPECT_EQ(visit_up_to(kReplaced + 1), absl::StatusCode::kDataLoss);
}

std::vector<fs::path> FilesIn(const std::string& dir) {
  std::vector<fs::path> files(fs::directory_iterator(dir), {});
  std::sort(files.begin(), files.end());
  return files;
}

// Leaves a manifest whose last record adds a table. Returns its name.
std::string WriteStateToATable(const std::string& dir) {
  const auto db = *OpenRocksDb(dir, {});
  EXPECT_TRUE(db->get()->Put({}, db->state(), "row", "v").ok());
  EXPECT_TRUE(db->get()->Flush({}, {db->main(), db->state()}).ok());
  EXPECT_TRUE(db->get()->Put({}, db->main(), "later", "v").ok());
  const std::string current = ReadFile(dir + "/CURRENT");
  return current.substr(0, current.find('\n'));
}

TEST(RocksDbDamage, OfAnyBitOfAHeaderInTheManifestIsReportedAndNothingIsDeleted) {
  const TempDir temp;
  const std::string name = "/" + WriteStateToATable(temp.path());
  const std::string whole = ReadFile(temp.path() + name);
  for (const size_t header : HeadersIn(whole)) {
    for (size_t bit = 0; bit < 8 * kWalHeaderBytes; ++bit) {
      SCOPED_TRACE(testing::Message() << "header at " << header << ", bit " << bit);
      const CopiedDirectory copy(temp.path());
      Overwrite(copy.path() + name, Flipped(whole, 8 * header + bit));
      const auto files = FilesIn(copy.path());
      EXPECT_EQ(OpenRocksDb(copy.path(), {}).status().code(), absl::StatusCode::kDataLoss);
      EXPECT_EQ(FilesIn(copy.path()), files);
    }
  }
}

TEST(RocksDbDamage, AManifestTornAnywhereIsNotReportedAsDamage) {
  const TempDir temp;
  const fs::path manifest = temp.path() + "/" + WriteStateToATable(temp.path());
  const std::string whole = ReadFile(manifest);
  for (size_t size = 0; size <= whole.size(); ++size)
    EXPECT_EQ(FindDamagedHeader(whole.substr(0, size)), std::nullopt) << size;
}

}  // namespace
}  // namespace vigil::engine
