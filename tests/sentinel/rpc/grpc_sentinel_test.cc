// Tests of both ends of a connection, over a Unix socket in a temporary folder.
#include "sentinel/rpc/grpc_sentinel.h"

#include <grpcpp/grpcpp.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <clocale>
#include <cstdlib>
#include <cstring>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "engine/base/listen.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/signal.h"
#include "gtest/gtest.h"
#include "replication/auth/authentication.h"
#include "replication/net/grpc_authentication.h"
#include "replication/net/grpc_loop.h"
#include "tests/sentinel/fixtures.h"
#include "tests/support/temp_dir.h"

namespace vigil::sentinel {
namespace {

constexpr absl::Duration kTestTimeout = absl::Seconds(20);

using SendReply = std::function<void(absl::StatusOr<sentinel::Answer>)>;

// Answers pings, and keeps all other questions without an answer.
class TestAnswerer final : public Answerer {
 public:
  void Answer(Question question, SendReply reply) override {
    if (std::holds_alternative<Ping>(question.body)) {
      return reply(sentinel::Answer(Pong{Formed("b", {{1, {10}}, 5}), 9, {}}));
    }
    if (std::holds_alternative<VoteRequest>(question.body)) {
      return reply(absl::PermissionDeniedError("no such group"));
    }
    MutexLock lock(mu_);
    kept_.push_back(std::move(reply));
    arrived_.Notify();
  }

  bool WaitForKept() {
    const MonoTime deadline = SystemClock().Mono() + kTestTimeout;
    for (uint64_t seen = arrived_.Seen();; seen = arrived_.Seen()) {
      {
        MutexLock lock(mu_);
        if (!kept_.empty()) return true;
      }
      if (!arrived_.WaitPast(seen, deadline)) return false;
    }
  }

  void AnswerKept() {
    std::vector<SendReply> kept;
    {
      MutexLock lock(mu_);
      kept.swap(kept_);
    }
    for (const SendReply& reply : kept) reply(absl::UnavailableError("this node is closing"));
  }

 private:
  Mutex mu_;
  Signal arrived_;
  std::vector<SendReply> kept_ ABSL_GUARDED_BY(mu_);
};

class GrpcSentinelTest : public testing::Test {
 protected:
  void SetUp() override { address_ = "unix:" + path_; }

  void TearDown() override { StopServer(); }

  void StartServer() { StartServer(anybody_); }
  void StartServer(const replication::Credentials& credentials) {
    authenticator_ = replication::MakeAuthenticator(credentials, address_, clock_, {});
    service_ = MakeSentinelService(answerer_, *authenticator_);
    server_loop_ = std::make_unique<replication::GrpcLoop>();
    server_loop_->builder().AddListeningPort(address_, grpc::InsecureServerCredentials());
    ASSERT_TRUE(server_loop_->StartServer({authenticator_.get(), service_.get()}));
  }

  void StopServer() {
    if (server_loop_ == nullptr) return;
    answerer_.AnswerKept();
    server_loop_.reset();
  }

  // Creates a socket file without a listener, as a killed process leaves it.
  void LeaveDeadSocket() {
    unlink(path_.c_str());
    const int fd = socket(AF_UNIX, SOCK_STREAM, 0);
    sockaddr_un name{};
    name.sun_family = AF_UNIX;
    std::strncpy(name.sun_path, path_.c_str(), sizeof(name.sun_path) - 1);
    ASSERT_EQ(bind(fd, reinterpret_cast<sockaddr*>(&name), sizeof(name)), 0);
    close(fd);
  }

  std::future<AskResult> BeginAsk(Question::Body body, absl::Duration timeout = kTestTimeout) {
    auto result = std::make_shared<std::promise<AskResult>>();
    std::future<AskResult> future = result->get_future();
    transport_->Ask(address_, {"g", caller_, IdOf("a"), std::move(body)}, timeout,
                    [result](AskResult r) { result->set_value(std::move(r)); });
    return future;
  }
  AskResult Ask(Question::Body body, absl::Duration timeout = kTestTimeout) {
    return Await(BeginAsk(std::move(body), timeout));
  }
  static AskResult Await(std::future<AskResult> result) {
    if (result.wait_for(absl::ToChronoSeconds(kTestTimeout)) != std::future_status::ready) {
      return {absl::InternalError("the test timed out")};
    }
    return result.get();
  }

