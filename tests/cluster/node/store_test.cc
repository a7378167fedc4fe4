// vigil::Store: the same cases on a master, on a replica and on a client.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/cluster/live_group.h"
#include "tests/support/group.h"
#include "vigil/vigil.h"

namespace vigil::test::stores {
namespace {

using ::testing::ElementsAre;
using Strings = std::vector<std::string>;
using Flags = std::map<std::string, std::string>;

constexpr absl::Duration kPatience = absl::Seconds(30);

// What callbacks have collected.
template <typename T>
class Collected {
 public:
  void Change(const auto& change) {
    const std::lock_guard lock(mu_);
    change(value_);
  }
  // Returns the value once it is `expected`, or after a generous time-out.
  T Await(const T& expected) {
    T seen;
    Eventually([&] {
      Change([&](const T& now) { seen = now; });
      return seen == expected;
    });
    return seen;
  }
  void Expect(const T& expected) { EXPECT_EQ(Await(expected), expected); }

 private:
  std::mutex mu_;
  T value_ = {};
};

class Stores : public ::testing::Test {
 protected:
  explicit Stores(int members) : group_(members) {}
  Node& master() { return group_.master(); }

  LiveGroup group_;
  const std::unique_ptr<Client> client_ =
      Client::Connect({.addresses = {group_.options(0).members[0].address},
                       .default_timeout = kPatience,
                       .default_ack = Ack::kMemory},
                      kPatience)
          .value();
};

class AnyStore : public Stores, public ::testing::WithParamInterface<std::string> {
 protected:
  AnyStore() : Stores(3) {}
  // So that plain reads see that write.
  void CatchUp(const Receipt& receipt) {
    EXPECT_TRUE(
        absl::IsNotFound(store_.Get("", Freshness::AtLeast(receipt), {}, kPatience).status()));
  }

