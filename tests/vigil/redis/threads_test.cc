// The port with many clients on many threads. A private store starts neither gRPC nor RocksDB, so
// ThreadSanitizer sees all locks that are taken here.
#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <atomic>
#include <functional>
#include <list>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "tests/support/fakes/test_authority.h"
#include "tests/support/temp_dir.h"
#include "tests/vigil/redis/socket_client.h"
#include "vigil/redis.h"

namespace vigil::redis {
namespace {

using testing::AnyOf;
using testing::HasSubstr;
using testing::StartsWith;

constexpr int kRounds = 100;
constexpr char kOk[] = "+OK\r\n";

class RedisThreads : public testing::Test {
 protected:
  using Actor = std::function<void(SocketClient&, int round)>;

  void Start(RedisServerOptions options = {}) {
    options.port = std::nullopt;
    options.unix_socket = path_;
    options.threads = 4;
    server_ = RedisServer::Start(*node_, options).value();
  }

  // Each actor has a connection and a thread. An operator is at work meanwhile.
  void Play(std::vector<Actor> actors) {
    actors.insert(actors.end(), 2, Operate);
    std::vector<std::jthread> threads;
    for (const Actor& actor : actors) {
      threads.emplace_back([this, &actor] {
        SocketClient client(path_);
        for (int round = 0; round < kRounds && !HasFailure(); ++round) actor(client, round);
      });
    }
  }

  // Reads and changes all that the sessions share.
  static void Operate(SocketClient& client, int round) {
    const std::vector<std::string> commands = {
        "info everything",
        "client list",
        "config set timeout " + std::to_string(1000 + round),
        "config set slowlog-log-slower-than 0 latency-monitor-threshold 1",
        "config get *max*",
        "config set notify-keyspace-events KEA",
        "acl setuser visitor on nopass +get ~k" + std::to_string(round),
        "acl list",
        "acl log",
        "slowlog get",
        "latency latest",
        "pubsub channels *",
        "client pause 1 write",
        "client unpause",
        "config set notify-keyspace-events \"\"",
        "latency reset",
        "slowlog reset",
        "config resetstat"};
    const std::string& command = commands[round % commands.size()];
    EXPECT_THAT(client(command), testing::ContainsRegex("^[+*:$]")) << command;
  }

