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
  std::string path() const { return temp_.path() + "/" + SyncedMark::kFileName; }
  std::optional<SyncedMark::Value> ReadOf(const std::string& bytes) const {
    Overwrite(path(), bytes);
    return SyncedMark::Read(temp_.path());
  }

  const TempDir temp_;
};

using Mark = SyncedMark::Value;

TEST_F(SyncedMarkTest, HoldsTheMostThatWasRecorded) {
  EXPECT_EQ(SyncedMark::Read(temp_.path()), std::nullopt);
  ASSERT_TRUE(SyncedMark::Create(temp_.path()).ok());
  EXPECT_EQ(SyncedMark::Read(temp_.path()), Mark{});
  const Mark rewound{70'000, {.serial = 3, .last_index = 90}};
  {
    SyncedMark mark(temp_.path());
    mark.Advance(rewound);
    mark.Advance({7, {.serial = 2, .last_index = 100}});
  }
  EXPECT_EQ(SyncedMark::Read(temp_.path()), rewound);
  ASSERT_TRUE(SyncedMark::Create(temp_.path()).ok());
  SyncedMark(temp_.path()).Advance({8});
  EXPECT_EQ(SyncedMark::Read(temp_.path()), rewound);
}

TEST_F(SyncedMarkTest, ADamagedOrTruncatedPartIsIgnored) {
  constexpr size_t kFirstPart = 16;  // the sequence number and its check
  const Mark mark{0x0102030405060708, {.serial = 3, .last_index = 90}};
  ASSERT_TRUE(SyncedMark::Create(temp_.path()).ok());
  SyncedMark(temp_.path()).Advance(mark);
  const std::string whole = ReadFile(path());
  ASSERT_EQ(ReadOf(whole), mark);
  const auto left = [&](size_t at) {
    return at < kFirstPart ? std::nullopt : std::optional(Mark{mark.sequence});
  };
  for (size_t size = 0; size < whole.size(); ++size)
    EXPECT_EQ(ReadOf(whole.substr(0, size)), left(size)) << size;
  for (size_t bit = 0; bit < 8 * whole.size(); ++bit)
    EXPECT_EQ(ReadOf(Flipped(whole, bit)), left(bit / 8)) << bit;
}

}  // namespace
}  // namespace vigil::engine
