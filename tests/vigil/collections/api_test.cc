// What the API refuses to compile, and the calls of a store that no other test has.
#include <chrono>
#include <filesystem>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "engine/command/command.h"
#include "tests/vigil/collections/private_store.h"
#include "vigil/internal/hooks.h"
#include "vigil/vigil.h"

namespace vigil {
namespace {

// Each of these once compiled, and then did harm.
template <typename T>
concept HasANumberAsKey = requires(T& store, Transaction::Body body) {
  store.Update({"stock", 0}, body);
};
template <typename T>
concept HasANumberAsDatabase = requires(T& store) {
  store.Hash({"cart", 3});
};
template <typename T>
concept CopiesToANumber = requires(T& key) {
  key.CopyTo({"cart", 3});
};
template <typename T>
concept SetsTheLevel = requires(T& options) {
  options.ack.level = Ack::kQuorum;
};
template <typename T>
concept IncrementsByAnAck = requires(T& store) {
  store.Increment("n", {Ack::kQuorum});
};
template <typename T>
concept TakesAnAckForAVersion = requires(T& store) {
  store.Delete("k", {Ack::kQuorum});
};
static_assert(!IncrementsByAnAck<Store> && !IncrementsByAnAck<Async> &&
              !IncrementsByAnAck<HashHandle<>>);
static_assert(!TakesAnAckForAVersion<Store> && !TakesAnAckForAVersion<Async>);
// tests/tidy checks that all other enums of the API are scoped, too.
static_assert(!std::is_convertible_v<decltype(Ack::kQuorum), int64_t>);
static_assert(!std::is_convertible_v<decltype(Freshness::kLocal), int64_t>);

// An unset time-out is not a number, so nobody can compute with it.
template <typename Options>
concept DoublesItsTimeout = requires(Options options) {
  options.timeout * 2;
};
template <typename... Options>
constexpr bool kTimeoutIsOptional = ((!DoublesItsTimeout<Options> &&
                                      requires {
                                        Options{.timeout = std::chrono::seconds(1)};
                                        Options{.timeout = absl::Seconds(1)};
                                        Options{.timeout = std::nullopt};
                                      }) &&
                                     ...);
static_assert(kTimeoutIsOptional<WriteOptions, SetOptions, DeleteOptions, AckOptions, PopOptions,
                                 TransactOptions, CallOptions, CacheOptions, LockOptions,
                                 QueueOptions, TableOptions>);
static_assert(DoublesItsTimeout<TaskOptions>);  // It has a default of its own.

static_assert(ChangeKinds(ChangeKind::kSet | ChangeKind::kDeleted) == 3);
static_assert(std::is_convertible_v<ChangeKind, decltype(WatchOptions::kinds)>);

template <typename T>
concept PersistsItsLog = requires(T& node) {
  node.PersistLog();
};
static_assert(!PersistsItsLog<Node> && PersistsItsLog<HookedNode>);

using Api = PrivateStoreTest;

// clang-format off
#define COMPILES(Target, ...) \
  ([]<typename T>(T*) { return requires(T& t) { t.__VA_ARGS__; }; }(static_cast<Target*>(nullptr)))
// clang-format on
#define EXPECT_TAKES_ONE(Target, method, ...)                               \
  EXPECT_TRUE(COMPILES(Target, method({"41"} __VA_OPT__(, ) __VA_ARGS__))); \
  EXPECT_FALSE(COMPILES(Target, method({"41", "42"} __VA_OPT__(, ) __VA_ARGS__)))

template <typename Target>
void ExpectWritesToTakeOneKey() {
  EXPECT_TAKES_ONE(Target, Set, "v");
  EXPECT_TAKES_ONE(Target, Delete);
  EXPECT_TAKES_ONE(Target, Increment);
  EXPECT_TAKES_ONE(Target, IncrementFloat, 1);
  EXPECT_TAKES_ONE(Target, Append, "v");
  EXPECT_TAKES_ONE(Target, SetRange, 0, "v");
  EXPECT_TAKES_ONE(Target, Rename, "new");
  EXPECT_TAKES_ONE(Target, Expire, absl::Hours(1));
  EXPECT_TAKES_ONE(Target, ExpireAt, absl::UnixEpoch());
  EXPECT_TAKES_ONE(Target, Persist);
  EXPECT_TAKES_ONE(Target, Publish, "message");
}

template <typename Target>
void ExpectHandlesToTakeOneElement() {
  EXPECT_TAKES_ONE(Target, Hash, KeyOptions());
  EXPECT_TAKES_ONE(HashHandle<Target>, Set, "v");
  EXPECT_TAKES_ONE(HashHandle<Target>, Remove);
  EXPECT_TAKES_ONE(ListHandle<Target>, PushBack);
  EXPECT_TAKES_ONE(ListHandle<Target>, Remove);
  EXPECT_TAKES_ONE(SetHandle<Target>, Add);
  EXPECT_TAKES_ONE(SetHandle<Target>, Remove);
  EXPECT_TAKES_ONE(SortedSetHandle<Target>, Remove);
  EXPECT_TAKES_ONE(GeoHandle<Target>, Add, GeoPoint());
  EXPECT_TAKES_ONE(HyperLogLogHandle<Target>, Add);
  EXPECT_TAKES_ONE(BitmapHandle<Target>, StoreNot);
  EXPECT_TAKES_ONE(ConsumerGroupHandle<Target>, RemoveConsumer);
  EXPECT_TAKES_ONE(KeyHandle<Target>, SortInto);
}

template <typename Target>
void ExpectInvalidationsToTakeOneName() {
  EXPECT_TAKES_ONE(Target, Invalidate);
  EXPECT_TAKES_ONE(Target, InvalidateTag);
}

TEST_F(Api, AWriteOfOneKeyRefusesTwoKeysInBraces) {
  ExpectWritesToTakeOneKey<Node>();
  ExpectWritesToTakeOneKey<Client>();
  ExpectWritesToTakeOneKey<Transaction>();
  ExpectWritesToTakeOneKey<Async>();
  ExpectWritesToTakeOneKey<Batch>();
  ExpectHandlesToTakeOneElement<WriteCommands>();
  ExpectHandlesToTakeOneElement<Async>();
  ExpectInvalidationsToTakeOneName<Cache<int>>();
  ExpectInvalidationsToTakeOneName<AsyncCache<int>>();
  ExpectInvalidationsToTakeOneName<CacheInTransaction>();
  EXPECT_TAKES_ONE(Cache<int>, Set, 1);
  EXPECT_TAKES_ONE(AsyncCache<int>, Set, 1);
  EXPECT_TAKES_ONE(Store, DeletePrefix);
  EXPECT_TAKES_ONE(Batch, CheckAbsent);
  EXPECT_TAKES_ONE(Table<int>, Delete);
  EXPECT_TAKES_ONE(Queue, Push);
  EXPECT_TAKES_ONE(Queue, Cancel);
  EXPECT_TAKES_ONE(AsyncQueue, Push);
  EXPECT_TAKES_ONE(RateLimiter, Take);
  EXPECT_TAKES_ONE(AsyncRateLimiter, Take);
}

TEST_F(Api, OtherSlipsWithBracesDoNotCompile) {
  EXPECT_TAKES_ONE(Node, Get);
  EXPECT_TAKES_ONE(Client, Exists);
  EXPECT_TAKES_ONE(Async, Get);
  EXPECT_TAKES_ONE(Cache<int>, GetIfPresent);
  EXPECT_TAKES_ONE(Cache<int>, tag);
  EXPECT_FALSE(COMPILES(Cache<int>, Invalidate({"user", 42})));
  EXPECT_TRUE(COMPILES(CacheEntryOptions, tags = {"red", "blue"}));
  EXPECT_TRUE(COMPILES(CacheEntryOptions, tags = {}));
  EXPECT_FALSE(COMPILES(CacheEntryOptions, tags = {{"red", "blue"}}));
}

#define EXPECT_ONLY_FIRST_COMPILES(Target, one, two) \
  EXPECT_TRUE(COMPILES(Target, one));                \
  EXPECT_FALSE(COMPILES(Target, two))

template <typename Target>
void ExpectWritesToTakeOneValue() {
  EXPECT_ONLY_FIRST_COMPILES(Target, Set("k", {"a"}), Set("k", {"a", "b"}));
  EXPECT_ONLY_FIRST_COMPILES(Target, Append("k", {"a"}), Append("k", {"a", "b"}));
  EXPECT_ONLY_FIRST_COMPILES(Target, SetRange("k", 0, {"a"}), SetRange("k", 0, {"a", "b"}));
  EXPECT_ONLY_FIRST_COMPILES(Target, Publish("c", {"a"}), Publish("c", {"a", "b"}));
}

TEST_F(Api, TwoStringsInBracesAreNoValueAndNoItemOfAList) {
  ExpectWritesToTakeOneValue<Node>();
  ExpectWritesToTakeOneValue<Async>();
  ExpectWritesToTakeOneValue<Batch>();
  EXPECT_ONLY_FIRST_COMPILES(HashHandle<>, Set("f", {"a"}), Set("f", {"a", "b"}));
  EXPECT_ONLY_FIRST_COMPILES(Node, DeleteMany({{"a"}, "c"}), DeleteMany({{"a", "b"}, "c"}));
  EXPECT_ONLY_FIRST_COMPILES(Node, SetMany({{"k", {"a"}}}), SetMany({{"k", {"a", "b"}}}));
  EXPECT_ONLY_FIRST_COMPILES(SortedSetHandle<>, AddMany({{{"a"}, 1}}), AddMany({{{"a", "b"}, 1}}));
  EXPECT_FALSE(COMPILES(CacheEntryOptions, tags = {{"red", "blue"}, "green"}));
  EXPECT_TRUE(COMPILES(CacheEntryOptions, tags = {std::filesystem::path(), std::string_view()}));
  EXPECT_FALSE(COMPILES(PushOptions, id = {"a", "b"}));
  EXPECT_FALSE(COMPILES(PushOptions, id = {"user", 42}));
  EXPECT_FALSE(COMPILES(GeoQuery, member = {{"a", "b"}}));
  EXPECT_TAKES_ONE(HashHandle<>, Get);
  EXPECT_TAKES_ONE(SetHandle<>, Contains);
  EXPECT_TAKES_ONE(Transaction, Get);
  EXPECT_TAKES_ONE(Store, Subscribe, nullptr);
}

TEST_F(Api, AListInBracesMayHaveAnyLength) {
  ASSERT_TRUE(node_->SetMany({{"1", "a"}, {"8", "b"}, {"9", std::string("c")}}).ok());
  const auto eight = node_->GetMany({"1", "2", "3", "4", "5", "6", "7", "8"}).value();
  const auto nine = node_->GetMany({"1", "2", "3", "4", "5", "6", "7", "8", "9"}).value();
  EXPECT_EQ(eight[7].value().data, "b");
  EXPECT_EQ(nine[8].value().data, "c");
}
#undef EXPECT_ONLY_FIRST_COMPILES
#undef EXPECT_TAKES_ONE
#undef COMPILES

TEST_F(Api, AWriteTakesItsKeyInEveryFormOfAString) {
  struct Convertible {
    operator const char*() { return "other"; }
    operator std::string_view() { return "key"; }
  };
  const std::string text = "key";
  char buffer[16] = "key";
  ASSERT_TRUE(node_->Increment(text).ok());
  ASSERT_TRUE(node_->Increment(std::string_view(text)).ok());
  ASSERT_TRUE(node_->Increment(buffer).ok());
  ASSERT_TRUE(node_->Increment(Convertible()).ok());
  ASSERT_TRUE(node_->Increment({buffer, 3}).ok());
  ASSERT_TRUE(node_->Increment({text.begin(), text.end()}).ok());
  EXPECT_EQ(node_->Get("key").value().data, "6");
}

// Records the time-out of the last command, and refuses the command.
class TimeoutRecorder final : public WriteCommands {
 public:
  explicit TimeoutRecorder(Duration timeout) : WriteCommands(Ack::kMemory, timeout) {}
  absl::Duration TimeoutOf(const auto& /*result*/) { return std::exchange(last_, {}); }

