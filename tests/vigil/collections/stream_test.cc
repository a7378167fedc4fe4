#include "vigil/types/stream.h"

#include <string>
#include <vector>

#include "tests/vigil/collections/private_store.h"

namespace vigil {

namespace {

using Streams = PrivateStoreTest;

TEST_F(Streams, IdsOfEverySizeKeepTheirOrderAndText) {
  const auto stream = node_->Stream("s");
  StreamId last;
  for (int bit = 0; bit < 64; ++bit) {
    const StreamId round{uint64_t{1} << bit, 0};
    for (const StreamId id : {round.Previous(), round}) {
      ASSERT_TRUE(stream.Add({{"id", id.ToString()}}, {.id = id}).ok());
      const std::vector<StreamEntry> news = stream.Read(last).value();
      ASSERT_EQ(news.size(), 1u);
      EXPECT_EQ(StreamId::Parse(*news[0].Find("id")), news[0].id);
      last = id;
    }
  }
  for (const char* text : {"", "1", "1-", "1+2", "1-2x", "-1-2"})
    EXPECT_EQ(StreamId::Parse(text), std::nullopt) << text;
}

TEST_F(Streams, AutomaticIdsGrowEvenIfTheClockIsBehind) {
  const auto stream = node_->Stream("s");
  const uint64_t now = stream.Add({{"a", "1"}})->value.id.ms;
  ASSERT_TRUE(stream.SetLastId({2 * now, UINT64_MAX}).ok());
  EXPECT_EQ(stream.Add({{"a", "2"}})->value.id, StreamId{2 * now + 1});
  ASSERT_TRUE(stream.SetLastId(StreamId::Max()).ok());
  EXPECT_TRUE(absl::IsOutOfRange(stream.Add({{"a", "3"}}).status()));
}

TEST_F(Streams, AGroupReadsAsManyLongEntriesAsItAsksFor) {
  const auto stream = node_->Stream("s");
  ASSERT_TRUE(stream.Group("g").Create().ok());
  for (int i = 0; i < 30; ++i) ASSERT_TRUE(stream.Add({{"f", std::string(1 << 20, 'v')}}).ok());
  EXPECT_EQ(stream.Group("g").Read("c", {.count = 20})->value.size(), 20u);
}

TEST_F(Streams, AnEntryNeedsAField) {
  EXPECT_TRUE(absl::IsInvalidArgument(node_->Stream("s").Add({}).status()));
  EXPECT_FALSE(node_->Stream("s").Info()->exists);
}

TEST_F(Streams, ApproximateTrimmingRemovesAHundredSmallEntriesAtOnce) {
  const StreamAddOptions capped{.trim = {{.max_size = 50, .approximate = true}}};
  for (int i = 1; i <= 200; ++i) {
    ASSERT_EQ(node_->Stream("s").Add({{"a", "1"}}, capped)->value.trimmed, i == 150 ? 100u : 0u);
  }
}

TEST_F(Streams, AReadOfSeveralStreamsDeliversFromAllOrNone) {
  for (const char* key : {"a", "b"}) {
    ASSERT_TRUE(node_->Stream(key).Add({{"job", key}}).ok());
    ASSERT_TRUE(node_->Stream(key).Group("g").Create()->value);
  }
  const auto both = testing::ElementsAre(testing::Key("a"), testing::Key("b"));
  EXPECT_THAT(*node_->Stream("a").ReadWith({}, {{"b", {}}, {"c", {}}}), both);
  const auto group = node_->Stream("a").Group("g");
  EXPECT_TRUE(absl::IsNotFound(group.ReadWith("ann", {"c"}).status()));
  EXPECT_THAT(group.ReadWith("ann", {"b"})->value, both);
}

TEST_F(Streams, AConsumerThatFindsNothingWritesNothing) {
  const auto group = node_->Stream("s").Group("g");
  ASSERT_TRUE(group.Create().ok());
  const auto version = node_->Inspect("s")->version;
  EXPECT_TRUE(group.Read("ann")->value.empty());
  EXPECT_TRUE(group.ClaimIdle("ann", absl::Hours(1))->value.entries.empty());
  EXPECT_EQ(node_->Inspect("s")->version, version);
}

}  // namespace
}  // namespace vigil
