// Tests of a peer whose process is stopped. Its kernel still accepts connections, but no answer
// ever comes. A caller that dials such a peer must not wait.
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "replication/net/grpc_authentication.h"
#include "replication/net/grpc_credentials.h"
#include "replication/net/grpc_loop.h"
#include "replication/net/grpc_server.h"
#include "replication/rpc/grpc_replication.h"
#include "tests/support/process/unique_fd.h"
#include "tests/support/temp_dir.h"

namespace vigil::replication {
namespace {

class CountingHandler final : public LinkHandler {
 public:
  void OnMessage(LinkId, Message) override { ADD_FAILURE() << "a message"; }
  void OnClosed(LinkId, std::string) override {
    std::lock_guard lock(mu_);
    ++closed_;
  }
  int closed() {
    std::lock_guard lock(mu_);
    return closed_;
  }

 private:
  std::mutex mu_;
  int closed_ = 0;
};

// Far below the twenty seconds that gRPC allows for a connection, and far above what a busy machine
// needs to create a few objects.
constexpr absl::Duration kAtOnce = absl::Seconds(3);

// A listener that never sends anything.
class Silent : public testing::Test {
 protected:
  void SetUp() override {
    address_.sin_family = AF_INET;
    address_.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof(address_);
    auto* name = reinterpret_cast<sockaddr*>(&address_);
    ASSERT_EQ(bind(silent_.get(), name, size), 0);
    ASSERT_EQ(listen(silent_.get(), 16), 0);
    getsockname(silent_.get(), name, &size);
  }
  std::string address() const { return absl::StrCat("127.0.0.1:", ntohs(address_.sin_port)); }