  const TempDir folder_;
  const std::string path_ = folder_.path() + "/socket";
  const std::unique_ptr<Node> node_ = Node::Open({}).value();
  std::unique_ptr<RedisServer> server_;
};

TEST_F(RedisThreads, ACertificateIsRenewedWhileClientsConnect) {
  const auto issued = test::TestAuthority().Issue("a");
  Start({.tls_port = 0,
         .tls = {.certificate_pem = issued.certificate,
                 .key_pem = issued.key,
                 .client_certificates = false}});
  Play({[](SocketClient& client, int) { EXPECT_EQ(client("config set tls-cert-file ''"), kOk); },
        [&](SocketClient&, int) {
          SocketClient client(server_->tls_port());
          client.EndInput();
          EXPECT_EQ(client.Next(), "closed");
        }});
}

TEST_F(RedisThreads, OneElementIsPassedAroundAmongBlockedClients) {
  Start();
  SocketClient first(path_);
  first("rpush token t");
  const auto holder = [](SocketClient& client, int) {
    EXPECT_EQ(client("blpop none token 0"), EncodeCommand({"token", "t"}));
    EXPECT_EQ(client("rpush token t"), ":1\r\n");
  };
  const auto visitor = [this](SocketClient& client, int) {
    SocketClient(path_).Send("brpoplpush token token 0\r\n");
    EXPECT_EQ(client("blpop none 0.001"), "*-1\r\n");
  };
  Play({holder, holder, holder, holder, visitor});
}

TEST_F(RedisThreads, SubscribersGetAllMessagesInOneOrderWhileOthersComeAndGo) {
  Start();
  SocketClient by_name(path_), by_pattern(path_);
  by_name("subscribe news");
  by_pattern("psubscribe n?w*");
  const auto publisher = [](std::string name) {
    return [name](SocketClient& client, int round) {
      EXPECT_THAT(client("publish news " + name + std::to_string(round)), StartsWith(":"));
      EXPECT_EQ(client("set k v"), kOk);
    };
  };
  const auto visitor = [this](SocketClient&, int round) {
    EXPECT_THAT(SocketClient(path_)(round % 2 ? "psubscribe *" : "subscribe news"),
                HasSubstr("subscribe"));
  };
  Play({publisher("a"), publisher("b"), visitor, visitor});
  std::set<std::string> seen;
  for (int i = 0; i < 2 * kRounds; ++i) {
    const std::string message = by_name.Next();
    ASSERT_THAT(message, HasSubstr("news"));
    ASSERT_THAT(by_pattern.Next(), testing::EndsWith(message.substr(message.find("news"))));
    EXPECT_TRUE(seen.insert(message).second);
  }
}

TEST_F(RedisThreads, EachTrackedReadIsInvalidated) {
  Start();
  const auto tracker = [this](std::string key) {
    return [this, key](SocketClient& writer, int round) {
      SocketClient reader(path_);
      reader("hello 3");
      EXPECT_EQ(reader("client tracking on"), kOk);
      const std::string name = key + std::to_string(round);
      EXPECT_EQ(reader("get " + name), "_\r\n");
      if (round % 2) {
        EXPECT_EQ(writer("set " + name + " v"), kOk);
      } else {
        EXPECT_TRUE(node_->Set(name, "v").ok());
      }
      EXPECT_THAT(reader.Next(), testing::AllOf(HasSubstr("invalidate"), HasSubstr(name)));
    };
  };
  Play({tracker("a"), tracker("b"), tracker("c")});
}

TEST_F(RedisThreads, AMonitorSeesEachCommandWhileOthersAreKilled) {
  Start();
  SocketClient monitor(path_);
  ASSERT_EQ(monitor("monitor"), kOk);
  const auto counter = [](SocketClient& client, int) {
    EXPECT_THAT(client("incr n"), StartsWith(":"));
  };
  const auto killer = [this](SocketClient& client, int round) {
    SocketClient victim(path_);
    const int id = std::stoi(victim("client id").substr(1));
    const char* const busy[] = {"monitor", "psubscribe *", "wait 1 0", "client tracking on bcast",
                                "config get *"};
    victim.Send(std::string(busy[round % std::size(busy)]) + "\r\n");
    EXPECT_EQ(client("client kill id " + std::to_string(id)), ":1\r\n");
    EXPECT_EQ(victim.Rest().back(), "closed");
  };
  Play({counter, counter, killer, killer});
  for (int counted = 0; counted < 2 * kRounds;) {
    const std::string line = monitor.Next();
    ASSERT_THAT(line, StartsWith("+"));
    counted += line.find("\"incr\"") != std::string::npos;
  }
}

TEST_F(RedisThreads, TransactionsAndWaitsLoseNoUpdate) {
  Start();
  const auto in_exec = [](SocketClient& client, int) {
    for (const char* command : {"multi", "incr n", "incr n"}) client(command);
    EXPECT_THAT(client("exec"), StartsWith("*2"));
    EXPECT_EQ(client("wait 1 1"), ":0\r\n");
  };
  const auto application = [this](SocketClient&, int) {
    EXPECT_TRUE(node_->Increment("n", 1).ok());
  };
  Play({in_exec, in_exec, application});
  EXPECT_EQ(node_->Get("n")->data, std::to_string(5 * kRounds));
}

#ifdef VIGIL_HAS_LUA
TEST_F(RedisThreads, AScriptCountsUnlessItIsKilled) {
  Start();
  std::atomic<int> counted = 0;
  const auto counter = [&](SocketClient& client, int round) {
    const std::string reply =
        client.Call({"eval",
                     "local n = redis.call('incr', 'n') for i = 1, 1e4 do end return " +
                         std::to_string(round % 7),
                     "0"});
    EXPECT_THAT(reply, AnyOf(StartsWith(":"), HasSubstr("killed by user")));
    counted += reply[0] == ':';
  };
  const auto meddler = [](SocketClient& client, int round) {
    EXPECT_THAT(client("script kill"), AnyOf(kOk, StartsWith("-NOTBUSY")));
    EXPECT_THAT(client(round % 9 ? "script load \"return 1\"" : "script flush"),
                AnyOf(kOk, StartsWith("$40"), HasSubstr("killed by user")));
  };
  Play({counter, counter, counter, meddler, meddler});
  EXPECT_EQ(node_->Get("n")->data, std::to_string(counted));
}
#endif

TEST_F(RedisThreads, ThePortClosesUnderBusyClients) {
  Start();
  std::list<SocketClient> clients;
  for (const char* command :
       {"monitor", "psubscribe *", "wait 1 0", "info", "config get *", "publish c m", "incr n"}) {
    for (int i = 0; i < 4; ++i) {
      SocketClient& client = clients.emplace_back(path_);
      ASSERT_EQ(client("ping"), "+PONG\r\n");
      for (int j = 0; j < 20; ++j) client.Send(std::string(command) + "\r\n");
    }
  }
  server_.reset();
  for (SocketClient& client : clients) EXPECT_EQ(client.Rest().back(), "closed");
}

// A process that may have kLimit descriptors, and more strangers than that.
class RedisFewDescriptors : public RedisThreads {
 protected:
  static constexpr int kLimit = 400;
  static constexpr size_t kReserve = kLimit / 8;

