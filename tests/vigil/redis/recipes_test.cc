// The commands of the recipes, and a connection's freshness and receipts.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/command/acks.h"
#include "tests/support/group.h"
#include "tests/vigil/redis/test_client.h"
#include "vigil/cache.h"
#include "vigil/recipes/lock.h"
#include "vigil/recipes/queue.h"
#include "vigil/recipes/rate_limiter.h"
#include "vigil/redis/dispatch/forwarding.h"
#include "vigil/redis/recipes/cache_read.h"

namespace vigil::redis::recipes_test {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

constexpr char kDone[] = "+OK\r\n", kNothing[] = "*-1\r\n", kNil[] = "$-1\r\n", kYes[] = ":1\r\n",
               kNo[] = ":0\r\n";

// Of a map in RESP2. Numbers become text.
std::map<std::string, std::string> FieldsOf(const std::string& reply) {
  std::map<std::string, std::string> fields;
  EXPECT_THAT(reply, StartsWith("*"));
  const std::vector<std::string> parts = ElementsOf(reply);
  for (size_t i = 0; i + 1 < parts.size(); i += 2) {
    const std::string& value = parts[i + 1];
    fields[BulkOf(parts[i])] = value[0] == ':' ? value.substr(1, value.size() - 3) : BulkOf(value);
  }
  return fields;
}

// "id token" of the job in the reply to a pop.
std::string AttemptOf(const std::string& reply) {
  auto job = FieldsOf(reply);
  return job["id"] + " " + job["token"];
}

std::string Exec(TestClient& client, const std::vector<std::string>& commands) {
  client("multi");
  for (const std::string& command : commands) client(command);
  return client("exec");
}

using RedisQueue = RedisTest;

TEST_F(RedisQueue, SharesItsJobsWithTheApplication) {
  const Queue queue(*node_, "q");
  ASSERT_TRUE(queue.Push("theirs", {.id = "a"}).ok());
  EXPECT_EQ(client_("queue.push q ours id b priority 1"), "$1\r\nb\r\n");
  EXPECT_EQ(client_("queue.push q again id b"), kNil);
  EXPECT_EQ(queue.Pop()->data, "ours");
  const std::string popped = client_("queue.pop q");
  EXPECT_EQ(FieldsOf(popped)["data"], "theirs");
  EXPECT_EQ(client_("queue.pop q"), kNothing);
  EXPECT_EQ(client_("queue.extend q " + AttemptOf(popped) + " 60000"), kDone);
  EXPECT_EQ(client_("queue.done q " + AttemptOf(popped)), kDone);
  EXPECT_THAT(client_("queue.done q " + AttemptOf(popped)), StartsWith("-NOJOB"));
  EXPECT_THAT(client_("queue.extend q " + AttemptOf(popped) + " 60000"), StartsWith("-NOJOB"));
  EXPECT_EQ(FieldsOf(client_("queue.status q"))["running"], "1");
  EXPECT_EQ(client_("dbsize"), kNo);
}

TEST_F(RedisQueue, AJobThatFailsTooOftenIsADeadLetter) {
  const auto pop = [&] { return AttemptOf(client_("queue.pop q attempts 1")); };
  client_("queue.push q data id a");
  EXPECT_EQ(client_("queue.release q " + pop()), kDone);
  EXPECT_EQ(client_("queue.retry q " + pop() + " error why"), kDone);
  EXPECT_EQ(FieldsOf(ElementsOf(client_("queue.dead q")).at(0))["error"], "why");
  EXPECT_EQ(client_("queue.dead q skip 1"), "*0\r\n");
  EXPECT_EQ(client_("queue.redrive q id other"), kNo);
  EXPECT_EQ(client_("queue.redrive q"), kYes);
  client_("queue.retry q " + pop());
  EXPECT_EQ(client_("queue.cleardead q"), kYes);
}

TEST_F(RedisQueue, ADelayedJobCanBeCancelled) {
  client_("queue.push q data id a delay 3600000");
  EXPECT_EQ(client_("queue.pop q wait 1"), kNothing);
  EXPECT_EQ(client_("queue.cancel q a"), kYes);
  EXPECT_EQ(client_("queue.cancel q a"), kNo);
}

TEST_F(RedisQueue, APopThatWaitsTakesNothingOnceItsClientHasLeft) {
  std::optional<TestClient> gone(service_);
  TestClient unblocked(service_), waiter(service_);
  for (TestClient* each : {&*gone, &unblocked, &waiter}) each->Send("queue.pop q wait 60000\r\n");
  gone.reset();
  EXPECT_EQ(client_("client unblock " + std::to_string(unblocked.session().mailbox().id())), kYes);
  EXPECT_EQ(unblocked.Next(), kNothing);
  client_("queue.push q data");
  EXPECT_EQ(FieldsOf(waiter.Next())["attempt"], "1");
}

TEST_F(RedisQueue, APopThatWaitsGetsNothingOnceItsUserHasLostTheQueue) {
  client_("acl setuser worker on >secret ~q +@all");
  TestClient worker(service_);
  worker("auth worker secret");
  worker.Send("queue.pop q wait 60000\r\n");
  client_("acl setuser worker resetkeys");
  client_("queue.push q data");
  EXPECT_THAT(worker.Next(), StartsWith("-NOPERM"));
  EXPECT_EQ(FieldsOf(client_("queue.pop q wait 60000"))["attempt"], "1");
}

TEST_F(RedisQueue, InExecItsWritesCountWithTheOthersOrNotAtAll) {
  Configure([](auto& options) { options.notify_keyspace_events = "KEAn"; });
  EXPECT_EQ(Exec(client_, {"set doc 1", "queue.push q doc id a"}), "*2\r\n+OK\r\n$1\r\na\r\n");
  const std::string done = "queue.done q " + AttemptOf(client_("queue.pop q"));
  EXPECT_EQ(Exec(client_, {"incr doc", done}), "*2\r\n:2\r\n+OK\r\n");
  EXPECT_THAT(Exec(client_, {"incr doc", done}),
              AllOf(StartsWith("-EXECABORT"), HasSubstr("NOJOB")));
  for (const char* bad :
       {"queue.push q doc priority 101", "queue.push q doc nonsense", "queue.pop q"})
    EXPECT_THAT(Exec(client_, {"incr doc", bad}), StartsWith("-EXECABORT"));
  EXPECT_EQ(node_->Get("doc")->data, "2");
}

constexpr char kV[] = "$1\r\nv\r\n";

// Of a reply that tells the client to load.
std::string TokenOf(const std::string& reply) {
  if (reply.starts_with("*4\r\n$5\r\ntoken")) return BulkOf(ElementsOf(reply)[1]);
  ADD_FAILURE() << "no load: " << reply;
  return "none";
}

class RedisCache : public RedisTest {
 protected:
  // Sends a read that must miss. Returns the start of the command that fills its load.
  std::string FillOf(const std::string& read) {
    return "cache.fill c " + TokenOf(client_(read)) + " ";
  }

