#include <gtest/gtest.h>

#include "vigil/operation.h"

namespace vigil {
namespace {

TEST(ReceiptText, OnlyWhatWasPrintedIsParsed) {
  const Receipt receipt{3, UINT64_MAX};
  EXPECT_EQ(Receipt::Parse(receipt.ToString()), receipt);
  for (const char* text : {"", "-", "3", "3-", "-7", "3--7", "3+7", "03-7",
                           "3-7 ", "3-18446744073709551616"})
    EXPECT_FALSE(Receipt::Parse(text)) << text;
}

}  // namespace
}  // namespace vigil
