// vigil::Client, against nodes on real sockets.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "tests/cluster/live_group.h"
#include "tests/support/process/free_port.h"
#include "vigil/internal/client/client_parts.h"
#include "vigil/internal/client/client_runtime.h"
#include "vigil/internal/hooks.h"
#include "vigil/vigil.h"

namespace vigil::test {
namespace {

constexpr absl::Duration kClientPatience = absl::Seconds(30);

std::string AddressOfNode(LiveGroup& group, size_t i) {
  return group.options(i).members[i].address;
}

std::unique_ptr<Client> ClientAt(const std::string& address) {
  return Client::Connect({.addresses = {address}, .default_timeout = kClientPatience},
                         kClientPatience)
      .value();
}

TEST(Client, ReadsAndWritesAsANodeDoes) {
  LiveGroup group(1, [](Options& o) { o.max_value_bytes = 1000; });
  const auto client = ClientAt(AddressOfNode(group, 0));
  const std::string key("k\0\xff", 3);
  const auto set =
      client->Set(key, "value", {.ttl = absl::Hours(1), .ack = Ack::kQuorum, .database = 2});
  ASSERT_TRUE(set.ok()) << set.status();
  const Value here = group.master().Get(key, {2}).value();
  const Value there = client->Get(key, {2}).value();
  EXPECT_EQ(there.data, "value");
  EXPECT_EQ(there.version, here.version);
  EXPECT_EQ(there.expires_at, here.expires_at);
  EXPECT_TRUE(absl::IsNotFound(client->Get(key).status()));
  EXPECT_GE(client->Get(key, Freshness::Linearizable(), {2}).value().point.index,
            set->receipt.index);
  EXPECT_EQ(client->GetRange(key, 1, 3, {2}).value(), "alu");
  EXPECT_EQ(client->Inspect(key, {2}).value().size, 5u);
  EXPECT_GT(client->TimeToLive(key, {2}).value(), absl::Minutes(50));
  EXPECT_TRUE(client->Exists(key, {2}).value());
  EXPECT_FALSE(client->Exists("none").value());
  const Values values = client->GetMany({key, "none", key}, {2}).value();
  EXPECT_TRUE(values[0] && !values[1] && values[2] && values[2]->data == "value");

  ASSERT_TRUE(SetKeys(group.master(), "k", 3000).ok());
  EXPECT_EQ(client->KeyCount().value(), 3000u);
  EXPECT_EQ(client->TimeToLive("k1").value(), absl::InfiniteDuration());
  std::set<std::string> scanned;
  const auto collect = [&](const std::vector<std::string>& keys) {
    scanned.insert(keys.begin(), keys.end());
    return true;
  };
  EXPECT_TRUE(client->Scan({.prefix = "k2", .count = 500}, collect).ok());
  EXPECT_EQ(scanned.size(), 1111u);

  EXPECT_TRUE(absl::IsInvalidArgument(client->Increment("k1").status()));
  EXPECT_TRUE(absl::IsInvalidArgument(client->Set("k", std::string(20 << 20, 'x')).status()));
  EXPECT_TRUE(absl::IsNotFound(client->status("z").status()));

  const auto restart = [&](const std::vector<std::string>&) {
    group.Close(0);
    group.Open(0);
    return true;
  };
  EXPECT_TRUE(absl::IsAborted(client->Scan({}, restart)));
}

TEST(Client, CallsProceduresAndGetsAPopThatMissesItsAck) {
  LiveGroup group(3, [](Options& o) {
    o.sentinel.down_after = absl::Seconds(10);
    o.close_timeout = absl::Seconds(1);
  });
  const auto client = ClientAt(AddressOfNode(group, group.master_index()));
  const Procedure push = [](Transaction& t, auto keys, std::string_view job) {
    return std::to_string(t.List(keys[0]).PushBack(job)->value);
  };
  const auto registered = Hooks(group.master()).RegisterProcedure("push", push);
  EXPECT_TRUE(
      absl::IsAlreadyExists(Hooks(group.master()).RegisterProcedure("push", push).status()));
  EXPECT_EQ(client->Call("push", {"q"}, "job", {.timeout = kClientPatience}).value().value, "1");

  group.Close((group.master_index() + 1) % 3);
  const auto popped =
      client->List("q").PopFront({.ack = Ack::Replicas(2), .timeout = absl::Seconds(2)});
  ASSERT_TRUE(popped.ok()) << popped.status();
  EXPECT_EQ(popped->value, "job");
  EXPECT_NE(popped->receipt.reached, Ack::Replicas(2));
}

TEST(Client, FollowsAFailoverAndAppliesEachWriteOnce) {
  LiveGroup group(3);
  const size_t first = group.master_index();
  const auto client = ClientAt(AddressOfNode(group, first));  // the only one that it is given
  std::atomic<int64_t> count = 0;
  std::atomic<bool> stop = false;
  std::thread writer([&] {
    while (!stop) {
      const auto sum = client->Increment("n", 1, {.ack = Ack::kQuorum, .timeout = kClientPatience});
      // A master that has lost its quorum refuses, and applies nothing.
      if (absl::IsUnavailable(sum.status())) continue;
      ASSERT_TRUE(sum.ok()) << sum.status();
      ASSERT_EQ(sum->value, ++count);
      ASSERT_EQ(client->Get("n").value_or(Value{}).data, absl::StrCat(sum->value));
    }
  });
  EXPECT_TRUE(Eventually([&] { return count > 20; }));
  group.Close(first);
  const int64_t before = count;
  EXPECT_TRUE(Eventually([&] { return count > before + 20; }));
  stop = true;
  writer.join();
  EXPECT_NE(client->topology().master, group.options(first).node_id);
  EXPECT_TRUE(absl::IsUnavailable(client->status(group.options(first).node_id).status()));
}

TEST(Client, ChangesMembersThroughAnyNodeAndSeesThem) {
  LiveGroup group(1);
  Options options = OptionsOfGroup(1, "")[0];
  options.node_id = options.members[0].name = "d";
  options.join = {AddressOfNode(group, 0)};
  LiveNode newcomer(options);
  const auto client = ClientAt(options.members[0].address);
  const absl::Status added = client->admin().AddReadReplica("d");
  ASSERT_TRUE(added.ok()) << added;
  EXPECT_TRUE(absl::IsAlreadyExists(client->admin().AddReadReplica("d")));
  EXPECT_TRUE(
      Eventually([&] { return client->topology().Find("d")->kind == MemberKind::kReadReplica; }));
  EXPECT_EQ(client->status("d").value().server.node_id, "d");
}

TEST(Client, SetsOptionsSeesLabelsAndWritesThroughAHandover) {
  LiveGroup group(3, [](Options& o) { o.sentinel.down_after = absl::Seconds(5); });
  const auto client = ClientAt(AddressOfNode(group, 0));
  const std::string next = group.options((group.master_index() + 1) % 3).node_id;
  EXPECT_TRUE(absl::IsInvalidArgument(
      client->admin(next).ConfigSet({{"labels", "zone=east"}, {"priority", "5000"}})));
  EXPECT_EQ(client->admin(next).ConfigGet().value().at("labels"), "");
  ASSERT_EQ(client->admin(next).ConfigSet({{"labels", "zone=west"}}), absl::OkStatus());
  EXPECT_EQ(client->admin(next).ConfigGet().value().at("labels"), "zone=west");

  std::atomic<int64_t> count = 0;
  std::atomic<bool> stop = false;
  std::thread writer([&] {
    while (!stop) {
      const auto sum = client->Increment("n", 1, {.timeout = kClientPatience});
      ASSERT_TRUE(sum.ok()) << sum.status();
      ASSERT_EQ(sum->value, ++count);
    }
  });
  EXPECT_TRUE(Eventually([&] { return count > 20; }));
  EXPECT_TRUE(absl::IsNotFound(client->admin().Failover("z")));
  EXPECT_EQ(client->admin().Failover(next, kClientPatience), absl::OkStatus());
  const int64_t before = count;
  EXPECT_TRUE(Eventually([&] { return count > before + 20; }));
  stop = true;
  writer.join();
  EXPECT_TRUE(Eventually([&] {
    const Topology now = client->topology();
    return now.master == next && now.Find(next)->labels.contains("zone");
  }));
}

TEST(Client, AnUpdateDoesNotBeginAfterItsTimeOutHasPassedInTheQueue) {
  LiveGroup group(1);
  const auto client = ClientAt(AddressOfNode(group, 0));
  std::promise<void> release;
  const auto block = [released = release.get_future().share()](Transaction&) {
    released.wait();
    return absl::OkStatus();
  };
  for (int thread = 0; thread < 8; ++thread)
    ASSERT_TRUE(client->async().Update({"other"}, block).Then(nullptr).accepted());

  std::promise<absl::Status> ended;
  const auto write = [](Transaction& t) { return t.Set("k", "v").status(); };
  const absl::Duration timeout = absl::Milliseconds(50);
  EXPECT_TRUE(client->async()
                  .Update({"k"}, write, {.timeout = timeout})
                  .Then([&](absl::StatusOr<Receipt> done) { ended.set_value(done.status()); })
                  .accepted());
  absl::SleepFor(timeout);
  release.set_value();
  EXPECT_TRUE(absl::IsUnavailable(ended.get_future().get()));
  EXPECT_FALSE(client->Exists("k").value());
}

TEST(Client, ASortByAPatternSeesTheWritesOfItsUpdate) {
  LiveGroup group(1);
  const auto client = ClientAt(AddressOfNode(group, 0));
  ASSERT_TRUE(client->List("ids").PushBack("1").ok());
  const auto body = [](Transaction& t) -> absl::StatusOr<std::string> {
    t.Set("name:1", "new").IgnoreError();
    t.Key("ids").SortInto("names", {.get = {"name:*"}}).IgnoreError();
    return t.List("names").Get(0);
  };
  EXPECT_EQ(client->Update({}, body, {.all_keys = true}).value().value, "new");
}

// Makes the master seem to have no room for any transaction.
class FullMaster final : public admin::AdminTransport {
 public:
  explicit FullMaster(std::unique_ptr<AdminTransport> real) : real_(std::move(real)) {}