 private:
  absl::Status ExecuteCommand(const internal::Command& command, internal::Outcome&) override {
    last_ = command.timeout;
    return absl::UnavailableError("recorded");
  }

  absl::Duration last_;
};

TEST_F(Api, AWriteGetsTheDefaultTimeoutUnlessItNamesOne) {
  TimeoutRecorder t(absl::Hours(7));
  const absl::Duration timeouts[] = {t.TimeoutOf(t.Set("k", "v")),
                                     t.TimeoutOf(t.SetMany({{"k", "v"}})),
                                     t.TimeoutOf(t.Delete("k")),
                                     t.TimeoutOf(t.DeleteMany({"k"})),
                                     t.TimeoutOf(t.Increment("k")),
                                     t.TimeoutOf(t.IncrementFloat("k", 1)),
                                     t.TimeoutOf(t.Append("k", "v")),
                                     t.TimeoutOf(t.SetRange("k", 0, "v")),
                                     t.TimeoutOf(t.Rename("k", "l")),
                                     t.TimeoutOf(t.Expire("k", absl::Hours(1))),
                                     t.TimeoutOf(t.ExpireAt("k", absl::UnixEpoch())),
                                     t.TimeoutOf(t.Persist("k")),
                                     t.TimeoutOf(t.Publish("c", "m")),
                                     t.TimeoutOf(t.Call("p", {"k"}, "")),
                                     t.TimeoutOf(t.FlushDatabase()),
                                     t.TimeoutOf(t.FlushAll()),
                                     t.TimeoutOf(t.SwapDatabases(0, 1)),
                                     t.TimeoutOf(t.Wait({}, Ack::kDisk)),
                                     t.TimeoutOf(t.Write(Batch().Set("k", "v"))),
                                     t.TimeoutOf(t.Hash("h").Set("f", "v"))};
  for (size_t i = 0; i < std::size(timeouts); ++i) EXPECT_EQ(timeouts[i], absl::Hours(7)) << i;
  EXPECT_EQ(t.TimeoutOf(t.Set("k", "v", {.timeout = absl::Seconds(5)})), absl::Seconds(5));
  EXPECT_EQ(t.TimeoutOf(t.Set("k", "v", {.timeout = -absl::Seconds(1)})), -absl::Seconds(1));
}

template <typename Target>
concept DeletesTwoKeys = requires(Target& target) {
  target.DeleteMany({"41", "42"});
};
template <typename Target>
concept DeletesTwoKeysInDoubleBraces = requires(Target& target) {
  target.DeleteMany({{"41", "42"}});
};
static_assert(DeletesTwoKeys<Node> && !DeletesTwoKeysInDoubleBraces<Node>);

TEST_F(Api, AQueueWorksInATransactionThatDoesNotWait) {
  const Queue queue(*node_, "q", {.timeout = absl::Minutes(1)});
  const auto push = [&](Transaction& t) { return queue.In(t).Push("job").status(); };
  node_->Update({queue.key()}, push, {.timeout = absl::ZeroDuration()}).IgnoreError();
  EXPECT_EQ(queue.status().value().ready, 1u);
}

TEST_F(Api, ErrorProneCallsDoNotCompile) {
  EXPECT_FALSE(HasANumberAsKey<Store>);
  EXPECT_FALSE(HasANumberAsDatabase<Store>);
  EXPECT_FALSE(CopiesToANumber<KeyHandle<>>);
  EXPECT_FALSE(SetsTheLevel<SetOptions>);
  EXPECT_TRUE(SetOptions().ack != Ack::kMemory);
}

TEST_F(Api, SetManyIsOneRecord) {
  const Receipt receipt =
      node_->SetMany({{"a", "1"}, {"b", "2"}}, {.ttl = absl::Hours(1), .database = 2}).value();
  for (const char* key : {"a", "b"}) {
    const Value value = node_->Get(key, {.database = 2}).value();
    EXPECT_EQ(value.version, receipt.index);
    EXPECT_NE(value.expires_at, absl::InfiniteFuture());
  }
}

TEST_F(Api, ABatchExpiresAfterADurationAsAStoreDoes) {
  ASSERT_TRUE(node_->Write(Batch().Set("k", "v").Expire("k", absl::Hours(1))).ok());
  EXPECT_GT(node_->TimeToLive("k").value(), absl::Minutes(30));
  EXPECT_LE(node_->TimeToLive("k").value(), absl::Minutes(61));
}

TEST_F(Api, ABatchWritesCollectionsAndReturnsTheResultOfEachOperation) {
  Batch batch;
  batch.Hash("h").SetMany({{"a", "1"}, {"b", "2"}}).Hash("h").Increment("a", -3);
  batch.Increment("n", 4).Hash("h").IncrementFloat("b", 0.5).Hash("h").Remove("none");
  batch.List({"l", {.database = 1}}).PushMany(ListEnd::kBack, {"x", "y", "z"});
  batch.List({"l", {.database = 1}}).Trim(0, 0).UnorderedSet("s").Add("m");
  batch.SortedSet("z").Add("m", 2).SortedSet("z").Increment("m", 3);
  batch.Stream("x").Add({{"f", "v"}}, {.id = StreamId{7, 1}}).Expire("x", absl::Hours(1));
  const std::vector<OperationResult> got = node_->Write(batch).value().results;
  ASSERT_EQ(got.size(), 12u);
  const std::pair<size_t, uint64_t> counts[] = {{0, 2}, {4, 0}, {5, 3}, {6, 2},
                                                {7, 1}, {8, 1}, {9, 0}};
  for (const auto& [nth, count] : counts) EXPECT_EQ(got[nth].count, count) << nth;
  EXPECT_EQ(got[1].integer, -2);
  EXPECT_EQ(got[2].integer, 4);
  EXPECT_EQ(got[3].real, 2.5);
  EXPECT_EQ(got[9].real, 5);
  EXPECT_EQ(got[10].id, (StreamId{7, 1}));
  for (size_t nth = 0; nth < got.size(); ++nth) EXPECT_EQ(got[nth].applied, nth != 4) << nth;
  EXPECT_EQ(node_->List("l", {.database = 1}).Range().value(), std::vector<std::string>{"x"});
}

TEST_F(Api, ABatchThatMeetsAnotherTypeWritesNoCollection) {
  const auto written = node_->Write(Batch().UnorderedSet("k").Add("m").List("k").PushBack("x"));
  EXPECT_EQ(ReasonOf(written.status()), Reason::kWrongType);
  EXPECT_FALSE(node_->Exists("k").value());
}

TEST_F(Api, AHandleOwnsAKeyOfAnyLength) {
  for (const size_t bytes : {0, 64, 65}) {
    const std::vector<HashHandle<>> copies = {node_->Hash(std::string(bytes, 'k'))};
    EXPECT_EQ(copies[0].key().name, std::string(bytes, 'k'));
  }
}

TEST_F(Api, OptionsOwnTheirStrings) {
  std::string text = "a text that is on the heap";
  const std::string given = text;
  const MemberScanOptions scan{.pattern = text};
  const SortedRange range{.members = {.min = text, .max = text}};
  const GeoQuery query{.member = text};
  const PendingRange pending{.consumer = text};
  text.front() = '?';
  EXPECT_EQ(scan.pattern, given);
  EXPECT_EQ(range.members.min.value(), given);
  EXPECT_EQ(range.members.max.value(), given);
  EXPECT_EQ(query.member.value(), given);
  EXPECT_EQ(pending.consumer.value(), given);
}

}  // namespace
}  // namespace vigil
