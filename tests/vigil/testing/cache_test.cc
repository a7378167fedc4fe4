// Cache<T> on real nodes and clients. tests/vigil/cache/ has what depends on time.
#include "vigil/cache.h"

#include <ucontext.h>

#include <array>
#include <atomic>
#include <functional>
#include <future>
#include <map>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include "engine/base/thread_sanitizer.h"
#include "tests/support/group.h"
#include "tests/vigil/promised.h"

namespace vigil::test::caches {
namespace {

using Pages = Cache<std::string>;
const CacheOptions kPatientCache{.timeout = absl::Seconds(30)};

std::string Load(const Pages& pages, const std::string& key, const std::string& value,
                 std::vector<std::string> tags = {}) {
  const auto page = pages.Get(key, [&](CacheEntryOptions& entry) {
    entry.tags = tags;
    return value;
  });
  return page.ok() ? *page : page.status().ToString();
}

bool Has(const Pages& pages, const std::string& key, const std::string& value) {
  return pages.GetIfPresent(key).value_or("(none)") == value;
}

bool HasSentAll(const Pages& pages) {
  return Eventually([&] { return pages.status().pending_fills == 0; });
}

// --- The same on every kind of store

enum class StoreKind { kPrivate, kMaster, kReplica, kClient };

class CacheOnAnyStore : public testing::TestWithParam<StoreKind> {
 protected:
  // The tests share one group, which takes most of their time.
  static void SetUpTestSuite() {
    const auto configure = [](Options& o) {
      o.max_value_bytes = 100'000;
      o.sentinel.down_after = absl::Seconds(10);
    };
    group_ = new Group(3, InMemory(configure));
    client_ = &group_->Connect();
    Options alone;
    configure(alone);
    private_ = Node::Open(alone).value().release();
  }
  static void TearDownTestSuite() {
    delete group_;
    delete private_;
  }

  static Store& store() {
    const std::array<Store*, 4> stores = {private_, &Master(*group_), &Replica(*group_), client_};
    return *stores[static_cast<size_t>(GetParam())];
  }

