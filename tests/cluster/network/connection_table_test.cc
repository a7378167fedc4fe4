// Tests of which connections a node closes: real sockets, virtual time.
#include "replication/net/connection_table.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include <string>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "tests/cluster/network/raw_peer.h"

namespace vigil::test {
namespace {

using replication::ConnectionLimits;
using replication::ConnectionTable;

class ConnectionTableTest : public testing::Test {
 protected:
  ConnectionTableTest() {
    EXPECT_EQ(listen(listener_.fd(), 1), 0);
    EXPECT_EQ(getrlimit(RLIMIT_NOFILE, &usual_), 0);
    LimitDescriptors(usual_.rlim_max);
  }
  ~ConnectionTableTest() override { LimitDescriptors(usual_.rlim_cur); }

  void LimitDescriptors(rlim_t limit) {
    const rlimit changed{limit, usual_.rlim_max};
    EXPECT_EQ(setrlimit(RLIMIT_NOFILE, &changed), 0);
  }

  // Makes a connection, which the table takes for one of `peer`.
  void Add(const std::string& peer) {
    peers_.emplace_back().Connect("127.0.0.1:" + listener_.port());
    accepted_.emplace_back(accept(listener_.fd(), nullptr, nullptr));
    table_.Add(accepted_.back().get(), peer, now_);
  }
  void AddMember(const std::string& host) {
    Add(host + ":1");
    table_.Authenticated("ipv4:" + host + ":1");
  }
  void Send(size_t peer, size_t bytes) {
    std::string data(bytes, 'x');
    const auto all = static_cast<ssize_t>(bytes);
    ASSERT_EQ(send(peers_[peer].fd(), data.data(), bytes, 0), all);
    ASSERT_EQ(recv(accepted_[peer].get(), data.data(), bytes, MSG_WAITALL), all);
  }
  // The hosts that lose a connection.
  std::vector<std::string> Sweep() {
    std::vector<std::string> hosts;
    for (const auto& closed : table_.Sweep(now_)) hosts.push_back(closed.host);
    return hosts;
  }

