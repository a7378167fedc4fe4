// Tests of authentication over real connections: which side refuses the other, and with which
// message. Most use Unix sockets in a temporary folder, and no port.
#include "replication/net/grpc_authentication.h"

#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "engine/base/reason.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/signal.h"
#include "proto/replication.pb.h"
#include "replication/net/grpc_credentials.h"
#include "replication/net/grpc_loop.h"
#include "replication/net/grpc_server.h"
#include "replication/net/grpc_unary.h"
#include "replication/rpc/grpc_replication.h"
#include "tests/support/fakes/test_authority.h"
#include "tests/support/grpc_blocking.h"
#include "tests/support/temp_dir.h"

namespace vigil::replication {
namespace {

using test::TestAuthority;
using testing::AllOf;
using testing::HasSubstr;

constexpr absl::Duration kTestTimeout = absl::Seconds(20);

// Accepts streams, and counts their messages.
class CountingAcceptor final : public LinkAcceptor {
 public:
  LinkId OnAccepted(std::shared_ptr<Link>) override {
    ++accepted;
    return 1;
  }
  void OnMessage(LinkId, Message) override { ++messages; }
  void OnClosed(LinkId, std::string) override {}

  std::atomic<int> accepted{0};
  std::atomic<int> messages{0};
};

class LogLines {
 public:
  Logger logger() {
    return [this](LogSeverity, std::string_view line) {
      MutexLock lock(mu_);
      lines_ += std::string(line) + "\n";
    };
  }
  std::string text() const {
    MutexLock lock(mu_);
    return lines_;
  }

 private:
  mutable Mutex mu_;
  std::string lines_ ABSL_GUARDED_BY(mu_);
};

// A member that accepts connections.
class Member {
 public:
  Member(std::string address, Security security, const std::string& announced = "")
      : address_(std::move(address)),
        credentials_(std::move(security)),
        authenticator_(MakeAuthenticator(credentials_, announced.empty() ? address_ : announced,
                                         clock_, log_.logger())),
        links_(MakeLinkService(acceptor_, *authenticator_)) {
    EXPECT_EQ(server_.Bind(address_), absl::OkStatus());
    EXPECT_EQ(server_.Listen(address_, {authenticator_.get(), links_.get()},
                             authenticator_->connections(), credentials_, 1 << 20, log_.logger()),
              absl::OkStatus());
  }

  Credentials& credentials() { return credentials_; }
  int port() const { return server_.port(); }
  CountingAcceptor& acceptor() { return acceptor_; }
  std::string log() const { return log_.text(); }

 private:
  const std::string address_;
  const SystemClock clock_;
  LogLines log_;
  Credentials credentials_;
  CountingAcceptor acceptor_;
  const std::unique_ptr<Authenticator> authenticator_;
  const std::unique_ptr<GrpcService> links_;
  GrpcServer server_;
};

// The events of one link.
class Outcome final : public LinkHandler {
 public:
  void OnMessage(LinkId, Message message) override {
    MutexLock lock(mu_);
    if (auto* refused = std::get_if<Refused>(&message)) refusal_ = refused->why;
  }
  void OnClosed(LinkId, std::string why) override { closed_.set_value(std::move(why)); }
  // Waits until the link is closed. False: the test timed out.
  bool AwaitClosed() {
    return closed_.get_future().wait_for(absl::ToChronoSeconds(kTestTimeout)) ==
           std::future_status::ready;
  }
  std::string refusal() const {
    MutexLock lock(mu_);
    return refusal_;
  }

 private:
  mutable Mutex mu_;
  std::promise<std::string> closed_;
  std::string refusal_ ABSL_GUARDED_BY(mu_);
};

// Authenticates, and returns the answer.
absl::StatusOr<std::string> Authenticate(const GrpcConnection& connection) {
  std::promise<absl::StatusOr<std::string>> result;
  GrpcLoop loop;
  UnaryCaller caller(loop, connection, SystemClock().Mono() + kTestTimeout);
  RequestSessionToken(caller, [&](const auto& pass) { result.set_value(pass); });
  return result.get_future().get();
}

grpc::Status OpenStream(const GrpcConnection& connection, const std::string& pass) {
  grpc::ClientContext context;
  context.set_deadline(absl::ToChronoTime(absl::Now() + kTestTimeout));
  AttachSessionToken(pass, context);
  const auto stream = test::OpenSync(connection.channel(), context);
  stream->WritesDone();
  v1::FromMaster ignored;
  while (stream->Read(&ignored)) {
  }
  return stream->Finish();
}

class AuthenticationOverGrpc : public testing::Test {
 protected:
  Security Tls(const TestAuthority& authority, const std::string& name,
               const TestAuthority::Terms& terms = {}) const {
    const auto issued = authority.Issue(name, terms);
    return {.tls = true, .material = {issued.certificate, issued.key, authority.certificate()}};
  }
  Security Good(const std::string& name) const { return Tls(ours_, name); }
  // A node with a certificate of the other authority, which trusts ours.
  Security Foreign(const std::string& name) const {
    Security security = Tls(theirs_, name);
    security.material.authority = ours_.certificate();
    return security;
  }
  static Security Secret(std::vector<std::string> secrets) {
    return {.secrets = std::move(secrets)};
  }
  GrpcConnection Dial(const Security& security) const {
    return {resolver_, address_, Credentials(security).now(), 1 << 20, {}};
  }
  absl::StatusOr<std::string> Authenticate(const Security& security) const {
    return replication::Authenticate(Dial(security));
  }

