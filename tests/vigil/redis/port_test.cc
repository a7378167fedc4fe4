// RedisServer with real sockets, and in a real group.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <filesystem>
#include <fstream>
#include <list>
#include <string>
#include <thread>
#include <vector>

#include "tests/support/fakes/test_authority.h"
#include "tests/support/group.h"
#include "tests/support/process/child.h"
#include "tests/support/temp_dir.h"
#include "tests/vigil/redis/socket_client.h"
#include "vigil/redis.h"

namespace vigil::redis {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

class RedisPort : public testing::Test {
 protected:
  std::unique_ptr<RedisServer> Start(const RedisServerOptions& options) {
    return RedisServer::Start(*node_, options).value();
  }

  const TempDir folder_;
  const std::unique_ptr<Node> node_ = Node::Open({}).value();
};

TEST_F(RedisPort, ServesTcpAndAUnixSocketUntilItIsDestroyed) {
  const std::string path = folder_.path() + "/socket";
  auto server = Start({.bind = {"-192.0.2.1", "127.0.0.1"}, .port = 0, .unix_socket = path});
  SocketClient tcp(server->port()), local(path);
  const std::string value(5 << 20, 'v');
  EXPECT_EQ(tcp.Call({"set", "k", value}), "+OK\r\n");
  EXPECT_TRUE(BulkOf(local("get k")) == value);
  EXPECT_EQ(std::filesystem::status(path).permissions(), std::filesystem::perms::owner_all);
  for (const RedisServerOptions& taken : {RedisServerOptions{.port = server->port()},
                                          {.port = 0, .unix_socket = path},
                                          {.bind = {"192.0.2.1"}, .port = 0}})
    EXPECT_TRUE(absl::IsUnavailable(RedisServer::Start(*node_, taken).status()));
  EXPECT_EQ(SocketClient(path)("subscribe c")[0], '*');
  tcp("subscribe c");
  server.reset();
  EXPECT_EQ(tcp.Next(), "closed");
  EXPECT_FALSE(std::filesystem::exists(path));
}

TEST_F(RedisPort, AForkedChildThatDestroysItLeavesItAlone) {
  const std::string path = folder_.path() + "/socket";
  auto server = Start({.port = std::nullopt, .unix_socket = path});
  const auto child = process::Child::Fork([&] { server.reset(); }).value();
  EXPECT_EQ(child->Reap(), "exited with status 0");
  EXPECT_EQ(SocketClient(path)("ping"), "+PONG\r\n");
}

TEST_F(RedisPort, AnOptionOutOfRangeIsNamed) {
  EXPECT_EQ(RedisServer::Start(*node_, {.port = 70000}).status(),
            absl::InvalidArgumentError("port is 70000, but must be 0 to 65535"));
  EXPECT_THAT(RedisServer::Start(*node_, {.port = 0, .tls_port = 0}).status().ToString(),
              StartsWith("INVALID_ARGUMENT: tls: the certificate"));
}

TEST_F(RedisPort, RedisCliGetsInByTlsOnlyWithACertificate) {
  const test::TestAuthority authority;
  const auto issued = authority.Issue("a");
  const std::string pem = folder_.path() + "/all.pem", trusted = folder_.path() + "/ca.pem";
  std::ofstream(pem) << issued.certificate << issued.key;
  std::ofstream(trusted) << authority.certificate();
  const auto server =
      Start({.port = std::nullopt,
             .tls_port = 0,
             .tls = {.certificate_file = pem, .key_file = pem, .ca_pem = authority.certificate()}});
  const auto cli = [&](std::vector<std::string> words) {
    words.insert(words.begin(),
                 {"-p", std::to_string(server->tls_port()), "--tls", "--cacert", trusted});
    const auto child = process::Child::Spawn("redis-cli", words, "/dev/null").value();
    return std::string(child->AwaitLine(absl::Now() + absl::Seconds(20)).value_or(""));
  };
  const std::string value(100'000, 'v');
  EXPECT_TRUE(cli({"--cert", pem, "--key", pem, "echo", value}) == value);
  EXPECT_EQ(cli({"ping"}), "");
  EXPECT_EQ(SocketClient(server->tls_port())("ping"), "closed");
}

TEST_F(RedisPort, AHandshakeThatNeverBeginsIsEvictedOrTimesOut) {
  const auto issued = test::TestAuthority().Issue("a");
  RedisServerOptions options{.port = 0,
                             .tls_port = 0,
                             .tls = {.certificate_pem = issued.certificate,
                                     .key_pem = issued.key,
                                     .client_certificates = false},
                             .threads = 1,
                             .auth_timeout = absl::Hours(1),
                             .max_clients = 2};
  const auto full = Start(options);
  SocketClient oldest(full->tls_port()), second(full->tls_port()), third(full->tls_port());
  EXPECT_EQ(oldest.Next(), "closed");
  EXPECT_EQ(SocketClient(full->port())("ping"), "+PONG\r\n");

  options.auth_timeout = absl::Milliseconds(20);
  const auto impatient = Start(options);
  EXPECT_EQ(SocketClient(impatient->tls_port()).Next(), "closed");
}

TEST_F(RedisPort, BadClientsHurtNobodyElse) {
  const auto server = Start({.port = 0, .threads = 1, .max_output_bytes = 1 << 20});
  SocketClient good(server->port()), silent(server->port()), deaf(server->port());
  silent.Send("*2\r\n$3\r\nGET\r\n$500000000\r\nx");
  good("setrange k 100000 x");
  deaf("client setname deaf");
  EXPECT_TRUE(test::Eventually([&] {
    deaf.Send("get k\r\nget k\r\nget k\r\nget k\r\nget k\r\n");
    return good("client list").find("name=deaf") == std::string::npos;
  }));
  SocketClient hasty(server->port());
  hasty.Send("incr n\r\nincr n\r\n*1\r\n");
  hasty.EndInput();
  EXPECT_THAT(hasty.Rest(), testing::ElementsAre(":1\r\n", ":2\r\n", "closed"));
}

TEST_F(RedisPort, TheTimerEndsAPauseAndAnIdleConnection) {
  const auto server = Start({.port = 0});
  SocketClient client(server->port());
  client("client pause 50");
  EXPECT_EQ(client("ping"), "+PONG\r\n");
  const auto impatient = Start({.port = 0, .idle_timeout = absl::Milliseconds(50)});
  EXPECT_EQ(SocketClient(impatient->port()).Next(), "closed");
}

// Adds 1 to "n", `times` times, by WATCH, GET and SET.
void CountByWatch(int port, int times) {
  SocketClient client(port);
  while (times > 0) {
    client("watch n");
    const std::string seen = client("get n");
    client("multi");
    client("set n " + std::to_string(seen[1] == '-' ? 1 : std::stoi(BulkOf(seen)) + 1));
    const std::string reply = client("exec");
    ASSERT_THAT(reply, testing::AnyOf("*-1\r\n", "*1\r\n+OK\r\n"));
    times -= reply[1] == '1';
  }
}

TEST_F(RedisPort, ClientsOnSeveralThreadsLoseNoUpdate) {
  const auto server = Start({.port = 0, .threads = 3});
  {
    std::vector<std::jthread> clients;
    for (int i = 0; i < 3; ++i) clients.emplace_back(CountByWatch, server->port(), 100);
  }
  EXPECT_EQ(node_->Get("n")->data, "300");
}

// Raises the limit of descriptors, and returns how many connections fit. Both ends are in this
// process, and the port leaves a reserve.
size_t AllowManyConnections() {
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  setrlimit(RLIMIT_NOFILE, &files);
  return files.rlim_max / 2 - 200;
}

// Opens more connections than the LoginBudget has room for. Each has sent half of an AUTH.
std::list<SocketClient> BeginManyLogins(int port) {
  AllowManyConnections();
  std::list<SocketClient> crowd;
  while (crowd.size() < 1700) crowd.emplace_back(port).Send("AUTH");
  return crowd;
}

TEST_F(RedisPort, UnfinishedLoginsAreBoundedAndKeepNobodyOut) {
  const auto server = Start({.port = 0, .password = "p"});
  const auto crowd = BeginManyLogins(server->port());
  SocketClient honest(server->port());
  EXPECT_EQ(honest("auth p"), "+OK\r\n");
  EXPECT_THAT(honest("info clients"), testing::ContainsRegex("connected_clients:15[0-9][0-9]"));
}

TEST_F(RedisPort, ABurstOfHonestLoginsWaitsAndNobodyIsEvicted) {
  const auto server = Start({.port = 0, .password = "p"});
  auto crowd = BeginManyLogins(server->port());
  for (SocketClient& client : crowd) client.Send(" p\r\n");
  for (SocketClient& client : crowd) ASSERT_EQ(client.Next(), "+OK\r\n");
}

TEST_F(RedisPort, TenThousandIdleConnections) {
  const size_t count = std::min<size_t>(10'000, AllowManyConnections());
  const auto server = Start({.port = 0, .max_clients = count});
  std::list<SocketClient> idle;
  while (idle.size() < count) ASSERT_EQ(idle.emplace_back(server->port())("ping"), "+PONG\r\n");
  EXPECT_THAT(SocketClient(server->port()).Next(), HasSubstr("max number of clients"));
  EXPECT_EQ(idle.front()("ping"), "+PONG\r\n");
}

TEST(RedisGroup, AMemberThatRestartedEmptyAnswersLoading) {
  test::Group group(2);
  group.Stop(0);
  group.Stop(1);
  group.Restart(0);
  const auto server = RedisServer::Start(group[0], {.port = 0}).value();
  SocketClient client(server->port());
  for (const char* read : {"get k", "mget k l", "exists k", "ttl k", "type k", "dbsize", "keys *",
                           "scan 0", "randomkey"})
    EXPECT_THAT(client(read), StartsWith("-LOADING")) << read;
  EXPECT_THAT(client("info persistence"), HasSubstr("\nloading:1"));
}

TEST(RedisGroup, AWaitOutlastsAFailoverOnlyWhereWritesAreForwarded) {
  constexpr absl::Duration kPatience = absl::Seconds(60);
  test::Group group(
      3, test::InMemory([](Options& options) { options.sentinel.down_after = absl::Seconds(10); }));
  RedisServerOptions options{.port = 0, .write_timeout = kPatience};
  const auto master = RedisServer::Start(test::Master(group), options).value();
  options.forward_writes = true;
  const auto replica = RedisServer::Start(test::Replica(group), options).value();
  SocketClient deposed(master->port()), forwarded(replica->port());

  // As from a pool of connections.
  EXPECT_EQ(SocketClient(master->port())("set a 1"), "+OK\r\n");
  EXPECT_EQ(deposed("wait 2 0"), ":2\r\n");
  EXPECT_EQ(forwarded("exists a"), ":1\r\n");

  for (SocketClient* client : {&deposed, &forwarded}) client->Send("blpop k 0\r\n");
  for (const int port : {master->port(), replica->port()}) {
    ASSERT_TRUE(test::Eventually([&] {
      return SocketClient(port)("info clients").find("blocked_clients:1") != std::string::npos;
    }));
  }
  const std::string heir = test::Replica(group, 1).status().server.node_id;
  ASSERT_EQ(test::Master(group).admin().Failover(heir, kPatience), absl::OkStatus());
  EXPECT_THAT(deposed.Next(), StartsWith("-UNBLOCKED"));
  EXPECT_EQ(SocketClient(replica->port())("rpush k v"), ":1\r\n");
  EXPECT_EQ(forwarded.Next(), EncodeCommand({"k", "v"}));
}

TEST(RedisGroup, ReplicasRefuseOrForwardAndAnOkMeansItsAck) {
  // The master stays, and takes the last writes although its replicas are gone.
  test::Group group(3, test::InMemory([](Options& options) {
                      options.sentinel.down_after = absl::Seconds(10);
                      options.close_timeout = absl::Seconds(1);
                    }));
  const auto master =
      RedisServer::Start(test::Master(group), {.port = 0, .ack = Ack::kQuorum}).value();
  auto plain = RedisServer::Start(test::Replica(group), {.port = 0}).value();
  auto forwarding =
      RedisServer::Start(test::Replica(group, 1), {.port = 0, .forward_writes = true}).value();
  SocketClient writer(master->port()), reader(plain->port()), anywhere(forwarding->port());
  EXPECT_EQ(writer("set k 1"), "+OK\r\n");
  for (SocketClient* replica : {&reader, &anywhere})
    ASSERT_TRUE(test::Eventually([&] { return (*replica)("get k") == "$1\r\n1\r\n"; }));

  const std::string refusal = "-READONLY You can't write against a read only replica.\r\n";
  EXPECT_EQ(reader("set k 2"), refusal);
  reader("multi");
  EXPECT_EQ(reader("del k"), refusal);
  EXPECT_THAT(reader("exec"), StartsWith("-EXECABORT"));

  reader("subscribe c");
  EXPECT_EQ(SocketClient(plain->port())("publish c local"), ":1\r\n");
  EXPECT_EQ(anywhere("publish c forwarded"), ":0\r\n");
  for (const char* text : {"local", "forwarded"})
    EXPECT_EQ(reader.Next(), EncodeCommand({"message", "c", text}));

  EXPECT_EQ(anywhere("incr k\r\nget k"), ":2\r\n");
  EXPECT_EQ(anywhere.Next(), "$1\r\n2\r\n");
  {
    const std::jthread here(CountByWatch, master->port(), 20);
    CountByWatch(forwarding->port(), 20);
  }
  EXPECT_EQ(writer("get n"), "$2\r\n40\r\n");

#ifdef VIGIL_HAS_LUA
  const auto eval = [](SocketClient&& client, const std::string& script) {
    return client.Call({"eval", script, "0"});
  };
  const std::string incr = "return redis.call('incr', 'k')";
  EXPECT_EQ(eval(SocketClient(plain->port()), "return redis.call('exists', 'k')"), ":1\r\n");
  EXPECT_THAT(eval(SocketClient(plain->port()), incr), StartsWith("-READONLY"));
  EXPECT_EQ(eval(SocketClient(plain->port()), "#!lua\nreturn 1"), refusal);
  EXPECT_EQ(eval(SocketClient(master->port()), incr), ":3\r\n");
  EXPECT_EQ(eval(SocketClient(forwarding->port()), incr), ":4\r\n");
#endif

  plain.reset();
  forwarding.reset();
  for (const int each : group.replicas()) group.Stop(each);
  const auto hasty =
      RedisServer::Start(test::Master(group), {.port = 0, .write_timeout = absl::Milliseconds(50)})
          .value();
  SocketClient alone(hasty->port());
  alone("client ack quorum");
  EXPECT_THAT(alone("set k 3\r\necho x"),
              testing::AnyOf(StartsWith("-TIMEOUT"), StartsWith("-NOREPLICAS")));
  EXPECT_EQ(alone.Next(), "$1\r\nx\r\n");

  alone("client ack memory");
  EXPECT_EQ(alone("set k 4"), "+OK\r\n");
  ASSERT_TRUE(test::Master(group).admin().SetOptions({.max_unreplicated_bytes = 1}).ok());
  EXPECT_THAT(alone("set k 5"), StartsWith("-TRYAGAIN"));
  EXPECT_EQ(alone("get k"), "$1\r\n4\r\n");
  ASSERT_TRUE(test::Master(group)
                  .admin()
                  .SetOptions({.min_replicas_to_write = 1, .max_unreplicated_bytes = 0})
                  .ok());
  EXPECT_TRUE(test::Eventually(
      [&] { return alone("set k 6") == "-NOREPLICAS Not enough good replicas to write.\r\n"; }));
}

TEST(RedisGroup, ThePortOfAMasterThatIsCutOffObeysTheDefaultsOfItsNode) {
  testing::Group group(3);
  const RedisServerOptions options{.port = 0, .write_timeout = absl::Milliseconds(50)};
  const auto server = RedisServer::Start(test::Master(group), options).value();
  SocketClient popper(server->port()), writer(server->port());
  EXPECT_EQ(writer("client ack"), "$7\r\ndefault\r\n");
  ASSERT_TRUE(test::Master(group).List("jobs").PushBack("only").ok());
  group.Isolate(group.master());
  popper.Send("lpop jobs\r\nlpop none\r\n");
  EXPECT_THAT(writer("set order paid"), StartsWith("-"));
  EXPECT_TRUE(test::Eventually([&] { return writer("get order").starts_with('-'); }));

  EXPECT_EQ(group[group.WaitForMaster()].List("jobs").PopFront().value().value, "only");
  group.Heal();
  EXPECT_THAT(popper.Next(), testing::AllOf(StartsWith("-"), HasSubstr("nothing was applied")));
}

TEST(RedisGroup, APortThatClosesDeliversTheElementOfAPopThatAwaitsItsFate) {
  testing::Group group(
      3, {.configure = [](Options& o) { o.sentinel.down_after = absl::Seconds(10); }});
  Node& master = test::Master(group);
  auto server = RedisServer::Start(master, {.port = 0}).value();
  ASSERT_TRUE(master.List("jobs").PushBack("only").ok());
  for (const int replica : group.replicas())
    group.Delay(group.master(), replica, absl::Milliseconds(100));
  SocketClient popper(server->port());
  popper.Send("lpop jobs\r\n");
  ASSERT_TRUE(test::Eventually([&] { return master.List("jobs").Size().value_or(1) == 0; }));
  server.reset();
  EXPECT_EQ(popper.Next(), "$4\r\nonly\r\n");
}

TEST(RedisPortAndNode, APortThatOutlivesItsNodeAnswersWithErrors) {
  for (const bool destroyed : {false, true}) {
    auto node = Node::Open({}).value();
    const auto server = RedisServer::Start(*node, {.port = 0}).value();
    SocketClient subscriber(server->port());
    subscriber("subscribe c");
    if (destroyed) {
      node.reset();
    } else {
      node->Close().IgnoreError();
    }
    EXPECT_EQ(subscriber.Next(), "closed");
    EXPECT_EQ(SocketClient(server->port())("get k"), "-ERR the node of this port is closed\r\n");
  }
}

}  // namespace
}  // namespace vigil::redis
