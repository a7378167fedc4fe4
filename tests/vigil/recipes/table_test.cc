#include "vigil/recipes/table.h"

#include <google/protobuf/duration.pb.h>
#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/vigil/recipes/waits.h"
#include "vigil/node.h"
#include "vigil/types/hash.h"

namespace vigil {
namespace {

class Tables : public ::testing::Test {
 protected:
  using Row = google::protobuf::Duration;
  static void AddOne(Row& row) { row.set_seconds(row.seconds() + 1); }

  const std::unique_ptr<Node> node_ = Node::Open({}).value();
  const Table<Row> table_{*node_, "t:", {.ttl = absl::Hours(1), .database = 1}};
};

TEST_F(Tables, ModifyCreatesOnlyIfAskedAndStoresNothingAfterAnError) {
  EXPECT_TRUE(absl::IsNotFound(table_.Modify("a", AddOne).status()));
  EXPECT_EQ(table_.Modify("a", AddOne, Row()).value().seconds(), 1);
  const auto refuse = [](Row& row) {
    AddOne(row);
    return absl::OutOfRangeError("");
  };
  EXPECT_TRUE(absl::IsOutOfRange(table_.Modify("a", refuse).status()));
  EXPECT_EQ(table_.Get("a").value().seconds(), 1);
  EXPECT_TRUE(table_.Delete("a").value().applied);
  EXPECT_TRUE(absl::IsNotFound(table_.Get("a").status()));
}

TEST_F(Tables, ValueThatDoesNotParseIsAnErrorAndHidesNoOther) {
  for (const char* key : {"c", "a"}) ASSERT_TRUE(table_.Set(key, {}).ok());
  ASSERT_TRUE(node_->Set("t:b", "\xff", {.database = 1}).ok());
  EXPECT_TRUE(absl::IsDataLoss(table_.Get("b").status()));
  EXPECT_TRUE(absl::IsDataLoss(table_.Modify("b", AddOne, Row()).status()));
  std::string keys;
  EXPECT_TRUE(
      absl::IsDataLoss(table_.ForEach([&](std::string_view key, const Row&) { keys += key; })));
  EXPECT_EQ(keys, "ac");
}

TEST_F(Tables, NumbersAndStringsNeedNoCodec) {
  const Table<int> counts(*node_, "n:");
  ASSERT_TRUE(counts.Set("a", -7).ok());
  EXPECT_EQ(node_->Increment("n:a").value().value, -6);
  EXPECT_EQ(counts.Get("a").value(), -6);
  for (const char* text : {"", "1x", "99999999999"}) {
    ASSERT_TRUE(Table<std::string>(*node_, "n:").Set("a", text).ok());
    EXPECT_TRUE(absl::IsDataLoss(counts.Get("a").status())) << text;
  }
  const Table<double> reals(*node_, "r:");
  ASSERT_TRUE(reals.Set("a", 0.1).ok());
  EXPECT_EQ(reals.Get("a").value(), 0.1);
}

TEST_F(Tables, SlidingGetRenewsTheTtl) {
  const Table<Row> sliding(*node_, "t:", {.ttl = absl::Hours(9), .sliding = true, .database = 1});
  EXPECT_TRUE(absl::IsNotFound(sliding.Get("a").status()));
  ASSERT_TRUE(table_.Set("a", {}).ok());
  EXPECT_LT(node_->TimeToLive("t:a", {1}).value(), absl::Hours(2));
  EXPECT_TRUE(sliding.Get("a").ok());
  EXPECT_GT(node_->TimeToLive("t:a", {1}).value(), absl::Hours(8));
}

TEST_F(Tables, SlidingGetsOfNewKeysWriteNothing) {
  const Table<Row> sessions(*node_, "s:", {.ttl = absl::Hours(9), .sliding = true});
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(sessions.Set(std::to_string(i), {}).ok());
  const uint64_t last = node_->status().last_index;
  for (int i = 0; i < 2000; ++i) ASSERT_TRUE(sessions.Get(std::to_string(i % 100)).ok());
  EXPECT_EQ(node_->status().last_index, last);
}

TEST_F(Tables, AGetWithAFreshnessSlides) {
  const Table<Row> sessions(*node_, "s:", {.ttl = absl::Hours(9), .sliding = true});
  ASSERT_TRUE(sessions.Set("a", {}, {.ttl = absl::Hours(1)}).ok());
  EXPECT_LE(node_->TimeToLive("s:a").value(), absl::Hours(1));
  EXPECT_TRUE(sessions.Get("a", Freshness::Linearizable()).ok());
  EXPECT_GT(node_->TimeToLive("s:a").value(), absl::Hours(8));
}

TEST_F(Tables, OnlySetShortensALifetime) {
  const Table<Row> sessions(*node_, "s:", {.ttl = absl::Hours(9), .sliding = true});
  const auto read = [&](Transaction& t) { return sessions.In(t).Get("a").status(); };
  for (const absl::Duration ttl : {absl::Hours(720), kForever}) {
    ASSERT_TRUE(sessions.Set("a", {}, {.ttl = ttl}).ok());
    EXPECT_TRUE(sessions.Get("a").ok() && sessions.Modify("a", AddOne).ok() &&
                node_->Update({sessions.key("a")}, read).ok());
    EXPECT_GE(node_->TimeToLive("s:a").value(), ttl - absl::Hours(1));
  }
  // A renewal for a read that came before the last Set.
  ASSERT_TRUE(sessions.Set("a", {}, {.ttl = absl::Hours(720)}).ok());
  internal::RenewTtl(*node_, "s:a", absl::Now(), {.ttl = absl::Hours(9)});
  EXPECT_GT(node_->TimeToLive("s:a").value(), absl::Hours(719));
  ASSERT_TRUE(sessions.Set("a", {}).ok());
  EXPECT_LE(node_->TimeToLive("s:a").value(), absl::Hours(9));
}

TEST_F(Tables, WithoutATtlTheyKeepThatOfAValue) {
  const Table<Row> tokens(*node_, "s:", {.sliding = true});
  ASSERT_TRUE(tokens.Set("a", {}, {.ttl = absl::Hours(1)}).ok());
  EXPECT_TRUE(tokens.Get("a").ok() && tokens.Modify("a", AddOne).ok());
  EXPECT_LE(node_->TimeToLive("s:a").value(), absl::Hours(1));
}

TEST_F(Tables, RefuseWhatTheyCouldNotReadBack) {
  const Table<google::protobuf::StringValue> names(*node_, "n:");
  const Receipt receipt = names.Set("a", {}).value();
  const auto latin1 = [](auto& name) { name.set_value("Ren\xe9"); };
  EXPECT_TRUE(absl::IsInvalidArgument(names.Modify("a", latin1).status()));
  EXPECT_TRUE(names.Get("a", Freshness::AtLeast(receipt)).ok());
}

TEST_F(Tables, ForEachNamesACollectionAndContinues) {
  ASSERT_TRUE(node_->Hash("t:a", {.database = 1}).Set("f", "v").ok());
  ASSERT_TRUE(table_.Set("b", {}).ok());
  std::string keys;
  EXPECT_EQ(table_.ForEach([&](std::string_view key, const Row&) { keys += key; }),
            absl::DataLossError("t:a is a collection"));
  EXPECT_EQ(keys, "b");
}

TEST_F(Tables, WorkInATransaction) {
  const auto body = [&](Transaction& t) {
    const Table<Row> table = table_.In(t);
    EXPECT_TRUE(table.Modify("a", AddOne, Row()).ok());
    EXPECT_TRUE(table.Set("b", table.Get("a").value()).ok());
    return table.Delete("a").status();
  };
  ASSERT_TRUE(node_->Update({table_.key("a"), table_.key("b")}, body).ok());
  EXPECT_TRUE(absl::IsNotFound(table_.Get("a").status()));
  EXPECT_EQ(table_.Get("b").value().seconds(), 1);
}

TEST(TablesInAGroup, SlidingGetRenewsOnlyAfterATenthOfTheTtl) {
  testing::Group group(1);
  Node& node = group[0];
  const Table<int> table(node, "t:", {.ttl = absl::Hours(100), .sliding = true});
  for (const char* key : {"a", "b"}) ASSERT_TRUE(table.Set(key, 1).ok());
  const auto read_both = [&] {
    EXPECT_TRUE(table.Get("a").ok());
    const auto body = [&](Transaction& t) { return table.In(t).Get("b").status(); };
    EXPECT_TRUE(node.Update({table.key("b")}, body).ok());
  };
  group.MoveClock(0, absl::Hours(9));
  read_both();
  for (const char* name : {"t:a", "t:b"})
    EXPECT_LE(node.TimeToLive(name).value(), absl::Hours(91)) << name;
  group.MoveClock(0, absl::Hours(2));
  read_both();
  for (const char* name : {"t:a", "t:b"})
    EXPECT_GT(node.TimeToLive(name).value(), absl::Hours(99)) << name;
}

TEST(TablesInAGroup, SlidingGetDoesNotWaitForAMaster) {
  testing::Group group(3, {.configure = NoFailover});
  const int replica = group.replicas()[0];
  const Table<google::protobuf::Duration> table(
      group[replica], "t:", {.ttl = absl::Hours(1), .sliding = true, .timeout = kForever});
  for (int i = 0; i < 200; ++i) {
    ASSERT_TRUE(group[replica].Set("t:" + std::to_string(i), "", {.ttl = absl::Minutes(30)}).ok());
  }
  group.Isolate(replica);
  for (int i = 0; i < 2000; ++i) ASSERT_TRUE(table.Get(std::to_string(i % 200)).ok());
  const ForwardingStatus renewals = group[replica].status().forwarding;
  EXPECT_LE(renewals.waiting + renewals.in_flight, 200u) << "one for each key";
}

}  // namespace
}  // namespace vigil
