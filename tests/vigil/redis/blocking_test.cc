// Commands that wait for a key.
#include <gmock/gmock.h>

#include <deque>

#include "tests/vigil/redis/test_client.h"
#include "vigil/types/list.h"

namespace vigil::redis {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

class RedisBlocking : public RedisTest {
 protected:
  TestClient& Blocked(const std::string& lines) {
    TestClient& client = waiters_.emplace_back(service_);
    client.Send(lines + "\r\n");
    EXPECT_EQ(client.Arrived(), "");
    return client;
  }
  auto Woken() {
    return std::ranges::count_if(
        waiters_, [](TestClient& each) { return each.session().mailbox().has_mail(); });
  }

  const std::string popped_ = EncodeCommand({"k", "v"});
  std::deque<TestClient> waiters_;
};

TEST_F(RedisBlocking, APushWakesOnlyTheOldestAndThenTheNext) {
  for (int i = 0; i < 1000; ++i) Blocked(i % 2 == 0 ? "blpop other k 0" : "brpoplpush k active 0");
  EXPECT_THAT(client_("info clients"), HasSubstr("blocked_clients:1000\r"));
  client_("rpush active x");
  EXPECT_EQ(Woken(), 0);
  client_("rpush k v");
  EXPECT_EQ(Woken(), 3);  // and the next for each of its keys
  EXPECT_EQ(waiters_[0].Arrived(), popped_);
  EXPECT_EQ(waiters_[1].Arrived() + waiters_[2].Arrived(), "");
  EXPECT_EQ(Woken(), 0);
  EXPECT_THAT(client_("info commandstats"), HasSubstr("blpop:calls=500,"));
}

TEST_F(RedisBlocking, ThePipelineContinuesAfterTheTimeOut) {
  TestClient& waiter = Blocked("brpoplpush k d 1000\r\nping");
  waiter.Advance(absl::Seconds(600));
  client_("set k string");
  EXPECT_EQ(waiter.Arrived(), "");
  waiter.Advance(absl::Seconds(600));
  EXPECT_EQ(waiter.Arrived(), "*-1\r\n+PONG\r\n");
}

TEST_F(RedisBlocking, AClientThatDisconnectsPopsNothingAndPassesItsTurnOn) {
  for (int i = 0; i < 4; ++i) Blocked("blpop k 0");
  for (const char* line : {"multi", "rpush k v", "client pause 1000000 write", "exec"})
    client_(line);
  waiters_.pop_front();
  waiters_[0].session().EndInput();
  EXPECT_EQ(waiters_[0].Next(), "closed");
  EXPECT_EQ(
      client_("client unblock " + std::to_string(waiters_[1].session().mailbox().id()) + " error"),
      ":1\r\n");
  EXPECT_THAT(waiters_[1].Arrived(), StartsWith("-UNBLOCKED"));
  client_("client unpause");
  EXPECT_EQ(waiters_[2].Arrived(), popped_);
}

// No waiter's session runs until the writer has finished, as if its thread were busy.
TEST_F(RedisBlocking, WaitersAreServedBeforeTheWritersNextCommand) {
  const std::pair<const char*, const char*> cases[] = {
      {"blpop k 0", "rpush k v"},
      {"blmpop 0 1 k left", "multi\r\nrpush k v\r\nexec"},
      {"blmove k d left left 0", "set a 1\r\nrpush k v"},
      {"bzpopmin k 0", "zadd k 1 v"},
      {"xread block 0 streams k $", "xadd k * f v"}};
  for (const auto& [waits, writes] : cases) {
    TestClient& waiter = Blocked(waits);
    TestClient(service_).Send(std::string(writes) + "\r\ndel k\r\n");
    EXPECT_THAT(waiter.Arrived(), HasSubstr("\nv\r")) << waits;
  }
}

TEST_F(RedisBlocking, AllClientsWokenByAWriteAreServedBeforeAnyCommand) {
  for (const char* line : {"blpop k 0", "blmove k d left left 0", "blpop d 0"}) Blocked(line);
  ASSERT_TRUE(node_->List("k").PushMany(ListEnd::kBack, {"v", "w"}).ok());
  EXPECT_EQ(client_("exists k d"), ":0\r\n");
  EXPECT_EQ(waiters_[2].Arrived(), EncodeCommand({"d", "w"}));
}

TEST_F(RedisBlocking, NothingIsPoppedForAClientThatWasJustKilledOrUnblocked) {
  for (const std::string ends : {"client kill id ", "client unblock "}) {
    TestClient& waiter = Blocked("blpop k 0");
    client_(ends + std::to_string(waiter.session().mailbox().id()));
    client_("rpush k v");
    EXPECT_THAT(waiter.Next(), testing::AnyOf("closed", "*-1\r\n"));
    EXPECT_EQ(client_("del k"), ":1\r\n");
    waiters_.clear();
  }
}

TEST_F(RedisBlocking, AnElementPoppedForAClientSurvivesItsUnblockingAndADrain) {
  TestClient &first = Blocked("blpop k 0"), &second = Blocked("blpop k 0");
  client_("rpush k v v");
  first.session().Unblock(true);
  service_.Drain();
  EXPECT_EQ(first.Next() + second.Next(), popped_ + popped_);
}

TEST_F(RedisBlocking, AListMayArriveByARenameOrASwap) {
  TestClient &first = Blocked("blpop k 0"), &second = Blocked("blpop k 0");
  for (const char* line : {"flushall", "rpush a v", "rename a k"}) client_(line);
  EXPECT_EQ(first.Arrived(), popped_);
  for (const char* line : {"select 1", "rpush k v"}) client_(line);
  EXPECT_EQ(second.Arrived(), "");
  client_("swapdb 0 1");
  EXPECT_EQ(second.Arrived(), popped_);
}

TEST_F(RedisBlocking, ADestinationOfAnotherTypeLeavesTheElementToTheNext) {
  TestClient &first = Blocked("brpoplpush k d 0"), &second = Blocked("blpop k 0");
  for (const char* line : {"set d string", "rpush k v"}) client_(line);
  EXPECT_THAT(first.Arrived(), StartsWith("-WRONGTYPE"));
  EXPECT_EQ(second.Arrived(), popped_);
}

TEST_F(RedisBlocking, EachTypeHasItsOwnQueue) {
  TestClient &list = Blocked("blpop k 0"), &zset = Blocked("bzpopmin k 0");
  client_("zadd k 1 v");
  EXPECT_EQ(list.Arrived(), "");
  EXPECT_EQ(zset.Arrived(), EncodeCommand({"k", "v", "1"}));
}

TEST_F(RedisBlocking, AnEntryGoesToAllReadersAndToOneConsumerOfEachGroup) {
  client_("xgroup create k g $ mkstream");
  client_("xgroup create k h $");
  for (const std::string group : {"g", "h", "g", "h"})
    Blocked("xreadgroup block 0 group " + group + " c streams k >");
  for (int i = 0; i < 2; ++i) Blocked("xread block 0 streams k $");
  client_("xadd k 7-7 f v");
  EXPECT_EQ(Woken(), 6);
  for (const size_t i : {0u, 1u, 4u, 5u}) EXPECT_THAT(waiters_[i].Arrived(), HasSubstr("7-7"));
  client_("xgroup destroy k g");
  EXPECT_THAT(waiters_[2].Arrived(), StartsWith("-NOGROUP No such key"));
  EXPECT_EQ(waiters_[3].Arrived(), "");
  client_("flushdb");
  EXPECT_THAT(waiters_[3].Arrived(), StartsWith("-NOGROUP No such key"));
}

TEST_F(RedisBlocking, AConsumerThatWaitsExistsButIsActiveOnlyOnceItGetsAnEntry) {
  client_("xgroup create k g $ mkstream");
  TestClient& consumer = Blocked("xreadgroup block 0 group g c streams k >");
  TestClient& reader = Blocked("xread block 0 streams k +");
  const std::string never = "inactive\r\n:-1\r";
  EXPECT_THAT(client_("xinfo consumers k g"), HasSubstr(never));
  client_("xadd k 7-7 f v");
  EXPECT_THAT(consumer.Arrived(), HasSubstr("7-7"));
  EXPECT_EQ(reader.Arrived(), consumer.Arrived());
  EXPECT_THAT(client_("xinfo consumers k g"), testing::Not(HasSubstr(never)));
}

TEST_F(RedisBlocking, NothingIsPoppedDuringAPause) {
  TestClient& waiter = Blocked("blpop k 0");
  client_("client pause 1000000 write");
  ASSERT_TRUE(node_->List("k").PushBack("v").ok());
  EXPECT_EQ(waiter.Arrived(), "");
  EXPECT_NE(waiter.session().deadline(), absl::InfiniteFuture());
  client_("client unpause");
  EXPECT_EQ(waiter.Arrived(), popped_);
}

}  // namespace
}  // namespace vigil::redis
