// Tests of the file SYNCED: intact, missing and damaged.
#include "engine/rocksdb/wal/synced_mark.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "tests/engine/records.h"
#include "tests/engine/rocksdb/file_bytes.h"
#include "tests/support/temp_dir.h"

namespace vigil::engine {
namespace {

class SyncedMarkTest : public ::testing::Test {
 protected:
  std::string path() const {
    return temp_.path() + "/" + SyncedMark::kFileName;
  }
  std::optional<uint64_t> ReadOf(const std::string& bytes) const {
    Overwrite(path(), bytes);
    return SyncedMark::Read(temp_.path());
  }

  const TempDir temp_;
};

TEST_F(SyncedMarkTest, HoldsTheLargestNumberRecorded) {
  EXPECT_EQ(SyncedMark::Read(temp_.path()), std::nullopt);
  ASSERT_TRUE(SyncedMark::Create(temp_.path()).ok());
  EXPECT_EQ(SyncedMark::Read(temp_.path()), 0u);
  {
    SyncedMark mark(temp_.path());
    mark.Advance(70'000);
    mark.Advance(7);
  }
  EXPECT_EQ(SyncedMark::Read(temp_.path()), 70'000u);
  ASSERT_TRUE(SyncedMark::Create(temp_.path()).ok());
  SyncedMark again(temp_.path());
  again.Advance(8);
  EXPECT_EQ(SyncedMark::Read(temp_.path()), 70'000u);
}

TEST_F(SyncedMarkTest, AFileThatIsNotWhatWasWrittenSaysNothing) {
  ASSERT_TRUE(SyncedMark::Create(temp_.path()).ok());
  SyncedMark(temp_.path()).Advance(0x0102030405060708);
  const std::string whole = ReadFile(path());
  ASSERT_EQ(ReadOf(whole), 0x0102030405060708u);
  for (size_t size = 0; size < whole.size(); ++size)
    EXPECT_EQ(ReadOf(whole.substr(0, size)), std::nullopt) << size;
  for (size_t bit = 0; bit < 8 * whole.size(); ++bit)
    EXPECT_EQ(ReadOf(Flipped(whole, bit)), std::nullopt) << bit;
}

}  // namespace
}  // namespace vigil::engine
