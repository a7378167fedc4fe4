#include <gtest/gtest.h>

#include "vigil/operation.h"

namespace vigil {
namespace {

TEST(ReceiptText, OnlyWhatWasPrintedIsParsed) {
  const Receipt receipt{3, UINT64_MAX};
  EXPECT_EQ(LogPosition::Parse(receipt.ToString()), receipt);
  const LogPosition watched{3, 9, 7};
  EXPECT_EQ((LogPosition{3, 7}).index, 7u);
  EXPECT_EQ(LogPosition::Parse(watched.ToString()).value().leader, 9u);
  for (const char* text : {"3-7-", "3-7-0", "", "-", "3", "3-", "-7", "3--7",
                           "3+7", "03-7", "3-7 ", "3-18446744073709551616"})
    EXPECT_FALSE(LogPosition::Parse(text)) << text;
}

}  // namespace
}  // namespace vigil
