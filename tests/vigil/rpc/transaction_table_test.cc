#include "vigil/internal/rpc/transaction_table.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

namespace vigil::admin {
namespace {

TEST(TransactionTable, DropsIdleTransactionsForRoomButNoRunningOne) {
  TransactionTable table(/*last_id=*/0);
  MonoTime now;
  const auto put = [&](size_t room_for) {
    auto transaction = std::make_unique<SuspendedTransaction>(/*epoch=*/1);
    const size_t bytes = transaction->bytes();
    return table.Put(std::move(transaction), room_for * bytes, now);
  };
  EXPECT_NE(table.Take(put(0)), nullptr);  // The largest one does not count.
  const uint64_t first = put(1), second = put(1);
  EXPECT_EQ(put(1), 0u);
  now = now + TransactionTable::kRunningFor;
  const uint64_t third = put(1);
  EXPECT_NE(third, 0u);
  EXPECT_EQ(table.TakeDropped().size(), 2u);
  EXPECT_EQ(table.Take(first), nullptr);
  EXPECT_NE(table.Take(second), nullptr);
  EXPECT_EQ(table.Take(second), nullptr);
  const MonoTime expiry = table.Expire(now);
  EXPECT_EQ(expiry, now + TransactionTable::kIdleMax);
  EXPECT_EQ(table.Expire(expiry), MonoTime::InfiniteFuture());
  EXPECT_EQ(table.Take(third), nullptr);
}

}  // namespace
}  // namespace vigil::admin
