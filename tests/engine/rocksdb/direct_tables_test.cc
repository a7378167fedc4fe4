#include "engine/rocksdb/files/direct_tables.h"

#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <string>

#include "engine/rocksdb/open.h"
#include "tests/support/temp_dir.h"

namespace vigil::engine {
namespace {

// Counts the files for which direct writes are asked, and may refuse them.
class DirectFiles final : public rocksdb::FileSystemWrapper {
 public:
  DirectFiles() : rocksdb::FileSystemWrapper(rocksdb::FileSystem::Default()) {}

  const char* Name() const override { return "DirectFiles"; }
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    if (options.use_direct_writes) {
      ++asked;
      if (refuses) return rocksdb::IOStatus::IOError("Invalid argument");
    }
    return target()->NewWritableFile(path, options, file, debug);
  }

  std::atomic<int> asked{0};
  std::atomic<bool> refuses{false};
};

class DirectTablesTest : public testing::Test {
 protected:
  // Writes a table whose size is no multiple of a block, and reads it.
  void WriteTable(rocksdb::ColumnFamilyHandle* family) {
    const std::string value(1'234'567, 'v');
    ASSERT_TRUE((*db_)->Put({}, family, "key", value).ok());
    ASSERT_TRUE((*db_)->Flush({}, family).ok());
    std::string read;
    ASSERT_TRUE((*db_)->Get({}, family, "key", &read).ok());
    EXPECT_TRUE(read == value);
  }

  const TempDir dir_;
  const std::shared_ptr<DirectFiles> files_ = std::make_shared<DirectFiles>();
  const std::unique_ptr<RocksDb> db_ = *OpenRocksDb(dir_.path(), {.file_system = files_});
};

TEST_F(DirectTablesTest, OnlyLogTablesBypassTheCache) {
  WriteTable(db_->log());
  EXPECT_EQ(files_->asked, 1);
  WriteTable(db_->state());
  EXPECT_EQ(files_->asked, 1);
}

TEST_F(DirectTablesTest, AFileSystemWithoutDirectIoGetsOrdinaryWrites) {
  files_->refuses = true;
  WriteTable(db_->log());
  EXPECT_EQ(files_->asked, 1);
}

}  // namespace
}  // namespace vigil::engine
