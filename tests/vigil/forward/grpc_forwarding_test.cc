// Tests of the connection for forwarded writes, over a Unix socket.
#include "vigil/internal/forward/grpc_forwarding.h"

#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <deque>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "replication/net/grpc_authentication.h"
#include "replication/net/grpc_credentials.h"
#include "replication/net/grpc_loop.h"
#include "replication/net/listening_sockets.h"
#include "tests/support/fakes/slow_link.h"
#include "tests/support/temp_dir.h"
#include "vigil/internal/forward/wire.h"

namespace vigil {
namespace {

ForwardRequest ASet(uint64_t call, size_t bytes = 1) {
  const std::string value(bytes, 'v');
  return {
      .call = call,
      .sequence = 1,
      .command = CopyCommand(internal::SetRequest("k", value, {.ack = Ack::kMemory}).command())};
}

// Keeps the replies and the errors that a transport reports.
class Sender final : public ForwardTransport::Listener {
 public:
  void OnAnswer(ForwardAnswer answer) override {
    for (ForwardReply& reply : answer.replies) Put(std::move(reply));
  }
  void OnBroken(uint64_t, const absl::Status& why) override {
    if (IsNotSent(why)) {
      not_sent = true;
      return;
    }
    if (on_broken) on_broken();
    Put(why);
  }
  absl::StatusOr<ForwardReply> Next() {
    MutexLock lock(mu_);
    while (heard_.empty()) changed_.Wait(mu_);
    absl::StatusOr<ForwardReply> next = std::move(heard_.front());
    heard_.pop_front();
    return next;
  }

  std::atomic<bool> not_sent{false};
  std::function<void()> on_broken;

 private:
  void Put(absl::StatusOr<ForwardReply> heard) {
    MutexLock lock(mu_);
    heard_.push_back(std::move(heard));
    changed_.NotifyAll();
  }

  Mutex mu_;
  CondVar changed_;
  std::deque<absl::StatusOr<ForwardReply>> heard_ ABSL_GUARDED_BY(mu_);
};

// The master does every write. Its outcome is the number of writes in its batch.
class GrpcForwarding : public testing::Test, private ForwardHandler {
 protected:
  static constexpr size_t kCommandBytesMax = 3 << 20;

  GrpcForwarding() {
    loop_.builder().AddListeningPort(address_, replication::MakeServerCredentials(credentials_));
    EXPECT_TRUE(loop_.StartServer({service_.get()}));
  }
  void Serve(const ForwardBatch& batch, Respond respond) override {
    ForwardAnswer answer{.batch = batch.number};
    for (const ForwardRequest& request : batch.requests) {
      answer.replies.push_back(
          {.call = request.call,
           .kind = ForwardReply::Kind::kDone,
           .outcome = std::to_string(batch.requests.size()).append(padding_, ' ')});
    }
    respond(std::move(answer));
  }

  // As soon as there is a connection.
  void Send(const ForwardBatch& batch) {
    do {
      transport_->Send(dialled_, batch, sender_);
    } while (sender_.not_sent.exchange(false));
  }
  void Connect() {
    Send({1, {ASet(1)}});
    ASSERT_EQ(sender_.Next()->call, 1u);
  }

