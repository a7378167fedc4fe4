// Tests of the stream between a master and a replica, over a Unix socket.
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "engine/concurrency/clock.h"
#include "engine/concurrency/signal.h"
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
  void OnMessage(LinkId, Message message) override {
    if (std::holds_alternative<Reauthenticating>(message)) {
      first_->Close();
      reauthenticates_ = true;
    }
    if (++acks_ == kAcks) all_came_.set_value();
  }
  void OnClosed(LinkId, std::string) override { closed_.Notify(); }

  std::promise<void> all_came_;
  std::atomic<bool> reauthenticates_{false};
  Signal closed_;
  std::shared_ptr<Link> first_;  // set before its replica gets a message

 private:
  std::atomic<int> acks_{0};
};

// A replica that its disk holds up in the middle of a message.
class BusyReplica final : public LinkHandler {
 public:
  void OnMessage(LinkId, Message message) override {
    if (const auto* part = std::get_if<Arriving>(&message)) parts_.push_back(*part);
    if (std::holds_alternative<Records>(message)) has_records_.set_value();
    if (messages_++ > 0) return;
    busy_.set_value();
    released_.get_future().wait();
  }
  void OnClosed(LinkId, std::string) override {}

  std::promise<void> busy_;
  std::promise<void> released_;
  std::vector<Arriving> parts_;  // Read this after has_records_ is set.
  std::promise<void> has_records_;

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
  Credentials credentials_;
  Credentials replica_credentials_;
  Master master_;
  const std::unique_ptr<Authenticator> authenticator_ =
      MakeAuthenticator(credentials_, address_, clock_, {});
  const std::unique_ptr<GrpcService> links_ = MakeLinkService(master_, *authenticator_);
  GrpcLoop loop_;
  const std::unique_ptr<Transport> transport_ =
      MakeGrpcTransport(loop_, replica_credentials_, 4 << 20);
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

TEST_F(GrpcLink, EachPartOfALargeMessageHasTheMarksOfItsOwnTime) {
  BusyReplica replica;
  replica.released_.set_value();
  const auto link = Dial(replica);
  uint64_t round = 0;
  ASSERT_TRUE(master_.first_->SendMarked(Records{.records = std::string(2 << 20, 'r')},
                                         [&] { return Arriving{.end = 9, .round = ++round}; }));
  replica.has_records_.get_future().wait();
  ASSERT_GE(replica.parts_.size(), 8u);
  EXPECT_EQ(replica.parts_.front().end, 9u);
  EXPECT_EQ(replica.parts_.back().round, replica.parts_.size());
}

class GrpcLinkRevokedByMaster : public GrpcLink, public testing::WithParamInterface<bool> {};

TEST_P(GrpcLinkRevokedByMaster, DeliversNothingMoreAndTellsTheMasterWhyItEnds) {
  BusyReplica replica;
  replica.released_.set_value();
  auto link = Dial(replica);
  const uint64_t seen = master_.closed_.Seen();
  (GetParam() ? credentials_ : replica_credentials_).Replace(Security{.secrets = {"the first"}});
  master_.first_->Send(Records{});
  master_.closed_.WaitPast(seen, MonoTime::InfiniteFuture());
  EXPECT_TRUE(master_.reauthenticates_);
  link.reset();
  EXPECT_EQ(replica.has_records_.get_future().wait_for(std::chrono::seconds(0)),
            std::future_status::timeout);
}

INSTANTIATE_TEST_SUITE_P(OrByReplica, GrpcLinkRevokedByMaster, testing::Bool());

}  // namespace
}  // namespace vigil::replication