  const Cache<std::string> cache_{*node_, "c"};
};

TEST_F(RedisCache, SharesItsEntriesWithTheApplication) {
  EXPECT_EQ(client_(FillOf("cache.get c a") + "value v tag x tag y"), kV);
  EXPECT_EQ(cache_.GetIfPresent("a").value(), "v");
  EXPECT_EQ(client_("cache.invalidatetag c y"), kDone);
  EXPECT_EQ(client_("cache.getifpresent c a"), kNil);

  ASSERT_TRUE(cache_.Set("a", "v").ok());
  EXPECT_EQ(client_("cache.get c a once jitter 0.5"), kV);
  EXPECT_EQ(client_("cache.invalidate c a"), kDone);
  EXPECT_EQ(client_("cache.getifpresent c a"), kNil);

  EXPECT_EQ(client_("cache.set c a v ttl 3600000"), kDone);
  EXPECT_EQ(client_("cache.getifpresent c a"), kV);
  EXPECT_EQ(client_("dbsize"), kNo);
  EXPECT_EQ(client_("cache.clear c"), kDone);
  EXPECT_EQ(client_("cache.getifpresent c a"), kNil);
}

TEST_F(RedisCache, AnUpdateDependsOnThePresentValue) {
  const std::pair<const char*, const char*> steps[] = {
      {"cache.update c n incrby 1", "$-1"},
      {"cache.update c n touch 3600000", ":0"},
      {"cache.update c n add 3600000 5", ":1"},
      {"cache.update c n add 3600000 6", ":0"},
      {"cache.update c n incrby -7 timeout 60000", ":-2"},
      {"cache.update c n incrby -9223372036854775807", "-ERR"},
      {"cache.clear c timeout 60000", "+OK"},
      {"cache.update c n touch 3600000", ":0"},
      {"cache.update c n add 3600000 text", ":1"},
      {"cache.update c n incrby 1", "-ERR"},
      {"cache.update c n exists", ":1"},
      {"cache.update c n delete", ":1"},
      {"cache.update c n exists", ":0"},
      {"cache.update c n delete", ":0"},
      {"cache.set c n 1 tag t", "+OK"},
      {"cache.update c n incrby 1", ":2"},
      {"cache.update c n exists", ":1"},
      {"cache.update c n delete", ":1"},
      {"cache.set c n 1 tag t", "+OK"},
      {"cache.invalidatetag c t", "+OK"},
      {"cache.update c n exists", ":0"},
      {"cache.update c n add 3600000 5", ":1"},
      {"cache.update c n add 1", "-ERR syntax"},
      {"cache.update c n other 1", "-ERR syntax"}};
  for (const auto& [command, reply] : steps)
    EXPECT_THAT(client_(command), StartsWith(reply)) << command;
}

TEST_F(RedisCache, EachReadTakesMaxStalenessAndNoCopyOutlastsIt) {
  client_("cache.set c k v");
  EXPECT_THAT(client_("cache.peek c k"), HasSubstr(":10000\r"));
  EXPECT_THAT(client_("cache.peek c k maxstaleness 3000"), HasSubstr(":3000\r"));
  for (const std::string read : {"cache.get", "cache.getifpresent", "cache.peek"})
    EXPECT_THAT(client_(read + " c k maxstaleness 2999"), HasSubstr("allowed: 3s or more"));
}

TEST_F(RedisCache, ABatchHasOneReplyForEachKey) {
  EXPECT_EQ(client_("cache.mset c 3 a 1 b 2 c 3 ttl 3600000"), "*3\r\n+OK\r\n+OK\r\n+OK\r\n");
  EXPECT_EQ(client_("cache.minvalidate c 2 a c timeout 60000"), "*2\r\n+OK\r\n+OK\r\n");
  EXPECT_EQ(client_("cache.mpeek c 3 a b c maxstaleness 3000"),
            "*3\r\n$-1\r\n*2\r\n$1\r\n2\r\n:3000\r\n$-1\r\n");
}

TEST_F(RedisCache, AnUpdateDiscardsALoad) {
  const std::string fill = FillOf("cache.get c k");
  client_("cache.update c k delete");
  client_(fill + "value v");
  EXPECT_EQ(client_("cache.peek c k"), kNil);
}

TEST_F(RedisCache, AClientThatTracksIsToldOfEachKindOfInvalidation) {
  for (const char* write : {"cache.set c k w", "cache.invalidate c k", "cache.invalidatetag c t",
                            "cache.clear c", "flushall"}) {
    TestClient tracker(service_);
    tracker("hello 3"), tracker("client tracking on");
    client_("cache.set c k v tag t");
    EXPECT_THAT(tracker("cache.peek c k"), StartsWith("*2\r\n$1\r\nv"));
    client_(write);
    EXPECT_THAT(tracker.Next(), HasSubstr("invalidate")) << write;
  }
}

TEST_F(RedisCache, OneLoadHasAllMissingKeys) {
  client_("cache.set c a v");
  const std::string read = "cache.mget c 3 a b c notfoundttl 3600000";
  const std::string load = client_(read);
  EXPECT_THAT(load, EndsWith("keys\r\n*2\r\n$1\r\nb\r\n$1\r\nc\r\n"));
  const std::string fill = "cache.fill c " + TokenOf(load);
  for (const char* bad : {" notfound", " ttl 1 notfound notfound", " notfound value"})
    EXPECT_THAT(client_(fill + bad), StartsWith("-ERR")) << bad;
  const std::string values = "*2\r\n$6\r\nvalues\r\n*3\r\n$1\r\nv\r\n$-1\r\n$1\r\nw\r\n";
  EXPECT_EQ(client_(fill + " notfound value w"), values);
  EXPECT_EQ(client_(read), values);
  EXPECT_EQ(client_("cache.get c b notfoundttl 3600000"), kNil);
}

TEST_F(RedisCache, ALoadedValueWithANegativeTtlIsReturnedButNotCached) {
  EXPECT_EQ(client_(FillOf("cache.get c k") + "value v ttl -1"), kV);
  EXPECT_EQ(client_("cache.getifpresent c k"), kNil);
}

TEST_F(RedisCache, AnInvalidationDuringALoadKeepsItsValueOut) {
  const std::string fill = FillOf("cache.get c k");
  EXPECT_EQ(client_("cache.invalidate c k"), kDone);
  EXPECT_EQ(client_(fill + "value v"), kV);
  EXPECT_EQ(client_("cache.getifpresent c k"), kNil);
}

TEST_F(RedisCache, AnInvalidationAfterAStampKeepsTheValueOut) {
  const auto fill_around = [&](const std::string& write) {
    client_("cache.clear c");
    const std::string reply = client_("cache.stamp c");
    const size_t begin = reply.find('\n') + 1;
    client_(write);
    return client_(FillOf("cache.get c k") + "value v tag t since " +
                   reply.substr(begin, reply.size() - begin - 2));
  };
  for (const char* write : {"cache.invalidate c k", "cache.invalidatetag c t", "cache.clear c"}) {
    EXPECT_THAT(fill_around(write), StartsWith("-LATE")) << write;
    EXPECT_EQ(client_("cache.peek c k"), kNil);
  }
  EXPECT_THAT(client_(FillOf("cache.get c k") + "value v since foreign"), StartsWith("-LATE"));
  EXPECT_EQ(fill_around("cache.invalidatetag c other"), kV);
  EXPECT_THAT(client_("cache.peek c k counttags"), EndsWith("\r\n:1\r\n"));
}

TEST_F(RedisCache, AclRulesForTheFormerLoadCommandsAreStillAccepted) {
  EXPECT_EQ(client_("acl setuser app +load.claim +load.fill +load.release"), kDone);
}

TEST_F(RedisCache, ALoadBelongsToItsConnection) {
  std::optional<TestClient> first(service_);
  const std::string fill = "cache.fill c " + TokenOf((*first)("cache.get c k")) + " value v";
  EXPECT_THAT((*first)("cache.get c k"), HasSubstr("is loading the key"));
  EXPECT_THAT(client_(fill), StartsWith("-NOLOAD"));
  EXPECT_THAT(client_("cache.get c k timeout 1"), StartsWith("-TIMEOUT"));
  client_.Send("cache.get c k timeout 60000\r\n");
  first.reset();
  EXPECT_EQ(client_("cache.fill c " + TokenOf(client_.Next()) + " value v"), kV);
}

TEST_F(RedisCache, AFailedLoadReturnsItsErrorOrAStaleValue) {
  const auto fail = [&] {
    return client_("cache.fail c " + TokenOf(client_("cache.get c k sie 3600000")) + " why");
  };
  EXPECT_THAT(fail(), AllOf(StartsWith("-LOADFAILED"), HasSubstr("why")));
  client_("cache.set c k v ttl 1 sie 3600000");
  ASSERT_TRUE(test::Eventually([&] { return client_("cache.getifpresent c k") == kNil; }));
  EXPECT_EQ(fail(), kV);
}

TEST_F(RedisCache, AClientThatLoadsForLongerThanItsTimeOutGetsItsResult) {
  client_("cache.set c a v");
  const std::string fill = FillOf("cache.mget c 2 a b timeout 200");
  // This wait begins later, so its end shows that the first time-out has passed.
  EXPECT_THAT(TestClient(service_)("cache.get c b timeout 200"), StartsWith("-TIMEOUT"));
  EXPECT_THAT(client_(fill + "value w"), EndsWith("*2\r\n$1\r\nv\r\n$1\r\nw\r\n"));
  EXPECT_EQ(client_("cache.get c b"), "$1\r\nw\r\n");
}

TEST_F(RedisCache, TooManyOpenLoadsEndTheOldest) {
  const std::string oldest = FillOf("cache.get c a");
  const std::string kept = FillOf("cache.get c b");
  std::vector<std::string> read = {"cache.mget", "c", std::to_string(CacheRead::kMaxKeys - 1)};
  for (size_t i = 1; i < CacheRead::kMaxKeys; ++i) read.push_back(std::to_string(i));
  TokenOf(client_.Call(read));
  EXPECT_THAT(client_(oldest + "value v"), StartsWith("-NOLOAD"));
  EXPECT_EQ(client_(kept + "value v"), kV);
}

TEST_F(RedisCache, TooManyBytesOfKeysEndTheOldestLoads) {
  const std::string oldest = FillOf("cache.get c a");
  const std::string key(60'000, 'k');
  for (size_t i = 0; i * key.size() <= CacheRead::kMaxKeyBytes; ++i)
    TokenOf(client_.Call({"cache.get", "c", key + std::to_string(i)}));
  EXPECT_THAT(client_(oldest + "value v"), StartsWith("-NOLOAD"));
}

TEST_F(RedisCache, InExecAnInvalidationCountsWithTheOthersOrNotAtAll) {
  for (const char* line : {"cache.invalidate c k", "cache.invalidatetag c t", "cache.clear c"}) {
    client_("cache.set c k v tag t");
    EXPECT_THAT(Exec(client_, {line, "cache.clear ''"}), StartsWith("-EXECABORT"));
    EXPECT_EQ(client_("cache.getifpresent c k"), kV) << line;
    EXPECT_THAT(Exec(client_, {"incr n", line}), EndsWith(kDone));
    EXPECT_EQ(client_("cache.getifpresent c k"), kNil) << line;
  }
}

TEST_F(RedisCache, APauseOfWritesHoldsNoLoadBack) {
  client_("client pause 3600000 write");
  EXPECT_EQ(client_(FillOf("cache.get c k") + "value v"), kV);
}

TEST_F(RedisCache, AServerOnStandbyAnswersReadsButStoresNothing) {
  service_.SetStandby({.refusal = Reason::kNotMaster});
  EXPECT_EQ(client_(FillOf("cache.get c k") + "value v"), kV);
  EXPECT_EQ(client_("cache.getifpresent c k"), kNil);
  EXPECT_THAT(client_("cache.clear c"), StartsWith("-READONLY"));
}

using RedisLock = RedisTest;

TEST_F(RedisLock, IsHeldByItsTicketOnAnyConnection) {
  auto grant = FieldsOf(client_("lock.acquire l ttl 60000 holder me"));
  EXPECT_EQ(grant["lease"], "48000");
  EXPECT_TRUE(absl::IsAborted(Lock(*node_, "l").TryAcquire().status()));
  TestClient other(service_);
  EXPECT_EQ(other("lock.acquire l"), kNothing);
  auto status = FieldsOf(other("lock.status l"));
  EXPECT_EQ(status["holder"], "me");
  EXPECT_EQ(status["token"], grant["token"]);
  EXPECT_EQ(other("lock.release l " + std::string(32, '0')), kNo);
  EXPECT_EQ(other("lock.renew l " + grant["ticket"]), kYes);
  client_.Send("lock.acquire l wait 60000\r\n");
  EXPECT_EQ(other("lock.release l " + grant["ticket"]), kYes);
  EXPECT_GT(std::stoi(FieldsOf(client_.Next())["token"]), std::stoi(grant["token"]));
  EXPECT_EQ(other("lock.renew l " + grant["ticket"]), kNo);
}

TEST_F(RedisLock, ThePortDoesNotRenewIt) {
  auto grant = FieldsOf(client_("lock.acquire l ttl 300 wait 60000"));
  const auto guard = Lock(*node_, "l").Acquire(absl::Minutes(1));
  ASSERT_TRUE(guard.ok());
  EXPECT_EQ(client_("lock.renew l " + grant["ticket"]), kNo);
  EXPECT_EQ(client_("lock.release l " + grant["ticket"]), kNo);
  EXPECT_EQ(Lock(*node_, "l").status()->token, guard->token());
}

using RedisRecipes = RedisTest;

TEST_F(RedisRecipes, ALimiterSharesItsCountersWithTheApplication) {
  const RateLimiter limiter(*node_, "r", {.limit = 4, .window = absl::Hours(1)});
  ASSERT_TRUE(limiter.Take("ann").ok());
  const char* const take = "rate.take r ann 4 3600000 cost 2";
  EXPECT_EQ(FieldsOf(client_(take))["remaining"], "1");
  auto refused = FieldsOf(client_(take));
  EXPECT_EQ(refused["allowed"], "0");
  EXPECT_NE(refused["retry-after"], "0");
  EXPECT_EQ(FieldsOf(client_("rate.take r ann 0 3600000"))["retry-after"], "-1");
  EXPECT_EQ(client_("rate.reset r ann 3600000"), kDone);
  EXPECT_EQ(limiter.Take("ann").value().remaining, 3);
}

TEST_F(RedisRecipes, UnsupportedRequestsAreRefused) {
  for (const char* line : {"queue.push q d delay",
                           "queue.push q d delay -1",
                           "queue.push q d id ''",
                           "queue.push q d priority 4294967296",
                           "queue.pop q lease 0",
                           "queue.pop q attempts 0",
                           "queue.pop q ttl 1",
                           "queue.done q a b",
                           "queue.redrive q id ''",
                           "lock.acquire l ttl 1",
                           "lock.renew l nonsense",
                           "rate.take r k -1 1000",
                           "rate.reset r k 0",
                           "rate.take r k 1 0",
                           "rate.take r k 1 1000 cost 0",
                           "client freshness soon",
                           "client freshness -1s",
                           "cache.get '' k",
                           "cache.get c k jitter 2",
                           "cache.get c k timeout 60001",
                           "cache.mget c 0 k",
                           "cache.mget c 2 k",
                           "cache.mset c 2 k v l",
                           "cache.set c k v tag"})
    EXPECT_THAT(client_(line), StartsWith("-ERR")) << line;
  client_("client ack memory");
  EXPECT_THAT(client_("lock.acquire l"), HasSubstr("quorum"));
  client_("client freshness linearizable");
  EXPECT_THAT(client_("xread block 0 streams s 0"), HasSubstr("cannot block"));
  EXPECT_THAT(Exec(client_, {"get k", "set k 1"}), HasSubstr("read-only"));
  EXPECT_EQ(client_("exists k"), kNo);
}

TEST_F(RedisRecipes, TheirNamesAreKeysToTheAcl) {
  client_("acl setuser default resetkeys %W~out %R~seen");
  EXPECT_THAT(client_("queue.push out data"), StartsWith("$16"));
  EXPECT_THAT(client_("queue.status seen"), StartsWith("*"));
  EXPECT_EQ(client_("cache.invalidate out k"), kDone);
  EXPECT_EQ(client_("cache.getifpresent seen k"), kNil);
  for (const char* line :
       {"queue.pop out", "queue.dead out", "queue.push seen data", "queue.cancel seen a",
        "lock.acquire seen", "lock.status other", "rate.take other k 1 1", "cache.get seen k",
        "cache.get out k", "cache.fill seen token notfound", "cache.clear seen"})
    EXPECT_THAT(client_(line), StartsWith("-NOPERM")) << line;
  client_("acl setuser default allkeys -@write");
  EXPECT_THAT(client_("cache.get seen k"), StartsWith("-NOPERM"));
}

TEST_F(RedisRecipes, ARightThatIsLostBeforeExecLeavesNoOrderWithoutItsJob) {
  for (const char* line : {"multi", "set order 1", "queue.push q d"}) client_(line);
  TestClient(client_.session().service())("acl setuser default resetkeys ~order");
  EXPECT_THAT(client_("exec"), StartsWith("-EXECABORT"));
  EXPECT_EQ(client_("exists order"), kNo);
}

TEST_F(RedisQueue, AJobWhoseReplyWasNotWrittenIsReleased) {
  const Queue queue(*node_, "q");
  {
    TestClient leaving(client_.session().service());
    leaving.Send("queue.pop q wait 3600000\r\n");
    ASSERT_TRUE(queue.Push("d").ok());
    ASSERT_TRUE(test::Eventually([&] { return leaving.session().mailbox().has_mail(); }));
  }
  EXPECT_EQ(queue.Pop(absl::Seconds(20)).value().attempt, 1);
}

struct NodePort {
  NodePort(Node& node, const RedisServerOptions& options) : service(&node, options) {
    AddAllCommands(service.commands());
    serving = ServeReplicas(service);
  }

  Service service;
  Subscription serving;
  TestClient client{service};
};

class RedisRecipesInAGroup : public ::testing::Test {
 protected:
  static RedisServerOptions Forwarding() {
    return {.write_timeout = absl::Seconds(15), .forward_writes = true};
  }

  test::Group group_{3};
};

TEST_F(RedisRecipesInAGroup, AReplicaThatIsCutOffStillCaches) {
  RedisServerOptions options{.write_timeout = absl::Milliseconds(20)};
  options.serve_stale_data = false;
  NodePort port(test::Replica(group_), options);
  TestClient& client = port.client;
  group_.Isolate(group_.replicas()[0]);
  ASSERT_TRUE(test::Eventually([&] { return client("get k").starts_with("-MASTERDOWN"); }));
  EXPECT_EQ(client("cache.fill c " + TokenOf(client("cache.get c k")) + " value v"), kV);
  EXPECT_EQ(client("cache.get c k"), kV);
  EXPECT_THAT(client("cache.invalidate c k"), ::testing::ContainsRegex("^-(TIMEOUT|TRYAGAIN)"));
  EXPECT_EQ(client("cache.getifpresent c k"), kNil);
}

TEST_F(RedisRecipesInAGroup, AnInvalidationInExecIsForwarded) {
  NodePort replica(test::Replica(group_), Forwarding());
  const Cache<std::string> cache(test::Master(group_), "c");
  // Without a port on the master, the replica proposes the transaction.
  std::optional<NodePort> master;
  for (int i = 0; i < 2; ++i) {
    ASSERT_TRUE(cache.Set("k", "v").ok());
    EXPECT_EQ(Exec(replica.client, {"set source 1", "cache.invalidate c k"}),
              "*2\r\n+OK\r\n+OK\r\n");
    EXPECT_TRUE(absl::IsNotFound(cache.GetIfPresent("k").status()));
    master.emplace(test::Master(group_), Forwarding());
  }
}

TEST_F(RedisRecipesInAGroup, AnInvalidationWaitsForEveryReplicaThatIsInSync) {
  Node& master = test::Master(group_);
  Node& slow = test::Replica(group_, 1);
  NodePort on_master(master, Forwarding()), on_replica(test::Replica(group_, 0), Forwarding());
  const auto all_in_sync = [&] {
    return std::ranges::all_of(master.status().replicas, &ReplicaStatus::in_sync);
  };
  ASSERT_TRUE(test::Eventually(all_in_sync));
  group_.Delay(group_.master(), group_.replicas()[1], absl::Milliseconds(10));
  for (NodePort* port : {&on_master, &on_replica}) {
    for (const bool names_ack : {false, true}) {
      if (names_ack) {
        EXPECT_EQ(port->client("client ack quorum"), kDone);
      }
      EXPECT_EQ(port->client("cache.set c k v"), kDone);
      EXPECT_TRUE(slow.status().cache_entries == 1 || !all_in_sync()) << names_ack;
      EXPECT_EQ(Exec(port->client, {"cache.invalidate c k"}), "*1\r\n+OK\r\n");
      EXPECT_TRUE(slow.status().cache_entries == 0 || !all_in_sync()) << names_ack;
    }
  }
}

TEST_F(RedisRecipesInAGroup, AnExecWithARecipeKeepsTheAckOfItsOtherWrites) {
  Node &master = test::Master(group_), &slow = test::Replica(group_, 1);
  NodePort port(master, {.ack = internal::kOfferedAck});
  const auto all_in_sync = [&] {
    return std::ranges::all_of(master.status().replicas, &ReplicaStatus::in_sync);
  };
  ASSERT_TRUE(test::Eventually(all_in_sync));
  group_.Delay(group_.master(), group_.replicas()[1], absl::Milliseconds(10));
  EXPECT_THAT(Exec(port.client, {"set k v", "queue.push q job"}), StartsWith("*2"));
  EXPECT_TRUE(slow.Get("k").ok() || !all_in_sync());
}

TEST_F(RedisRecipesInAGroup, AReplicaAcceptsRecipeCommandsOnlyIfItForwards) {
  NodePort plain(test::Replica(group_), {});
  for (const char* line :
       {"queue.push q d", "queue.pop q", "queue.cancel q a", "lock.acquire l", "rate.take r k 1 1"})
    EXPECT_THAT(plain.client(line), StartsWith("-READONLY")) << line;

  // Without a port on the master, the replica proposes the transaction.
  NodePort replica(test::Replica(group_, 1), Forwarding());
  std::optional<NodePort> master;
  for (const char* count : {"1", "2"}) {
    EXPECT_THAT(Exec(replica.client, {"set k 1", "queue.push q d id a"}), EndsWith("$1\r\na\r\n"));
    const std::string done = "queue.done q " + AttemptOf(replica.client("queue.pop q"));
    EXPECT_THAT(Exec(replica.client, {"incr n", done}), EndsWith(kDone));
    EXPECT_THAT(Exec(replica.client, {"incr n", done}), StartsWith("-EXECABORT"));
    EXPECT_EQ(test::Master(group_).Get("n")->data, count);
    master.emplace(test::Master(group_), Forwarding());
  }
}

TEST_F(RedisRecipesInAGroup, WaitsAndLocksOutlastAFailover) {
  NodePort port(test::Replica(group_), Forwarding());
  TestClient worker(port.service), contender(port.service);
  const std::string ticket = FieldsOf(port.client("lock.acquire l ttl 60000"))["ticket"];
  worker.Send("queue.pop q wait 60000\r\n");
  contender.Send("lock.acquire l wait 60000\r\n");
  group_.Kill(group_.master());
  group_.WaitForMaster();
  EXPECT_EQ(port.client("lock.renew l " + ticket), kYes);
  EXPECT_EQ(contender.Arrived(), "");
  EXPECT_EQ(port.client("lock.release l " + ticket), kYes);
  EXPECT_EQ(FieldsOf(contender.Next())["lease"], "8000");
  port.client("queue.push q data");
  EXPECT_EQ(FieldsOf(worker.Next())["data"], "data");
}

TEST_F(RedisRecipesInAGroup, AMasterThatIsCutOffConfirmsNothing) {
  NodePort port(test::Master(group_), Forwarding());
  TestClient& client = port.client;
  const std::string ticket = FieldsOf(client("lock.acquire l"))["ticket"];
  ASSERT_TRUE(port.service
                  .ChangeOptions([](RedisServerOptions& options) {
                    options.write_timeout = absl::Milliseconds(20);
                  })
                  .ok());
  group_.Isolate(group_.master());
  const auto unconfirmed =
      ::testing::ContainsRegex("^-(TIMEOUT|(EXECABORT.*)?(NOREPLICAS|TRYAGAIN))");
  // In one pipeline with a write of another Ack.
  client.Send("set k 1\r\nmulti\r\nqueue.push q d\r\nexec\r\n");
  for (int i = 0; i < 3; ++i) client.Next();
  EXPECT_THAT(client.Next(), unconfirmed);
  EXPECT_THAT(client("lock.renew l " + ticket), unconfirmed);
  for (const char* line :
       {"queue.push q d", "queue.pop q", "lock.acquire m", "rate.take r k 1 1000"})
    EXPECT_THAT(client(line), unconfirmed) << line;
  client("client freshness linearizable");
  EXPECT_THAT(client("get k"), StartsWith("-STALE"));
}

TEST_F(RedisRecipesInAGroup, AReadWithAReceiptSeesThatWriteOrFails) {
  NodePort master(test::Master(group_), Forwarding());
  NodePort replica(test::Replica(group_), {.write_timeout = absl::Milliseconds(20)});
  TestClient& reader = replica.client;
  group_.Isolate(group_.replicas()[0]);
  EXPECT_EQ(master.client("client receipt"), kNil);
  master.client("set k 1");
  master.client("queue.push q d");
  const std::string receipt = BulkOf(master.client("client receipt"));
  for (const std::string& freshness : std::vector<std::string>{"linearizable", "0s", receipt}) {
    EXPECT_EQ(reader("client freshness local"), kDone);
    EXPECT_EQ(reader("get k"), kNil);
    EXPECT_EQ(reader("client freshness " + freshness), kDone);
    for (const char* line : {"get k", "dbsize", "queue.status q"})
      EXPECT_THAT(reader(line), StartsWith("-STALE")) << line;
    EXPECT_THAT(Exec(reader, {"get k"}), HasSubstr("STALE"));
  }
  ASSERT_TRUE(replica.service
                  .ChangeOptions([](RedisServerOptions& options) {
                    options.write_timeout = absl::Seconds(15);
                  })
                  .ok());
  reader.Send("get k\r\nqueue.status q\r\n");
  group_.Heal();
  EXPECT_EQ(reader.Next(), "$1\r\n1\r\n");
  EXPECT_EQ(FieldsOf(reader.Next())["ready"], "1");
}

}  // namespace
}  // namespace vigil::redis::recipes_test