  uint64_t Call(const std::string& address, admin::Request request, absl::Duration timeout,
                std::function<void(admin::RpcResult)> done) override {
    return real_->Call(address, std::move(request), timeout, [done](admin::RpcResult result) {
      auto* const step =
          result.reply.ok() ? std::get_if<admin::DryRunReply>(&*result.reply) : nullptr;
      if (step != nullptr) step->lacks_room = std::exchange(step->suspended, 0) != 0;
      done(std::move(result));
    });
  }
  void Cancel(uint64_t call) override { real_->Cancel(call); }
  void Disconnect(const std::string& address) override { real_->Disconnect(address); }
  void Close() override { real_->Close(); }

 private:
  const std::unique_ptr<AdminTransport> real_;
};

TEST(Client, ALongUpdateBacksOffFromAFullMasterAndThenSaysSo) {
  LiveGroup group(1);
  const ClientOptions options{.addresses = {AddressOfNode(group, 0)}};
  ClientNetwork network =
      MakeGrpcClientNetwork(ClientRuntime::OrNew(nullptr, options.addresses).value(), {});
  network.to_nodes = std::make_unique<FullMaster>(std::move(network.to_nodes));
  const auto client = ConnectOver(std::move(network), options, kClientPatience).value();
  int steps = 0;
  const auto endless = [&](Transaction& t) {
    absl::Status status = t.Set("k", std::string(600, 'v')).status();
    for (; status.ok(); ++steps) status = t.Append("k", "v").status();
    return status;
  };
  const absl::Status late = client->Update({"k"}, endless, {.timeout = absl::Seconds(2)}).status();
  EXPECT_TRUE(absl::IsUnavailable(late)) << late;
  EXPECT_THAT(late.ToString(), ::testing::HasSubstr("no room"));
  EXPECT_LT(steps, 64);
  EXPECT_TRUE(absl::IsNotFound(client->Get("k").status()));
}

TEST(Client, AnUpdateWhoseCommandsUseUpItsTimeOutSaysSo) {
  LiveGroup group(1);
  const auto client = ClientAt(AddressOfNode(group, 0));
  ASSERT_TRUE(client->Set("k", "old").ok());
  const auto endless = [](Transaction& t) {
    absl::Status status = t.Set("k", "new").status();
    while (status.ok()) status = t.Hash("h").Size().status();
    return status;
  };
  const absl::Status late =
      client->Update({"k", "h"}, endless, {.timeout = absl::Seconds(1)}).status();
  EXPECT_TRUE(absl::IsUnavailable(late)) << late;
  EXPECT_THAT(late.ToString(), ::testing::HasSubstr("use a Batch or a procedure"));
  EXPECT_EQ(client->Get("k").value().data, "old");
}

TEST(Client, SaysWhyItCannotConnect) {
  LiveGroup group(1);
  const std::string nobody = absl::StrCat("127.0.0.1:", process::FreePorts(1).value()[0]);
  const auto code = [](const ClientOptions& options) {
    return Client::Connect(options, kClientPatience).status().code();
  };
  // The first endpoint of this name is ::1, where nobody listens.
  EXPECT_EQ(code({.addresses = {absl::StrCat("localhost:", group.master().status().server.port)}}),
            absl::StatusCode::kOk);
  EXPECT_EQ(code({}), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(code({.addresses = {nobody}}), absl::StatusCode::kUnavailable);
  EXPECT_EQ(code({.addresses = {nobody, AddressOfNode(group, 0)}}), absl::StatusCode::kOk);
  EXPECT_EQ(code({.addresses = {AddressOfNode(group, 0)}, .group = "other"}),
            absl::StatusCode::kFailedPrecondition);
}

TEST(ClientTopology, ItsCallbacksReportAFailover) {
  LiveGroup shop(3, [](Options& o) { o.group = "shop"; });
  std::mutex mu;
  std::set<std::string> events;
  Topology latest;
  const auto holds = [&](const auto& condition) {
    return Eventually([&] {
      const std::lock_guard lock(mu);
      return condition();
    });
  };
  const auto client = Client::Connect({.addresses = {AddressOfNode(shop, 0)},
                                       .group = "shop",
                                       .on_topology =
                                           [&](const Topology& topology) {
                                             const std::lock_guard lock(mu);
                                             latest = topology;
                                           },
                                       .on_event =
                                           [&](const std::string&, const Event& event) {
                                             const std::lock_guard lock(mu);
                                             events.insert(event.name);
                                           }},
                                      absl::ZeroDuration());
  ASSERT_TRUE(client.ok());
  ASSERT_TRUE(holds([&] {
    return latest.nodes.size() == 3 &&
           std::ranges::all_of(latest.nodes, [](const auto& node) { return node.reachable.ok(); });
  }));

  const std::string old = shop.options(shop.master_index()).node_id;
  shop.Close(shop.master_index());
  EXPECT_TRUE(holds([&] {
    return events.contains("+switch-master") && !latest.master.empty() && latest.master != old &&
           !latest.Find(old)->reachable.ok() && latest.Find(old)->sdown_count == 2;
  }));
  EXPECT_NE((*client)->topology().master, old);
}

}  // namespace
}  // namespace vigil::test
