// Tests of UnaryChannel against a GrpcService, over a Unix socket in a temporary folder.
#include "replication/net/grpc_channel.h"

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <utility>

#include "engine/base/reason.h"
#include "engine/concurrency/clock.h"
#include "replication/net/grpc_authentication.h"
#include "replication/net/grpc_service.h"
#include "tests/support/fakes/slow_link.h"
#include "tests/support/temp_dir.h"

namespace vigil::replication {
namespace {

// The server echoes a request, except "refuse", "keep" and "large".
class UnaryChannelTest : public testing::Test {
 protected:
  static constexpr char kEcho[] = "/test.Test/Echo";

  void SetUp() override {
    UnaryMethod echo;
    echo.admit = [this](const grpc::ServerContext& context) {
      return authenticator_->Authenticate(context);
    };
    echo.request_bytes_max = 100;
    echo.answer = [this](const grpc::ServerContext&, const std::string& request,
                         UnaryMethod::Respond respond) {
      ++answered_;
      if (request == "keep") return kept_.set_value(std::move(respond));
      if (request == "large") return respond({std::string(500'000, 'x')});
      if (request != "refuse") return respond({request});
      respond({engine::WithReason(Reason::kLoading, absl::UnavailableError("no"))});
    };
    service_.AddUnary(kEcho, std::move(echo));
    loop_.builder().AddListeningPort(address_, grpc::InsecureServerCredentials());
    ASSERT_TRUE(loop_.StartServer({authenticator_.get(), &service_}));
  }

  std::future<UnaryResult> Begin(std::string request, const char* method = kEcho,
                                 absl::Duration timeout = absl::Seconds(20)) {
    const auto result = std::make_shared<std::promise<UnaryResult>>();
    channel_.Call(
        dialled_, method, std::move(request), timeout,
        [result](const GrpcConnection&, UnaryResult got) { result->set_value(std::move(got)); });
    return result->get_future();
  }

  const TempDir folder_;
  const std::string address_ = "unix:" + folder_.path() + "/b";
  std::string dialled_ = address_;
  const SystemClock clock_{};
  Credentials callers_{{.secrets = {"one"}}};
  Credentials servers_{{.secrets = {"one"}}};
  std::atomic<int> answered_{0};
  std::promise<UnaryMethod::Respond> kept_;
  const std::unique_ptr<Authenticator> authenticator_ =
      MakeAuthenticator(servers_, address_, clock_, {});
  GrpcService service_;
  GrpcLoop loop_;
  UnaryChannel channel_{loop_, callers_, 1 << 20};
};

TEST_F(UnaryChannelTest, ACallWithAnInvalidSessionTokenIsRetriedAndAnsweredOnce) {
  EXPECT_EQ(Begin("first").get().reply.value(), "first");
  servers_.Replace({.secrets = {"two", "one"}});
  EXPECT_EQ(Begin("second").get().reply.value(), "second");
  EXPECT_EQ(answered_, 2);
}

TEST_F(UnaryChannelTest, NothingIsSentWithoutASessionToken) {
  servers_.Replace({.secrets = {"two"}});
  const UnaryResult result = Begin("first").get();
  EXPECT_TRUE(absl::IsUnauthenticated(result.reply.status()));
  EXPECT_FALSE(result.sent);
  EXPECT_EQ(answered_, 0);
}

TEST_F(UnaryChannelTest, TheErrorOfAMethodIsARefusalAndKeepsItsReason) {
  const UnaryResult result = Begin("refuse").get();
  EXPECT_EQ(result.refusal.message(), "no");
  EXPECT_EQ(engine::ReasonIn(result.refusal), Reason::kLoading);
}

TEST_F(UnaryChannelTest, AnUnknownMethodIsRefusedAndNotLeftToItsDeadline) {
  for (int call = 0; call < 2; ++call) {
    const UnaryResult result = Begin("", "/test.Test/Unknown").get();
    EXPECT_TRUE(absl::IsUnimplemented(result.reply.status())) << result.reply.status();
    EXPECT_FALSE(result.sent);
  }
}

class UnaryChannelThroughAProxy : public UnaryChannelTest {
 protected:
  void SetUp() override {
    UnaryChannelTest::SetUp();
    // A secret is proved for one address, which the proxy does not have.
    servers_.Replace(Security{});
    callers_.Replace(Security{});
    dialled_ = "unix:" + folder_.path() + "/proxy";
    ASSERT_EQ(Begin("first").get().reply.status(), absl::OkStatus());
  }
  void TearDown() override { channel_.Close(); }

  // Makes short calls, as a sentinel or a client does, until `call` has ended.
  UnaryResult PingUntil(std::future<UnaryResult> call) {
    while (call.wait_for(std::chrono::milliseconds(100)) != std::future_status::ready)
      Begin("ping", kEcho, absl::Milliseconds(200));
    return call.get();
  }

  test::SlowLink proxy_{folder_.path() + "/proxy", folder_.path() + "/b"};
};

TEST_F(UnaryChannelThroughAProxy, AForgottenConnectionIsReplacedAndItsLongPollEnds) {
  std::future<UnaryResult> poll = Begin("keep");
  const UnaryMethod::Respond respond = kept_.get_future().get();
  proxy_.Forget();
  EXPECT_TRUE(PingUntil(std::move(poll)).cancelled);
  EXPECT_EQ(Begin("second").get().reply.value(), "second");
  EXPECT_EQ(proxy_.connections(), 2);
  respond({std::string("too late")});
}

TEST_F(UnaryChannelThroughAProxy, ALargeReplyOnASlowLinkArrivesAndCausesNoDial) {
  proxy_.Limit(100'000);
  EXPECT_EQ(PingUntil(Begin("large")).reply.status(), absl::OkStatus());
  EXPECT_EQ(Begin("second").get().reply.value(), "second");
  EXPECT_EQ(proxy_.connections(), 1);
}

TEST_F(UnaryChannelTest, CloseCancelsCallsInFlightAndRefusesNewCalls) {
  std::future<UnaryResult> call = Begin("keep");
  const UnaryMethod::Respond respond = kept_.get_future().get();
  channel_.Close();
  const UnaryResult result = call.get();
  EXPECT_TRUE(result.cancelled && result.sent && result.refusal.ok());
  EXPECT_EQ(channel_.Call(address_, kEcho, "", absl::Seconds(1), nullptr), 0u);
  respond({std::string("too late")});
}

}  // namespace
}  // namespace vigil::replication
