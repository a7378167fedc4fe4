// Tests that a stranger cannot use up a node's memory, its descriptors, or its places for
// connections: with a secret alone, and with certificates, too.
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <openssl/ssl.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/sentinel.pb.h"
#include "replication/net/connection_table.h"
#include "replication/net/grpc_credentials.h"
#include "tests/cluster/live_group.h"
#include "tests/cluster/network/generic_call.h"
#include "tests/cluster/network/raw_peer.h"
#include "tests/support/fakes/test_authority.h"

namespace vigil::test {
namespace {

// By how much the resident memory of this process rises at most.
class PeakGrowth {
 public:
  PeakGrowth() {
    std::ofstream("/proc/self/clear_refs") << "5";  // resets the peak
    before_ = PeakMiB();
  }
  int64_t mebibytes() const { return PeakMiB() - before_; }

 private:
  static int64_t PeakMiB() {
    std::ifstream status("/proc/self/status");
    for (std::string word; status >> word && word != "VmHWM:";) {
    }
    int64_t kibibytes = 0;
    EXPECT_TRUE(status >> kibibytes);
    return kibibytes >> 10;
  }

  int64_t before_;
};

size_t CountDescriptors() {
  return std::distance(std::filesystem::directory_iterator("/proc/self/fd"), {});
}

// Speaks HTTP/2 without regard to its rules. It has no certificate.
class Http2Peer {
 public:
  Http2Peer(const std::string& address, bool tls) {
    peer_.Connect(address);
    if (tls) {
      ssl_.reset(SSL_new(context_.get()));
      const unsigned char protocols[] = {2, 'h', '2'};
      SSL_set_alpn_protos(ssl_.get(), protocols, sizeof(protocols));
      SSL_set_fd(ssl_.get(), peer_.fd());
      SSL_connect(ssl_.get());
    }
    Send("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + Frame(kSettings, 0, 0, ""));
  }

  ~Http2Peer() { std::signal(SIGPIPE, on_sigpipe_); }

  // False: the node has sent none.
  bool AwaitSettings() {
    char byte = 0;
    return (ssl_ ? SSL_read(ssl_.get(), &byte, 1) : recv(peer_.fd(), &byte, 1, 0)) == 1;
  }

  // Begins calls, and sends no request.
  void OpenStreams(uint32_t streams, const std::string& path = "/vigil.v1.Sentinel/Ask") {
    // The first call puts its headers into the table of HPACK, so that the others take 15 bytes
    // each.
    std::string first;
    std::string later;
    const auto add = [&](const std::string& name, const std::string& value) {
      first += '\x40' + Counted(name) + Counted(value);
      later.insert(0, 1, static_cast<char>(0x80 + 62 + later.size()));
    };
    add(":method", "POST");
    add(":scheme", "http");
    add(":path", path);
    add(":authority", "a");
    add("content-type", "application/grpc");
    add("te", "trailers");
    std::string frames;
    for (uint32_t i = 0; i < streams; ++i)
      frames += Frame(kHeaders, kEndHeaders, 2 * i + 1, i == 0 ? first : later);
    Send(frames);
  }

  bool open() const { return peer_.open(); }

 private:
  static constexpr char kHeaders = 1, kSettings = 4;  // types
  static constexpr char kEndHeaders = 4;              // a flag

  static std::string Counted(const std::string& text) {
    return static_cast<char>(text.size()) + text;
  }
  static std::string Frame(char type, char flags, uint32_t stream, const std::string& payload) {
    std::string frame = {0, 0, static_cast<char>(payload.size()), type, flags};
    for (const int shift : {24, 16, 8, 0}) frame += static_cast<char>(stream >> shift);
    return frame + payload;
  }
  // The node may close the connection at any time.
  void Send(const std::string& bytes) {
    if (ssl_) {
      SSL_write(ssl_.get(), bytes.data(), static_cast<int>(bytes.size()));
    } else {
      send(peer_.fd(), bytes.data(), bytes.size(), 0);
    }
  }

  // OpenSSL writes to a closed connection, even when it reads.
  void (*const on_sigpipe_)(int) = std::signal(SIGPIPE, SIG_IGN);
  const RawPeer peer_;
  const std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> context_{SSL_CTX_new(TLS_client_method()),
                                                                   SSL_CTX_free};
  std::unique_ptr<SSL, decltype(&SSL_free)> ssl_{nullptr, SSL_free};
};

// The parameter: whether the group has certificates beside its secret.
class Flood : public testing::TestWithParam<bool> {
 protected:
  bool tls() const { return GetParam(); }
  void Secure(Options& o) const {
    o.security.secrets = {"what only members know"};
    if (!tls()) return;
    const auto issued = authority_.Issue(o.node_id);
    o.security.tls = TlsOptions{.certificate_pem = issued.certificate,
                                .key_pem = issued.key,
                                .ca_pem = authority_.certificate()};
  }
  LiveGroup Open(int members) const {
    return LiveGroup(members, [this](Options& o) { Secure(o); });
  }
  static std::string AddressOf(Node& node) { return node.status().server.address; }

