// A whole server and a whole sentinel with several clients, where ThreadSanitizer can see them.
// Neither starts gRPC: the server's node is a private store, and no server answers the sentinel.
#include "vigil/server/modes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "sentinel/protocol/event_names.h"
#include "tests/support/nodes.h"
#include "tests/support/temp_dir.h"
#include "tests/vigil/redis/socket_client.h"
#include "vigil/redis/net/sockets.h"

namespace vigil::redis::modes_test {
namespace {

using ::testing::HasSubstr;

constexpr char kOk[] = "+OK\r\n";

class Modes : public ::testing::Test {
 protected:
  ~Modes() override { std::filesystem::current_path(started_in_); }

  void Configure(const std::string& text, bool sentinel) {
    const ConfigLines lines =
        SplitLines(
            {"f", text + "\nunixsocket socket\nio-threads 2\nlogfile log\ndir " + folder_.path()})
            .value();
    host_.config = Config::Read(lines, sentinel).value();
    host_.config_file = "f";
    host_.rewrite = [this](const Rewriter&) {
      ++rewrites_;
      return absl::OkStatus();
    };
    sentinel_ = SentinelConfig::Read(lines).value();
    process_ = Process::Start(host_.config, sentinel).value();
  }

  // Each of three clients repeats `round`, while `mode` runs.
  void Run(const std::function<absl::Status()>& mode,
           const std::function<void(SocketClient&, const std::string& name)>& round) {
    const std::jthread program([&] {
      EXPECT_EQ(mode(), absl::OkStatus());
      process_->Stop();
    });
    ASSERT_TRUE(test::Eventually([] { return SocketClient("socket").connected(); }));
    std::vector<std::jthread> clients;
    for (const char* name : {"a", "b", "c"}) {
      clients.emplace_back([&, name] {
        SocketClient client("socket");
        for (int i = 0; i < 10; ++i) round(client, name);
      });
    }
    clients.clear();
    process_->Stop();
  }

  const std::filesystem::path started_in_ = std::filesystem::current_path();
  const TempDir folder_;
  ServerHost host_;
  SentinelConfig sentinel_;
  std::unique_ptr<Process> process_;
  int rewrites_ = 0;  // the modes must take turns
};

TEST_F(Modes, AServerHandlesReplicaOfClaimsAndPasswordsConcurrently) {
  // No other test uses this address, so the port stays free.
  const std::string host = "127.36.0.1";
  RedisServerOptions any;
  any.bind = {host};
  any.port = 0;
  const int port = PortSockets::Open(any).value()->all[0].port;
  Configure("bind " + host + "\nport " + std::to_string(port),
            /*sentinel=*/false);
  std::promise<Options> opened;
  const std::shared_future<Options> options = opened.get_future();
  const auto open = [&](const auto&, const Options& given, const auto&) {
    opened.set_value(given);
    return Node::Open({});
  };
  Run([&] { return RunServer(host_, {}, *process_, open); },
      [&](SocketClient& client, const std::string& name) {
        options.get().on_event({sentinel::event_names::kClaimed, "127.0.0.1:1", {}});
        // Any reply will do: a private store has no place in a group.
        EXPECT_THAT(client("replicaof no one"), HasSubstr("\r\n"));
        EXPECT_EQ(client("config set masterauth " + name), kOk);
        EXPECT_THAT(client("replconf witness"), ::testing::StartsWith("$"));
        EXPECT_EQ(client("config rewrite"), kOk);
      });
  EXPECT_GE(rewrites_, 30);
}

TEST_F(Modes, AServerAnswersWhileItLoadsMuchData) {
  Configure("port 0\nrequirepass p", /*sentinel=*/false);
  std::filesystem::create_directories("vigil-0/data");
  std::ofstream("vigil-0/data/table") << std::string(5 << 20, 'x');
  host_.shutdown = [&] { process_->Stop(); };
  const auto open = [&](const auto&, const Options& given, const auto&) {
    SocketClient client("socket");
    EXPECT_THAT(client("info"), HasSubstr("NOAUTH"));
    EXPECT_EQ(client("auth p"), kOk);
    for (const char* command : {"ping", "get k", "role"})
      EXPECT_THAT(client(command), ::testing::StartsWith("-LOADING"));
    given.on_progress({.what = "load", .bytes = 1, .total_bytes = 4});
    EXPECT_THAT(client("info"), HasSubstr("loading_loaded_perc:25.00\r"));
    EXPECT_EQ(client("shutdown"), kOk);
    return Node::Open({});
  };
  EXPECT_EQ(RunServer(host_, {}, *process_, open), absl::OkStatus());
}

TEST_F(Modes, ASentinelChangesItsMonitorsForSeveralClientsAtOnce) {
  Configure("port 0\nsentinel monitor m 127.0.0.1 1 1", /*sentinel=*/true);
  Run([&] { return RunSentinel(host_, sentinel_, *process_); },
      [](SocketClient& client, const std::string& name) {
        EXPECT_EQ(client("sentinel monitor " + name + " 127.0.0.1 1 1"), kOk);
        EXPECT_EQ(client("sentinel set m auth-pass " + name), kOk);
        EXPECT_EQ(client("sentinel reset m"), ":1\r\n");
        EXPECT_THAT(client("sentinel failover m"), HasSubstr("NOGOODSLAVE"));
        EXPECT_THAT(client("info sentinel"), HasSubstr("name=" + name));
        EXPECT_EQ(client("sentinel remove " + name), kOk);
      });
}

}  // namespace
}  // namespace vigil::redis::modes_test
