#include <gtest/gtest.h>

#include "vigil/operation.h"

namespace vigil {
namespace {

TEST(ReceiptText, OnlyWhatWasPrintedIsParsed) {
  const LogPosition receipt{3, 1, UINT64_MAX};
  EXPECT_EQ(LogPosition::Parse(receipt.ToString()), receipt);
  const LogPosition watched{3, 9, 7};
  EXPECT_EQ(LogPosition::Parse("0-0"), LogPosition());
  EXPECT_EQ(LogPosition::Parse(watched.ToString()).value().leader, 9u);
  for (const char* text : {"3-7", "3-7-", "3-7-0", "", "-", "3", "3-", "-7", "3--7", "3+7",
                           "03-7-9", "3-7-9 ", "3-18446744073709551616-9"})
    EXPECT_FALSE(LogPosition::Parse(text)) << text;
}

TEST(LogPosition, IsEqualOnlyWithTheSameLeader) {
  EXPECT_EQ((LogPosition{3, 9, 7}), (LogPosition{3, 9, 7}));
  EXPECT_NE((LogPosition{3, 9, 7}), (LogPosition{3, 8, 7}));
  EXPECT_NE((LogPosition{3, 9, 7}), (LogPosition{3, 0, 7}));
}

}  // namespace
}  // namespace vigil