  const TestAuthority authority_;
};

// Each member takes two bytes here, and dozens as an object.
TEST_P(Flood, AHugeRequestIsNotParsed) {
  LiveGroup group = Open(1);
  v1::Question one;
  for (int i = 0; i < 1000; ++i) one.mutable_ping()->mutable_founders()->add_members();
  std::string question = one.SerializeAsString();
  while (question.size() < (16 << 20)) question += question;
  const auto channel =
      replication::MakeChannel(AddressOf(group.master()),
                               {.tls = tls(),
                                .material = {.authority = authority_.certificate()},
                                .client_certificates = false},
                               32 << 20, {});
  const grpc::ByteBuffer request = BufferOf(question);
  const PeakGrowth growth;
  EXPECT_FALSE(Call(channel, "/vigil.v1.Sentinel/Ask", request, "").status.ok());
  RecordProperty("MiB", absl::StrCat(growth.mebibytes()));
  EXPECT_LT(growth.mebibytes(), 64);
}

// They would take 1.1 GB.
TEST_P(Flood, StreamsWithoutABodyEndTheConnection) {
  LiveGroup group = Open(1);
  const PeakGrowth growth;
  Http2Peer peer(AddressOf(group.master()), tls());
  EXPECT_EQ(peer.AwaitSettings(), !tls()) << "the handshake needs a certificate";
  // It does not acknowledge the settings, so gRPC 1.51 does not apply them.
  peer.OpenStreams(100'000);
  EXPECT_TRUE(Eventually([&] { return !peer.open(); }));
  RecordProperty("MiB", absl::StrCat(growth.mebibytes()));
  EXPECT_LT(growth.mebibytes(), 256);
}

// Each connection stays within its bytes, so only the bound on calls helps. They would take 130 MB.
TEST_P(Flood, LoginsThatNeverSendTheirRequestTakeLittleMemoryAndKeepNobodyOut) {
  LiveGroup group = Open(1);
  const std::string address = AddressOf(group.master());
  const auto flood = [&] {
    const PeakGrowth growth;
    std::vector<std::unique_ptr<Http2Peer>> peers;
    for (int i = 0; i < 40; ++i) {
      peers.push_back(std::make_unique<Http2Peer>(address, tls()));
      peers.back()->AwaitSettings();
      peers.back()->OpenStreams(300, "/vigil.v1.Admission/Challenge");
    }
    EXPECT_TRUE(Eventually([&] { return std::ranges::count_if(peers, &Http2Peer::open) < 10; }));
    while (!peers.empty()) peers.pop_back();  // Each restores the handler of SIGPIPE.
    return growth.mebibytes();
  };
  const int64_t mebibytes = flood();
  RecordProperty("MiB", absl::StrCat(mebibytes));
  EXPECT_LT(mebibytes, 28);
  const SecurityOptions security = group.master().admin().GetOptions().security;
  const auto client = Client::Connect(
      {.addresses = {address}, .secret = "what only members know", .tls = security.tls},
      absl::Seconds(30));
  ASSERT_EQ(client.status(), absl::OkStatus());
  // The client's thread also reads the node's sockets, so this figure depends on the scheduler.
  RecordProperty("MiBMoreWithASecondPoller", absl::StrCat(flood()));
  EXPECT_EQ((*client)->Set("k", "v").status(), absl::OkStatus());
}

TEST_P(Flood, IdleConnectionsDoNotBlockAFailover) {
  using replication::ConnectionTable;
  rlimit descriptors{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &descriptors), 0);
  descriptors.rlim_cur = descriptors.rlim_max;
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &descriptors), 0);
  LiveGroup group = Open(3);
  ASSERT_TRUE(group.master().Set("k", "v", {.ack = Ack::kQuorum}).ok());
  std::vector<RawPeer> idle;
  for (Node* replica : group.replicas()) {
    ASSERT_TRUE(Eventually([&] { return replica->Exists("k").value_or(false); }));
    // Half of them from the members' own host, the others each from another.
    for (uint32_t i = 0; i < 400; ++i)
      idle.emplace_back(i % 2 == 0 ? 1 : i).Connect(AddressOf(*replica));
  }
  EXPECT_TRUE(
      Eventually([&] { return CountOpen(idle) <= 2 * ConnectionTable::kUnauthenticatedMax; }));
  group.Close(group.master_index());
  const int next = group.AwaitNextMaster();
  ASSERT_GE(next, 0);
  EXPECT_TRUE(group.live(next)->Set("k", "w", {.ack = Ack::kQuorum}).ok());
  EXPECT_GT(CountOpen(idle), ConnectionTable::kUnauthenticatedMax)
      << "the members had to wait until the strangers' time was over";
}

TEST_P(Flood, ConnectionsThatAreResetAtOnceLeaveNoDescriptor) {
  LiveGroup group = Open(1);
  const std::string address = AddressOf(group.master());
  const size_t before = CountDescriptors();
  for (int i = 0; i < 50; ++i) {
    const RawPeer peer;
    const linger reset{.l_onoff = 1, .l_linger = 0};
    setsockopt(peer.fd(), SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
    peer.Connect(address);
  }
  Http2Peer(address, tls()).AwaitSettings();  // all have been accepted
  EXPECT_TRUE(Eventually([&] { return CountDescriptors() < before + 5; }));
}

// gRPC and the system must agree on who the peer of a connection is.
TEST_P(Flood, MembersAreNotTakenForUnauthenticatedClients) {
  LiveGroup group(2, [this](Options& o) {
    Secure(o);
    // As on "[::]", its peers have IPv4 addresses in the form of IPv6.
    const std::string& own = o.members[o.node_id == "a" ? 0 : 1].address;
    if (process::UniqueFd(socket(AF_INET6, SOCK_STREAM, 0)).valid())
      o.listen = "[::ffff:127.0.0.1]" + own.substr(own.rfind(':'));
  });
  // Forwarded, and for longer than a stranger could send so much.
  const absl::Status written = SetKeys(*group.replicas()[0], "k", 16, std::string(1 << 20, 'v'));
  EXPECT_TRUE(written.ok()) << written;
  EXPECT_THAT(group.live(group.master_index()).LogText(),
              Not(testing::HasSubstr("closed a connection")));
}

INSTANTIATE_TEST_SUITE_P(All, Flood, testing::Bool(), [](const auto& tls) {
  return tls.param ? "CertificatesAndSecret" : "SecretAlone";
});

}  // namespace
}  // namespace vigil::test
