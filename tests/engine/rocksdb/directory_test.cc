// Tests of the errors for each possible problem with a data_dir.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/base/durable_file.h"
#include "engine/base/reason.h"
#include "engine/rocksdb/files/db_pointer.h"
#include "engine/rocksdb/storage.h"
#include "rocksdb/db.h"
#include "tests/engine/rocksdb/file_bytes.h"
#include "tests/engine/rocksdb/writer_process.h"
#include "tests/support/temp_dir.h"

namespace vigil::engine {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Pair;
using ::testing::UnorderedElementsAre;

absl::Status Open(const std::string& dir) { return OpenRocksDbStorage(dir).status(); }

TEST(RocksDbDirectory, IsCreatedIfItsParentExists) {
  const TempDir temp;
  EXPECT_TRUE(Open(temp.path() + "/data").ok());
  EXPECT_TRUE(std::filesystem::exists(temp.path() + "/data/CURRENT"));
  EXPECT_TRUE(Open(temp.path() + "/slash/").ok());
}

TEST(RocksDbDirectory, WithoutAParentIsRefused) {
  const TempDir temp;
  const absl::Status s = Open(temp.path() + "/no/data");
  EXPECT_EQ(s.code(), absl::StatusCode::kPermissionDenied);
  EXPECT_THAT(s.message(),
              AllOf(HasSubstr(temp.path() + "/no/data"), HasSubstr("No such file or directory")));
}

TEST(RocksDbDirectory, BelowAFileIsRefused) {
  const TempDir temp;
  std::ofstream(temp.path() + "/file") << "x";
  const absl::Status below = Open(temp.path() + "/file/data");
  EXPECT_EQ(below.code(), absl::StatusCode::kPermissionDenied);
  EXPECT_THAT(below.message(), HasSubstr("Not a directory"));
  EXPECT_EQ(Open(temp.path() + "/file").code(), absl::StatusCode::kPermissionDenied);
}

TEST(RocksDbDirectory, ThatCannotBeWrittenIsRefused) {
  for (const char* dir : {"/proc", "/proc/vigil", "/sys/kernel"}) {
    const absl::Status s = Open(dir);
    EXPECT_EQ(s.code(), absl::StatusCode::kPermissionDenied) << s;
    EXPECT_THAT(s.message(), HasSubstr(dir));
  }
}

// Reads every file, as a backup tool does. Closing the file LOCK releases the record lock that
// RocksDB has on it.
std::map<std::string, std::string> ReadAll(const std::string& dir) {
  std::map<std::string, std::string> files;
  for (const auto& entry : std::filesystem::directory_iterator(dir))
    files[entry.path().filename()] = ReadFile(entry.path());
  // The owner deletes its former manifest in the background.
  std::erase_if(files, [current = files["CURRENT"]](const auto& file) {
    return file.first.starts_with("MANIFEST") && !current.starts_with(file.first);
  });
  return files;
}

TEST(RocksDbDirectory, InUseIsRefusedUntouchedHoweverThePathIsSpelt) {
  const TempDir temp;
  const std::string dir = temp.path() + "/d";
  auto owner = OpenRocksDbStorage(dir);
  ASSERT_TRUE(owner.ok());
  ASSERT_TRUE((*owner)->WriteMeta("before", "1").ok());
  std::filesystem::create_directory_symlink(dir, temp.path() + "/link");
  const auto files = ReadAll(dir);

  for (const std::string& spelling :
       {dir, dir + "/", dir + "/.", dir + "/../d", temp.path() + "/link",
        std::filesystem::relative(dir).string()}) {
    const absl::Status s = Open(spelling);
    EXPECT_EQ(s.code(), absl::StatusCode::kFailedPrecondition) << spelling;
    EXPECT_THAT(s.message(), HasSubstr("is in use by another node"));
  }
  EXPECT_TRUE(ReadAll(dir) == files);

  ASSERT_TRUE((*owner)->WriteMeta("after", "2").ok());
  owner->reset();
  owner = OpenRocksDbStorage(dir + "/");
  ASSERT_TRUE(owner.ok()) << owner.status();
  EXPECT_THAT(*(*owner)->ReadMeta(), UnorderedElementsAre(Pair("before", "1"), Pair("after", "2")));
}

TEST(RocksDbDirectory, StaysInUseWhenItsOwnerReadsTheFiles) {
  const TempDir temp;
  const auto owner = OpenRocksDbStorage(temp.path());
  ASSERT_TRUE(owner.ok());
  const auto files = ReadAll(temp.path());

  WriterProcess intruder(VIGIL_ENGINE_WRITER, temp.path(), /*seed=*/1);
  WriterProcess::Report report;
  ASSERT_FALSE(intruder.Next(report)) << "it has opened the directory";
  EXPECT_EQ(intruder.Wait(), 3);
  EXPECT_TRUE(ReadAll(temp.path()) == files);
}

TEST(RocksDbDirectory, InUseByAnotherProcessIsRefused) {
  const TempDir temp;
  {
    WriterProcess owner(VIGIL_ENGINE_WRITER, temp.path(), /*seed=*/1);
    WriterProcess::Report report;
    ASSERT_TRUE(owner.Next(report)) << "it has the directory by now";
    const absl::Status s = Open(temp.path());
    EXPECT_EQ(s.code(), absl::StatusCode::kFailedPrecondition) << s;
    EXPECT_THAT(s.message(), HasSubstr("is in use by another node"));
    EXPECT_THAT(s.message(), HasSubstr("use a Client"));
    std::ofstream(temp.path() + "/redis.sock").close();
    EXPECT_THAT(Open(temp.path()).message(), HasSubstr("/redis.sock"));
  }
  EXPECT_TRUE(Open(temp.path()).ok()) << "the lock dies with its owner";
}

TEST(RocksDbDirectory, WithSomebodysFilesIsRefusedAndLeftAlone) {
  const TempDir temp;
  std::ofstream(temp.path() + "/thesis.txt") << "x";
  const absl::Status s = Open(temp.path());
  EXPECT_EQ(s.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(s.message(), HasSubstr("thesis.txt"));
  EXPECT_FALSE(std::filesystem::exists(temp.path() + "/CURRENT"));
}

void MakeForeignDatabase(const std::string& dir, const std::string& family) {
  rocksdb::Options options;
  options.create_if_missing = true;
  DbPointer opened = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open(options, dir, &opened).ok());
  const std::unique_ptr<rocksdb::DB> db(std::move(opened));
  ASSERT_TRUE(db->Put(rocksdb::WriteOptions(), "their", "data").ok());
  if (family.empty()) return;
  rocksdb::ColumnFamilyHandle* handle = nullptr;
  ASSERT_TRUE(db->CreateColumnFamily(options, family, &handle).ok());
  ASSERT_TRUE(db->DestroyColumnFamilyHandle(handle).ok());
}

TEST(RocksDbDirectory, WithAnotherDatabaseIsRefusedAndLeftAlone) {
  for (const char* family : {"", "theirs"}) {
    const TempDir temp;
    MakeForeignDatabase(temp.path(), family);
    const absl::Status s = Open(temp.path());
    EXPECT_EQ(s.code(), absl::StatusCode::kFailedPrecondition) << s;
    EXPECT_THAT(s.message(), HasSubstr("RocksDB database"));
    std::vector<std::string> families;
    ASSERT_TRUE(rocksdb::DB::ListColumnFamilies(rocksdb::DBOptions(), temp.path(), &families).ok());
    EXPECT_EQ(families.size(), *family == '\0' ? 1u : 2u);
  }
}

TEST(RocksDbDirectory, WhereANodeDiedWhileItMadeItsDatabaseIsUsed) {
  const TempDir temp;
  rocksdb::Options options;
  options.create_if_missing = true;
  DbPointer opened = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open(options, temp.path(), &opened).ok());
  std::unique_ptr<rocksdb::DB>(std::move(opened)).reset();
  EXPECT_TRUE(Open(temp.path()).ok());
}