  // The strangers' ends lie above the limit, as if another process had them.
  RedisFewDescriptors() {
    getrlimit(RLIMIT_NOFILE, &before_);
    while (strangers_.size() < kLimit + 6) {
      const process::UniqueFd low(socket(AF_UNIX, SOCK_STREAM, 0));
      strangers_.emplace_back(fcntl(low.get(), F_DUPFD_CLOEXEC, kLimit));
    }
    const rlimit low{kLimit, before_.rlim_max};
    setrlimit(RLIMIT_NOFILE, &low);
  }
  ~RedisFewDescriptors() override { setrlimit(RLIMIT_NOFILE, &before_); }

  void Flood() {
    sockaddr_un address{AF_UNIX, {}};
    path_.copy(address.sun_path, sizeof address.sun_path - 1);
    for (const process::UniqueFd& each : strangers_) {
      ASSERT_EQ(connect(each.get(), reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
    }
  }

  static std::vector<process::UniqueFd> OpenFiles(size_t most) {
    std::vector<process::UniqueFd> files;
    while (files.size() < most) {
      process::UniqueFd file(open("/dev/null", O_RDONLY | O_CLOEXEC));
      if (!file.valid()) break;
      files.push_back(std::move(file));
    }
    return files;
  }

  rlimit before_{};
  std::vector<process::UniqueFd> strangers_;
};

TEST_F(RedisFewDescriptors, SilentConnectionsKeepNobodyOut) {
  Start();
  SocketClient early(path_);
  ASSERT_EQ(early("ping"), "+PONG\r\n");
  Flood();
  EXPECT_EQ(SocketClient(path_)("ping"), "+PONG\r\n");
  EXPECT_EQ(early("ping"), "+PONG\r\n");
  EXPECT_EQ(OpenFiles(kReserve / 2).size(), kReserve / 2);
}

TEST_F(RedisFewDescriptors, ClientsLeaveAReserveBesideWhatTheApplicationHas) {
  Start({.password = "secret"});
  const auto of_the_application = OpenFiles(kLimit / 2);
  Flood();
  std::list<SocketClient> clients;
  std::string reply = kOk;
  while (reply == kOk) reply = clients.emplace_back(path_)("auth secret");
  EXPECT_EQ(reply, "-ERR max number of clients reached\r\n");
  EXPECT_GT(clients.size(), 10u);
  EXPECT_EQ(OpenFiles(kReserve / 2).size(), kReserve / 2);
}

}  // namespace
}  // namespace vigil::redis
