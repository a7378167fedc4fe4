#include "vigil/internal/write/write_errors.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "vigil/internal/write/ack.h"

namespace vigil {
namespace {

TEST(NotMasterError, NamesTheMasterForPeopleAndForPrograms) {
  const absl::Status status = NotMasterError({.master = "b", .master_address = "127.0.0.1:7002"});
  EXPECT_EQ(status.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(status.message(), "not the master: that is 'b' at 127.0.0.1:7002");
  const std::optional<MasterHint> hint = MasterOf(status);
  ASSERT_TRUE(hint.has_value());
  EXPECT_EQ(hint->name, "b");
  EXPECT_EQ(hint->address, "127.0.0.1:7002");
}

TEST(NotMasterError, HasNoHintWhenNoMasterIsKnown) {
  const absl::Status status = NotMasterError({});
  EXPECT_EQ(status.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_FALSE(MasterOf(status).has_value());
}

TEST(WithReceipt, IsReadBackByReceiptOf) {
  const Receipt receipt{{3, 9, 120}, Ack::kDisk};
  const absl::Status status = WithReceipt(absl::DeadlineExceededError("unknown"), receipt);
  EXPECT_EQ(status.code(), absl::StatusCode::kDeadlineExceeded);
  EXPECT_EQ(ReceiptOf(status), receipt);
}

TEST(MayHaveBeenApplied, IsTrueOfAWaitThatEndsEarlyOnlyIfTheWriteChangedData) {
  const Epoch epoch{1, NodeId{7}};
  const AckProgress role_lost;
  const AckProgress disk_failed{.group = {.epoch = epoch}, .health = absl::InternalError("disk")};
  for (const bool applied : {false, true}) {
    PendingAck ack{.epoch = epoch,
                   .receipt = {{1, 1, 5}, Ack::kMemory},
                   .to_group = Ack::kQuorum,
                   .applied = applied};
    for (const absl::Status& status :
         {TimedOut(ack), Cancelled(ack), Evaluate(ack, role_lost)->status(),
          Evaluate(ack, disk_failed)->status()})
      EXPECT_EQ(MayHaveBeenApplied(status), applied) << status;
  }
  EXPECT_TRUE(MayHaveBeenApplied(absl::OkStatus()));
  EXPECT_FALSE(MayHaveBeenApplied(NotMasterError({})));
}

TEST(ReceiptOf, IsEmptyForOtherErrorsAndForDamagedPayloads) {
  EXPECT_FALSE(ReceiptOf(absl::OkStatus()).has_value());
  EXPECT_FALSE(ReceiptOf(absl::UnavailableError("x")).has_value());
  for (const char* payload : {"", "1", "1 2 3 4", "1 2 x 0 5", "1 2 0 x 5", "1 2 -1 0 5",
                              "1 2 9 0 5", "1 2 0 0 x", "1 2 3 4 5 6"}) {
    absl::Status status = absl::DeadlineExceededError("x");
    status.SetPayload("vigil/receipt", absl::Cord(payload));
    EXPECT_FALSE(ReceiptOf(status).has_value()) << payload;
  }
}

}  // namespace
}  // namespace vigil
