// Goes through every call that writes, blocking and asynchronous, with every default_ack. The last
// test covers default_timeout.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "engine/command/command.h"
#include "tests/vigil/promised.h"
#include "tests/vigil/recipes/waits.h"
#include "vigil/vigil.h"

namespace vigil::default_ack_test {
namespace {

using namespace std::chrono_literals;

template <typename T>
absl::StatusOr<T> ResultOf(absl::StatusOr<T> result) {
  return result;
}
template <typename T>
absl::StatusOr<T> ResultOf(Deferred<T> call) {
  Promised<T> result;
  const AsyncOperation begun = std::move(call).Then(result.done());
  if (!begun.accepted()) return begun.status();
  return result.Get();
}

// Returns the level and the replicas that a write has reached, or its error, as text.
std::string Reached(Ack ack) {
  return std::to_string(static_cast<int>(ack.level())) + " with " + std::to_string(ack.replicas());
}
template <typename T>
std::string Reached(const absl::StatusOr<T>& result) {
  if (!result.ok()) return result.status().ToString();
  if constexpr (std::is_same_v<T, Receipt>) {
    return Reached(result->reached);
  } else {
    return Reached(result->receipt.reached);
  }
}

#define EXPECT_WAITS(...) EXPECT_EQ(Reached(ResultOf(__VA_ARGS__)), Reached(ack)) << #__VA_ARGS__

const std::vector<std::string> kAB = {"a", "b"};
const std::vector<std::string> kOther = {"other"};
const std::vector<std::pair<std::string, std::string>> kPairs = {{"a", "1"}, {"b", "2"}};

// `api` is a Store or its Async.
void WriteStrings(auto& api, Ack ack) {
  const auto body = [](Transaction& t) { return t.Set("a", "v").status(); };
  EXPECT_WAITS(api.Set("n", "1"));
  EXPECT_WAITS(api.SetMany(kPairs));
  EXPECT_WAITS(api.Increment("n"));
  EXPECT_WAITS(api.IncrementFloat("n", 0.5));
  EXPECT_WAITS(api.Append("n", "0"));
  EXPECT_WAITS(api.SetRange("n", 0, "9"));
  EXPECT_WAITS(api.Rename("n", "m"));
  EXPECT_WAITS(api.Expire("m", 1h));
  EXPECT_WAITS(api.ExpireAt("m", absl::InfiniteFuture()));
  EXPECT_WAITS(api.Persist("m"));
  EXPECT_WAITS(api.Key("m").CopyTo("copy"));
  EXPECT_WAITS(api.Key("copy").MoveTo("copy", {.database = 1}));
  EXPECT_WAITS(api.Key("m").GetAndExpire(1h));
  EXPECT_WAITS(api.Key("m").GetAndExpireAt(absl::InfiniteFuture()));
  EXPECT_WAITS(api.Key("m").GetAndDelete());
  EXPECT_WAITS(api.Key("none").SortInto("sorted"));
  EXPECT_WAITS(api.Delete("m"));
  EXPECT_WAITS(api.Publish("channel", "message"));
  EXPECT_WAITS(api.Write(Batch().Set("k", "v")));
  EXPECT_WAITS(api.Call("set", kAB, ""));
  EXPECT_WAITS(api.Update(kAB, body));
  EXPECT_WAITS(api.Wait(LogPosition(), Ack::kDefault));
  EXPECT_WAITS(api.DeleteMany(kAB));
  EXPECT_WAITS(api.SwapDatabases(0, 1));
  EXPECT_WAITS(api.FlushDatabase());

  const auto bitmap = api.Bitmap("bitmap");
  const std::vector<BitField> fields(1);
  EXPECT_WAITS(bitmap.Set(1, true));
  EXPECT_WAITS(bitmap.UpdateFields(fields));
  EXPECT_WAITS(bitmap.StoreAnd(kAB));
  EXPECT_WAITS(bitmap.StoreOr(kAB));
  EXPECT_WAITS(bitmap.StoreXor(kAB));
  EXPECT_WAITS(bitmap.StoreNot("a"));
  const auto counter = api.HyperLogLog("counter");
  EXPECT_WAITS(counter.Add("a"));
  EXPECT_WAITS(counter.AddMany(kAB));
  EXPECT_WAITS(counter.Merge(kOther));
  EXPECT_WAITS(api.FlushAll());
}

void WriteHashesSetsAndLists(auto& api, Ack ack) {
  const auto hash = api.Hash("hash");
  EXPECT_WAITS(hash.Set("a", "1"));
  EXPECT_WAITS(hash.SetMany(kPairs));
  EXPECT_WAITS(hash.Increment("a"));
  EXPECT_WAITS(hash.IncrementFloat("a", 1));
  EXPECT_WAITS(hash.Expire(kAB, 1h));
  EXPECT_WAITS(hash.ExpireAt(kAB, absl::InfiniteFuture()));
  EXPECT_WAITS(hash.Persist(kAB));
  EXPECT_WAITS(hash.Remove("a"));
  EXPECT_WAITS(hash.PopMany(kAB));
  EXPECT_WAITS(hash.RemoveMany(kAB));

  const auto set = api.UnorderedSet("set");
  EXPECT_WAITS(set.Add("c"));
  EXPECT_WAITS(set.AddMany(kAB));
  EXPECT_WAITS(set.MoveTo("other", "a"));
  EXPECT_WAITS(set.Pop());
  EXPECT_WAITS(set.PopMany(1));
  EXPECT_WAITS(set.StoreIntersection(kOther));
  EXPECT_WAITS(set.StoreUnion(kOther));
  EXPECT_WAITS(set.StoreDifference(kOther));
  EXPECT_WAITS(set.Remove("a"));
  EXPECT_WAITS(set.RemoveMany(kAB));
  EXPECT_WAITS(api.FlushAll());

  const auto list = api.List("list");
  EXPECT_WAITS(list.PushMany(ListEnd::kBack, kAB));
  EXPECT_WAITS(list.PushFront("c"));
  EXPECT_WAITS(list.PushBack("d"));
  EXPECT_WAITS(list.InsertBefore("a", "e"));
  EXPECT_WAITS(list.InsertAfter("a", "f"));
  EXPECT_WAITS(list.Set(0, "g"));
  EXPECT_WAITS(list.PopFront({.wait = 1h}));
  EXPECT_WAITS(list.PopBack());
  EXPECT_WAITS(list.MoveTo("other", ListEnd::kBack, ListEnd::kBack));
  EXPECT_WAITS(list.MoveFrontTo("other"));
  EXPECT_WAITS(list.PopMany(ListEnd::kBack, 1));
  EXPECT_WAITS(list.PopAny(kOther, ListEnd::kBack, 1));
  EXPECT_WAITS(list.Remove("a"));
  EXPECT_WAITS(list.Trim(0, 0));
  EXPECT_WAITS(api.FlushAll());
}

void WriteSortedSetsAndStreams(auto& api, Ack ack) {
  const auto set = api.SortedSet("sorted");
  const std::vector<std::pair<std::string, double>> scores = {{"a", 1}, {"b", 2}, {"d", 4}};
  EXPECT_WAITS(set.AddMany(scores));
  EXPECT_WAITS(set.Add("c", 3));
  EXPECT_WAITS(set.Increment("a"));
  EXPECT_WAITS(set.PopMin());
  EXPECT_WAITS(set.PopMax());
  EXPECT_WAITS(set.PopMany(ScoreEnd::kMin, 1));
  EXPECT_WAITS(set.PopAny(kOther, ScoreEnd::kMin, 1));
  EXPECT_WAITS(set.StoreUnion(kOther));
  EXPECT_WAITS(set.StoreIntersection(kOther));
  EXPECT_WAITS(set.StoreDifference(kOther));
  EXPECT_WAITS(set.StoreRange("other", {}));
  EXPECT_WAITS(set.Remove("a"));
  EXPECT_WAITS(set.RemoveMany(kAB));
  EXPECT_WAITS(set.RemoveRange({}));

  const auto geo = api.Geo("geo");
  const std::vector<std::pair<std::string, GeoPoint>> places = {{"b", {1, 2}}};
  EXPECT_WAITS(geo.Add("a", {.longitude = 1, .latitude = 1}));
  EXPECT_WAITS(geo.AddMany(places));
  EXPECT_WAITS(geo.StoreSearch("geo", {.member = "a", .radius = 1}));

  const auto stream = api.Stream("stream");
  const auto group = stream.Group("group");
  const std::vector<StreamId> ids = {{1, 0}};
  EXPECT_WAITS(stream.Add(kPairs, {.id = ids[0]}));
  EXPECT_WAITS(group.Create());
  EXPECT_WAITS(group.Seek({}));
  EXPECT_WAITS(group.AddConsumer("ann"));
  EXPECT_WAITS(group.Read("ann"));
  EXPECT_WAITS(group.ReadWith("ann", {}));
  EXPECT_WAITS(group.ReadPending("ann"));
  EXPECT_WAITS(group.Claim("bob", 0s, ids));
  EXPECT_WAITS(group.ClaimIdle("bob", 0s));
  EXPECT_WAITS(group.Acknowledge(ids));
  EXPECT_WAITS(group.RemoveConsumer("ann"));
  EXPECT_WAITS(group.Destroy());
  EXPECT_WAITS(stream.Remove(ids));
  EXPECT_WAITS(stream.Trim({.max_size = 0}));
  EXPECT_WAITS(stream.SetLastId({2, 0}));
  EXPECT_WAITS(api.FlushAll());
}

void WritePlainly(Store& store, Ack ack) {
  const auto all = [ack](auto& api) {
    WriteStrings(api, ack);
    WriteHashesSetsAndLists(api, ack);
    WriteSortedSetsAndStreams(api, ack);
  };
  all(store);
  all(store.async());
  EXPECT_WAITS(store.DeletePrefix("a"));
}

// These are the calls of recipes that return a receipt.
void WriteByRecipes(Store& store, Ack ack) {
  const Queue mails(store, "mails");
  const auto order = [&](Transaction& t) {
    if (auto set = t.Set("order", "paid"); !set.ok()) return set.status();
    return mails.In(t).Push("order").status();
  };
  EXPECT_WAITS(store.Update({"order", mails.key()}, order));
  EXPECT_WAITS(store.async().Update({"order", mails.key()}, order));
  EXPECT_WAITS(store.Call("push", {mails.key()}, ""));
  EXPECT_WAITS(mails.async().Push("x"));
  EXPECT_WAITS(mails.async().PushMany(kAB));
  EXPECT_WAITS(mails.async().Extend(mails.Pop().value()));
  EXPECT_WAITS(mails.async().Release(mails.Pop().value()));
  EXPECT_WAITS(mails.async().Retry(mails.Pop().value()));
  EXPECT_WAITS(mails.async().Done(mails.Pop().value()));
  LockGuard guard = Lock(store, "x", {.ttl = 1h}).TryAcquire().value();
  EXPECT_WAITS(store.Write(guard.Fenced().Set("k", "v")));
  EXPECT_WAITS(store.async().Write(guard.Fenced().Set("k", "v")));
  EXPECT_WAITS(AsyncLock::Release(std::move(guard)));
}

void AddProcedures(Options& options) {
  NoFailover(options);
  options.procedures["set"] = [](Transaction& t, auto keys, auto) -> absl::StatusOr<std::string> {
    if (auto set = t.Set(keys[0].name, "v"); !set.ok()) return set.status();
    return "";
  };
  options.procedures["push"] = [](Transaction& t, auto, auto) -> absl::StatusOr<std::string> {
    if (absl::Status s = Queue(t, "mails").Push("x").status(); !s.ok()) return s;
    return "";
  };
}

Ack QuorumAndReplicas(int count) { return internal::AckOf(Ack::kQuorum, count); }

TEST(DefaultAck, EveryWriteOnAClientWaitsForItsDefaultAck) {
  const std::pair<Ack, Ack> kDefaultAndOfRecipes[] = {{Ack::kMemory, Ack::kQuorum},
                                                      {Ack::kDisk, Ack::kQuorumDurable},
                                                      {Ack::Replicas(1), QuorumAndReplicas(1)},
                                                      {Ack::Replicas(2), QuorumAndReplicas(2)},
                                                      {Ack::kQuorum, Ack::kQuorum},
                                                      {Ack::kQuorumDurable, Ack::kQuorumDurable},
                                                      {Ack::kInSync, Ack::kInSync}};
  testing::Group group(3, {.directories = true, .configure = AddProcedures});
  for (const auto& [given, of_recipes] : kDefaultAndOfRecipes) {
    SCOPED_TRACE(Reached(given));
    Client& client = group.Connect({.default_ack = given});
    WritePlainly(client, given);
    WriteByRecipes(client, of_recipes);
  }
}

TEST(DefaultAck, EveryWriteWaitsForAllThatTheGroupOffersIfNobodyNamesAnAck) {
  testing::Group group(3, {.directories = true, .configure = AddProcedures});
  for (Store* const store : EachWay(group)) {
    WritePlainly(*store, Ack::kInSyncDurable);
    const Ack ack = Ack::kQuorumDurable;  // Recipes decide on the master.
    EXPECT_WAITS(Queue(*store, "mails").async().Push("x"));
    EXPECT_WAITS(AsyncLock::Release(Lock(*store, "x").TryAcquire().value()));
  }
}

TEST(DefaultAck, EveryWriteOnAMasterOrReplicaWaitsForItsDefaultAck) {
  testing::Group group(3, {.configure = [](Options& options) {
                         AddProcedures(options);
                         options.default_ack = Ack::Replicas(1);
                       }});
  for (const int node : {group.master(), group.replicas()[0]}) {
    WritePlainly(group[node], Ack::Replicas(1));
    WriteByRecipes(group[node], QuorumAndReplicas(1));
  }
}

TEST(DefaultAck, AnExplicitAckOverridesTheDefaultAndTheMinimumOfARecipe) {
  testing::Group group(1);
  Client& client = group.Connect({.default_ack = Ack::kQuorumDurable});
  const Ack ack = Ack::kMemory;
  EXPECT_WAITS(client.Set("k", "v", {.ack = ack}));
  EXPECT_WAITS(Queue(client, "q", {.ack = ack}).async().Push("x"));
}

TEST(DefaultAck, TheReplicasOfADiskAckAreAwaitedToo) {
  testing::Group group(2, {.directories = true, .configure = NoFailover});
  const Ack ack = internal::AckOf(Ack::kDisk, 1);
  const auto body = [](Transaction& t) { return t.Set("k", "v", {.ack = Ack::kDisk}).status(); };
  for (Store* const store : EachWay(group))
    EXPECT_WAITS(store->Update({"k"}, body, {.ack = Ack::Replicas(1)}));
}

// These calls return no receipt. But a group without disks refuses them if they ask for a disk.
TEST(DefaultAck, NoRecipeSucceedsWithoutTheDiskThatItAsksFor) {
  testing::Group group(1);
  for (const Ack ack : {Ack::kDisk, Ack::kQuorumDurable}) {
    Client& client = group.Connect({.default_ack = ack});
    const Queue queue(client, "q");
    const Job job{.id = "id", .token = 1};
    const RateLimiter limiter(client, "r", {});
    const Lock lock(client, "x");
    for (const absl::Status& status :
         {queue.Push("x").status(), queue.PushMany(kAB), queue.Pop().status(), queue.Done(job),
          queue.Retry(job), queue.Release(job), queue.Extend(job), queue.Cancel("id"),
          queue.Clear(), queue.RedriveAll().status(), queue.ClearDeadLetters().status(),
          ResultOf(queue.async().Pop()).status(), limiter.Take("k").status(),
          ResultOf(limiter.async().Take("k")).status(), lock.TryAcquire().status(),
          ResultOf(lock.async().TryAcquire()).status()}) {
      EXPECT_THAT(status.ToString(),
                  ::testing::HasSubstr("ack is 'kQuorumDurable' on a node without data_dir"));
    }
  }
}

TEST(DefaultTimeout, EndsTheCallsThatNameNoTimeout) {
  testing::Group group(3, {.configure = [](Options& options) {
                         NoFailover(options);
                         options.default_timeout = 5ms;
                       }});
  Client& client = group.Connect({.default_timeout = 5ms});
  Node& master = group[group.master()];
  const Ack ack = Ack::Replicas(2);
  LogPosition future = master.Set("k", "v", {.ack = ack, .timeout = 1min}).value().receipt;
  future.index += 1000;
  group.Pause(group.replicas()[1]);
  const auto body = [](Transaction& t) { return t.Set("k", "v").status(); };
  for (Store* const store : std::vector<Store*>{&master, &group[group.replicas()[0]], &client}) {
    const auto begun = std::chrono::steady_clock::now();
    for (const absl::Status& status :
         {store->Set("k", "v", {.ack = ack}).status(),
          ResultOf(store->async().Hash("h").Increment("n", 1, {.ack = ack})).status(),
          store->Update({"k"}, body, {.ack = ack}).status(),
          ResultOf(store->async().Update({"k"}, body, {.ack = ack})).status(),
          store->Get("k", Freshness::AtLeast(future)).status(),
          Queue(*store, "q", {.ack = ack}).Push("x").status()}) {
      EXPECT_FALSE(status.ok());
    }
    // One call that ignored default_timeout would take five seconds.
    EXPECT_LT(std::chrono::steady_clock::now() - begun, 5s);
  }
  group.Resume(group.replicas()[1]);
}

#undef EXPECT_WAITS

}  // namespace
}  // namespace vigil::default_ack_test