// Expects that a directory which names `format` is refused with these words.
void ExpectRefusedAndLeftAlone(const std::string& format, const std::string& words) {
  const TempDir temp;
  ASSERT_TRUE(Open(temp.path()).ok());
  {
    rocksdb::Options options;
    std::vector<rocksdb::ColumnFamilyDescriptor> families;
    for (const char* name : {"default", "log", "state"}) families.emplace_back(name, options);
    std::vector<rocksdb::ColumnFamilyHandle*> handles;
    DbPointer opened = nullptr;
    ASSERT_TRUE(rocksdb::DB::Open(options, temp.path(), families, &handles, &opened).ok());
    const std::unique_ptr<rocksdb::DB> db(std::move(opened));
    EXPECT_TRUE(db->Put({}, "format", format).ok());
    for (auto* handle : handles) db->DestroyColumnFamilyHandle(handle);
  }
  Overwrite(temp.path() + "/SYNCED", "in another format, too");
  const auto before = ReadAll(temp.path());
  const absl::Status s = Open(temp.path());
  EXPECT_EQ(s.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_FALSE(HasAdvice(s)) << "or a member would repair it";
  EXPECT_TRUE(ReadAll(temp.path()) == before);
  EXPECT_THAT(s.message(),
              AllOf(HasSubstr(temp.path()), HasSubstr("format " + format), HasSubstr(words)));
}

TEST(RocksDbDirectory, OfALaterFormatIsRefusedAndLeftAlone) {
  ExpectRefusedAndLeftAlone("8", "reads format 7 only");
}

TEST(RocksDbDirectory, OfAnOldFormatIsRefusedWithTheCommandThatMigratesIt) {
  for (const char* format : {"4", "5", "6"}) ExpectRefusedAndLeftAlone(format, "vigil-cli restore");
}

// Creates the directory `dir`, or uses it if it exists.
using CreatesDirectory = absl::Status (*)(const std::string& dir);

// Returns true if each call of `create` fails until the new directory's parent can be synced.
// REQUIRES: the process is not root, because root may open any directory.
bool FailsUntilTheParentCanBeSynced(CreatesDirectory create) {
  const TempDir parent(TempDir::FastParent());
  const auto succeeds = [&] { return create(parent.path() + "/new").ok(); };
  // Without the permission to read, the parent can get a new directory, but cannot be synced.
  if (chmod(parent.path().c_str(), 0300) != 0) return false;
  const bool first = succeeds();
  const bool second = succeeds();
  return chmod(parent.path().c_str(), 0700) == 0 && !first && !second && succeeds();
}

void ExpectFailedSyncIsRepeated(CreatesDirectory create) {
  if (std::getenv("VIGIL_EMULATOR")) GTEST_SKIP() << "emulated: cannot exec";
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(
      {
        if (geteuid() == 0 && setuid(65534) != 0) std::_Exit(2);
        std::_Exit(FailsUntilTheParentCanBeSynced(create) ? 0 : 1);
      },
      ::testing::ExitedWithCode(0), "");
}

TEST(DurableFile, AFailedSyncOfANewFolderIsRepeatedByTheNextWrite) {
  ExpectFailedSyncIsRepeated(
      [](const std::string& dir) { return ReplaceFile(dir + "/file", "bytes"); });
}

TEST(RocksDbDirectory, AFailedSyncOfItsNameIsRepeatedByTheNextOpen) {
  ExpectFailedSyncIsRepeated(Open);
}

}  // namespace
}  // namespace vigil::engine
