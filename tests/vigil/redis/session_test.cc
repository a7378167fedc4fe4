// What the comparison with Redis cannot show: limits, waiting, several clients at once, and the
// application beside them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <set>
#include <string>

#include "tests/support/temp_dir.h"
#include "tests/vigil/redis/test_client.h"
#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/dispatch/runner.h"

namespace vigil::redis {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

using RedisSession = RedisTest;

TEST_F(RedisSession, SharesKeysAndMessagesWithTheApplication) {
  ASSERT_TRUE(node_->Set("k", "from C++", {.database = 2}).ok());
  client_("select 2");
  EXPECT_EQ(client_("getset k 1"), "$8\r\nfrom C++\r\n");
  EXPECT_EQ(node_->Get("k", {2})->data, "1");
  std::promise<std::string> heard;
  const auto subscription =
      node_->Subscribe("news", [&](std::string_view text) { heard.set_value(std::string(text)); });
  client_("publish news hello");
  EXPECT_EQ(heard.get_future().get(), "hello");
  client_("subscribe news2");
  ASSERT_TRUE(node_->Publish("news2", "back").ok());
  EXPECT_EQ(client_.Next(), EncodeCommand({"message", "news2", "back"}));
}

TEST_F(RedisSession, ALongPipelineInPiecesIsAnsweredInOrder) {
  std::string bytes;
  for (int i = 0; i < 3000; ++i) bytes += EncodeCommand({"append", "k", "x"});
  bytes += EncodeCommand({"append", "k", std::string(300'000, 'y')});
  for (size_t at = 0; at < bytes.size(); at += 4099) client_.Send(bytes.substr(at, 4099));
  for (int i = 1; i <= 3000; ++i) ASSERT_EQ(client_.Next(), ":" + std::to_string(i) + "\r\n");
  EXPECT_EQ(client_.Next(), ":303000\r\n");
}

TEST_F(RedisSession, LookingAheadInAPipelineCountsAsNoRead) {
  ASSERT_TRUE(node_->Set("k", "v").ok());
  client_.Send(EncodeCommand({"get", "k"}) + EncodeCommand({"echo", "k"}) +
               EncodeCommand({"ping"}) + EncodeCommand({"get", "other"}) + "*2\r\n$3\r\nget");
  for (const char* reply : {"$1\r\nv\r\n", "$1\r\nk\r\n", "+PONG\r\n", "$-1\r\n"})
    EXPECT_EQ(client_.Next(), reply);
  EXPECT_EQ(node_->status().hits, 1u);
  EXPECT_EQ(node_->status().misses, 1u);
}

TEST_F(RedisSession, AReadThatFindsNothingCanBeNotified) {
  Configure([](auto& options) { options.notify_keyspace_events = "Em"; });
  TestClient subscriber(service_);
  subscriber("subscribe __keyevent@0__:keymiss");
  client_("incr there");
  client_("mget there missing");
  EXPECT_EQ(subscriber.Arrived(), EncodeCommand({"message", "__keyevent@0__:keymiss", "missing"}));
}

TEST_F(RedisSession, ScanOfASmallDatabaseEndsInOneCallBesideALargeOne) {
  for (int i = 0; i < 2000; ++i)
    ASSERT_TRUE(node_->Set(std::to_string(i), "", {.database = 1}).ok());
  const std::string last_page = "*2\r\n$1\r\n0\r\n";
  EXPECT_EQ(client_("scan 0"), last_page + "*0\r\n");
  client_("mset a 1 b 1 c 1");
  EXPECT_THAT(client_("scan 0"), StartsWith(last_page + "*3\r\n"));
}

TEST_F(RedisSession, AboveMaxMemoryWhatMayGrowIsRefusedBeforeItRuns) {
  client_("mset a 1 b 1");
  EXPECT_EQ(client_("config set maxmemory 1 maxmemory-policy noeviction"), "+OK\r\n");
  for (const char* line : {"set a 2", "setnx a 2", "incrby a x"})
    EXPECT_THAT(client_(line), StartsWith("-OOM ")) << line;
  for (const char* line : {"multi", "del b", "incr a"}) client_(line);
  EXPECT_THAT(client_("exec"), HasSubstr("discarded because of: OOM "));
  EXPECT_EQ(client_("del b"), ":1\r\n");
  client_("config set maxmemory 0");
  EXPECT_EQ(client_("incr a"), ":2\r\n");
}

TEST_F(RedisSession, ScanFindsEveryKey) {
  for (int i = 0; i < 2000; ++i) ASSERT_TRUE(node_->Set("k" + std::to_string(i), "").ok());
  std::set<std::string> found;
  std::string cursor = "0";
  do {
    const auto page = ElementsOf(client_("scan " + cursor + " match k1*"));
    for (const std::string& key : ElementsOf(page.at(1))) found.insert(key);
    cursor = BulkOf(page[0]);
  } while (cursor != "0");
  EXPECT_EQ(found.size(), 1111u);
}

TEST_F(RedisSession, NothingButAuthWorksWithoutThePassword) {
  client_("config set requirepass secret");
  EXPECT_EQ(client_("ping"), "+PONG\r\n") << "it was there before";
  TestClient late(service_);
  EXPECT_EQ(late("get k"), "-NOAUTH Authentication required.\r\n");
  EXPECT_THAT(late("hello 3"), StartsWith("-NOAUTH HELLO must"));
  for (const char* wrong : {"auth secre", "auth secretsecret", "auth \"\"", "auth x secret"})
    EXPECT_THAT(late(wrong), StartsWith("-WRONGPASS"));
  EXPECT_THAT(late("hello 3 auth default secret"), StartsWith("%7\r\n"));
  EXPECT_EQ(late("get k"), "_\r\n");
  late("reset");
  EXPECT_THAT(late("*11"), HasSubstr("unauthenticated multibulk length"));
  EXPECT_EQ(late.Next(), "closed");
}

TEST_F(RedisSession, ProtectedModeRefusesOtherMachinesUnlessThereIsAPassword) {
  const Peer remote{.address = "192.0.2.1:1", .is_local = false};
  TestClient refused(service_, remote);
  EXPECT_THAT(refused("set k v"), StartsWith("-DENIED Redis is running in protected mode"));
  EXPECT_EQ(refused.Next(), "closed");
  EXPECT_FALSE(node_->Exists("k").value());
  client_("config set requirepass secret");
  EXPECT_EQ(TestClient(service_, remote)("auth secret"), "+OK\r\n");
}

TEST_F(RedisSession, AnHttpRequestIsCutBeforeItsBody) {
  EXPECT_EQ(client_("POST / HTTP/1.1\r\nHost: x\r\n\r\nset k v"), "closed");
  EXPECT_FALSE(node_->Exists("k").value());
}

TEST_F(RedisSession, AClientOverALimitIsCut) {
  ASSERT_TRUE(node_->Set("big", std::string(3000, 'x')).ok());
  Configure([](auto& options) {
    options.max_clients = 2;
    options.max_bulk_bytes = options.max_input_bytes = 2000;
    options.max_output_bytes = options.max_subscriber_output_bytes = 4000;
  });
  const std::string half(1500, 'x');
  EXPECT_THAT(TestClient(service_)("*1\r\n$2001"), HasSubstr("invalid bulk length"));
  EXPECT_EQ(TestClient(service_)("*3\r\n$1500\r\n" + half + "\r\n$1999\r\n" + half), "closed");
  EXPECT_EQ(TestClient(service_)("multi\r\necho " + half + "\r\necho " + half), "closed");
  EXPECT_EQ(TestClient(service_)("mget big big big"), "closed");
  TestClient subscriber(service_);
  EXPECT_EQ(TestClient(service_)("ping"), "-ERR max number of clients reached\r\n");
  subscriber("subscribe c");
  for (int i = 0; i < 3; ++i) service_.channels().PublishLocally("c", half);
  EXPECT_EQ(subscriber.Next(), "closed");
  EXPECT_EQ(service_.statistics().Get(Counter::kOutputLimitDisconnections), 2u);
  EXPECT_EQ(client_("ping"), "+PONG\r\n");
}

TEST_F(RedisSession, ASoftLimitDisconnectsOnlyClientsThatStayOverIt) {
  client_("config set client-output-buffer-limit 'pubsub 0 100 3600'");
  TestClient reads(service_), sleeps(service_);
  reads("subscribe c");
  sleeps("subscribe c");
  service_.channels().PublishLocally("c", std::string(200, 'x'));
  reads.Next();
  for (const int hours : {0, 2}) {
    for (TestClient* each : {&reads, &sleeps})
      each->session().Run(absl::Now() + absl::Hours(hours));
    EXPECT_FALSE(reads.session().done());
    EXPECT_EQ(sleeps.session().done(), hours == 2);
  }
}

TEST_F(RedisSession, AClientThatDoesNotAuthenticateInTimeIsClosed) {
  client_("config set requirepass secret");
  TestClient silent(service_), chatty(service_), real(service_);
  EXPECT_EQ(real("auth secret"), "+OK\r\n");
  chatty.Advance(absl::Seconds(6));
  EXPECT_THAT(chatty("auth guess"), StartsWith("-WRONGPASS"));
  chatty.Advance(absl::Seconds(6));
  chatty.Arrived();
  EXPECT_TRUE(chatty.session().done());
  EXPECT_LE(silent.session().deadline(), absl::Now() + absl::Seconds(10));
  for (TestClient* stays : {&real, &client_}) {
    stays->Advance(absl::Hours(1));
    stays->Arrived();
    EXPECT_EQ((*stays)("ping"), "+PONG\r\n");
  }
}

TEST_F(RedisSession, AFullPortEvictsAnUnauthenticatedClientOfTheHostThatHasTheMost) {
  client_("config set requirepass secret maxclients 4");
  TestClient slow(service_, {"192.0.2.1:1"}), first(service_, {"192.0.2.2:1"}),
      second(service_, {"192.0.2.2:2"}), real(service_, {"192.0.2.3:1"});
  EXPECT_EQ(first("auth secret"), "closed");
  for (TestClient* each : {&slow, &second, &real}) EXPECT_EQ((*each)("auth secret"), "+OK\r\n");
  TestClient refused(service_), next(service_);
  for (TestClient* each : {&refused, &next})
    EXPECT_THAT((*each)("auth secret"), HasSubstr("max number"));
}

TEST_F(RedisSession, HalfACommandAndSilenceEndsAtTheIdleTimeout) {
  Configure([](auto& options) { options.idle_timeout = absl::Hours(1); });
  TestClient subscriber(service_);
  subscriber("subscribe c");
  subscriber.Advance(absl::Hours(2));
  subscriber.Arrived();
  EXPECT_FALSE(subscriber.session().done());
  client_.Send("*2\r\n$3\r\nGET");
  client_.Advance(absl::Minutes(50));
  client_.Arrived();
  EXPECT_FALSE(client_.session().done());
  client_.Advance(absl::Minutes(11));
  EXPECT_EQ(client_.Next(), "closed");
}

TEST(RedisRunner, APopThatTheMasterHasNotConfirmedIsNotDelivered) {
  Plan one_pop;
  one_pop.writes = 1;
  EXPECT_EQ(RunResult::PoppedBefore(absl::DeadlineExceededError("no answer"), one_pop).error,
            "TIMEOUT no answer");
}

TEST_F(RedisSession, ASubscriberGetsWhatIsPublishedFromThenOnInItsProtocol) {
  TestClient early(service_), late(service_);
  early("psubscribe *");
  EXPECT_EQ(client_("publish c old"), ":1\r\n");
  late("hello 3");
  late("subscribe c");
  late("ssubscribe c");
  EXPECT_EQ(client_("spublish c shard"), ":1\r\n");
  EXPECT_EQ(client_("publish c new"), ":2\r\n");
  EXPECT_EQ(late.Next(), ">" + EncodeCommand({"smessage", "c", "shard"}).substr(1));
  EXPECT_EQ(late.Next(), ">" + EncodeCommand({"message", "c", "new"}).substr(1));
  EXPECT_EQ(early.Next(), EncodeCommand({"pmessage", "*", "c", "old"}));
  EXPECT_EQ(early.Next(), EncodeCommand({"pmessage", "*", "c", "new"}));
}

TEST_F(RedisSession, ExpiryAndTheApplicationsWritesAreNotifiedButNoUnwantedClass) {
  Configure([](auto& options) { options.notify_keyspace_events = "K$x"; });
  TestClient subscriber(service_);
  subscriber("subscribe __keyspace@0__:k");
  ASSERT_TRUE(node_->Set("k", "1").ok());
  client_("incr k");
  client_("pexpire k 1");
  for (const char* event : {"set", "incrby", "expired"})
    EXPECT_EQ(subscriber.Next(), EncodeCommand({"message", "__keyspace@0__:k", event}));
}

TEST_F(RedisSession, AMessageThatWasCountedComesBeforeTheUnsubscription) {
  TestClient subscriber(service_);
  for (int i = 0; i < 200; ++i) {
    subscriber("subscribe c");
    ASSERT_EQ(client_("publish c x"), ":1\r\n");
    ASSERT_EQ(subscriber("unsubscribe c"), EncodeCommand({"message", "c", "x"}));
    ASSERT_THAT(subscriber.Next(), HasSubstr("unsubscribe"));
  }
}

TEST_F(RedisSession, MessagesAndNotificationsKeepTheirOrder) {
  const auto notify = [&](const char* letters) {
    Configure([&](auto& options) { options.notify_keyspace_events = letters; });
  };
  TestClient subscriber(service_);
  subscriber("subscribe c __keyevent@0__:set");
  subscriber.Next();
  client_("publish c before");
  notify("E$");
  EXPECT_THAT(subscriber.Next(), HasSubstr("before"));
  client_("set k v");
  EXPECT_THAT(subscriber.Next(), HasSubstr("keyevent"));
  for (int i = 0; i < 200; ++i) {
    client_("set k v");
    client_("publish c after");
    ASSERT_THAT(subscriber.Next(), HasSubstr("keyevent"));
    ASSERT_THAT(subscriber.Next(), HasSubstr("after"));
  }
  client_("publish c first");
  notify("");
  client_("publish c second");
  EXPECT_THAT(subscriber.Next(), HasSubstr("first"));
  EXPECT_THAT(subscriber.Next(), HasSubstr("second"));
}

TEST_F(RedisSession, TheInvalidationOfAnOwnWriteIsSentWithItsReply) {
  client_("hello 3");
  client_("client tracking on");
  client_("get k");
  client_.Send("set k v\r\n");
  EXPECT_THAT(std::string(client_.session().output().Sendable()), HasSubstr("invalidate"));
}

TEST_F(RedisSession, TrackingAndCachingWithinMultiCoverItsReads) {
  client_("hello 3");
  for (const char* first : {"client tracking on optin", "client caching yes"}) {
    for (const char* line : {"multi", first, "get k", "exec"}) client_(line);
    ASSERT_TRUE(node_->Set("k", "v").ok());
    EXPECT_THAT(client_.Next(), HasSubstr("invalidate")) << first;
  }
}

TEST_F(RedisSession, AnElementAboveAWaitersLimitHarmsNoOtherWaiter) {
  Configure([](auto& options) { options.max_output_bytes = 4000; });
  TestClient first(service_), second(service_);
  first.Send("blpop q 0\r\n");
  second.Send("blpop q 0\r\n");
  client_.Call({"rpush", "q", std::string(5000, 'x'), "y"});
  EXPECT_EQ(second.Next(), EncodeCommand({"q", "y"}));
  EXPECT_EQ(first.Next(), "closed");
}

TEST_F(RedisSession, AStringThatWouldGrowTooLongNamesTheTrueLimit) {
  EXPECT_THAT(client_("setbit k 200000000 1"), HasSubstr("max-value-size is 16777216 bytes"));
  for (const std::string name : {"max-value-size", "proto-max-bulk-len"})
    EXPECT_EQ(client_("config get " + name), EncodeCommand({name, "16777216"}));
  client_("config set proto-max-bulk-len 1mb");
  EXPECT_EQ(client_("config get proto-max-bulk-len"),
            EncodeCommand({"proto-max-bulk-len", "1048576"}));
}

TEST_F(RedisSession, ATrackingClientIsToldOnceOfEachKeyThatItHasRead) {
  const auto invalidated = [](const char* key) {
    return ">2\r\n$10\r\ninvalidate\r\n" + EncodeCommand({key});
  };
  client_("hello 3");
  client_("client tracking on optout");
  client_("client caching no");
  client_("get unwanted");
  client_("mget a b");
  for (const char* key : {"unread", "unwanted", "a", "a", "b"})
    ASSERT_TRUE(node_->Set(key, "").ok());
  ASSERT_TRUE(node_->FlushDatabase().ok());
  EXPECT_EQ(client_.Next(), invalidated("a"));
  EXPECT_EQ(client_.Next(), invalidated("b"));
  EXPECT_EQ(client_.Next(), ">2\r\n$10\r\ninvalidate\r\n_\r\n");
}

TEST_F(RedisSession, EachFlushAllInvalidatesOnce) {
  for (const std::string mode : {"", "bcast"}) {
    TestClient reader(service_);
    reader("hello 3");
    reader("client tracking on " + mode);
    for (int flushes = 0; flushes < 2; ++flushes) {
      client_("flushall");
      EXPECT_EQ(reader.Next(), ">2\r\n$10\r\ninvalidate\r\n_\r\n");
      EXPECT_EQ(reader("ping"), "+PONG\r\n");
    }
  }
}

TEST_F(RedisSession, AnInvalidationComesBeforeTheNextReply) {
  const std::string invalidated = ">2\r\n$10\r\ninvalidate\r\n" + EncodeCommand({"k"});
  for (const std::string mode : {"", "bcast"}) {
    TestClient reader(service_);
    reader("hello 3");
    reader("client tracking on " + mode);
    reader("exists k");
    client_("rpush k v");
    reader.Send("ping\r\n");
    EXPECT_EQ(reader.Arrived(), invalidated + "+PONG\r\n");
  }
  client_("hello 3");
  client_("client tracking on");
  client_.Send("exists k\r\ndel k\r\nping\r\n");
  EXPECT_EQ(client_.Arrived(), ":1\r\n:1\r\n" + invalidated + "+PONG\r\n");
}

TEST_F(RedisSession, WithNoLoopAClientIsToldOnlyOfTheWritesOfOthers) {
  for (const std::string mode : {"", "bcast"}) {
    TestClient tracker(service_);
    tracker("hello 3");
    tracker("client tracking on noloop " + mode);
    for (const char* line : {"get k", "set k 1", "multi", "incr k", "get k", "exec"})
      EXPECT_THAT(tracker(line), testing::Not(StartsWith(">")));
    EXPECT_EQ(tracker.Arrived(), "");
    client_("del k");
    EXPECT_THAT(tracker.Arrived(), HasSubstr("invalidate"));
  }
}

TEST_F(RedisSession, InResp2ASubscriberIsToldInsteadAndPrefixesNeedNoRead) {
  TestClient subscriber(service_);
  subscriber("subscribe __redis__:invalidate");
  EXPECT_EQ(client_("client tracking on bcast prefix user: redirect 2"), "+OK\r\n");
  client_("mset user:8 1 other 1 user:7 1");
  EXPECT_EQ(subscriber.Next(), "*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n" +
                                   EncodeCommand({"user:7", "user:8"}));
}

TEST_F(RedisSession, APausedWriterCountsAsBlockedButCannotBeUnblocked) {
  TestClient writer(service_);
  client_("client pause 1000000 write");
  writer.Send("set a 1\r\n");
  EXPECT_THAT(client_("info clients"), HasSubstr("\nblocked_clients:1\r"));
  EXPECT_EQ(client_("client unblock 2"), ":0\r\n");
  client_("client unpause");
  EXPECT_EQ(writer.Next(), "+OK\r\n");
  EXPECT_THAT(client_("info clients"), HasSubstr("\nblocked_clients:0\r"));
}

TEST_F(RedisSession, ALoneServerThatAsksForAReplicaRefusesWrites) {
  EXPECT_EQ(client_("config set min-replicas-to-write 1"), "+OK\r\n");
  EXPECT_THAT(client_("set a 1"), StartsWith("-NOREPLICAS"));
  EXPECT_EQ(client_("config set min-replicas-to-write 0"), "+OK\r\n");
  EXPECT_EQ(client_("set a 1"), "+OK\r\n");
}

TEST_F(RedisSession, MonitorAndTheSlowLogShowCommandsButNoPassword) {
  Configure([](auto& options) { options.slow_log_threshold = absl::ZeroDuration(); });
  TestClient monitor(service_);
  EXPECT_EQ(monitor("monitor"), "+OK\r\n");
  client_("client list");
  client_("set k \"a\\n\"");
  client_("auth secret");
  EXPECT_THAT(monitor.Next(), testing::EndsWith(" [0 127.0.0.1:1] \"set\" \"k\" \"a\\n\"\r\n"));
  EXPECT_THAT(monitor.Next(), testing::EndsWith("] \"auth\" \"(redacted)\"\r\n"));
  EXPECT_THAT(service_.statistics().slow_log().entries().at(0).arguments,
              testing::ElementsAre("auth", "(redacted)"));
  EXPECT_EQ(service_.statistics().Get(*service_.commands().Find("auth")).failed, 1u);
}

TEST_F(RedisSession, ClientsAreListedPausedAndKilled) {
  TestClient other(service_, {"127.0.0.1:2"});
  other("client setname worker");
  EXPECT_THAT(client_("client list id 2"),
              testing::ContainsRegex("addr=127.0.0.1:2 .* name=worker .* cmd=client.setname"));
  client_("client pause 3600000 write");
  EXPECT_EQ(other("exists k"), ":0\r\n");
  other.Send("incr k\r\n");
  EXPECT_EQ(other.Arrived(), "");
  client_("client unpause");
  EXPECT_EQ(other.Next(), ":1\r\n");
  EXPECT_EQ(client_("client kill type normal"), ":1\r\n");
  EXPECT_EQ(other.Next(), "closed");
}

class SmallRedis : public RedisTest {
 protected:
  SmallRedis()
      : RedisTest({.max_memory = 1 << 20,
                   .eviction = Eviction::kNoEviction,
                   .max_value_bytes = 100'000}) {}
};

TEST_F(SmallRedis, AValueOverTheLimitIsAnErrorAndAppliesNothing) {
  EXPECT_THAT(client_.Call({"mset", "a", "1", "b", std::string(100'001, 'x')}),
              StartsWith("-ERR "));
  EXPECT_THAT(client_("setbit a 800000 1"), StartsWith("-ERR string exceeds"));
  EXPECT_EQ(client_("dbsize"), ":0\r\n");
}

TEST_F(SmallRedis, AtMaxMemoryWritesGetOomAndDeletesWork) {
  std::string reply;
  for (int i = 0; i < 100 && !reply.starts_with('-'); ++i)
    reply = client_("setrange " + std::to_string(i) + " 90000 x");
  EXPECT_EQ(reply, "-OOM command not allowed when used memory > 'maxmemory'.\r\n");
  EXPECT_THAT(client_("client ack disk"), HasSubstr("needs a node with a data_dir"));
  EXPECT_EQ(client_("del 0"), ":1\r\n");
}

// Sends 150 times: SETRANGE, `read` and DEL, each of 90 kB. Returns EXEC's reply.
std::string ExecWritesAndReads(TestClient& client, const std::string& read) {
  client("multi");
  for (int i = 0; i < 150; ++i) {
    const std::string key = " k" + std::to_string(i);
    client("setrange" + key + " 90000 x");
    client(read + key);
    client("del" + key);
  }
  client("set done yes");
  return client("exec").substr(0, 200);
}

TEST_F(SmallRedis, ExecKeepsNoValueThatItHasWrittenReadAndDeleted) {
  EXPECT_THAT(ExecWritesAndReads(client_, "strlen"),
              StartsWith("*451\r\n:90001\r\n:90001\r\n:1\r\n"));
}

TEST_F(SmallRedis, AnExecWhoseRepliesExceedMaxMemoryIsUndone) {
  EXPECT_THAT(ExecWritesAndReads(client_, "get"),
              StartsWith("-EXECABORT Transaction discarded because of: the "
                         "replies of the transaction take more than 1048576"));
  EXPECT_EQ(client_("dbsize"), ":0\r\n");
}

TEST(RedisOnDisk, AReplyWaitsForTheAckOfItsConnection) {
  const TempDir folder;
  const auto node = Node::Open({.data_dir = folder.path(), .fsync = Fsync::kNever}).value();
  Service service(node.get(), {});
  AddAllCommands(service.commands());
  TestClient client(service);
  EXPECT_EQ(client("client ack disk"), "+OK\r\n");
  client.Send("incr k\r\nget k\r\nclient ack memory\r\nincr k\r\n");
  EXPECT_EQ(client.session().output().Sendable(), "");
  for (const char* reply : {":1\r\n", "$1\r\n1\r\n", "+OK\r\n", ":2\r\n"})
    EXPECT_EQ(client.Next(), reply);
}

TEST(RedisOnDisk, WithAppendOnlyTheSystemHasEachWriteBeforeItsReply) {
  const TempDir folder;
  const auto node = Node::Open({.data_dir = folder.path()}).value();
  Service service(node.get(), {.append_only = true});
  AddAllCommands(service.commands());
  TestClient client(service);
  for (int i = 0; i < 20; ++i) {
    ASSERT_EQ(client("set k v"), "+OK\r\n");
    const NodeStatus status = node->status();
    ASSERT_EQ(status.persisted_index, status.last_index);
  }
}

TEST(OutputBuffer, OnlyTheRepliesOfWritesThatMissedTheirAckBecomeErrors) {
  for (const bool reached : {false, true}) {
    OutputBuffer output;
    for (const uint64_t epoch : {1u, 2u}) {
      output.tail() += "+read\r\n";
      const size_t begin = output.tail().size();
      output.tail() += "+write\r\n";
      output.Hold(begin, {{{epoch, 1, 7}, Ack::kMemory}, Ack::kQuorum});
    }
    output.Release(reached ? absl::OkStatus() : absl::DeadlineExceededError("late"));
    EXPECT_THAT(ElementsOf("\n" + std::string(output.Sendable())),
                testing::ElementsAre("+read\r\n", StartsWith("-TIMEOUT "), "+read\r\n",
                                     StartsWith(reached ? "+write" : "-TIMEOUT ")));
  }
}

TEST(OutputBuffer, TheErrorOfATransactionThatHasPoppedQuotesItsReply) {
  OutputBuffer output;
  output.tail() += "+job\r\n";
  output.Hold(0, {{{1, 1, 7}, Ack::kMemory}, Ack::kQuorum, OutputBuffer::IfMissed::kKeepWaiting});
  output.Release(absl::AbortedError("lost"));
  EXPECT_TRUE(output.Sendable().ends_with("Its reply was: +job\\r\\n\r\n"));
}

TEST(OutputBuffer, ADefaultPopIsConfirmedOrUndoneOrQuotedInAnError) {
  const auto reply_after = [](const Receipt& receipt, const absl::Status& end) {
    OutputBuffer output;
    output.tail() += "+job\r\n";
    output.Hold(0, {receipt, Ack::kQuorum, OutputBuffer::IfMissed::kSendUnlessUndone});
    EXPECT_FALSE(output.CanHold(Ack::kQuorum));
    output.Release(end);
    return std::string(output.Sendable());
  };
  const Receipt known{{1, 1, 7}, Ack::kMemory};
  EXPECT_EQ(reply_after(known, absl::OkStatus()), "+job\r\n");
  EXPECT_THAT(reply_after(known, absl::AbortedError("")), StartsWith("-TRYAGAIN"));
  for (const std::string& unknown :
       {reply_after(known, absl::CancelledError()), reply_after({}, absl::OkStatus())}) {
    EXPECT_THAT(unknown, StartsWith("-TIMEOUT"));
    EXPECT_TRUE(unknown.ends_with("Its reply was: +job\\r\\n\r\n"));
  }
}

TEST(RedisWithoutANode, RunsItsOwnTableAndCommandsThatWait) {
  Service service(nullptr, {});
  AddConnectionCommands(service.commands());
  std::function<void(WriteReply)> answer;
  const auto say = [](int number) { return [number](Reply& reply) { reply.Integer(number); }; };
  const auto defer = [&](Call& call) {
    answer = call.session().Defer(call.session().now() + absl::Hours(1), say(0));
  };
  const auto offload = [&](Call& call) {
    call.session().Offload(call.reply, [&] { return say(7); });
  };
  service.commands().Add("", {{"my|defer", 2, 0, defer}, {"my|offload", 2, 0, offload}});
  TestClient client(service), other(service);
  EXPECT_THAT(client("hello"), HasSubstr("sentinel"));
  EXPECT_THAT(client("get k"), StartsWith("-ERR unknown command"));
  EXPECT_EQ(client("my offload\r\nmy defer\r\nping"), ":7\r\n");
  EXPECT_EQ(client.Arrived(), "");
  answer(say(1));
  EXPECT_EQ(client.Arrived(), ":1\r\n+PONG\r\n");

  other.Send("my defer\r\n");
  other.Advance(absl::Hours(2));
  EXPECT_EQ(other.Next(), ":0\r\n");
  const auto too_late = answer;
  other.Send("my defer\r\n");
  too_late(say(1));
  client("client unblock 2 error");
  EXPECT_THAT(other.Next(), StartsWith("-UNBLOCKED"));
}

}  // namespace
}  // namespace vigil::redis
