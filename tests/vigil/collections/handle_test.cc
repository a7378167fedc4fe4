// What holds for the handles of all types.
#include <future>
#include <string>
#include <vector>

#include "tests/vigil/collections/private_store.h"
#include "vigil/types/hash.h"
#include "vigil/types/key.h"
#include "vigil/types/list.h"
#include "vigil/types/set.h"
#include "vigil/types/sorted_set.h"
#include "vigil/types/stream.h"

namespace vigil {
namespace {

using Handles = PrivateStoreTest;

TEST_F(Handles, ALargeCollectionMovesWithItsKey) {
  for (int i = 0; i < 3000; ++i) {
    const std::string name = std::to_string(i);
    ASSERT_EQ(node_->Hash("a").SetMany({{name, std::string(i % 700, 'x')}})->value, 1u);
  }
  ASSERT_TRUE(node_->Rename("a", "b").ok());
  for (int i = 0; i < 3000; ++i)
    ASSERT_EQ(*node_->Hash("b").Get(std::to_string(i)), std::string(i % 700, 'x'));
  EXPECT_TRUE(absl::IsNotFound(node_->Hash("a").Get("1").status()));
  EXPECT_EQ(*node_->KeyCount(), 1u);
}

TEST_F(Handles, AStringOfTheSameTransactionIsCopiedOverALargeCollection) {
  for (int other_writes = 0; other_writes < 10; ++other_writes) {
    ASSERT_TRUE(node_->Delete("to").ok() && node_->Hash("to").Set("f", std::string(600, 'v')).ok());
    const auto body = [&](Transaction& t) {
      for (int i = 0; i <= other_writes; ++i) t.Set(std::to_string(i), "hello").IgnoreError();
      return t.Key("0").CopyTo("to", {.replace = true}).status();
    };
    ASSERT_TRUE(node_->Update({}, body, {.all_keys = true}).ok());
    EXPECT_EQ(node_->Get("to")->data, "hello");
  }
}

TEST_F(Handles, AStreamThatFillsTheMemoryAndManyRecordsCanBeDrained) {
  Options options;
  options.max_memory = 2 << 20;
  options.eviction = Eviction::kNoEviction;
  options.max_value_bytes = 100'000;
  const auto node = Node::Open(options).value();
  const auto workers = node->Stream("s").Group("g");
  ASSERT_TRUE(workers.Create().ok());
  size_t unread = 0;
  for (const size_t bytes : {10'000, 100}) {
    while (node->Stream("s").Add({{"f", std::string(bytes, 'v')}}).ok()) ++unread;
  }
  while (unread > 0) {
    const auto read = workers.Read("c");
    ASSERT_TRUE(read.ok() && !read->value.empty()) << read.status();
    unread -= read->value.size();
  }
}

TEST_F(Handles, AnElementHasAtMostMaxValueBytes) {
  const auto node = Node::Open({.max_value_bytes = 1000}).value();
  ASSERT_TRUE(node->List("l").PushBack("first").ok());
  for (const size_t bytes : {1000, 1001}) {
    const std::string element(bytes, 'e');
    for (const absl::Status& written :
         {node->List("l").PushBack(element).status(), node->List("l").Set(1, element).status(),
          node->List("l").InsertAfter("first", element).status(),
          node->Hash("h").Set("f", element).status(), node->Hash("h").Set(element, "v").status(),
          node->UnorderedSet("s").Add(element).status(),
          node->SortedSet("z").Add(element, 1).status(),
          node->SortedSet("z2").Increment(element, 1).status(),
          node->Stream("x").Add({{"f", element.substr(1)}, {"g", "v"}}).status(),
          node->Stream("x").Add({{element, "v"}}).status()}) {
      EXPECT_EQ(ReasonOf(written), bytes == 1000 ? Reason::kNone : Reason::kTooLarge);
      EXPECT_EQ(written.ok(), bytes == 1000) << written;
    }
  }
}

TEST_F(Handles, TheLagOfAGroupIsExactAfterATrimAndARemoval) {
  const auto stream = node_->Stream("s");
  ASSERT_TRUE(stream.Group("g").Create().ok());
  for (uint64_t ms = 1; ms <= 6; ++ms)
    ASSERT_TRUE(stream.Add({{"f", "v"}}, {.id = StreamId{ms}}).ok());
  ASSERT_TRUE(stream.Group("g").Read("c", {.count = 1}).ok());
  EXPECT_EQ(stream.Group("g").Info()->lag, 5u);
  ASSERT_TRUE(stream.Trim({.max_size = 3}).ok() && stream.Remove({StreamId{5}}).ok());
  EXPECT_EQ(stream.Group("g").Info()->lag, 2u);
  ASSERT_TRUE(stream.Group("g").Read("c").ok());
  EXPECT_EQ(stream.Group("g").Info()->lag, 0u);
}

TEST_F(Handles, AStoreWithoutSourcesIsRefused) {
  ASSERT_TRUE(node_->SortedSet("z").Add("a", 1).ok());
  EXPECT_TRUE(absl::IsInvalidArgument(node_->SortedSet("z").StoreUnion({}).status()));
  EXPECT_EQ(*node_->SortedSet("z").Size(), 1u);
}

TEST_F(Handles, ReportsLeaveMostOfARecordToTheData) {
  const auto body = [](Transaction& t) {
    absl::Status status;
    for (int i = 0; i < 10; ++i)
      status.Update(t.Hash("h").Set(std::to_string(i), std::string(1'000'000, 'v')).status());
    return status;
  };
  EXPECT_TRUE(node_->Update({"h"}, body).ok());
}

TEST_F(Handles, AKeyOfAnotherTypeIsRefused) {
  ASSERT_TRUE(node_->Set("string", "1").ok());
  ASSERT_TRUE(node_->Hash("hash").SetMany({{"a", "1"}}).ok());
  const auto get = [](Transaction& t) {
    t.Get("hash");
    return absl::OkStatus();
  };
  for (const absl::Status& status :
       {node_->Hash("string").Get("a").status(), node_->Get("hash").status(),
        node_->GetPinned("hash").status(), node_->Append("hash", "x").status(),
        node_->Set("hash", "x", {.return_previous = true}).status(),
        node_->Update({"hash"}, get).status()}) {
    EXPECT_EQ(ReasonOf(status), Reason::kWrongType);
  }
  EXPECT_EQ(node_->Inspect("hash")->type, ValueType::kHash);
  EXPECT_THAT(node_->Scan({.type = ValueType::kHash})->keys, testing::ElementsAre("hash"));
}

TEST_F(Handles, AChangeStreamReportsElementsAndNoPage) {
  std::vector<Change> seen;
  std::promise<void> ended;
  auto watch = node_->Watch({}, [&](const ChangeBatch& batch) {
    for (const Change& change : batch.changes) {
      if (change.key == "end") {
        ended.set_value();
      } else {
        seen.push_back(change);
      }
    }
  });
  const std::string large(3000, 'v');
  ASSERT_TRUE(node_->Hash("h").Set("f", large, {.ttl = absl::Hours(1)}).ok() &&
              node_->SortedSet("z").Add("m", 1.5).ok() &&
              node_->Stream("s").Add({{"a", "b"}}, {.id = StreamId{7, 1}}).ok() &&
              node_->Rename("h", "g").ok() && node_->Set("end", "").ok());
  ended.get_future().wait();
  watch->Cancel();

  using Kind = ElementChange::Kind;
  ASSERT_EQ(seen.size(), 9u);
  EXPECT_TRUE(seen[0].element.kind == Kind::kCreated && seen[0].element.type == ValueType::kHash);
  EXPECT_TRUE(seen[1].element.name == "f" && seen[1].value == large);
  EXPECT_TRUE(seen[2].element.kind == Kind::kFieldExpiry &&
              seen[2].element.expires_at < absl::InfiniteFuture());
  EXPECT_TRUE(seen[4].element.name == "m" && seen[4].element.score == 1.5);
  EXPECT_EQ(seen[6].element.name, "7-1");
  EXPECT_THAT(seen[6].element.fields, testing::ElementsAre(testing::Pair("a", "b")));
  EXPECT_TRUE(seen[7].key == "g" && seen[7].element.kind == Kind::kReplaced &&
              seen[7].element.name == "h");
  EXPECT_TRUE(seen[8].key == "h" && seen[8].kind == ChangeKind::kDeleted);
}

TEST_F(Handles, AnAsynchronousCallBeginsWithThen) {
  const auto set = node_->async().Hash("a", {.database = 2}).SetMany({{"field", "1"}});
  EXPECT_EQ(*node_->KeyCount({2}), 0u);
  ASSERT_TRUE(set.Then(nullptr).accepted());
  const auto read = std::make_shared<std::promise<std::string>>();
  ASSERT_TRUE(node_->async()
                  .Hash("a", {.database = 2})
                  .Get("field")
                  .Then([read](auto value) { read->set_value(*value); })
                  .accepted());
  EXPECT_EQ(read->get_future().get(), "1");
}

}  // namespace
}  // namespace vigil