  static inline Group* group_ = nullptr;
  static inline Client* client_ = nullptr;
  static inline Node* private_ = nullptr;
  const Pages pages_{store(), testing::UnitTest::GetInstance()->current_test_info()->name(),
                     kPatientCache};
};

uint64_t OpenIntentsOf(const Node& master, const Pages& pages) {
  for (const StoredCache& each : master.status().stored_caches) {
    if (each.name == pages.name()) return each.open_intents;
  }
  return 0;
}

TEST_P(CacheOnAnyStore, AGuardInvalidatesSeveralCachesAndOnlyItsFinishClosesIt) {
  const Node& master = GetParam() == StoreKind::kPrivate ? *private_ : Master(*group_);
  const Pages other(store(), pages_.name() + " too", kPatientCache);
  const auto guard = pages_.GuardChanges({pages_.key("k"), other.tag("t")});
  ASSERT_EQ(guard.status(), absl::OkStatus());
  EXPECT_EQ(OpenIntentsOf(master, other), 1u);
  Load(pages_, "k", "old");
  Load(other, "tagged", "old", {"t"});
  EXPECT_EQ(guard->Finish().status(), absl::OkStatus());
  EXPECT_EQ(Load(pages_, "k", "new") + Load(other, "tagged", "new"), "newnew");
  EXPECT_EQ(OpenIntentsOf(master, pages_) + OpenIntentsOf(master, other), 0u);

  EXPECT_EQ(pages_.GuardChange("k").status(), absl::OkStatus());
  EXPECT_EQ(Load(pages_, "k", "before the commit"), "before the commit");
  EXPECT_TRUE(Eventually([&] { return pages_.status().undelivered_invalidations == 0; }));
  EXPECT_EQ(OpenIntentsOf(master, pages_), 1u);
}

TEST_P(CacheOnAnyStore, AGuardSaysThatItsLimitHadPassedOrIsOutOfRange) {
  std::promise<absl::StatusOr<ChangeGuard>> opened;
  const auto keep = [&](absl::StatusOr<ChangeGuard> guard) { opened.set_value(std::move(guard)); };
  ASSERT_TRUE(pages_.async().GuardChange("k", absl::Nanoseconds(1)).Then(keep).accepted());
  const absl::StatusOr<ChangeGuard> guard = opened.get_future().get();
  Load(pages_, "k", "old");
  EXPECT_TRUE(absl::IsOutOfRange(guard.value().Finish().status()));
  EXPECT_EQ(Load(pages_, "k", "new"), "new");
  for (const absl::Status& refused :
       {pages_.GuardChange("k", absl::Hours(2)).status(), pages_.GuardChanges({}).status(),
        pages_.GuardChanges(std::vector(100'000, pages_.key("k"))).status()})
    EXPECT_TRUE(absl::IsInvalidArgument(refused)) << refused;
}

TEST_P(CacheOnAnyStore, EachKindOfInvalidationIsRepeatedForTheSourceLag) {
  const Node& master = GetParam() == StoreKind::kPrivate ? *private_ : Master(*group_);
  const Pages lagging(store(), pages_.name(), {.source_lag = absl::Minutes(1)});
  EXPECT_EQ(pages_.Invalidate("a").status(), absl::OkStatus());
  EXPECT_EQ(pages_.InvalidateMany({"a", "b", "c"}).status(), absl::OkStatus());
  EXPECT_EQ(pages_.GuardChange("d").value().Finish().status(), absl::OkStatus());
  const auto in_transaction = [&](Transaction& t) { return pages_.In(t).InvalidateTag("t"); };
  EXPECT_EQ(store().Update({pages_.tag("t")}, in_transaction).status(), absl::OkStatus());
  EXPECT_EQ(OpenIntentsOf(master, pages_), 5u);
}

TEST_P(CacheOnAnyStore, VersionsShareTheirWritesButNotTheirValues) {
  const Pages next(store(), pages_.name(), {.timeout = kPatientCache.timeout, .version = 2});
  ASSERT_TRUE(pages_.Set("k", "old").ok());
  EXPECT_EQ(Load(next, "k", "new"), "new");
  ASSERT_TRUE(HasSentAll(next));
  EXPECT_EQ(Load(pages_, "k", "old again"), "old again");
  ASSERT_TRUE(HasSentAll(next));
  EXPECT_TRUE(Has(next, "k", "new"));
  ASSERT_TRUE(next.Set("k", "newer").ok());
  EXPECT_TRUE(Has(next, "k", "newer"));
  EXPECT_TRUE(Has(pages_, "k", "(none)"));
  ASSERT_TRUE(pages_.Invalidate("k").ok());
  EXPECT_TRUE(Has(next, "k", "(none)"));
}

TEST_P(CacheOnAnyStore, ListsOfKeysAndOfTagsAreInvalidated) {
  std::vector<std::string> many(2000);
  for (size_t i = 0; i < many.size(); ++i) many[i] = std::to_string(i);
  const std::function<absl::StatusOr<Receipt>()> calls[] = {
      [&] { return pages_.InvalidateMany(many); },
      [&] {
        return pages_.InvalidateTags({"other", "t"});
      },
      [&] { return ResultOf(pages_.async().InvalidateMany(many)); },
      [&] { return ResultOf(pages_.async().InvalidateTags({"t"})); }};
  ASSERT_TRUE(pages_.Set("spared", "v").ok());
  for (const auto& invalidate : calls) {
    ASSERT_TRUE(pages_.Set("1999", "v", {.tags = {"t"}}).ok());
    EXPECT_EQ(invalidate().value().reached, Ack::kInSync);
    EXPECT_TRUE(Has(pages_, "1999", "(none)"));
  }
  EXPECT_TRUE(pages_.InvalidateMany({}).ok());
  EXPECT_TRUE(ResultOf(pages_.async().InvalidateMany({})).ok());
  EXPECT_TRUE(Has(pages_, "spared", "v"));
  const std::string too_long(100'000, 'k');
  EXPECT_TRUE(absl::IsInvalidArgument(pages_.InvalidateMany({too_long, "spared"}).status()));
  EXPECT_TRUE(Has(pages_, "spared", "(none)"));
}

TEST_P(CacheOnAnyStore, EachFormOfGetTakesATimeOutOfItsOwn) {
  std::promise<Done<std::string>> begun;
  const auto hang = [&](Done<std::string> loaded) { begun.set_value(std::move(loaded)); };
  const auto unused = [](const auto&...) { return absl::InternalError("a second load"); };
  const absl::Duration timeout = absl::Milliseconds(1);
  for (const absl::Status& status :
       {ResultOf(pages_.async().Get("k", hang, timeout)).status(),
        ResultOf(pages_.async().GetMany(
                     {"k"}, [](const auto&, Done<Pages::Loaded>) {}, timeout))
            .status(),
        pages_.Get("k", unused, timeout).status(),
        pages_.GetMany({"k"}, unused, timeout).status()}) {
    EXPECT_TRUE(absl::IsDeadlineExceeded(status)) << status;
    EXPECT_NE(status.message().find("within 1ms"), std::string::npos) << status;
  }
  begun.get_future().get()("late");
  EXPECT_TRUE(Has(pages_, "k", "late"));
}

TEST_P(CacheOnAnyStore, EachKindOfWriteEndsALoadedValue) {
  EXPECT_TRUE(absl::IsNotFound(pages_.GetIfPresent("k").status()));
  EXPECT_EQ(Load(pages_, "k", "1"), "1");
  EXPECT_EQ(Load(pages_, "k", "unused"), "1");
  EXPECT_EQ(pages_.Invalidate("k").value().reached, Ack::kInSync);
  EXPECT_EQ(Load(pages_, "k", "2", {"a", "b"}), "2");
  EXPECT_EQ(Load(pages_, "other", "1", {"a"}), "1");
  ASSERT_TRUE(HasSentAll(pages_));
  ASSERT_TRUE(pages_.InvalidateTag("b").ok());
  EXPECT_EQ(Load(pages_, "k", "3"), "3");
  EXPECT_TRUE(Has(pages_, "other", "1"));
  ASSERT_TRUE(pages_.Set("k", "4", {.tags = {"b"}}).ok());
  EXPECT_TRUE(Has(pages_, "k", "4"));
  ASSERT_TRUE(pages_.Clear().ok());
  EXPECT_EQ(Load(pages_, "k", "5"), "5");
  EXPECT_EQ(Load(pages_, "other", "2"), "2");
}

TEST_P(CacheOnAnyStore, AnInvalidationDuringALoadWins) {
  const auto page = pages_.Get("k", [&] {
    EXPECT_TRUE(pages_.Invalidate("k").ok());
    return "old";
  });
  EXPECT_EQ(page.value(), "old");
  ASSERT_TRUE(HasSentAll(pages_));
  EXPECT_EQ(pages_.status().dropped_fills, 1u);
  EXPECT_EQ(Load(pages_, "k", "new"), "new");
}

TEST_P(CacheOnAnyStore, FlushAllDuringALoadWins) {
  const auto page = pages_.Get("k", [&] {
    EXPECT_TRUE(store().FlushAll().ok());
    return "old";
  });
  EXPECT_EQ(page.value(), "old");
  EXPECT_EQ(Load(pages_, "k", "new"), "new");
}

TEST_P(CacheOnAnyStore, AnInvalidationTakesEffectWithItsTransaction) {
  Load(pages_, "k", "1");
  Load(pages_, "tagged", "1", {"t"});
  const auto update = [&](absl::Status verdict) {
    return store().Update({"source", pages_.key("k"), pages_.tag("t")}, [&](Transaction& t) {
      verdict.Update(t.Increment("source").status());
      verdict.Update(pages_.In(t).Invalidate("k"));
      verdict.Update(pages_.In(t).InvalidateTag("t"));
      return verdict;
    });
  };
  EXPECT_TRUE(absl::IsOutOfRange(update(absl::OutOfRangeError("")).status()));
  EXPECT_TRUE(Has(pages_, "k", "1"));
  EXPECT_EQ(update(absl::OkStatus()).value().reached, Ack::kInSync);
  EXPECT_EQ(Load(pages_, "k", "2"), "2");
  EXPECT_EQ(Load(pages_, "tagged", "2"), "2");
  EXPECT_TRUE(absl::IsInvalidArgument(
      store().Update({"source"}, [&](Transaction& t) { return pages_.In(t).Clear(); }).status()));
}

TEST_P(CacheOnAnyStore, GetManyLoadsAllMissingKeysAtOnce) {
  Load(pages_, "a", "A");
  std::vector<std::vector<std::string>> calls;
  const auto values =
      pages_.GetMany({"a", "b", "none", "b"},
                     [&](const std::vector<std::string>& keys, Pages::EntryOptions& entries) {
                       calls.push_back(keys);
                       entries["b"].tags = {"t"};
                       return Pages::Loaded{{"b", "B"}};
                     });
  EXPECT_EQ(values.value(), (Pages::Values{"A", "B", std::nullopt, "B"}));
  EXPECT_EQ(calls, (std::vector<std::vector<std::string>>{{"b", "none"}}));
  EXPECT_TRUE(Has(pages_, "b", "B"));
  ASSERT_TRUE(pages_.InvalidateTag("t").ok());
  EXPECT_FALSE(Has(pages_, "b", "B"));
}

TEST_P(CacheOnAnyStore, ThreadsThatMissTogetherShareEachLoad) {
  std::atomic<int> loads = 0;
  std::vector<std::jthread> threads;
  for (int thread = 0; thread < 4; ++thread) {
    threads.emplace_back([&] {
      for (int i = 0; i < 100; ++i) {
        const std::string key = std::to_string(i);
        EXPECT_EQ(pages_
                      .Get(key,
                           [&] {
                             ++loads;
                             return key;
                           })
                      .value_or(""),
                  key);
      }
    });
  }
  threads.clear();
  EXPECT_EQ(loads, 100);
  EXPECT_EQ(pages_.status().hits + pages_.status().misses, 400u);
}

TEST_P(CacheOnAnyStore, AsynchronousAndBlockingCallsShareALoad) {
  std::promise<Done<std::string>> loading;
  Promised<std::string> page;
  ASSERT_TRUE(pages_.async()
                  .Get("k", [&](Done<std::string> loaded) { loading.set_value(std::move(loaded)); })
                  .Then(page.done())
                  .accepted());
  Done<std::string> loaded = loading.get_future().get();
  const std::jthread waiter([&] { EXPECT_EQ(Load(pages_, "k", "unused"), "value"); });
  loaded("value");
  EXPECT_EQ(page.Get().value(), "value");
}

TEST_P(CacheOnAnyStore, AnAsynchronousInvalidationTakesEffectBeforeItsAnswer) {
  Load(pages_, "k", "1");
  ASSERT_TRUE(HasSentAll(pages_));
  Promised<Receipt> invalidated;
  ASSERT_TRUE(pages_.async().Invalidate("k").Then(invalidated.done()).accepted());
  EXPECT_FALSE(Has(pages_, "k", "1"));
  EXPECT_TRUE(invalidated.Get().ok());
}

TEST_P(CacheOnAnyStore, TheExceptionOfALoaderReachesItsCaller) {
  const auto load = []() -> std::string { throw std::runtime_error("no database"); };
  EXPECT_THROW(pages_.Get("k", load).IgnoreError(), std::runtime_error);
  const auto load_many = [](const std::vector<std::string>&) -> Pages::Loaded { throw 7; };
  EXPECT_THROW(pages_.GetMany({"k", "other"}, load_many).IgnoreError(), int);
  EXPECT_EQ(Load(pages_, "k", "1"), "1");
}

TEST_P(CacheOnAnyStore, TheExceptionOfACodecInAnAsynchronousLoadBecomesAnError) {
  struct ThrowingCodec : NumberCodec<int> {
    static std::string Encode(int number) {
      if (number == 1) throw std::runtime_error("invalid UTF-8");
      throw number;
    }
  };
  using Numbers = Cache<int, ThrowingCodec>;
  const Numbers numbers(store(), pages_.name(), kPatientCache);

  std::promise<Done<int>> loading;
  Promised<int> one;
  const auto load = [&](Done<int> loaded) { loading.set_value(std::move(loaded)); };
  ASSERT_TRUE(numbers.async().Get("k", load).Then(one.done()).accepted());
  EXPECT_NO_THROW(loading.get_future().get()(1));
  EXPECT_EQ(one.Get().status(), absl::UnknownError("the codec threw an exception: invalid UTF-8"));

  std::promise<Done<Numbers::Loaded>> loading_many;
  Promised<Numbers::Values> many;
  const auto load_many = [&](const std::vector<std::string>&, Done<Numbers::Loaded> loaded) {
    loading_many.set_value(std::move(loaded));
  };
  ASSERT_TRUE(numbers.async().GetMany({"k"}, load_many).Then(many.done()).accepted());
  const Numbers::Loaded values = {{"k", 2}};
  EXPECT_NO_THROW(loading_many.get_future().get()(values));
  EXPECT_TRUE(absl::IsUnknown(many.Get().status()));
}

TEST_P(CacheOnAnyStore, TheExceptionOfACodecInAnAsynchronousHitBecomesAnError) {
  struct ThrowingCodec : NumberCodec<int> {
    static std::optional<int> Decode(std::string_view) { throw 7; }
  };
  const Cache<int, ThrowingCodec> numbers(store(), pages_.name(), kPatientCache);
  ASSERT_TRUE(numbers.Set("k", 1).ok());
  Promised<int> number;
  ASSERT_TRUE(numbers.async().GetIfPresent("k").Then(number.done()).accepted());
  EXPECT_EQ(number.Get().status(), absl::UnknownError("the codec threw an exception"));
}

TEST_P(CacheOnAnyStore, ALoaderThatAsksForItsOwnKeyGetsAClearError) {
  EXPECT_TRUE(absl::IsFailedPrecondition(
      pages_.Get("k", [&] { return pages_.Get("k", [] { return "inner"; }); }).status()));
  EXPECT_EQ(pages_.Get("k", [&] { return Load(pages_, "other", "inner"); }).value(), "inner");
}

TEST_P(CacheOnAnyStore, AValueThatIsTooLargeIsReturnedButNotStored) {
  const std::string large(200'000, 'x');
  EXPECT_EQ(Load(pages_, "k", large), large);
  EXPECT_EQ(Load(pages_, "small", "1"), "1");
  ASSERT_TRUE(pages_.Set("set", "old").ok());
  EXPECT_FALSE(pages_.Set("set", large).ok());
  EXPECT_FALSE(Has(pages_, "set", "old"));
  const Pages on_a_node(GetParam() == StoreKind::kClient ? Master(*group_) : store(),
                        pages_.name());
  EXPECT_TRUE(Eventually([&] { return Has(on_a_node, "small", "1"); }));
  EXPECT_TRUE(absl::IsNotFound(on_a_node.GetIfPresent("k").status()));
}

TEST_P(CacheOnAnyStore, AValueThatNoLongerParsesIsAMiss) {
  ASSERT_TRUE(pages_.Set("k", "not a number").ok());
  const Cache<int> numbers(store(), pages_.name());
  EXPECT_EQ(numbers.Get("k", [] { return 1; }).value(), 1);
  EXPECT_EQ(numbers.Get("k", [] { return 2; }).value(), 1);
  EXPECT_EQ(numbers.status().misses, 1u);
}

TEST_P(CacheOnAnyStore, OutOfRangeArgumentsAreRefused) {
  for (const Pages& invalid :
       {Pages(store(), ""), Pages(store(), "a\nb"),
        Pages(store(), "c", {.ttl = absl::ZeroDuration()}), Pages(store(), "c", {.jitter = 2})}) {
    EXPECT_TRUE(absl::IsInvalidArgument(invalid.Get("k", [] { return ""; }).status()));
    EXPECT_TRUE(absl::IsInvalidArgument(invalid.Clear().status()));
  }
  const std::string long_key(70'000, 'k');
  EXPECT_TRUE(absl::IsInvalidArgument(pages_.Get(long_key, [] { return ""; }).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(pages_.Invalidate(long_key).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(pages_.Set("k", "v", {.tags = {long_key}}).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(pages_.Set("k", "v", {.ttl = -absl::Seconds(1)}).status()));
}

INSTANTIATE_TEST_SUITE_P(
    , CacheOnAnyStore,
    testing::Values(StoreKind::kPrivate, StoreKind::kMaster, StoreKind::kReplica,
                    StoreKind::kClient),
    [](const auto& kind) {
      return (std::array{"Private", "Master", "Replica", "Client"})[kind.index];
    });

// --- In fibers

// A stackful coroutine on the calling thread.
class Fiber {
 public:
  explicit Fiber(std::function<void(Fiber&)> body) : body_(std::move(body)) {
    getcontext(&own_);
    own_.uc_stack = {.ss_sp = stack_.data(), .ss_flags = 0, .ss_size = stack_.size()};
    own_.uc_link = &outside_;
    makecontext(&own_, Enter, 0);
  }
  void Resume() {
    resumed_ = this;
    swapcontext(&outside_, &own_);
  }
  void Yield() { swapcontext(&own_, &outside_); }

 private:
  static void Enter() { resumed_->body_(*resumed_); }

  static inline Fiber* resumed_ = nullptr;
  const std::function<void(Fiber&)> body_;
  std::vector<char> stack_ = std::vector<char>(1 << 20);
  ucontext_t own_, outside_;
};

TEST(CacheInFibers, LoadersThatYieldMayReturnInAnyOrder) {
  if (kThreadSanitizer) GTEST_SKIP() << "ThreadSanitizer does not follow swapcontext()";
  const auto node = Node::Open({}).value();
  const Pages pages(*node, "pages", kPatientCache);
  std::vector<std::string> results;
  const auto get = [&](std::string key) {
    return [&, key](Fiber& fiber) {
      const auto load = [&] {
        fiber.Yield();
        return key;
      };
      results.push_back(pages.Get(key, load).value_or("(error)"));
    };
  };
  Fiber first(get("a")), second(get("b"));
  first.Resume();
  second.Resume();
  first.Resume();
  // Waiting for the suspended loader would block the thread that must resume it.
  EXPECT_TRUE(absl::IsFailedPrecondition(pages.Get("b", [] { return ""; }).status()));
  second.Resume();
  EXPECT_EQ(results, (std::vector<std::string>{"a", "b"}));
  ASSERT_TRUE(pages.Clear().ok());
  EXPECT_EQ(Load(pages, "a", "new"), "new");
}

// --- In a group

TEST(CacheInAGroup, AValueThatOneNodeHasLoadedServesAllEvenIfAnotherLoadFails) {
  Group group(3);
  const Pages failing(Replica(group, 0), "pages"), working(Replica(group, 1), "pages");
  const auto failed = failing.Get("k", [&] {
    Load(working, "k", "good");
    return absl::InternalError("");
  });
  EXPECT_FALSE(failed.ok());
  EXPECT_TRUE(Eventually([&] { return Has(failing, "k", "good"); }));
  EXPECT_TRUE(Has(Pages(group.Connect(), "pages"), "k", "good"));
}

TEST(CacheInAGroup, AValueWhoseCopiesExceed16MiBStaysInItsProcess) {
  Group group(3, InMemory([](Options& o) { o.sentinel.down_after = absl::Seconds(10); }));
  const std::string large(8 << 20, 'v');
  const Pages other(Replica(group, 1), "pages");
  for (Store* store : std::array<Store*, 3>{&Master(group), &Replica(group, 0), &group.Connect()}) {
    const Pages pages(*store, "pages", kPatientCache);
    Load(pages, "k", large);
    EXPECT_TRUE(Eventually([&] { return pages.status().oversized_fills == 1; }));
    EXPECT_TRUE(Has(pages, "k", large));
  }
  EXPECT_EQ(Master(group).status().cache_entries, 0u);
  Load(other, "k", std::string(1 << 20, 'v'));
  EXPECT_TRUE(Eventually([&] { return Master(group).status().cache_entries == 1; }));
}

// Delays one replica, and makes each kind of write with each of `acks` on each kind of store.
void ExpectWritesToWaitForASlowReplica(Group& group, const std::vector<Ack>& acks) {
  Node& master = Master(group);
  const int slow = group.replicas()[1];
  const auto is_in_sync = [&] {
    return std::ranges::any_of(master.status().replicas, [&](const ReplicaStatus& each) {
      return each.name == group.options(slow).node_id && each.in_sync;
    });
  };
  // A busy machine may delay the replica for so long that the replica is no longer in sync.
  const auto is_applied = [&](const absl::StatusOr<Receipt>& receipt) {
    return group[slow].status().last_index >= receipt.value().index || !is_in_sync();
  };
  ASSERT_TRUE(Eventually(is_in_sync));
  group.Delay(group.master(), slow, absl::Milliseconds(10));
  for (Store* store : std::array<Store*, 3>{&master, &Replica(group, 0), &group.Connect()}) {
    for (const Ack ack : acks) {
      SCOPED_TRACE(static_cast<int>(ack.level()));
      const Pages pages(*store, "pages", {.timeout = kPatientCache.timeout, .ack = ack});
      EXPECT_TRUE(is_applied(pages.Set("k", "v")));
      EXPECT_TRUE(is_applied(pages.Invalidate("k")));
      EXPECT_TRUE(is_applied(store->Update({pages.key("k")}, [&](Transaction& t) {
        return CacheInTransaction(t, "pages", ack).Invalidate("k");
      })));
    }
  }
  group.Pause(slow);
  EXPECT_TRUE(Pages(master, "pages", kPatientCache).Clear().ok());
  EXPECT_FALSE(is_in_sync());
  group.Resume(slow);
}

TEST(CacheInAGroup, AnInvalidationWaitsForEveryReplicaThatIsInSync) {
  Group group(3, InMemory([](Options& o) { o.sentinel.down_after = absl::Seconds(10); }));
  ExpectWritesToWaitForASlowReplica(group, {Ack::kDefault, Ack::kQuorum});
}

TEST(CacheInAGroup, WithDirectoriesADurableInvalidationWaitsForEveryReplicaThatIsInSync) {
  Group group(3, OnDisk([](Options& o) { o.sentinel.down_after = absl::Seconds(10); }));
  ExpectWritesToWaitForASlowReplica(group, {Ack::kQuorumDurable});
}

TEST(CacheInAGroup, EachMissOfAReplicaCountsOnce) {
  Group group(3);
  const Pages pages(Replica(group), "pages");
  for (int i = 0; i < 500; ++i) Load(pages, std::to_string(i), "v");
  const NodeStatus status = Replica(group).status();
  EXPECT_EQ(status.misses, 500u);
  EXPECT_EQ(status.caches.at(0).misses, 500u);
  EXPECT_EQ(status.caches.at(0).loads, 500u);
  EXPECT_EQ(status.keys, 0u);
}

TEST(CacheInAGroup, AMasterThatIsCutOffReportsAnInvalidationAndDeliversItAfterHealing) {
  Group group(3);
  const int old_master = group.master();
  const Pages cut_off(group[old_master], "pages", {.timeout = absl::Milliseconds(100)});
  const Pages other(Replica(group), "pages");
  Load(cut_off, "k", "old");
  ASSERT_TRUE(Eventually([&] { return Has(other, "k", "old"); }));
  group.Isolate(old_master);
  group.WaitForMaster();

  const absl::Status invalidated = cut_off.Invalidate("k").status();
  EXPECT_TRUE(absl::IsUnavailable(invalidated) || absl::IsDeadlineExceeded(invalidated))
      << invalidated;
  EXPECT_TRUE(MayHaveBeenApplied(invalidated));
  EXPECT_EQ(Load(cut_off, "k", "new"), "new");
  EXPECT_TRUE(Has(other, "k", "old"));
  group.Heal();
  EXPECT_TRUE(Eventually([&] {
    EXPECT_FALSE(Has(cut_off, "k", "old"));
    return !Has(other, "k", "old") && cut_off.status().undelivered_invalidations == 0;
  }));
}

TEST(CacheInAGroup, TheLastNodeAndAClientContinueAsLocalCaches) {
  Group group(3);
  Node& last = Replica(group, 0);
  const Pages on_node(last, "pages", {.timeout = absl::Hours(1)});
  const Pages on_client(group.Connect(), "pages");
  Load(on_node, "before", "1");
  ASSERT_TRUE(HasSentAll(on_node));
  group.Kill(group.replicas()[1]);
  group.Kill(group.master());
  for (const Pages& pages : {on_node, on_client}) {
    EXPECT_EQ(Load(pages, "k", "1"), "1");
    EXPECT_EQ(Load(pages, "k", "unused"), "1");
  }
  EXPECT_TRUE(Has(on_node, "before", "1"));
  ASSERT_TRUE(Eventually([&] {
    return std::ranges::all_of(last.status().peers, &PeerStatus::sdown) && !last.status().linked;
  }));
  EXPECT_EQ(ReasonOf(on_node.Invalidate("before").status()), Reason::kNoQuorum);
  EXPECT_EQ(Load(on_node, "before", "2"), "2");
}

TEST(CacheInAGroup, AClientWaitsForItsMasterNoLongerThanItsDefaultTimeout) {
  constexpr int kClients = 5;
  Group group(1);
  std::vector<Client*> clients;
  for (int i = 0; i < kClients; ++i)
    clients.push_back(&group.Connect({.default_timeout = absl::Milliseconds(5)}));
  group.Pause(0);
  const absl::Time begun = absl::Now();
  for (Client* const client : clients) EXPECT_EQ(Load(Pages(*client, "pages"), "k", "1"), "1");
  // With a longer default_timeout, each client would wait for a second.
  EXPECT_LT(absl::Now() - begun, absl::Seconds(kClients));
  group.Resume(0);
}

TEST(CacheInAGroup, CloseDeliversKeptInvalidationsOrReportsThem) {
  Group group(3, InMemory([](Options& o) {
                o.close_timeout =
                    o.node_id == o.members[0].name ? absl::Seconds(2) : absl::Minutes(4);
              }));
  const int last = 0, returning = group.master() == 1 ? 2 : 1, other = 3 - returning;
  const Pages on_master(group[group.master()], "pages", kPatientCache);
  ASSERT_TRUE(on_master.Set("k", "old").ok());
  group.Isolate(returning);
  const Pages cut_off(group[returning], "pages", {.timeout = absl::Milliseconds(10)});
  ASSERT_TRUE(
      Eventually([&] { return ReasonOf(cut_off.Invalidate("k").status()) == Reason::kNoQuorum; }));
  group.Heal();
  EXPECT_EQ(group[returning].Close(), absl::OkStatus());
  EXPECT_FALSE(Has(on_master, "k", "old"));

  group.Kill(other);
  // A Set that fails is kept as an invalidation.
  ASSERT_FALSE(Pages(group[last], "pages").Set("k", "new", {.ttl = absl::Seconds(-1)}).ok());
  EXPECT_TRUE(absl::IsUnavailable(group[last].Close()));
  EXPECT_TRUE(Eventually(
      [&] { return group.log(last).find("closing with invalidations") != std::string::npos; }));
}

TEST(CacheInAGroup, AClientThatHasJustBeenCutOffSeesItsOwnInvalidation) {
  Group group(1);
  Client& client = group.Connect();
  const Pages pages(client, "pages", kPatientCache);
  group.Isolate(0);
  EXPECT_EQ(Load(pages, "k", "old"), "old");
  group.Heal();
  ASSERT_TRUE(client
                  .Update({pages.key("k")},
                          [&](Transaction& t) { return pages.In(t).Invalidate("k"); },
                          {.timeout = absl::Seconds(30)})
                  .ok());
  EXPECT_EQ(Load(pages, "k", "new"), "new");
}

TEST(CacheInAGroup, AClientThatHasJustBeenCutOffSeesItsOwnFlushAll) {
  Group group(1);
  Client& client = group.Connect({.default_timeout = absl::Milliseconds(100)});
  const Pages pages(client, "pages", kPatientCache);
  group.Isolate(0);
  EXPECT_EQ(Load(pages, "k", "old"), "old");
  group.Heal();
  ASSERT_TRUE(client.FlushAll({.timeout = absl::Seconds(30)}).ok());
  EXPECT_EQ(Load(pages, "k", "new"), "new");
}

TEST(CacheInAGroup, AClockThatIsAheadDoesNotProlongEntriesOnOtherNodes) {
  Group group(3);
  const int ahead = group.replicas()[0];
  group.MoveClock(ahead, absl::Hours(2));
  const Pages there(group[ahead], "pages", {.ttl = absl::Minutes(10)});
  const Pages on_master(Master(group), "pages");
  Load(there, "loaded", "1");
  ASSERT_TRUE(there.Set("set", "1").ok());
  ASSERT_TRUE(Eventually([&] { return Has(on_master, "loaded", "1"); }));
  EXPECT_TRUE(Has(on_master, "set", "1"));
  group.MoveClock(group.master(), absl::Minutes(10));
  EXPECT_FALSE(Has(on_master, "loaded", "1"));
  EXPECT_FALSE(Has(on_master, "set", "1"));
}

TEST(CacheInAGroup, EntriesThatNothingEvictsLeaveRoomForKeys) {
  const auto node = Node::Open({.max_memory = 4 << 20, .eviction = Eviction::kNoEviction}).value();
  const Pages pages(*node, "pages");
  const std::string value(10'000, 'v');
  for (int i = 0; i < 500; ++i) Load(pages, std::to_string(i), value);
  EXPECT_GT(node->status().cache_entries, 200u);
  EXPECT_EQ(SetKeys(*node, "key", 50, value), absl::OkStatus());
}

TEST(CacheInAGroup, PendingFillsTakeAnEighthOfTheLimitUntilTheDataNeedHalfOfThat) {
  Group group(2, InMemory([](Options& o) {
                o.max_memory = 16 << 20;
                o.eviction = Eviction::kS3Fifo;
                o.forward_writes = false;  // The replica's fills stay pending.
                o.sentinel.down_after = absl::Seconds(10);
              }));
  const Pages pages(Replica(group), "pages");
  const std::string value(10'000, 'v');
  for (int i = 0; i < 600; ++i) Load(pages, std::to_string(i), value);
  EXPECT_NEAR(pages.status().pending_bytes, 2 << 20, 2 * value.size());
  EXPECT_EQ(SetKeys(Master(group), "key", 1700, value), absl::OkStatus());
  EXPECT_TRUE(Eventually([&] { return pages.status().pending_bytes < (3u << 19); }));
  EXPECT_TRUE(Has(pages, "599", value));
}

TEST(CacheInAGroup, AValueThatWasLoadedInAnEarlierEpochIsNotStored) {
  Group group(3);
  const Pages pages(Replica(group), "pages");
  const auto page = pages.Get("k", [&] {
    group.Kill(group.master());
    group.WaitForMaster();
    return "old";
  });
  EXPECT_EQ(page.value(), "old");
  ASSERT_TRUE(HasSentAll(pages));
  EXPECT_EQ(Master(group).status().cache_entries, 0u);
}

TEST(CacheInAGroup, WithoutQuorumAcksAnInvalidationWaitsForTheDefaultAck) {
  Group group(2, InMemory([](Options& o) {
                o.autopilot.emplace();
                o.sentinel.failover_mode = FailoverMode::kAvailable;
                o.sentinel.takeover_after = absl::Seconds(10);
              }));
  Client& client = group.Connect();
  ASSERT_TRUE(client.Set("k", "v").ok());
  for (Store* store : std::array<Store*, 3>{&Master(group), &Replica(group), &client})
    EXPECT_EQ(Pages(*store, "pages").Clear().value().reached, Ack::kMemory);
}

}  // namespace
}  // namespace vigil::test::caches