  Store& store_ = GetParam() == "Client"   ? static_cast<Store&>(*client_)
                  : GetParam() == "Master" ? master()
                                           : *group_.replicas()[0];
};

INSTANTIATE_TEST_SUITE_P(On, AnyStore, ::testing::Values("Master", "Replica", "Client"),
                         [](const auto& each) { return each.param; });

TEST_P(AnyStore, TakesContainersAndPrefixes) {
  ASSERT_TRUE(SetKeys(master(), "a*", 1500).ok());
  ASSERT_TRUE(store_.Hash("ah").SetMany(Flags{{"f", "1"}, {"g", "2"}}).ok());
  CatchUp(store_.Set("ab", "v").value().receipt);
  EXPECT_THAT(store_.Hash("ah").GetMany(Strings{"g"}).value(), ElementsAre("2"));
  EXPECT_EQ(store_.GetMany(std::set<std::string>{"ab"}).value()[0]->data, "v");

  const DeleteManyResult gone = store_.DeletePrefix("a*").value();
  EXPECT_EQ(gone.deleted, 1500u);
  CatchUp(gone.receipt);
  const Strings left = store_.Keys("a").value();
  EXPECT_THAT(left, ElementsAre("ab", "ah"));
  EXPECT_EQ(store_.DeleteMany(left).value().deleted, 2u);
  EXPECT_TRUE(absl::IsInvalidArgument(store_.DeletePrefix("").status()));
}

TEST_P(AnyStore, AnUpdateSeesItsWritesAndIsWholeOrAbsent) {
  CatchUp(store_.UnorderedSet("s").AddMany({"a", "b", "c", "d"}).value().receipt);
  const auto drawn =
      store_.Update(Strings{"s", "l", "n"}, [](Transaction& t) -> absl::StatusOr<std::string> {
        const absl::Time now = t.now();
        const std::string any = t.UnorderedSet("s").Pop().value().value;
        EXPECT_FALSE(t.UnorderedSet("s").Contains(any).value());
        EXPECT_TRUE(t.List("l").PushBack(any).ok());
        EXPECT_EQ(ReasonOf(t.Increment("l").status()), Reason::kWrongType);
        EXPECT_FALSE(t.Exists("n"));
        EXPECT_TRUE(t.Set("n", "1", {.ttl = absl::Hours(1)}).ok());
        EXPECT_EQ(t.Increment("n", 1, {.ack = Ack::kQuorum}).value().value, 2);
        EXPECT_EQ(t.Get("n").value().data, "2");
        EXPECT_EQ(t.Get("n").value().expires_at, now + absl::Hours(1));
        return any;
      });
  ASSERT_TRUE(drawn.ok()) << drawn.status();
  EXPECT_EQ(drawn->receipt.reached, Ack::kQuorum);
  EXPECT_FALSE(master().UnorderedSet("s").Contains(drawn->value).value());
  EXPECT_EQ(master().List("l").PopFront().value().value, drawn->value);

  const auto after_a_write = [&](Transaction::Body then, const TransactOptions& options = {}) {
    const auto body = [&](Transaction& t) {
      const absl::Status set = t.Set("n", "lost").status();
      return set.ok() ? then(t) : set;
    };
    return store_.Update({"n"}, body, options).status();
  };
  const auto gives_up = [](Transaction&) { return absl::AbortedError("no"); };
  EXPECT_EQ(after_a_write(gives_up), absl::AbortedError("no"));
  EXPECT_EQ(ReasonOf(after_a_write(gives_up, {.read_only = true})), Reason::kReadOnly);
  EXPECT_TRUE(absl::IsInvalidArgument(after_a_write([](Transaction& t) {
    t.Get("undeclared");
    return absl::OkStatus();
  })));
  for (Store* called : std::vector<Store*>{&master(), &*client_}) {
    EXPECT_TRUE(absl::IsFailedPrecondition(after_a_write([&](Transaction&) {
      called->Delete("n").IgnoreError();
      return absl::OkStatus();
    })));
  }
  EXPECT_EQ(master().Get("n").value().data, "2");
}

TEST_P(AnyStore, WatchesAndSubscriptionsOutlastTheMaster) {
  ASSERT_TRUE(store_.Set("f:old", "0", {.ack = Ack::kQuorum}).ok());
  Collected<Strings> changes, messages;
  Collected<Flags> flags;
  const Subscription watch = store_
                                 .Watch({.prefix = "f:", .initial = true, .timeout = kPatience},
                                        [&](const ChangeBatch& batch) {
                                          flags.Change([&](Flags& copy) { batch.ApplyTo(copy); });
                                          changes.Change([&](Strings& all) {
                                            if (batch.initial) all.push_back("initial");
                                            for (const Change& each : batch.changes)
                                              all.push_back(each.value);
                                          });
                                        })
                                 .value();
  const Subscription news =
      store_
          .Subscribe("news",
                     [&](std::string_view message) {
                       messages.Change([&](Strings& all) { all.emplace_back(message); });
                     })
          .value();
  changes.Expect({"initial", "0"});

  const auto write = [&](const std::string& n) {
    return store_
        .Write(Batch().Set("f:n", n).Set("g", n).Publish("news", n).Publish("newsy", n),
               {.ack = Ack::kQuorum, .timeout = kPatience})
        .ok();
  };
  ASSERT_TRUE(write("1"));
  if (&store_ == &master()) {
    ASSERT_TRUE(master().admin().Failover({}, kPatience).ok());
  } else {
    group_.Close(group_.master_index());
  }
  ASSERT_TRUE(write("2") && write("3"));
  changes.Expect({"initial", "0", "1", "2", "3"});
  flags.Expect({{"f:n", "3"}, {"f:old", "0"}});

  ASSERT_TRUE(store_.Set("f:swapped", "in", {.database = 1}).ok());
  ASSERT_TRUE(store_.SwapDatabases(0, 1).ok() && write("4"));
  flags.Expect({{"f:n", "4"}, {"f:swapped", "in"}});
  messages.Expect({"1", "2", "3", "4"});
  EXPECT_TRUE(absl::IsInvalidArgument(store_.Watch({.database = 99}, {}).status()));
}

class ClientStore : public Stores {
 protected:
  ClientStore() : Stores(1) {}
};

TEST_F(ClientStore, AnUpdateThatLosesRunsAgainAndNeverSeesTwoMoments) {
  const auto pay = [&] {
    std::jthread([&] { EXPECT_TRUE(master().Write(Batch().Increment("a").Increment("b")).ok()); });
  };
  pay();
  int runs = 0;
  const auto body = [&](Transaction& t) {
    const std::string a(t.Get("a").value().data);
    if (++runs == 1) pay();  // between two steps
    t.Append("log", a).IgnoreError();
    EXPECT_EQ(t.Get("b").value().data, a);
    if (runs == 2) pay();  // before the commit
    return absl::OkStatus();
  };
  ASSERT_TRUE(client_->Update({"a", "b", "log"}, body, {.timeout = kPatience}).ok());
  EXPECT_EQ(master().Get("log").value().data, "3");
}

TEST_F(ClientStore, AnUpdateRefusesWhatTheNetworkCannotCarry) {
  const auto update = [&](Transaction::Body body) {
    return client_->Update({}, body, {.all_keys = true}).status();
  };
  EXPECT_TRUE(
      absl::IsFailedPrecondition(update([](Transaction& t) { return t.FlushAll().status(); })));
  EXPECT_TRUE(absl::IsFailedPrecondition(
      update([](Transaction& t) { return t.Set("keys", absl::StrCat(t.KeyCount())).status(); })));
  EXPECT_EQ(ReasonOf(update(
                [](Transaction& t) { return t.Set("k", std::string(2 << 20, 'x')).status(); })),
            Reason::kTooLarge);
  EXPECT_EQ(master().KeyCount().value(), 0u);
}

TEST_F(ClientStore, AnInitialCollectionIsNamedAndItsElementsFollow) {
  ASSERT_TRUE(client_->Stream("s").Add({{"a", "1"}}).ok());
  Collected<Strings> seen;
  const auto watch = client_->Watch({.initial = true}, [&](const ChangeBatch& batch) {
    const ElementChange& element = batch.changes.at(0).element;
    EXPECT_EQ(element.type, ValueType::kStream);
    const bool whole = element.kind == ElementChange::Kind::kReplaced;
    seen.Change(
        [&](Strings& all) { all.push_back(whole ? "whole" : element.fields.at(0).second); });
  });
  seen.Expect({"whole"});
  ASSERT_TRUE(client_->Stream("s").Add({{"b", "\xff"}}).ok());
  seen.Expect({"whole", "\xff"});
}

TEST_F(ClientStore, WatchesAreBoundedAndKeepNobodyOut) {
  ASSERT_TRUE(SetKeys(master(), "large", 17, std::string(1 << 20, 'x')).ok());
  Collected<absl::StatusCode> end;
  const auto large = client_->Watch({.initial = true}, [&](const ChangeBatch& batch) {
    end.Change([&](auto& code) { code = batch.status.code(); });
  });
  end.Expect(absl::StatusCode::kResourceExhausted);

  Collected<int> heard;
  const auto hear = [&](std::string_view) { heard.Change([](int& n) { ++n; }); };
  std::vector<Subscription> all;
  while (all.size() < 256) all.push_back(client_->Subscribe("c", hear).value());
  EXPECT_TRUE(absl::IsResourceExhausted(client_->Subscribe("c", hear).status()));
  EXPECT_TRUE(client_->status().ok());
  ASSERT_TRUE(client_->Publish("c", "").ok());
  heard.Expect(256);
}

}  // namespace
}  // namespace vigil::test::stores