  std::atomic<size_t> padding_{0};  // of each outcome
  const TempDir folder_;
  const std::string address_ = "unix:" + folder_.path() + "/a";
  std::string dialled_ = address_;
  const SystemClock clock_{};
  const replication::Credentials credentials_;
  const std::unique_ptr<replication::Authenticator> authenticator_ =
      replication::MakeAuthenticator(credentials_, address_, clock_, {});
  const std::unique_ptr<replication::GrpcService> service_ =
      MakeForwardService(*this, *authenticator_, [] { return kCommandBytesMax; });
  replication::GrpcLoop loop_;
  Sender sender_;
  const std::unique_ptr<ForwardTransport> transport_ =
      MakeGrpcForwardTransport(loop_, credentials_, 2 << 20);
};

TEST_F(GrpcForwarding, TheWritesOfABatchShareAMessage) {
  Send({1, {ASet(1), ASet(2)}});
  EXPECT_EQ(sender_.Next()->outcome, "2");
  EXPECT_EQ(sender_.Next()->call, 2u);
}

TEST(ForwardWire, AWriteCarriesItsPredecessor) {
  for (const auto& predecessor : {std::optional<WriteId>(), std::optional(WriteId{3, 7})}) {
    ForwardRequest request = ASet(1);
    request.predecessor = predecessor;
    v1::ForwardRequest sent;
    ToProto(request, &sent);
    EXPECT_EQ(FromProto(std::move(sent))->predecessor, predecessor);
  }
}

TEST(ForwardWire, ADefaultAckArrivesUnsettled) {
  for (const Ack open : {internal::kOfferedAck, internal::kRecipeAck}) {
    ForwardRequest request = ASet(1);
    Command command = *request.command;
    command.ack = open;
    request.command = CopyCommand(command);
    v1::ForwardRequest sent;
    ToProto(request, &sent);
    EXPECT_EQ(FromProto(std::move(sent))->command->ack, open);
  }
}

TEST_F(GrpcForwarding, ABadWriteIsRefusedAndHarmsNoOtherOfItsBatch) {
  Connect();
  ForwardRequest bad = ASet(3);
  bad.slot = kSessionSlots;
  Send({2, {ASet(2), bad, ASet(4)}});
  const auto refused = sender_.Next();
  EXPECT_EQ(refused->call, 3u);
  EXPECT_TRUE(absl::IsInvalidArgument(refused->status));
  EXPECT_EQ(sender_.Next()->call, 2u);
  EXPECT_EQ(sender_.Next()->call, 4u);
}

TEST_F(GrpcForwarding, AWriteWithAnUnknownArgumentIsRefused) {
  Connect();
  ForwardRequest later = ASet(2);
  later.command =
      CopyCommand(internal::Request({.rule = "string.append", .key = {"k"}}, 1).command());
  Send({2, {later}});
  const auto refused = sender_.Next();
  EXPECT_EQ(refused->kind, ForwardReply::Kind::kRefused);
  EXPECT_TRUE(absl::IsUnimplemented(refused->status));
}

TEST_F(GrpcForwarding, AWriteAboveTheMastersLimitIsRefusedAndTheStreamContinues) {
  Connect();
  Send({2, {ASet(2, 2 * kCommandBytesMax)}});
  EXPECT_EQ(ReasonOf(sender_.Next()->status), Reason::kTooLarge);
  Send({3, {ASet(3, kCommandBytesMax - 100)}});
  EXPECT_EQ(sender_.Next()->kind, ForwardReply::Kind::kDone);
}

TEST_F(GrpcForwarding, ABatchOfMoreWritesThanSlotsEndsTheStream) {
  Connect();
  Send({2, std::vector(kSessionSlots, ASet(2))});
  for (uint32_t i = 0; i < kSessionSlots; ++i) ASSERT_TRUE(sender_.Next().ok());
  Send({3, std::vector(kSessionSlots + 1, ASet(3))});
  EXPECT_TRUE(absl::IsUnavailable(sender_.Next().status()));
}

TEST_F(GrpcForwarding, OutcomesThatAreTooLargeTogetherStillArrive) {
  Connect();
  padding_ = 1 << 20;
  Send({2, {ASet(2), ASet(3), ASet(4)}});
  for (uint64_t call = 2; call <= 4; ++call) EXPECT_EQ(sender_.Next().value().call, call);
}

// Otherwise a new write could overtake those that were lost.
TEST_F(GrpcForwarding, ABrokenStreamTakesNothingUntilItsSenderKnows) {
  sender_.on_broken = [&] { transport_->Send(address_, {2, {ASet(2)}}, sender_); };
  Connect();
  transport_->KeepOnly("another address");  // closes the stream
  EXPECT_TRUE(absl::IsUnavailable(sender_.Next().status()));
  EXPECT_TRUE(sender_.not_sent);
}

// The system accepts the connection, and nobody reads. If the batch waited, its sender could not
// tell at the deadline that nothing was applied.
class ForwardingThroughAProxy : public GrpcForwarding {
 protected:
  ForwardingThroughAProxy() {
    dialled_ = "unix:" + folder_.path() + "/proxy";
    Connect();
  }
  ~ForwardingThroughAProxy() override { transport_->Close(); }

  // Sends keep-alives, as a Forwarder does, until the sender hears something.
  absl::StatusOr<ForwardReply> Next() {
    auto next = std::async(std::launch::async, [this] { return sender_.Next(); });
    while (next.wait_for(std::chrono::milliseconds(100)) != std::future_status::ready)
      transport_->KeepAlive(dialled_);
    return next.get();
  }

  test::SlowLink proxy_{folder_.path() + "/proxy", folder_.path() + "/a"};
};

TEST_F(ForwardingThroughAProxy, AForgottenConnectionBreaksAndIsDialledAgain) {
  proxy_.Forget();
  Send({2, {ASet(2)}});
  EXPECT_THAT(Next().status().ToString(), testing::HasSubstr("it does not answer"));
  Send({3, {ASet(3)}});
  EXPECT_EQ(Next()->call, 3u);
  EXPECT_EQ(proxy_.connections(), 2);
}

TEST_F(ForwardingThroughAProxy, ALargeReplyOnASlowLinkCausesNoNewDial) {
  padding_ = 400'000;
  proxy_.Limit(100'000);
  Send({2, {ASet(2)}});
  EXPECT_EQ(Next().status(), absl::OkStatus());
  EXPECT_EQ(proxy_.connections(), 1);
}

TEST_F(GrpcForwarding, ABatchDoesNotWaitForAConnection) {
  const std::string silent = address_ + "2";
  const auto master = *replication::ListeningSockets::Open(silent);
  for (uint64_t batch = 1; batch <= 2; ++batch) {
    transport_->Send(silent, {batch, {ASet(batch)}}, sender_);
    EXPECT_TRUE(sender_.not_sent.exchange(false));
  }
}

TEST_F(GrpcForwarding, AClientOfAnUnsupportedVersionIsToldWhyItIsRefused) {
  v1::ForwardRequest sent;
  ToProto(ASet(1), &sent);
  sent.set_protocol(6);
  EXPECT_THAT(FromProto(std::move(sent)).status().ToString(),
              testing::HasSubstr("protocol 6 does not work with"));
}

}  // namespace
}  // namespace vigil
