// Awaits every asynchronous call. Those whose options can own memory are awaited with default and
// with inline options, because g++ 12 destroys such temporaries twice (Owned in items.h).
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "tests/vigil/recipes/begun.h"
#include "vigil/internal/hooks.h"
#include "vigil/vigil.h"

namespace vigil {
namespace {

using namespace std::chrono_literals;

// Not an expression in EXPECT_TRUE, which a compiler may treat differently.
#define EXPECT_AWAITS(...)                                         \
  {                                                                \
    const auto awaited = co_await __VA_ARGS__;                     \
    EXPECT_EQ(awaited.status(), absl::OkStatus()) << #__VA_ARGS__; \
  }

// Too long to be stored within a std::string.
constexpr char kLongText[] = "a text that is on the heap";
const std::vector<std::string> kAB = {"a", "b"};
const std::vector<std::string> kOther = {"other"};
const std::vector<std::pair<std::string, std::string>> kPairs = {{"a", "1"}, {"b", "2"}};

Begun AwaitStrings(Node& node) {
  Async& async = node.async();
  const auto body = [](Transaction&) { return absl::OkStatus(); };
  const Subscription registered =
      Hooks(node).RegisterProcedure("p", [](auto&, auto, auto) { return ""; }).value();
  EXPECT_AWAITS(async.Set("n", "1"));
  EXPECT_AWAITS(async.Set("n", "1", {.ttl = 1h, .ack = Ack::kQuorum}));
  EXPECT_AWAITS(async.SetMany(kPairs, {.ttl = 1h}));
  EXPECT_AWAITS(async.Get("n", {.database = 0}));
  EXPECT_AWAITS(async.Increment("n"));
  EXPECT_AWAITS(async.IncrementFloat("n", 0.5, {.timeout = 1min}));
  EXPECT_AWAITS(async.Append("n", "0"));
  EXPECT_AWAITS(async.SetRange("n", 0, "9"));
  EXPECT_AWAITS(async.Rename("n", "m", {.only_if_absent = true}));
  EXPECT_AWAITS(async.Expire("m", 1h, {.when = ExpireIf::kHasExpiry}));
  EXPECT_AWAITS(async.ExpireAt("m", absl::InfiniteFuture()));
  EXPECT_AWAITS(async.Persist("m"));
  EXPECT_AWAITS(async.Key("m").CopyTo("copy", {.replace = true}));
  EXPECT_AWAITS(async.Key("copy").MoveTo("copy", {.database = 1}));
  EXPECT_AWAITS(async.Key("m").GetAndExpire(1h));
  EXPECT_AWAITS(async.Key("m").GetAndExpireAt(absl::InfiniteFuture()));
  EXPECT_AWAITS(async.Key("m").GetAndDelete());
  EXPECT_AWAITS(async.Delete("m"));
  EXPECT_AWAITS(async.DeleteMany(kAB));
  EXPECT_AWAITS(async.Publish("channel", kLongText));
  EXPECT_AWAITS(async.Write(Batch().Set("k", kLongText), {.ack = Ack::kQuorum}));
  EXPECT_AWAITS(async.Call("p", kAB, kLongText, {.all_keys = true}));
  EXPECT_AWAITS(async.Update(kAB, body, {.all_keys = true}));
  EXPECT_AWAITS(async.Read(Freshness::Linearizable(), [] {}));
  EXPECT_AWAITS(async.Wait(node.Set("k", "").value().receipt, Ack::kQuorum));
  EXPECT_AWAITS(async.SwapDatabases(0, 1));
  EXPECT_AWAITS(async.FlushDatabase({.database = 1}));
  EXPECT_AWAITS(async.FlushAll());
}

Begun AwaitCaches(Node& node) {
  using Strings = Cache<std::string>;
  const auto cache = Strings(node, kLongText).async();
  const auto load = [](Done<std::string> loaded) { loaded("v"); };
  const auto load_many = [](const std::vector<std::string>& keys, Done<Strings::Loaded> loaded) {
    loaded(Strings::Loaded{{keys[0], "v"}});
  };
  EXPECT_AWAITS(cache.Get(kLongText, load));
  EXPECT_AWAITS(cache.GetMany(kAB, load_many));
  EXPECT_AWAITS(cache.Set("k", kLongText));
  EXPECT_AWAITS(cache.Set("k", kLongText, {.ttl = 1h}));
  EXPECT_AWAITS(cache.Set("k", kLongText, {.tags = kAB}));
  EXPECT_AWAITS(Strings(node, "c", {.ttl = 1h}).async().Get("k", load));
  EXPECT_AWAITS(cache.GetIfPresent("k"));
  EXPECT_AWAITS(cache.Invalidate("k"));
  EXPECT_AWAITS(cache.InvalidateTag(kLongText));
  EXPECT_AWAITS(cache.Clear());
  const absl::StatusOr<ChangeGuard> guard = co_await cache.GuardChange("k");
  EXPECT_AWAITS(guard.value().FinishAsync());
}

Begun AwaitHashesAndSets(Async& async) {
  const auto hash = async.Hash("hash");
  EXPECT_AWAITS(async.Hash(kLongText, {.database = 1}).Set("a", "1"));
  EXPECT_AWAITS(hash.SetMany(kPairs, {.ttl = 1h}));
  EXPECT_AWAITS(hash.Increment("a"));
  EXPECT_AWAITS(hash.IncrementFloat("a", 1));
  EXPECT_AWAITS(hash.Get("a"));
  EXPECT_AWAITS(hash.GetMany(kAB));
  EXPECT_AWAITS(hash.ValueSize("a"));
  EXPECT_AWAITS(hash.Contains("a"));
  EXPECT_AWAITS(hash.Size());
  EXPECT_AWAITS(hash.GetAll());
  EXPECT_AWAITS(hash.Fields());
  EXPECT_AWAITS(hash.Values());
  EXPECT_AWAITS(hash.Scan({.pattern = kLongText}));
  EXPECT_AWAITS(hash.ScanFields());
  EXPECT_AWAITS(hash.Sample({.count = 2}));
  EXPECT_AWAITS(hash.SampleFields());
  EXPECT_AWAITS(hash.Expire(kAB, 1h, {.when = ExpireIf::kLess}));
  EXPECT_AWAITS(hash.ExpireAt(kAB, absl::InfiniteFuture()));
  EXPECT_AWAITS(hash.Persist(kAB));
  EXPECT_AWAITS(hash.TimeToLive(kAB));
  EXPECT_AWAITS(hash.ExpiresAt(kAB));
  EXPECT_AWAITS(hash.Remove("a"));
  EXPECT_AWAITS(hash.PopMany(kAB));
  EXPECT_AWAITS(hash.RemoveMany(kAB));

  const auto set = async.UnorderedSet("set");
  EXPECT_AWAITS(set.Add("c", {.ack = Ack::kQuorum}));
  EXPECT_AWAITS(set.AddMany(kAB));
  EXPECT_AWAITS(set.MoveTo("other", "a"));
  EXPECT_AWAITS(set.Contains("a"));
  EXPECT_AWAITS(set.ContainsMany(kAB));
  EXPECT_AWAITS(set.Size());
  EXPECT_AWAITS(set.Members());
  EXPECT_AWAITS(set.Scan());
  EXPECT_AWAITS(set.Sample());
  EXPECT_AWAITS(set.Intersection(kOther));
  EXPECT_AWAITS(set.Union(kOther));
  EXPECT_AWAITS(set.Difference(kOther));
  EXPECT_AWAITS(set.IntersectionSize(kOther));
  EXPECT_AWAITS(set.Pop());
  EXPECT_AWAITS(set.PopMany(1));
  EXPECT_AWAITS(set.StoreIntersection(kOther));
  EXPECT_AWAITS(set.StoreUnion(kOther));
  EXPECT_AWAITS(set.StoreDifference(kOther));
  EXPECT_AWAITS(set.Remove("a"));
  EXPECT_AWAITS(set.RemoveMany(kAB));
}

Begun AwaitLists(Async& async) {
  const auto list = async.List("list");
  const std::vector<std::string> patterns = {kLongText};
  EXPECT_AWAITS(list.PushMany(ListEnd::kBack, kAB));
  EXPECT_AWAITS(list.PushFront("c", {.only_if_exists = true}));
  EXPECT_AWAITS(list.PushBack("d"));
  EXPECT_AWAITS(list.InsertBefore("a", "e"));
  EXPECT_AWAITS(list.InsertAfter("a", "f"));
  EXPECT_AWAITS(list.Set(0, "g"));
  EXPECT_AWAITS(list.Size());
  EXPECT_AWAITS(list.Get(0));
  EXPECT_AWAITS(list.Range());
  EXPECT_AWAITS(list.Find("a", {.count = 1}));
  EXPECT_AWAITS(async.Key("none").Sort());
  EXPECT_AWAITS(async.Key("list").Sort({.by = kLongText, .get = patterns}));
  EXPECT_AWAITS(async.Key("none").SortInto("sorted"));
  EXPECT_AWAITS(async.Key("list").SortInto("sorted", {.by = "x"}));
  EXPECT_AWAITS(list.PopFront({.wait = 1h}));
  EXPECT_AWAITS(list.PopBack());
  EXPECT_AWAITS(list.MoveTo("other", ListEnd::kBack, ListEnd::kBack));
  EXPECT_AWAITS(list.MoveFrontTo("other"));
  EXPECT_AWAITS(list.PopMany(ListEnd::kBack, 1));
  EXPECT_AWAITS(list.PopAny(kOther, ListEnd::kBack, 1));
  EXPECT_AWAITS(list.Remove("a", {.count = 1}));
  EXPECT_AWAITS(list.Trim(0, 0));
}

Begun AwaitSortedSets(Async& async) {
  const auto set = async.SortedSet("sorted");
  const std::vector<std::pair<std::string, double>> scores = {{"a", 1}, {"b", 2}};
  const std::vector<double> one = {2}, two = {2, 3};
  EXPECT_AWAITS(set.AddMany(scores));
  EXPECT_AWAITS(set.Add("c", 3, {.only_if = ScoreIf::kGreater}));
  EXPECT_AWAITS(set.Increment("a"));
  EXPECT_AWAITS(set.Size());
  EXPECT_AWAITS(set.Score("a"));
  EXPECT_AWAITS(set.Scores(kAB));
  EXPECT_AWAITS(set.Rank("a"));
  EXPECT_AWAITS(set.Sample());
  EXPECT_AWAITS(set.Scan());
  EXPECT_AWAITS(set.Range({.scores = {.min = 1}}));
  EXPECT_AWAITS(set.Range({.members = {.min = kLongText, .max = "z"}}));
  EXPECT_AWAITS(set.Count({}));
  EXPECT_AWAITS(set.Union(kOther));
  EXPECT_AWAITS(set.Union(kOther, {.weights = two}));
  EXPECT_AWAITS(set.Intersection(kOther, {.weights = two}));
  EXPECT_AWAITS(set.Difference(kOther));
  EXPECT_AWAITS(set.IntersectionSize(kOther));
  EXPECT_AWAITS(set.PopMin());
  EXPECT_AWAITS(set.PopMax());
  EXPECT_AWAITS(set.PopMany(ScoreEnd::kMin, 1));
  EXPECT_AWAITS(set.PopAny(kOther, ScoreEnd::kMin, 1));
  EXPECT_AWAITS(set.StoreUnion(kOther, {.weights = one}));
  EXPECT_AWAITS(set.StoreIntersection(kOther));
  EXPECT_AWAITS(set.StoreDifference(kOther));
  EXPECT_AWAITS(set.StoreRange("other", {}));
  EXPECT_AWAITS(set.Remove("a"));
  EXPECT_AWAITS(set.RemoveMany(kAB));
  EXPECT_AWAITS(set.RemoveRange({}));

  const auto geo = async.Geo("geo");
  const std::vector<std::pair<std::string, GeoPoint>> places = {{"b", {1, 2}}};
  EXPECT_AWAITS(geo.Add("a", {.longitude = 1, .latitude = 1}));
  EXPECT_AWAITS(geo.AddMany(places));
  EXPECT_AWAITS(geo.Positions(kAB));
  EXPECT_AWAITS(geo.Geohashes(kAB));
  EXPECT_AWAITS(geo.Distance("a", "b"));
  EXPECT_AWAITS(geo.Search({.member = "a", .radius = 1}));
  EXPECT_AWAITS(geo.StoreSearch("geo", {.member = "a", .radius = 1}));
}

Begun AwaitBitmaps(Async& async) {
  const auto bitmap = async.Bitmap("bitmap");
  const std::vector<BitField> fields(1);
  EXPECT_AWAITS(bitmap.Set(1, true));
  EXPECT_AWAITS(bitmap.Get(1));
  EXPECT_AWAITS(bitmap.Count({.last = 1}));
  EXPECT_AWAITS(bitmap.Find(true));
  EXPECT_AWAITS(bitmap.GetFields(fields));
  EXPECT_AWAITS(bitmap.UpdateFields(fields));
  EXPECT_AWAITS(bitmap.StoreAnd(kAB));
  EXPECT_AWAITS(bitmap.StoreOr(kAB));
  EXPECT_AWAITS(bitmap.StoreXor(kAB));
  EXPECT_AWAITS(bitmap.StoreNot("a"));
  const auto counter = async.HyperLogLog("counter");
  EXPECT_AWAITS(counter.Add("a"));
  EXPECT_AWAITS(counter.AddMany(kAB));
  EXPECT_AWAITS(counter.Count());
  EXPECT_AWAITS(counter.Merge(kOther));
}

Begun AwaitStreams(Async& async) {
  const auto stream = async.Stream("stream");
  const auto group = stream.Group(kLongText);
  const std::vector<StreamId> ids = {{1, 0}};
  const std::vector<std::pair<std::string, StreamId>> others = {{"other", {}}};
  EXPECT_AWAITS(stream.Add(kPairs, {.id = ids[0]}));
  EXPECT_AWAITS(stream.Range({.count = 1}));
  EXPECT_AWAITS(stream.Read({}, {.wait = 1h}));
  EXPECT_AWAITS(stream.ReadWith({}, others));
  EXPECT_AWAITS(stream.Size());
  EXPECT_AWAITS(stream.Info());
  EXPECT_AWAITS(stream.Groups());
  EXPECT_AWAITS(stream.Group(kLongText).Create());
  EXPECT_AWAITS(group.Seek({}));
  EXPECT_AWAITS(group.AddConsumer("ann"));
  EXPECT_AWAITS(group.Read("ann", {.count = 1}));
  EXPECT_AWAITS(group.ReadWith("ann", {}));
  EXPECT_AWAITS(group.ReadPending("ann"));
  EXPECT_AWAITS(group.Claim("bob", 0s, ids, {.force = true}));
  EXPECT_AWAITS(group.ClaimIdle("bob", 0s));
  EXPECT_AWAITS(group.Exists());
  EXPECT_AWAITS(group.Info());
  EXPECT_AWAITS(group.Consumers());
  EXPECT_AWAITS(group.Pending({.consumer = kLongText}));
  EXPECT_AWAITS(group.Acknowledge(ids));
  EXPECT_AWAITS(group.RemoveConsumer("ann"));
  EXPECT_AWAITS(group.Destroy());
  EXPECT_AWAITS(stream.Remove(ids));
  EXPECT_AWAITS(stream.Trim({.max_size = 0}));
  EXPECT_AWAITS(stream.SetLastId({2, 0}));
}

Begun AwaitRecipes(Node& node) {
  const Queue queue(node, "queue");
  EXPECT_AWAITS(queue.async().Push("x"));
  EXPECT_AWAITS(queue.async().Push("x", {.id = "short"}));
  EXPECT_AWAITS(Queue(node, "queue", {.lease = 1h}).async().Push("x", {.id = kLongText}));
  EXPECT_AWAITS(queue.async().Push("x", {.id = kLongText + std::to_string(1)}));
  EXPECT_AWAITS(queue.async().PushMany(kAB));
  EXPECT_AWAITS(queue.async().PushMany(kAB, {.priority = -1}));
  EXPECT_EQ(queue.Cancel(kLongText), absl::OkStatus()) << "the id has arrived";
  EXPECT_AWAITS(queue.async().Pop());
  EXPECT_AWAITS(queue.async().Extend(queue.Pop().value()));
  EXPECT_AWAITS(queue.async().Release(queue.Pop().value()));
  EXPECT_AWAITS(queue.async().Retry(queue.Pop().value()));
  EXPECT_AWAITS(queue.async().Retry(queue.Pop().value(), {.delay = 1s, .error = kLongText}));
  EXPECT_AWAITS(queue.async().Done(queue.Pop().value()));
  EXPECT_AWAITS(Lock(node, "a").async().Acquire(1s));
  EXPECT_AWAITS(Lock(node, "b", {.ttl = 2h}).async().TryAcquire());
  auto guard = co_await Lock(node, "c", {.ttl = 2h, .holder = kLongText}).async().Acquire(1s);
  EXPECT_EQ(Lock(node, "c").status().value().holder, kLongText);
  EXPECT_AWAITS(AsyncLock::Release(std::move(guard.value())));
  EXPECT_AWAITS(RateLimiter(node, "rate", {.limit = 2}).async().Take("ann"));
}

TEST(Coroutines, AwaitEveryCallWithDefaultAndWithInlineOptions) {
  const auto node = Node::Open({}).value();
  AwaitStrings(*node).ended.get();
  for (const auto await :
       {AwaitHashesAndSets, AwaitLists, AwaitSortedSets, AwaitBitmaps, AwaitStreams}) {
    await(node->async()).ended.get();
    ASSERT_TRUE(node->FlushAll().ok());
  }
  AwaitRecipes(*node).ended.get();
  AwaitCaches(*node).ended.get();
}

#undef EXPECT_AWAITS

}  // namespace
}  // namespace vigil
