// Tests of a stream whose replica does not read, over a Unix socket.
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
#include "replication/rpc/grpc_replication.h"
#include "tests/support/temp_dir.h"

namespace vigil::replication {
namespace {

constexpr int kAcks = 20;

// A master that sends one message, and counts the acknowledgements.
class Master final : public LinkAcceptor {
 public:
  LinkId OnAccepted(std::shared_ptr<Link> link) override {
    if (first_ == nullptr) first_ = link;
    link->Send(EntriesEnd{});
    return 1;
  }
  void OnMessage(LinkId, Message) override {
    if (++acks_ == kAcks) all_came_.set_value();
  }
  void OnClosed(LinkId, std::string) override {}

  std::promise<void> all_came_;
  std::shared_ptr<Link> first_;  // set before its replica gets a message

 private:
  std::atomic<int> acks_{0};
};

// A replica that its disk holds up in the middle of a message.
class BusyReplica final : public LinkHandler {
 public:
  void OnMessage(LinkId, Message) override {
    if (messages_++ > 0) return;
    busy_.set_value();
    released_.get_future().wait();
  }
  void OnClosed(LinkId, std::string) override {}

  std::promise<void> busy_;
  std::promise<void> released_;

 private:
  std::atomic<int> messages_{0};
};

class GrpcLink : public testing::Test {
 protected:
  GrpcLink() {
    loop_.builder().AddListeningPort(address_, MakeServerCredentials(credentials_));
    EXPECT_TRUE(loop_.StartServer({links_.get()}));
  }
  ~GrpcLink() override { master_.first_.reset(); }

  // Opens a stream, and returns when `replica` hangs in its first message.
  std::unique_ptr<Link> Dial(BusyReplica& replica) {
    auto link = transport_->Dial(address_, 1, replica);
    EXPECT_TRUE(link->Send(ReplicaAck{}));
    replica.busy_.get_future().wait();
    return link;
  }

  const TempDir folder_;
  const std::string address_ = "unix:" + folder_.path() + "/a";
  const SystemClock clock_;
  const Credentials credentials_;
  Master master_;
  const std::unique_ptr<Authenticator> authenticator_ =
      MakeAuthenticator(credentials_, address_, clock_, {});
  const std::unique_ptr<GrpcService> links_ = MakeLinkService(master_, *authenticator_);
  GrpcLoop loop_;
  const std::unique_ptr<Transport> transport_ = MakeGrpcTransport(loop_, credentials_, 1 << 20);
};

// Otherwise the master would take the replica for dead.
TEST_F(GrpcLink, SendsHeartbeatsWhileItsReaderIsBusy) {
  BusyReplica replica;
  auto link = Dial(replica);
  auto sent = std::async(std::launch::async, [&] {
    for (int i = 1; i < kAcks; ++i) link->Send(ReplicaAck{});
  });
  EXPECT_EQ(master_.all_came_.get_future().wait_for(std::chrono::seconds(20)),
            std::future_status::ready);
  replica.released_.set_value();
  sent.wait();
  link.reset();
}

// The master's queue for a slow replica is the log, which it keeps anyway.
TEST_F(GrpcLink, ABusyReaderStopsItsMastersSenderAndNoOtherStream) {
  constexpr int kMessageBytes = 256 << 10;
  constexpr int kMessages = 256;
  BusyReplica slow;
  auto link = Dial(slow);
  std::atomic<int> bytes{0};
  auto sent = std::async(std::launch::async, [&] {
    for (int i = 0; i < kMessages; ++i, bytes += kMessageBytes) {
      EXPECT_TRUE(
          master_.first_->Send(Entries{.records = std::string(kMessageBytes, 'v'), .at = {}}));
    }
  });
  // Without a bound, all would be queued in a fraction of this.
  EXPECT_EQ(sent.wait_for(std::chrono::seconds(1)), std::future_status::timeout);
  EXPECT_LE(bytes, 8 << 20) << "twice the window of a stream";

  BusyReplica other;
  other.released_.set_value();
  Dial(other);
  slow.released_.set_value();
  sent.wait();
}

}  // namespace
}  // namespace vigil::replication