  mutable Resolver resolver_;
  const TempDir folder_;
  const std::string address_ = "unix:" + folder_.path() + "/b";
  const TestAuthority ours_;
  const TestAuthority theirs_{"their authority"};
};

struct Case {
  const char* what;
  Security dials;
  Security dialled;
  std::string who;       // which side refused
  std::string why;       // the reason
  std::string log = {};  // log line of the dialled node
};

TEST_F(AuthenticationOverGrpc, APeerWithTheRequiredCredentialsIsAuthenticated) {
  Security both = Good("a");
  both.secrets = {"one"};
  Security both_there = Good("b");
  both_there.secrets = {"two", "one"};
  Security one_way = Good("b");
  one_way.client_certificates = false;
  one_way.secrets = {"one"};
  Security without_certificate = one_way;
  const std::pair<Security, Security> pairs[] = {{Good("a"), Good("b")},
                                                 {Secret({"one"}), Secret({"one"})},
                                                 {Secret({"one", "two"}), Secret({"two", "one"})},
                                                 {both, both_there},
                                                 {without_certificate, one_way}};
  for (const auto& [dials, dialled] : pairs) {
    Member b(address_, dialled);
    const auto channel = Dial(dials);
    const auto pass = replication::Authenticate(channel);
    ASSERT_TRUE(pass.ok()) << pass.status();
    OpenStream(channel, *pass);
    EXPECT_EQ(b.acceptor().accepted, 1);
    EXPECT_EQ(b.log(), "");
  }
}

TEST_F(AuthenticationOverGrpc, ARefusalNamesTheRefusingNodeAndTheReason) {
  const std::string by_b = address_ + " refused this node: ";
  const std::string by_a = "this node refused " + address_ + ": ";
  const std::string closed = address_ + " closed the connection";
  const std::string unaccepted = "does not accept this node's certificate";
  Security no_certificate = Good("a");
  no_certificate.client_certificates = false;
  no_certificate.secrets = {"one"};
  Security other_secret = Good("a");
  other_secret.secrets = {"one"};
  Security with_secret = Good("b");
  with_secret.secrets = {"two"};
  const Case cases[] = {
      {"a certificate of another authority", Foreign("a"), Good("b"), closed, unaccepted},
      {"an expired certificate", Tls(ours_, "a", {.ends = -absl::Minutes(1)}), Good("b"), closed,
       unaccepted},
      {"no certificate", no_certificate, Good("b"), closed, unaccepted},
      {"the dialled one is of another authority", Good("a"), Foreign("b"), by_a,
       "the certificate of 'CN=b': unable to get local issuer certificate"},
      {"the dialled one has expired", Good("a"), Tls(ours_, "b", {.ends = -absl::Minutes(1)}), by_a,
       "the certificate of 'CN=b': certificate has expired"},
      {"TLS to one without", Good("a"), Secret({"one"}), by_a, "it does not speak TLS"},
      {"no TLS to one with", Secret({"one"}), Good("b"), closed, "it asks for TLS"},
      {"another secret", Secret({"one"}), Secret({"two"}), by_b, "the shared secret does not match",
       "the shared secret does not match"},
      {"another secret, over TLS", other_secret, with_secret, by_b,
       "the shared secret does not match", "the shared secret does not match"},
      {"a secret for one without", Secret({"one"}), Security(), by_b,
       "the other side has a shared secret, and this node none", "and this node none"},
  };
  for (const Case& c : cases) {
    Member b(address_, c.dialled);
    const auto result = Authenticate(c.dials);
    EXPECT_THAT(std::string(result.status().message()), AllOf(HasSubstr(c.who), HasSubstr(c.why)))
        << c.what;
    EXPECT_EQ(engine::ReasonIn(result.status()) == Reason::kWrongSecret,
              std::string(c.why).find("secret") != std::string::npos)
        << c.what;
    if (!c.log.empty()) {
      EXPECT_THAT(b.log(), AllOf(HasSubstr("refused unix"), HasSubstr(c.log))) << c.what;
    }
  }
}

TEST_F(AuthenticationOverGrpc, AnyNameOfTheNodesEndpointWillDo) {
  Member b("127.0.0.1:0", Secret({"one"}), "b.invalid:1");
  const std::string endpoint = "127.0.0.1:" + std::to_string(b.port());
  Resolver dns([&](auto&, auto found) { found(std::vector{endpoint}); });
  EXPECT_EQ(
      replication::Authenticate({dns, "alias:1", Credentials(Secret({"one"})).now(), 1 << 20, {}})
          .status(),
      absl::OkStatus());
}

// The relay says what b would say. It would complain of any proof.
TEST_F(AuthenticationOverGrpc, ARelayGetsNoProofAndIsBypassed) {
  const std::string own = "192.0.2.1:7002";
  Member relay(address_, Secret({"guess"}), own);
  const GrpcConnection first = Dial(Secret({"one"}));
  EXPECT_EQ(replication::Authenticate(first).status(),
            absl::UnavailableError(address_ + " redirects to " + own));
  EXPECT_EQ(relay.log(), "");
  EXPECT_EQ(resolver_.Follow(address_, MonoTime{}), own);
}

TEST(Redirection, EndsAndLeadsNeitherToThisMachineNorToNonsense) {
  Resolver resolver;
  const MonoTime now;
  for (const char* bad : {"", "b", "b\n:1", "unix:/b", "127.0.0.1:1"})
    EXPECT_FALSE(resolver.Redirect("service:1", bad, now)) << bad;
  EXPECT_TRUE(resolver.Redirect("service:1", "b:1", now));
  EXPECT_EQ(resolver.Follow("service:1", now), "b:1");
  EXPECT_EQ(resolver.Follow("service:1", now + Resolver::kRedirectionTime), "service:1");
}

// The replica's end of the stream reports the same refusal.
TEST_F(AuthenticationOverGrpc, ALinkBringsTheRefusal) {
  Member b(address_, Secret({"two"}));
  const std::pair<Security, const char*> cases[] = {
      {Secret({"one"}), "the shared secret does not match"},
      {Security(), "it asks for a shared secret or a certificate"}};
  for (const auto& [security, why] : cases) {
    const Credentials credentials(security);
    GrpcLoop loop;
    const auto transport = MakeGrpcTransport(loop, credentials, 1 << 20);
    Outcome outcome;
    const auto link = transport->Dial(address_, 1, outcome);
    link->Send(Hello{.group = "g", .name = "a"});
    ASSERT_TRUE(outcome.AwaitClosed());
    EXPECT_THAT(outcome.refusal(),
                AllOf(HasSubstr(address_ + " refused this node"), HasSubstr(why)));
    EXPECT_EQ(b.acceptor().accepted, 0);
  }
}

TEST_F(AuthenticationOverGrpc, ALinkThatIsAuthenticatedCarriesMessages) {
  Member b(address_, Secret({"one"}));
  const Credentials credentials(Secret({"one"}));
  GrpcLoop loop;
  const auto transport = MakeGrpcTransport(loop, credentials, 1 << 20);
  Outcome outcome;
  const auto link = transport->Dial(address_, 1, outcome);
  EXPECT_TRUE(link->Send(Hello{.group = "g", .name = "a"}));
  const absl::Time deadline = absl::Now() + kTestTimeout;
  while (b.acceptor().messages == 0 && absl::Now() < deadline) {
  }
  EXPECT_EQ(b.acceptor().messages, 1);
  link->Close();
  EXPECT_TRUE(outcome.AwaitClosed());
  EXPECT_EQ(outcome.refusal(), "");
}

// A stranger at a member's address learns only that a node wants to authenticate.
TEST_F(AuthenticationOverGrpc, NothingIsSentToAPeerWithoutTheSecret) {
  // The stranger accepts everyone, and would so receive the Hello.
  std::atomic<int> called{0};
  test::BlockingSyncService stranger([&](test::MasterEnd&) { ++called; });
  const SystemClock clock;
  const Credentials none(Secret({"guess"}));
  const auto authenticator = MakeAuthenticator(none, address_, clock, {});
  GrpcLoop loop;
  loop.builder().AddListeningPort(address_, grpc::InsecureServerCredentials());
  loop.builder().RegisterService(&stranger);
  ASSERT_TRUE(loop.StartServer({authenticator.get()}));

  const Credentials credentials(Secret({"one"}));
  const auto transport = MakeGrpcTransport(loop, credentials, 1 << 20);
  Outcome outcome;
  const auto link = transport->Dial(address_, 1, outcome);
  EXPECT_FALSE(link->Send(Hello{.group = "g", .name = "a"}));
  EXPECT_TRUE(outcome.AwaitClosed());
  EXPECT_EQ(called, 0);
}

TEST_F(AuthenticationOverGrpc, APeerWithOldCredentialsMustAuthenticateAgain) {
  Member b(address_, Secret({"old"}));
  const Security old = Secret({"old"});
  const auto channel = Dial(old);
  const auto pass = replication::Authenticate(channel);
  ASSERT_TRUE(pass.ok()) << pass.status();
  OpenStream(channel, *pass);
  EXPECT_EQ(b.acceptor().accepted, 1);
  b.credentials().Replace(Secret({"new", "old"}));
  EXPECT_EQ(OpenStream(channel, *pass).error_code(), grpc::StatusCode::UNAUTHENTICATED);
  EXPECT_EQ(b.acceptor().accepted, 1);
  EXPECT_TRUE(replication::Authenticate(channel).ok());
  b.credentials().Replace(Secret({"new"}));
  EXPECT_FALSE(replication::Authenticate(channel).ok());
}

// A running server gets new certificates, and no longer trusts the old authority.
TEST_F(AuthenticationOverGrpc, NewConnectionsUseNewCertificates) {
  Member b(address_, Good("b"));
  const Security ours = Good("a");
  const Security theirs = Tls(theirs_, "a");
  const auto channel = Dial(ours);
  EXPECT_TRUE(replication::Authenticate(channel).ok());
  EXPECT_FALSE(Authenticate(theirs).ok());
  b.credentials().Replace(Tls(theirs_, "b"));
  EXPECT_TRUE(Authenticate(theirs).ok());
  EXPECT_THAT(std::string(Authenticate(ours).status().message()),
              HasSubstr("'CN=b': unable to get local issuer certificate"));
  // The old connection is still open, but its next call is refused.
  EXPECT_THAT(std::string(replication::Authenticate(channel).status().message()),
              HasSubstr("'CN=a': unable to get local issuer certificate"));
}

// The callback of a channel's last call may hold the last reference to the channel.
TEST_F(AuthenticationOverGrpc, ACallbackMayBeTheLastToHoldItsChannel) {
  struct Held {
    Held(GrpcLoop& loop, GrpcConnection made)
        : connection(std::move(made)),
          caller(loop, connection, SystemClock().Mono() + kTestTimeout) {}
    ~Held() { gone->Notify(); }
    const GrpcConnection connection;
    UnaryCaller caller;
    std::shared_ptr<Signal> gone = std::make_shared<Signal>();
  };
  GrpcLoop loop;
  auto held = std::make_shared<Held>(loop, Dial(Secret({"one"})));
  const std::shared_ptr<Signal> gone = held->gone;
  const uint64_t seen = gone->Seen();
  std::promise<void> may_end;
  RequestSessionToken(held->caller, [held, let = may_end.get_future().share()](
                                        const absl::StatusOr<std::string>& pass) {
    EXPECT_FALSE(pass.ok());  // no server
    let.wait();
  });
  held.reset();
  may_end.set_value();
  EXPECT_TRUE(gone->WaitPast(seen, SystemClock().Mono() + kTestTimeout));
}

TEST_F(AuthenticationOverGrpc, AnOversizedMessageEndsTheCall) {
  Member b(address_, {});
  // First the server's limit refuses it, then the sender's own.
  for (const size_t sender_limit : {8 << 20, 1 << 20}) {
    grpc::ClientContext context;
    context.set_deadline(absl::ToChronoTime(absl::Now() + kTestTimeout));
    const auto stream = test::OpenSync(MakeChannel(address_, {}, sender_limit, {}), context);
    v1::FromReplica large;
    large.mutable_rewind_keys()->set_records(std::string(2 << 20, 'x'));
    stream->Write(large);
    v1::FromMaster ignored;
    while (stream->Read(&ignored)) {
    }
    EXPECT_EQ(stream->Finish().error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED);
    EXPECT_EQ(b.acceptor().messages, 0);
  }
}

}  // namespace
}  // namespace vigil::replication
