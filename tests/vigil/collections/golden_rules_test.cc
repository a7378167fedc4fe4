// Calls each rule, and compares the command, its result and the value that it stores with
// testdata/rules.txt and values.txt. These bytes are sent and stored, so if a test fails, nodes of
// two versions would misread each other: change the code, not the files. For a new rule, add a call
// after all others, and add the lines that the tests print.
#include <gtest/gtest.h>

#include <fstream>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "engine/types/signature.h"
#include "tests/engine/cache/cache_writes.h"
#include "tests/support/fakes/manual_clock.h"
#include "tests/support/workbench.h"
#include "vigil/internal/access.h"
#include "vigil/internal/hooks.h"
#include "vigil/vigil.h"

namespace vigil::golden_rules_test {
namespace {

using internal::Command;

constexpr absl::Duration kTtl = absl::Seconds(50);

std::string Hex(std::string_view bytes) {
  return bytes.empty() ? "-" : absl::BytesToHexString(std::string(bytes));
}

// Executes commands, and keeps a line for each.
class Recorder final : public WriteCommands {
 public:
  explicit Recorder(const engine::WriteLimits& limits) : limits_(limits) {}

  // For a rule that no handle calls. A lock has a second key.
  void Run(Command command, const auto&... arguments) {
    internal::Request request(command, arguments...);
    if (command.key.name == "lock") request.AddKey({"owner"});
    internal::Outcome outcome;
    ExecuteCommand(request.command(), outcome).IgnoreError();
  }

  void RunOnCache(const engine::CacheWrite& write) {
    internal::Outcome outcome;
    ExecuteCommand(write.command(), outcome).IgnoreError();
  }

  std::vector<std::string> lines;
  std::vector<std::string> values;  // of collections, and of the lock's second key
  std::set<std::string_view> rules;

 private:
  absl::Status ExecuteCommand(const Command& given, internal::Outcome& outcome) override {
    Command command = given;
    command.seed = 1;
    const engine::Rule& rule = *engine::FindRule(command.rule);
    SCOPED_TRACE(rule.name);
    EXPECT_EQ(engine::CheckArguments(command), absl::OkStatus());
    ExpectLongerIsRefused(command);
    std::string stored;
    bench_.With([&](engine::Workspace& workspace) {
      EXPECT_EQ(bench_.Execute(command, workspace, outcome), absl::OkStatus());
      if (!rule.has(engine::Rule::kWrites)) return true;
      const engine::KeyState key = workspace.Read(workspace.Locate(command.key));
      stored = Stored(key);
      if (key.exists && key.type != ValueType::kString) AddValue(rule, key);
      if (command.key.name == "lock")
        AddValue(rule, workspace.Read(workspace.Locate(KeyName("owner"))));
      return true;
    });
    rules.insert(rule.name);
    lines.push_back(absl::StrCat(std::string(rule.name), " ", Hex(engine::TupleOf(command)), " ",
                                 Hex(outcome.tuple.view()), " ", Hex(stored)));
    return absl::OkStatus();
  }

  void AddValue(const engine::Rule& rule, const engine::KeyState& key) {
    values.push_back(absl::StrCat(std::string(rule.name), " ", Hex(Stored(key))));
  }

  static void ExpectLongerIsRefused(Command command) {
    const int later = 1;
    const std::string arguments =
        std::string(command.arguments) + engine::TupleOf(engine::Added{1000, later});
    command.arguments = arguments;
    EXPECT_EQ(engine::CheckArguments(command), engine::UnknownArgumentsError());
  }

  // Leaves out the id of a collection, which is random.
  static std::string Stored(const engine::KeyState& key) {
    engine::TupleReader value(key.value);
    if (key.type != ValueType::kString) value.Unsigned();
    return key.exists ? engine::TupleOf(key.type, key.expires_at.ms).append(value.rest()) : "";
  }

