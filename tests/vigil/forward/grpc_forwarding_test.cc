// Tests of the connection for forwarded writes, over a Unix socket.
#include "vigil/internal/forward/grpc_forwarding.h"

#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <string>

#include "engine/concurrency/clock.h"
#include "replication/net/grpc_authentication.h"
#include "replication/net/grpc_credentials.h"
#include "replication/net/grpc_loop.h"
#include "replication/net/listening_sockets.h"
#include "tests/support/temp_dir.h"
#include "vigil/internal/forward/wire.h"

namespace vigil {
namespace {

// A master that answers no request before the third.
class SlowMaster final : public ForwardHandler {
 public:
  void Serve(const ForwardRequest&, Answer answer) override {
    const int number = ++received_;
    if (number == 2) two_came_.set_value();
    if (number > 2) answer({.kind = ForwardReply::Kind::kDone});
  }

  std::promise<void> two_came_;

 private:
  std::atomic<int> received_{0};
};

// Sends the request as soon as there is a connection.
void CallWhenConnected(ForwardTransport& transport, const std::string& address,
                       const ForwardRequest& request,
                       const ForwardTransport::Answered& answered) {
  const auto sent = std::make_shared<std::atomic<bool>>(false);
  while (!sent->exchange(true)) {
    transport.Call(address, request, [sent, answered](const auto& answer) {
      if (!IsNotSent(answer.status())) return answered(answer);
      *sent = false;
    });
  }
}

// Otherwise a new write could overtake those that were lost.
TEST(GrpcForwarding, ABrokenStreamIsReplacedWhenAllItsRequestsHaveTheirErrors) {
  const TempDir folder;
  const std::string address = "unix:" + folder.path() + "/a";
  const SystemClock clock;
  const replication::Credentials credentials;
  SlowMaster master;
  const auto authenticator =
      replication::MakeAuthenticator(credentials, address, clock, {});
  const auto service = MakeForwardService(master, *authenticator);
  replication::GrpcLoop loop;
  loop.builder().AddListeningPort(
      address, replication::MakeServerCredentials(credentials));
  ASSERT_TRUE(loop.StartServer({service.get()}));

  const ForwardRequest request{
      .sequence = 1,
      .command = CopyCommand(
          internal::DeleteRequest("k", {.ack = Ack::kMemory}).command())};
  std::atomic<bool> second_answered{false};
  std::promise<bool> third_answered_in_order;
  std::promise<absl::Status> third;
  const auto transport =
      MakeGrpcForwardTransport(loop, credentials, 1 << 20, 1 << 20);
  CallWhenConnected(*transport, address, request, [&](const auto&) {
    transport->Call(address, request, [&](const auto& answer) {
      third_answered_in_order.set_value(second_answered);
      third.set_value(answer.status());
    });
  });
  transport->Call(address, request,
                  [&](const auto&) { second_answered = true; });
  master.two_came_.get_future().wait();
  transport->KeepOnly("another address");  // closes the stream
  EXPECT_TRUE(third_answered_in_order.get_future().get());
  EXPECT_TRUE(absl::IsUnavailable(third.get_future().get()));
  transport->Close();
}

// The system accepts the connection, and nobody reads. If the request waited, its
// sender could not tell at the deadline that nothing was applied.
TEST(GrpcForwarding, ARequestDoesNotWaitForAConnection) {
  const TempDir folder;
  const std::string address = "unix:" + folder.path() + "/a";
  const auto master = *replication::ListeningSockets::Open(address);
  const replication::Credentials credentials;
  replication::GrpcLoop loop;
  absl::Status answer;
  MakeGrpcForwardTransport(loop, credentials, 1 << 20, 1 << 20)
      ->Call(
          address,
          {.command = CopyCommand(
               internal::DeleteRequest("k", {.ack = Ack::kMemory}).command())},
          [&](const auto& reply) { answer = reply.status(); });
  EXPECT_TRUE(IsNotSent(answer)) << answer;
}

TEST(GrpcForwarding, AClientOfVersion02IsToldWhyItIsRefused) {
  v1::ForwardRequest sent;
  ToProto(ForwardRequest{.sequence = 1, .command = CopyCommand({})}, &sent);
  sent.clear_protocol();
  EXPECT_THAT(FromProto(std::move(sent)).status().ToString(),
              testing::HasSubstr("protocol 4 does not work with"));
}

// A master that is connected, and answers nothing.
class FrozenMaster : public testing::Test, private ForwardHandler {
 protected:
  FrozenMaster() {
    loop_.builder().AddListeningPort(
        address_, replication::MakeServerCredentials(credentials_));
    EXPECT_TRUE(loop_.StartServer({service_.get()}));
  }
  void Serve(const ForwardRequest&, Answer) override {}

  // The answer to the first of so many requests.
  absl::Status FirstOf(size_t requests, const std::string& value) {
    const ForwardRequest request{
        .sequence = 1,
        .command = CopyCommand(
            internal::SetRequest("k", value, {.ack = Ack::kMemory}).command())};
    std::promise<absl::Status> first;
    const auto transport =
        MakeGrpcForwardTransport(loop_, credentials_, 1 << 20, 1 << 20);
    CallWhenConnected(*transport, address_, request, [&](const auto& answer) {
      first.set_value(answer.status());
    });
    for (size_t i = 1; i < requests; ++i)
      transport->Call(address_, request, [](const auto&) {});
    auto answer = first.get_future();
    if (answer.wait_for(std::chrono::seconds(0)) != std::future_status::ready)
      return absl::DeadlineExceededError("the requests pile up");
    return answer.get();
  }

  const TempDir folder_;
  const std::string address_ = "unix:" + folder_.path() + "/a";
  const SystemClock clock_{};
  const replication::Credentials credentials_;
  const std::unique_ptr<replication::Authenticator> authenticator_ =
      replication::MakeAuthenticator(credentials_, address_, clock_, {});
  const std::unique_ptr<replication::GrpcService> service_ =
      MakeForwardService(*this, *authenticator_);
  replication::GrpcLoop loop_;
};

TEST_F(FrozenMaster, IsGivenUpWhenTooManyRequestsWait) {
  EXPECT_EQ(FirstOf(20 * kSessionSlots, "v").code(),
            absl::StatusCode::kUnavailable);
}

TEST_F(FrozenMaster, IsGivenUpWhenTooManyBytesWait) {
  EXPECT_EQ(FirstOf(24, std::string(64 << 10, 'v')).code(),
            absl::StatusCode::kUnavailable);
}

}  // namespace
}  // namespace vigil