  const process::UniqueFd silent_{socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  sockaddr_in address_{};
};

class SilentPeer : public Silent, public testing::WithParamInterface<bool> {};

INSTANTIATE_TEST_SUITE_P(WithoutASecretAndWithOne, SilentPeer, testing::Bool());

TEST_P(SilentPeer, DoesNotBlockDialOrClose) {
  // With a secret, closing must not wait for the admission call either.
  const Credentials credentials(Security{.secrets = GetParam() ? std::vector<std::string>{"secret"}
                                                               : std::vector<std::string>()});
  GrpcLoop loop;
  const auto transport = MakeGrpcTransport(loop, credentials, 1 << 20);
  CountingHandler handler;
  const absl::Time start = absl::Now();
  std::unique_ptr<Link> link = transport->Dial(address(), LinkId(), handler);
  EXPECT_LT(absl::Now() - start, kAtOnce);
  link->Close();
  link.reset();
  EXPECT_LT(absl::Now() - start, kAtOnce);
  EXPECT_EQ(handler.closed(), 1);
}

// Otherwise a sentinel's ping would wait behind the bulk data of a full sync.
TEST_F(Silent, EachChannelHasAConnectionOfItsOwn) {
  std::vector<std::shared_ptr<grpc::Channel>> channels;
  std::vector<process::UniqueFd> connections;
  for (int i = 0; i < 2; ++i) {
    channels.push_back(MakeChannel(address(), Security{}, 1 << 20, {}));
    channels.back()->GetState(/*try_to_connect=*/true);
    pollfd dialled{.fd = silent_.get(), .events = POLLIN, .revents = 0};
    ASSERT_EQ(poll(&dialled, 1, /*timeout=*/15'000), 1) << i;
    connections.emplace_back(accept(silent_.get(), nullptr, nullptr));
  }
}

// Returns how long this process's socket that is connected to `peer` waits for an acknowledgement
// of sent data (TCP_USER_TIMEOUT), or -1 if there is none.
int UnacknowledgedMsMax(const sockaddr_in& peer) {
  for (int fd = 3; fd < 1024; ++fd) {
    // The socket may be an IPv6 one, which has the port in the same place.
    sockaddr_in6 name{};
    socklen_t size = sizeof(name);
    if (getpeername(fd, reinterpret_cast<sockaddr*>(&name), &size) != 0 ||
        (name.sin6_family != AF_INET && name.sin6_family != AF_INET6) ||
        name.sin6_port != peer.sin_port)
      continue;
    unsigned ms = 0;
    size = sizeof(ms);
    EXPECT_EQ(getsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, &size), 0);
    return static_cast<int>(ms);
  }
  return -1;
}

TEST_F(Silent, AConnectionThatACutHasStalledIsGivenUpSoon) {
  const auto channel = MakeChannel(address(), Security{}, 1 << 20, grpc::ChannelArguments());
  channel->GetState(/*try_to_connect=*/true);
  const process::UniqueFd accepted(accept(silent_.get(), nullptr, nullptr));
  ASSERT_TRUE(accepted.valid());
  // Without this limit TCP pauses for up to two minutes between retries.
  const int ms = UnacknowledgedMsMax(address_);
  EXPECT_GT(ms, 0);
  EXPECT_LE(ms, 5000);
}

class FirstLink final : public LinkAcceptor {
 public:
  LinkId OnAccepted(std::shared_ptr<Link> link) override {
    accepted.set_value(std::move(link));
    return 1;
  }
  void OnMessage(LinkId, Message) override {}
  void OnClosed(LinkId, std::string) override {}

  std::promise<std::shared_ptr<Link>> accepted;
};

process::UniqueFd ConnectTo(const std::string& path) {
  process::UniqueFd connection(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  sockaddr_un name{.sun_family = AF_UNIX};
  path.copy(name.sun_path, sizeof(name.sun_path) - 1);
  EXPECT_EQ(connect(connection.get(), reinterpret_cast<sockaddr*>(&name), sizeof(name)), 0);
  return connection;
}

// Passes on what arrives on either socket within 10 ms.
void Relay(int a, int b) {
  pollfd sockets[] = {{a, POLLIN, 0}, {b, POLLIN, 0}};
  poll(sockets, 2, /*timeout=*/10);
  for (const auto& [from, to] : {std::pair(a, b), std::pair(b, a)}) {
    char bytes[4096];
    if (const ssize_t size = recv(from, bytes, sizeof(bytes), MSG_DONTWAIT); size > 0) {
      ASSERT_EQ(send(to, bytes, static_cast<size_t>(size), MSG_NOSIGNAL), size);
    }
  }
}

// The test relays a replica's connection until its stream is open, and then stops reading.
TEST_F(Silent, AServerShutsDownAlthoughAPeerHasStoppedReading) {
  const TempDir dir;
  const std::string path = dir.path() + "/s", own = "unix:" + path;
  const Credentials credentials(Security{});
  const SystemClock clock;
  FirstLink master;
  const auto authenticator = MakeAuthenticator(credentials, own, clock, {});
  const auto links = MakeLinkService(master, *authenticator);
  GrpcServer server;
  ASSERT_EQ(server.Bind(own), absl::OkStatus());
  ASSERT_EQ(server.Listen(own, {authenticator.get(), links.get()}, authenticator->connections(),
                          credentials, 1 << 20, {}),
            absl::OkStatus());

  const auto transport = MakeGrpcTransport(server.loop(), credentials, 1 << 20);
  CountingHandler replica;
  const std::unique_ptr<Link> dialled = transport->Dial(address(), LinkId(), replica);
  const process::UniqueFd to_replica(accept(silent_.get(), nullptr, nullptr));
  const process::UniqueFd to_master = ConnectTo(path);
  std::future<std::shared_ptr<Link>> accepted = master.accepted.get_future();
  while (accepted.wait_for(std::chrono::seconds(0)) != std::future_status::ready)
    Relay(to_replica.get(), to_master.get());

  accepted.get()->Send(Entries{std::string(900'000, 'x')});
  for (int unread = 0; unread < 100'000; poll(nullptr, 0, /*timeout=*/1))
    ioctl(to_master.get(), FIONREAD, &unread);
  const auto shut_down = std::async(std::launch::async, [&] { server.Shutdown(); });
  EXPECT_EQ(shut_down.wait_for(absl::ToChronoSeconds(kAtOnce)), std::future_status::ready);
  shutdown(to_master.get(), SHUT_RDWR);  // Ends the wait if the test has failed.
  dialled->Close();
}

}  // namespace
}  // namespace vigil::replication