  const engine::WriteLimits limits_;
  ManualClock clock_;
  engine::Workbench bench_{limits_, clock_};
};

// The recorder has judged the results.
template <typename... Results>
struct Calls {
  Calls(const Results&...) {}
};

void CallStringsAndKeys(Recorder& store) {
  const auto key = store.Key("s");
  Batch batch;
  batch.Set("b", "1").Increment("b", 2);
  Calls{store.Set("s", "abc"),
        store.Set("s", "abcd",
                  {.ttl = kTtl,
                   .when = When::kIfPresent,
                   .if_version = 1,
                   .return_previous = true,
                   .ack = Ack::Replicas(2)}),
        store.Append("s", "e"),
        store.SetRange("s", 1, "x"),
        store.Increment("n", 5, {.ttl = kTtl, .max = 9}),
        store.IncrementFloat("n", 0.5),
        IncrementDecimal(store.Key("n"), "0.25"),
        key.GetAndExpire(2 * kTtl),
        store.Expire("s", kTtl, {.when = ExpireIf::kLess}),
        store.Persist("s"),
        key.CopyTo("copy", {.replace = true}),
        LongestCommonSubsequence(key, "copy"),
        store.Rename("copy", "renamed", {.only_if_absent = true}),
        store.Key("renamed").GetAndDelete(),
        store.Delete("n", {.if_version = 7}),
        store.DeleteMany({"x", "y"}),
        store.Write(batch),
        store.Publish("channel", "message"),
        store.SwapDatabases(1, 1),
        store.FlushDatabase({.database = 1})};
  store.Run({.kind = Command::Kind::kRead, .rule = "string.get", .key = {"s"}});
  store.Run({.rule = internal::kCheckRule, .key = {"s"}}, When::kIfAbsent, std::optional(3));
}

void CallBitmaps(Recorder& store) {
  const auto bits = store.Bitmap("bits"), result = store.Bitmap("result");
  const auto counter = store.HyperLogLog("counter");
  Calls{bits.Set(9, true),
        bits.Get(9),
        bits.Count({1, 12, true}),
        bits.Find(true, {2, 13, true}),
        bits.UpdateFields(
            {{BitField::Action::kIncrement, 3, 4, true, 9, BitField::Overflow::kSaturate}}),
        bits.GetFields({{.offset = 3, .width = 5}}),
        result.StoreAnd({"bits", "s"}),
        result.StoreOr({"bits", "s"}),
        result.StoreXor({"bits", "s"}),
        result.StoreNot("bits"),
        counter.AddMany({"a", "b"}),
        counter.Count({"none"}),
        counter.Merge({"none"})};
}

void CallHashes(Recorder& store) {
  const auto hash = store.Hash("h");
  Calls{hash.Set("a", "1"),
        hash.SetMany({{"b", "2"}, {"c", "3"}}, {.ttl = kTtl, .only_if_absent = true}),
        hash.Get("a"),
        hash.GetMany({"a", "z"}),
        hash.ValueSize("a"),
        hash.Size(),
        hash.Fields(),
        hash.Scan({.pattern = "a*", .count = 5}),
        hash.Sample({2, true}),
        hash.Increment("a", 4),
        hash.IncrementFloat("a", 0.5),
        IncrementDecimal(hash, "a", "0.25"),
        hash.Expire({"b"}, 2 * kTtl, {.when = ExpireIf::kGreater}),
        hash.TimeToLive({"a", "b"}),
        hash.PopMany({"c"}),
        hash.Remove("a")};
  store.Run({.rule = engine::kTimerRule, .key = {"h"}});
}

void CallSets(Recorder& store) {
  const auto set = store.UnorderedSet("u"), result = store.UnorderedSet("result");
  Calls{set.AddMany({"1", "2", "3", "4", "5"}),
        set.Remove("5"),
        set.MoveTo("v", "4"),
        set.Pop(),
        set.Contains("1"),
        set.ContainsMany({"2", "9"}),
        set.Size(),
        set.Scan({.count = 5}),
        set.Sample({3, true}),
        set.Intersection({"u"}),
        set.Union({"v"}),
        set.Difference({"v"}),
        set.IntersectionSize({"u"}, 1),
        result.StoreIntersection({"u", "u"}),
        result.StoreUnion({"u", "v"}),
        result.StoreDifference({"v", "u"})};
}

void CallLists(Recorder& store) {
  const auto list = store.List("l");
  const auto key = store.Key("l");
  const SortOptions plain{.offset = 1, .count = 2, .reverse = true};
  const SortOptions joined{.by = "w*", .get = std::vector<std::string>{"#", "o*"}, .as_text = true};
  Calls{list.PushMany(ListEnd::kBack, {"1", "2", "3", "2", "5", "6"}),
        list.Size(),
        list.Range(1, -2),
        list.Find("2", {ListEnd::kBack, 1, 2, 6}),
        key.Sort(plain),
        key.Sort(joined),
        key.SortInto("sorted", plain),
        key.SortInto("sorted", joined),
        list.InsertAfter("3", "4"),
        list.Set(-1, "7"),
        list.Remove("2", {.from = ListEnd::kBack, .count = 1}),
        list.MoveTo("m", ListEnd::kFront, ListEnd::kBack),
        list.PopAny({"m"}, ListEnd::kBack, 2),
        list.Trim(1, 2)};
}

void CallSortedSets(Recorder& store) {
  const auto set = store.SortedSet("z"), result = store.SortedSet("result");
  const SortedRange range{{1, 9, true, false}, {"a", "y", false, true}, 0, -2, 5, true};
  const Weighting how{std::vector<double>{2, 3}, Aggregate::kMax};
  Calls{
      set.AddMany({{"a", 1}, {"b", 2}, {"c", 3}, {"d", 4}, {"e", 5}}, {.when = When::kIfAbsent}),
      set.Add("e", 1, {.when = When::kIfPresent, .only_if = ScoreIf::kGreater, .increment = true}),
      set.Increment("d", 0.5),
      set.Size(),
      set.Score("a"),
      set.Scores({"a", "x"}),
      set.Rank("b", ScoreEnd::kMax),
      set.Count(range),
      set.Range(range),
      set.Sample({2, true}),
      set.Scan({.pattern = "b"}),
      set.Union({"z"}, how),
      set.IntersectionSize({"z"}, 3),
      result.StoreIntersection({"z", "z"}, how),
      result.StoreRange("z", range),
      set.PopAny({"none"}, ScoreEnd::kMax, 1),
      set.RemoveRange(range),
      set.Remove("a")};
  // The reads are of a missing key, because the last bits of a distance depend on the processor.
  const auto none = store.Geo("none");
  Calls{store.Geo("g").Add("a", {13.5, 52.5}, {.when = When::kIfAbsent}), none.Geohashes({"a"}),
        none.Distance("a", "b"),
        none.Search({.center = GeoPoint{1, 2},
                     .radius = 3,
                     .unit_meters = 1000,
                     .order = GeoOrder::kUnsorted,
                     .count = 4,
                     .any = true}),
        none.StoreSearch("none", {.member = "a", .box = GeoBox{5, 6}}, {.distances = true})};
}

void CallStreams(Recorder& store) {
  const auto stream = store.Stream("x");
  const auto group = stream.Group("g");
  Calls{stream.Add({{"f", "1"}}, {.id = StreamId{1, 2}}),
        stream.Add(
            {{"f", "2"}, {"g", "3"}},
            {.id = StreamId{3, 0}, .next_sequence = true, .trim = StreamTrim{9, {1, 1}, true, 8}}),
        stream.Add({{"f", "4"}}, {.id = StreamId{5, 6}}),
        stream.Range({{1, 0}, {4, 0}, 2, true}),
        stream.ReadWith({1, 2}, {{"none", {3, 4}}}, {.count = 1}),
        stream.Size(),
        group.Create({.entries_read = 0}),
        group.Seek({.after = StreamId{1, 1}, .entries_read = 0}),
        group.AddConsumer("idle"),
        group.Read("c", {.count = 2}),
        group.ReadPending("c", {.after = {1, 2}, .count = 3}),
        group.Claim("d", absl::ZeroDuration(), {{1, 2}},
                    {.ids_only = true,
                     .delivered_at = absl::FromUnixMillis(7),
                     .deliveries = 4,
                     .last_delivered_id = {3, 1}}),
        group.ClaimIdle("e", absl::Seconds(1), {.cursor = {1, 1}, .count = 5}),
        group.Pending({{1, 0}, {9, 0}, 3, absl::ZeroDuration(), "d"}),
        group.Acknowledge({{1, 2}}),
        group.Exists(),
        group.Info(),
        group.Consumers(),
        stream.Groups(),
        group.RemoveConsumer("c")};
  store.Run({.rule = "group.restore_consumer", .key = {"x"}}, "g", "r", 5, std::optional(6),
            std::vector{std::tuple(3, 0, 7, 8)});
  Calls{group.Destroy(), stream.Remove({{3, 0}}), stream.Trim({1, {1, 1}, false, 5}),
        stream.SetLastId({7, 8}, {.entries_added = 9, .max_deleted_id = StreamId{4, 0}}),
        stream.Info()};
}

void CallRecipes(Recorder& store) {
  const auto queue = [&](internal::RuleId rule, const auto&... arguments) {
    store.Run({.rule = rule, .key = {"queue"}, .value = "data"}, arguments...);
  };
  queue("queue.push", "a", 3, absl::ZeroDuration());
  queue("queue.push", "b", -1, kTtl);
  queue("queue.pop", 7, kTtl, 1);
  queue("queue.extend", "a", 7, 2 * kTtl);
  queue("queue.give_back", "a", 7);
  queue("queue.pop", 8, kTtl, 1);
  queue("queue.retry", "a", 8, "error", kTtl);
  queue("queue.dead_letters", 5, 0);
  queue("queue.status");
  queue("queue.redrive", false, 5, std::optional<std::string>("a"));
  queue("queue.pop", 9, kTtl, 2);
  queue("queue.push", "a", 2, kTtl);
  queue("queue.done", "a", 9);
  queue("queue.cancel", "b");
  const auto lock = [&](internal::RuleId rule, const auto&... arguments) {
    store.Run({.rule = rule, .key = {"lock"}}, arguments...);
  };
  lock("lock.acquire", 1, kTtl, 10, true, 0, "first");
  lock("lock.acquire", 2, kTtl, 20, true, 0, "second");
  lock("lock.renew", 10);
  lock("lock.status");
  lock("lock.reap", 5);
  lock("lock.release", 1, 10);
  lock("lock.turn", 2);
  store.Run({.rule = "rate.take", .key = {"rate"}}, 2, 5, kTtl);
}

void CallCaches(Recorder& store) {
  using engine::CacheWrite;
  const WallTime expiry{ManualClock().Wall().ms + 50'000};
  engine::CacheEntry entry{
      .load_index = 1000, .fresh_until = {5}, .expires_at = expiry, .tags = {6}, .value = "v"};
  store.RunOnCache(CacheWrite::Claim("k", /*owner=*/7, /*seen=*/1000, 50'000));
  store.RunOnCache(CacheWrite::Claim("k", /*owner=*/7, /*seen=*/1000, 60'000,
                                     /*renews=*/true));
  store.RunOnCache(CacheWrite::Fill("k", entry, /*ends_claim=*/true));
  store.RunOnCache(
      CacheWrite::Invalidate({engine::EntryKey("k"), engine::TagKey("t"), engine::ClearKey()}));
  store.RunOnCache(CacheWrite::Set("k", entry));
  using enum engine::CacheUpdateKind;
  store.RunOnCache(CacheWrite::Update("n", kAdd, 50'000, "1"));
  store.RunOnCache(CacheWrite::Update("n", kIncrement, 2));
  store.RunOnCache(CacheWrite::Update("n", kTouch, 60'000));
  store.RunOnCache(CacheWrite::Update("n", kDelete));
  const engine::Intent guard{7, kTtl};
  store.RunOnCache(CacheWrite::Guard({engine::EntryKey("n")}, guard));
  store.RunOnCache(CacheWrite::Invalidate({engine::EntryKey("n")}, {{.length = kTtl}, guard}));
}

void CallAll(Recorder& store) {
  for (const auto call : {CallStringsAndKeys, CallBitmaps, CallHashes, CallSets, CallLists,
                          CallSortedSets, CallStreams, CallRecipes, CallCaches})
    call(store);
}

void ExpectFileHas(const std::string& name, const std::vector<std::string>& lines) {
  std::ifstream file(VIGIL_SOURCE_DIR "/tests/vigil/collections/testdata/" + name);
  std::set<std::string> golden;
  for (std::string line; std::getline(file, line);) {
    if (!line.starts_with('#')) golden.insert(line);
  }
  for (const std::string& line : lines)
    EXPECT_TRUE(golden.contains(line)) << "not in " << name << ": " << line;
  for (const std::string& line : lines) golden.erase(line);
  EXPECT_EQ(golden, std::set<std::string>()) << "no call has these bytes";
}

TEST(GoldenBytes, OfEachRule) {
  Recorder store({.databases = 2});
  CallAll(store);
  for (const engine::Rule& rule : engine::AllRules())
    EXPECT_TRUE(store.rules.contains(rule.name)) << rule.name << " is not called";
  ExpectFileHas("rules.txt", store.lines);
}

// With pages of this size, all elements are in the value of their key: also the state of each job.
TEST(GoldenBytes, OfTheElementsOfEachCollection) {
  engine::WriteLimits limits{.databases = 2};
  limits.page_bytes_max = 4096;
  Recorder store(limits);
  CallAll(store);
  ExpectFileHas("values.txt", store.values);
}

}  // namespace
}  // namespace vigil::golden_rules_test
