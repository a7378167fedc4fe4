// Tests of what on_dropped_writes receives about a file of dropped writes.
#include "vigil/internal/watch/dropped_feed.h"

#include <gtest/gtest.h>

#include <fstream>
#include <future>
#include <string>
#include <vector>

#include "tests/engine/records.h"
#include "tests/support/temp_dir.h"
#include "vigil/internal/forward/write_session.h"

namespace vigil {
namespace {

using engine::SetRecords;

// A file with the records 1 to 3 of epoch 1, of which the first was synced.
class DroppedFeed : public testing::Test {
 protected:
  std::string FileOf(const std::string& records) {
    const std::string path = folder_.path() + "/tail.log";
    std::ofstream(path) << replication::EncodeDroppedTail(
                               {.first = 1,
                                .last = 3,
                                .records = 3,
                                .durable = 1,
                                .history = History({{{1, NodeId{1}}, 1}})})
                        << records;
    return path;
  }

  // Returns the only call that the file leads to.
  DroppedWrites CollectedChanges(const std::string& path) {
    std::promise<DroppedWrites> call;
    Executor executor;
    const auto feed =
        MakeDroppedFeed(executor, [&](const DroppedWrites& piece) { call.set_value(piece); });
    feed({.source = {.path = path}, .mark_delivered = [this] { off_the_list_ = true; }});
    std::promise<void> idle;
    executor.Post([&] { idle.set_value(); });
    idle.get_future().wait();
    auto piece = call.get_future();
    const bool called = piece.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
    EXPECT_TRUE(called);
    return called ? piece.get() : DroppedWrites{};
  }

  const TempDir folder_;
  bool off_the_list_ = false;
};

TEST_F(DroppedFeed, AReportWhoseCallbackThrewIsRepeatedAtTheNextStart) {
  const std::string path = FileOf(SetRecords(1, 3));
  const auto throws = [](const auto&) { throw 1; };
  Executor executor;
  MakeDroppedFeed(executor, throws)(
      {.source = {.path = path}, .mark_delivered = [this] { off_the_list_ = true; }});
  std::promise<void> idle;
  executor.Post([&] { idle.set_value(); });
  idle.get_future().wait();
  EXPECT_EQ(executor.exceptions().caught(), 1u);
  EXPECT_FALSE(off_the_list_);
  EXPECT_TRUE(absl::IsUnknown(ReadDroppedWrites(path, throws)));
}

TEST_F(DroppedFeed, EachWriteHasTheLevelThatItReached) {
  const DroppedWrites received = CollectedChanges(FileOf(SetRecords(1, 3)));
  ASSERT_EQ(received.writes.size(), 3u);
  EXPECT_EQ(received.writes[0].reached, Ack::kDisk);
  EXPECT_EQ(received.writes[1].reached, Ack::kMemory);
  EXPECT_TRUE(received.error.ok()) << received.error;
  EXPECT_TRUE(off_the_list_);
}

TEST_F(DroppedFeed, AForwardedWriteIsMarked) {
  using engine::RecordType;
  std::string effects;
  engine::AppendEffect({.type = RecordType::kSet, .key = "k", .value = "v"}, effects);
  engine::AppendEffect({.type = RecordType::kSet,
                        .key = SessionKey({7, 7}, /*slot=*/1),
                        .value = EncodeSessionEntry({.sequence = 1}),
                        .database = engine::kOwnDatabase},
                       effects);
  const DroppedWrites received = CollectedChanges(
      FileOf(SetRecords(1, 1) +
             engine::Encoded({.type = RecordType::kBatch, .index = 2, .value = effects}) +
             SetRecords(3, 3)));
  std::vector<bool> forwarded;
  for (const DroppedWrite& write : received.writes) forwarded.push_back(write.forwarded);
  EXPECT_EQ(forwarded, (std::vector{false, true, false}));
}

TEST_F(DroppedFeed, DamageIsDeliveredWithWhatCameBeforeIt) {
  const DroppedWrites received = CollectedChanges(FileOf(SetRecords(1, 2)));
  EXPECT_EQ(received.writes.size(), 2u);
  EXPECT_TRUE(absl::IsDataLoss(received.error)) << received.error;
  EXPECT_FALSE(received.more);
  EXPECT_TRUE(off_the_list_);
}

// A directory can be opened, but not read.
TEST_F(DroppedFeed, AReadErrorIsDeliveredAndLeavesTheReportToTheNextStart) {
  const DroppedWrites received = CollectedChanges(folder_.path());
  EXPECT_TRUE(absl::IsUnavailable(received.error)) << received.error;
  EXPECT_FALSE(off_the_list_);
}

}  // namespace
}  // namespace vigil