  using Hosts = std::vector<std::string>;
  rlimit usual_{};
  const RawPeer listener_;
  std::vector<RawPeer> peers_;
  std::vector<process::UniqueFd> accepted_;
  replication::Credentials credentials_{{.secrets = {"one"}}};
  ConnectionTable table_{credentials_};
  MonoTime now_;
};

TEST_F(ConnectionTableTest, OnlyAuthenticatedClientsStayConnectedForLong) {
  const std::pair<const char*, const char*> spellings[] = {
      {"10.0.0.1:1", "ipv4:10.0.0.1:1"},
      {"::ffff:10.0.0.1:2", "ipv4:10.0.0.1:2"},
      {"::ffff:10.0.0.1:3", "ipv6:%5B::ffff:10.0.0.1%5D:3"},
      {"::1:1", "ipv6:[::1]:1"},
      {"fe80::1%eth0:1", "ipv6:%5Bfe80::1%252%5D:1"},
      {"", "unix:"}};
  for (const auto& [ours, of_grpc] : spellings) Add(ours);
  Add("10.0.0.1:4");
  Add("10.0.0.2:1");
  for (const auto& [ours, of_grpc] : spellings) table_.Authenticated(of_grpc);
  now_ = now_ + ConnectionTable::kUnauthenticatedTimeMax;
  EXPECT_EQ(Sweep(), Hosts{});
  now_ = now_ + absl::Milliseconds(1);
  EXPECT_EQ(Sweep(), (Hosts{"10.0.0.1", "10.0.0.2"}));
  EXPECT_TRUE(table_.needs_sweeps());
  accepted_.resize(accepted_.size() - 2);  // as gRPC would
  EXPECT_EQ(Sweep(), Hosts{});
  EXPECT_FALSE(table_.needs_sweeps()) << "the thread may sleep";
}

TEST_F(ConnectionTableTest, OnlyAuthenticatedClientsMaySendMuchData) {
  Add("10.0.0.1:1");
  Add("10.0.0.2:1");
  for (const size_t peer : {0, 1}) Send(peer, ConnectionTable::kAnonymousBytesMax);
  EXPECT_EQ(Sweep(), Hosts{});
  table_.Authenticated("ipv4:10.0.0.1:1");
  for (const size_t peer : {0, 1}) Send(peer, 1);
  EXPECT_EQ(Sweep(), Hosts{"10.0.0.2"});
}

TEST_F(ConnectionTableTest, WhenAllTogetherHaveSentTooMuchTheLargestIsClosed) {
  constexpr size_t kEach = ConnectionTable::kAnonymousBytesMax;
  Add("10.0.0.1:1");
  for (size_t i = 1; i <= ConnectionTable::kAnonymousTotalBytesMax / kEach; ++i) {
    Add(absl::StrCat("10.0.0.2:", i));
    Send(i, kEach);
  }
  EXPECT_EQ(Sweep(), Hosts{});
  Send(0, 500);
  EXPECT_EQ(Sweep(), Hosts{"10.0.0.2"});
  table_.NoteFloodOfCalls();
  EXPECT_EQ(Sweep(), Hosts(14, "10.0.0.2"));
}

TEST_F(ConnectionTableTest, WithoutAuthenticationAFirstCallMayBeLarge) {
  credentials_.Replace(replication::Security());
  Add("10.0.0.1:1");
  Send(0, ConnectionTable::kUnauthenticatedBytesMax + 1);
  EXPECT_EQ(Sweep(), Hosts{});
}

TEST_F(ConnectionTableTest, TheOldestUnauthenticatedConnectionIsEvicted) {
  for (size_t i = 0; i <= ConnectionTable::kUnauthenticatedMax; ++i)
    Add(absl::StrCat("10.0.1.", i, ":1"));
  table_.Authenticated("ipv4:10.0.1.0:1");
  EXPECT_EQ(Sweep(), Hosts{});
  Add("10.0.0.1:1");
  Add("10.0.0.1:2");
  EXPECT_EQ(Sweep(), (Hosts{"10.0.1.1", "10.0.1.2"}));
}

TEST_F(ConnectionTableTest, UnauthenticatedClientsLeaveTheApplicationItsLastDescriptors) {
  for (size_t i = 0; i < 100; ++i) Add(absl::StrCat("10.0.1.", i, ":1"));
  table_.Authenticated("ipv4:10.0.1.0:1");
  EXPECT_EQ(Sweep(), Hosts{});
  LimitDescriptors(static_cast<rlim_t>(accepted_.back().get()) + 8);
  Add("10.0.0.1:1");
  LimitDescriptors(usual_.rlim_max);
  EXPECT_TRUE(table_.full());
  const Hosts closed = Sweep();
  EXPECT_EQ(closed.size(), 100u - 16);
  EXPECT_THAT(closed, testing::Each(testing::Not(testing::AnyOf("10.0.1.0", "10.0.0.1"))));
}

TEST_F(ConnectionTableTest, ClientsLeaveRoomForMembersAndOperators) {
  for (size_t i = 0; i <= 120; ++i) {
    Add(absl::StrCat("10.0.1.", i, ":1"));
    table_.Authenticated(absl::StrCat("ipv4:10.0.1.", i, ":1"), replication::Access::kWrite);
  }
  Add("10.0.0.2:1");
  table_.Authenticated("ipv4:10.0.0.2:1", replication::Access::kAdmin);
  Add("10.0.0.1:1");
  table_.Authenticated("ipv4:10.0.0.1:1");
  EXPECT_EQ(Sweep(), Hosts{"10.0.1.120"});
}

TEST_F(ConnectionTableTest, AHundredReplicasKeepThreeConnectionsEach) {
  for (int i = 0; i < 300; ++i) {
    ASSERT_FALSE(table_.full());
    AddMember(absl::StrCat("10.0.", i % 3, ".", i / 3));
    ASSERT_EQ(Sweep(), Hosts{}) << i;
  }
}

TEST_F(ConnectionTableTest, InAFullTableANewMemberDisplacesTheIdlestButAStrangerNobody) {
  LimitDescriptors(512);
  const size_t room = ConnectionLimits(512).authenticated;
  for (size_t i = 0; i < room; ++i) AddMember(absl::StrCat("10.0.1.", i));
  for (size_t i = 0; i < room; ++i) Send(i, 1);
  Add("10.0.0.2:1");
  table_.Authenticated("ipv4:10.0.0.2:1");
  EXPECT_EQ(Sweep(), Hosts{"10.0.0.2"}) << "no other connection is idle";
  absl::SleepFor(
      absl::Milliseconds(1030));  // The kernel measures idleness in ticks of up to 10 ms.
  for (size_t i = 0; i < room; ++i) {
    if (i != 1) Send(i, 1);
  }
  Add("10.0.0.1:1");
  EXPECT_EQ(Sweep(), Hosts{});
  table_.Authenticated("ipv4:10.0.0.1:1");
  EXPECT_EQ(Sweep(), Hosts{"10.0.1.1"});
}

TEST(ConnectionLimits, AreHalfOfTheDescriptorsAndAtMost1024) {
  EXPECT_EQ(ConnectionLimits(1024).total, 512u);
  EXPECT_EQ(ConnectionLimits(1024).nodes, 128u);
  EXPECT_EQ(ConnectionLimits(1024).clients, 120u);
  EXPECT_EQ(ConnectionLimits(1 << 20).total, 1024u);
  EXPECT_EQ(ConnectionLimits(1 << 20).nodes, 256u);
}

TEST_F(ConnectionTableTest, AHostWithManyConnectionsDisplacesItsOwn) {
  Add("10.0.0.1:1");
  for (size_t i = 0; i < ConnectionTable::kUnauthenticatedMax; ++i)
    Add(absl::StrCat("10.0.0.2:", i));
  EXPECT_EQ(Sweep(), Hosts{"10.0.0.2"});
}

TEST_F(ConnectionTableTest, ALaterUseOfADescriptorIsLeftAlone) {
  Add("10.0.0.1:1");
  Add("");
  ASSERT_GE(dup2(accepted_[1].get(), accepted_[0].get()), 0);
  now_ = now_ + absl::Hours(1);
  EXPECT_EQ(Sweep(), Hosts{});
  EXPECT_TRUE(peers_[1].open());
}

}  // namespace
}  // namespace vigil::test
