// Handles that wait, or read, away from the master.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <vector>

#include "tests/cluster/live_group.h"
#include "tests/support/group.h"
#include "tests/vigil/promised.h"
#include "vigil/vigil.h"

namespace vigil::test {
namespace {

constexpr absl::Duration kWaitingPatience = absl::Seconds(60);

std::unique_ptr<Client> ClientOfGroup(LiveGroup& group) {
  ClientOptions options{.default_timeout = kWaitingPatience};
  for (const auto& member : group.options(0).members) options.addresses.push_back(member.address);
  return Client::Connect(options, kWaitingPatience).value();
}

std::future<std::string> AwaitJob(WriteCommands& target) {
  return std::async(std::launch::async, [&target] {
    const auto job =
        target.List("jobs").PopFront({.wait = kWaitingPatience, .timeout = kWaitingPatience});
    return job.ok() ? job->value : job.status().ToString();
  });
}

TEST(NodeWaiting, OutlastsAFailoverOnReplicasAndClients) {
  // The only failover is the one that loses nothing: the master hands over as it closes.
  Group group(3, InMemory([](Options& o) { o.sentinel.down_after = absl::Seconds(10); }));
  Client* const client = &group.Connect({.default_timeout = kWaitingPatience});
  ASSERT_TRUE(client->Set("k", "", {.ack = Ack::Replicas(2), .timeout = kWaitingPatience}).ok());
  std::future<std::string> jobs[] = {AwaitJob(Replica(group)), AwaitJob(Replica(group, 1)),
                                     AwaitJob(*client)};
  EXPECT_TRUE(Eventually([&] { return Master(group).status().forwarding.received >= 4; }));
  group.Stop(group.master());
  EXPECT_TRUE(client->List("jobs")
                  .PushMany(ListEnd::kBack, {"a", "b", "c"}, {.timeout = kWaitingPatience})
                  .ok());
  EXPECT_THAT((std::vector{jobs[0].get(), jobs[1].get(), jobs[2].get()}),
              testing::UnorderedElementsAre("a", "b", "c"));
}

TEST(NodeWaiting, AClientReadsWhileMoreOfItsThreadsWaitThanAConnectionCarries) {
  LiveGroup group(1);
  const auto client = ClientOfGroup(group);
  std::vector<std::future<std::string>> jobs;
  for (int i = 0; i < 40; ++i) jobs.push_back(AwaitJob(*client));
  const auto list = client->List("list", {.database = 2});
  EXPECT_TRUE(absl::IsNotFound(list.PopFront({.wait = absl::Milliseconds(20)}).status()));
  Promised<WriteResult<std::string>> popped;
  ASSERT_TRUE(client->async()
                  .List("none")
                  .PopFront({.wait = absl::Milliseconds(20)})
                  .Then(popped.done())
                  .accepted());
  EXPECT_TRUE(absl::IsNotFound(popped.Get().status()));
  EXPECT_TRUE(list.PushMany(ListEnd::kBack, {"a", "\xff"}).ok());
  EXPECT_THAT(list.Range().value(), testing::ElementsAre("a", "\xff"));
  EXPECT_EQ(ReasonOf(client->Get("list", {2}).status()), Reason::kWrongType);
  EXPECT_EQ(ReasonOf(list.Find(std::string(2 << 20, 'x')).status()), Reason::kTooLarge);
  EXPECT_TRUE(client->List("jobs")
                  .PushMany(ListEnd::kBack, std::vector<std::string_view>(jobs.size(), "job"))
                  .ok());
  for (auto& job : jobs) EXPECT_EQ(job.get(), "job");
}

TEST(NodeClientReads, MayBeLargerThanAnyValue) {
  LiveGroup group(1, [](Options& o) { o.max_value_bytes = 1 << 20; });
  for (int i = 0; i < 8; ++i)
    ASSERT_TRUE(group.master().List("l").PushBack(std::string(1 << 20, 'v')).ok());
  EXPECT_EQ(ClientOfGroup(group)->List("l").Range().value().size(), 8u);
}

TEST(NodeWaiting, AClientFollowsAStream) {
  LiveGroup group(1);
  const auto client = ClientOfGroup(group);
  const auto stream = client->Stream("s");
  auto read =
      std::async(std::launch::async, [&] { return stream.Read({}, {.wait = kWaitingPatience}); });
  EXPECT_TRUE(stream.Read({}, {.wait = absl::Milliseconds(20)}).value().empty());
  EXPECT_TRUE(stream.Add({{"f", "v"}}).ok());
  EXPECT_EQ(read.get().value().size(), 1u);
  EXPECT_EQ(client->Inspect("s").value().type, ValueType::kStream);
}

}  // namespace
}  // namespace vigil::test