  TempDir folder_;
  const std::string path_ = folder_.path() + "/socket";
  std::string address_;
  std::string caller_ = "a";
  TestAnswerer answerer_;
  const replication::Credentials anybody_;
  const replication::Credentials members_{{.secrets = {"known only to members"}}};
  const replication::Credentials witness_{
      {.secrets = {replication::WitnessSecretOf("known only to members")}}};
  const SystemClock clock_{};
  std::unique_ptr<replication::Authenticator> authenticator_;
  std::unique_ptr<replication::GrpcService> service_;
  std::unique_ptr<replication::GrpcLoop> server_loop_;
  replication::GrpcLoop loop_;
  std::unique_ptr<Transport> transport_ = MakeGrpcTransport(loop_, anybody_);
};

TEST_F(GrpcSentinelTest, AWitnessOnlyPingsAndOnlyInItsOwnName) {
  StartServer(members_);
  transport_ = MakeGrpcTransport(loop_, witness_);
  const auto is_denied = [this](const Question::Body& body) {
    return Ask(body).answer.status().message().find("is a witness'") != std::string::npos;
  };
  EXPECT_TRUE(is_denied(Ping{}));
  caller_ = "witness-1";
  EXPECT_EQ(Ask(Ping{}).answer.status(), absl::OkStatus());
  EXPECT_TRUE(is_denied(Ping{.opinion = {}, .address = "elsewhere:1"}));
  EXPECT_TRUE(is_denied(VoteRequest{.number = 1}));
}

TEST_F(GrpcSentinelTest, AsksAndAnswers) {
  StartServer();
  const AskResult result = Ask(Ping{});
  ASSERT_TRUE(result.answer.ok()) << result.answer.status();
  EXPECT_EQ(std::get<Pong>(*result.answer).view.name, "b");
  EXPECT_EQ(std::get<Pong>(*result.answer).epoch, 9u);
}

TEST_F(GrpcSentinelTest, ARefusalToAnswerIsNoDeath) {
  StartServer();
  const AskResult result = Ask(VoteRequest{});
  EXPECT_EQ(result.answer.status().message(), address_ + " refused this node: no such group");
  EXPECT_EQ(result.failure, Failure::kRejected);
}

TEST_F(GrpcSentinelTest, ADeadSocketRefuses) {
  LeaveDeadSocket();
  const AskResult result = Ask(Ping{});
  EXPECT_FALSE(result.answer.ok());
  EXPECT_EQ(result.failure, Failure::kRefused) << result.answer.status();
}

TEST_F(GrpcSentinelTest, ADeadSocketRefusesInEveryLanguage) {
  LeaveDeadSocket();
  for (const char* language : {"de", "ru", "ja"}) {
    setenv("LANGUAGE", language, /*overwrite=*/1);
    std::setlocale(LC_ALL, "C.UTF-8");
    const absl::Cleanup restore = [] {
      std::setlocale(LC_ALL, "C");
      unsetenv("LANGUAGE");
    };
    if (std::strerror(ECONNREFUSED) == std::string("Connection refused"))
      GTEST_SKIP() << "it needs the C library's translations";
    transport_ = MakeGrpcTransport(loop_, anybody_);
    const AskResult result = Ask(Ping{});
    EXPECT_TRUE(result.failure == Failure::kRefused && result.no_listener)
        << result.answer.status();
  }
}

// The listener closes the first connection, and never answers another.
TEST_F(GrpcSentinelTest, OneClosedConnectionIsOneRefusal) {
  const auto listener = ListenOnUnixSocket(path_);
  ASSERT_EQ(listener.status(), absl::OkStatus());
  std::future<AskResult> first = BeginAsk(Ping{});
  pollfd dialled{.fd = listener->get(), .events = POLLIN, .revents = 0};
  ASSERT_EQ(poll(&dialled, 1, /*timeout=*/20'000), 1);
  close(accept(listener->get(), nullptr, nullptr));
  EXPECT_EQ(Await(std::move(first)).failure, Failure::kRefused);
  EXPECT_NE(Ask(Ping{}, absl::Milliseconds(100)).failure, Failure::kRefused);
}

// The listener is too busy to begin the handshake.
TEST_F(GrpcSentinelTest, AnAttemptToConnectEndsASecondBeforeItsQuestion) {
  const auto listener = ListenOnUnixSocket(path_);
  ASSERT_EQ(listener.status(), absl::OkStatus());
  std::future<AskResult> result = BeginAsk(Ping{}, absl::Milliseconds(2500));
  EXPECT_EQ(result.wait_for(std::chrono::milliseconds(1200)), std::future_status::timeout);
  EXPECT_NE(Await(std::move(result)).failure, Failure::kTimeout);
}

TEST_F(GrpcSentinelTest, AnUnreachableAddressIsNoDeath) {
  address_ = "unix:" + folder_.path() + "/nowhere/socket";
  const AskResult result = Ask(Ping{});
  EXPECT_FALSE(result.answer.ok());
  EXPECT_EQ(result.failure, Failure::kOther) << result.answer.status();
}

TEST_F(GrpcSentinelTest, NoAnswerInTimeIsATimeOut) {
  StartServer();
  const AskResult result = Ask(replication::FenceRequest{{1, IdOf("a")}}, absl::Milliseconds(20));
  EXPECT_FALSE(result.answer.ok());
  EXPECT_EQ(result.failure, Failure::kTimeout) << result.answer.status();
}

TEST_F(GrpcSentinelTest, AServerThatComesBackIsFoundAgain) {
  StartServer();
  ASSERT_TRUE(Ask(Ping{}).answer.ok());
  StopServer();
  LeaveDeadSocket();
  EXPECT_FALSE(Ask(Ping{}).answer.ok());
  unlink(path_.c_str());
  StartServer();
  const MonoTime deadline = SystemClock().Mono() + kTestTimeout;
  bool found = false;
  while (!found && SystemClock().Mono() < deadline) found = Ask(Ping{}).answer.ok();
  EXPECT_TRUE(found);
}

// Regression test: the new process never asked for a pass, so it was never asked for its proof.
TEST_F(GrpcSentinelTest, ANewProcessAtAMembersAddressMustAuthenticate) {
  transport_ = MakeGrpcTransport(loop_, members_);
  StartServer(members_);
  ASSERT_TRUE(Ask(Ping{}).answer.ok());
  StopServer();
  StartServer(anybody_);
  AskResult result;
  ASSERT_FALSE((result = Ask(Ping{})).answer.ok());
  for (const MonoTime deadline = clock_.Mono() + kTestTimeout;
       result.failure != Failure::kRejected && clock_.Mono() < deadline;) {
    ASSERT_FALSE((result = Ask(Ping{})).answer.ok());
  }
  EXPECT_EQ(result.failure, Failure::kRejected) << result.answer.status();
}

TEST_F(GrpcSentinelTest, TheTransportWaitsForCallsInFlight) {
  StartServer();
  auto result = BeginAsk(replication::FenceRequest{});
  ASSERT_TRUE(answerer_.WaitForKept());
  transport_.reset();
  EXPECT_EQ(result.wait_for(std::chrono::seconds(0)), std::future_status::ready)
      << "cancelled, and nothing runs after";
}

TEST_F(GrpcSentinelTest, AStoppingServerAnswersPendingRequests) {
  StartServer();
  auto result = BeginAsk(replication::FenceRequest{});
  ASSERT_TRUE(answerer_.WaitForKept());
  StopServer();
  EXPECT_EQ(Await(std::move(result)).failure, Failure::kRefused);
}

}  // namespace
}  // namespace vigil::sentinel
