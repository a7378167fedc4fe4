// This program has engine/rocksdb/left_out.cc, so the linker takes nothing from the storage on
// RocksDB. If the library begins to call a further function of that storage, the link fails with
// duplicate symbols. Then add the function to left_out.cc.
#include <filesystem>
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/temp_dir.h"
#include "vigil/backup.h"
#include "vigil/internal/log_history.h"
#include "vigil/node.h"

namespace vigil {
namespace {

class WithoutRocksDb : public testing::Test {
 protected:
  WithoutRocksDb() { options_.data_dir = scratch_.path() + "/data"; }

  void ExpectRefusal(const absl::Status& status) const {
    EXPECT_EQ(status.code(), absl::StatusCode::kUnimplemented);
    EXPECT_THAT(status.ToString(), testing::HasSubstr("VIGIL_WITH_ROCKSDB=OFF"));
    EXPECT_TRUE(std::filesystem::is_empty(scratch_.path()));
  }

  const TempDir scratch_;
  Options options_;
};

TEST_F(WithoutRocksDb, ANodeWithoutADataDirWorks) {
  const auto node = Node::Open({});
  ASSERT_TRUE(node.ok()) << node.status();
  EXPECT_TRUE((*node)->Set("key", "value").ok());
}

TEST_F(WithoutRocksDb, ADataDirIsRefusedAndNotCreated) {
  ExpectRefusal(Node::Open(options_).status());
}

TEST_F(WithoutRocksDb, BackupsAreRefused) {
  ExpectRefusal(VerifyBackup(scratch_.path()).status());
  ExpectRefusal(RestoreBackup(scratch_.path(), options_).status());
  ExpectRefusal(RestoreToIndex(scratch_.path(), 1, options_, {}));
}

}  // namespace
}  // namespace vigil
