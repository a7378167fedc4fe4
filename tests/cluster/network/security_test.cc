// Tests of certificates and secrets in groups of real nodes. Members connect, strangers are
// refused, both sides report why, and certificates and secrets can be replaced while the nodes run.
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <openssl/evp.h>

#include <fstream>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "replication/net/grpc_authentication.h"
#include "replication/net/grpc_channel.h"
#include "replication/net/grpc_credentials.h"
#include "replication/net/grpc_loop.h"
#include "tests/cluster/live_group.h"
#include "tests/support/fakes/test_authority.h"
#include "vigil/client.h"
#include "vigil/witness.h"

namespace vigil::test {
namespace {

using testing::AllOf;
using testing::HasSubstr;

const std::string kSecret = "the secret of the test's group";

TlsOptions Pem(const TestAuthority& authority, const std::string& name) {
  const auto issued = authority.Issue(name);
  return {.certificate_pem = issued.certificate,
          .key_pem = issued.key,
          .ca_pem = authority.certificate()};
}

// A group of three nodes, which the test may modify one at a time.
class Nodes {
 public:
  explicit Nodes(const LiveGroup::Change& change) {
    options = OptionsOfGroup(3, folder_.path());
    for (Options& o : options) change(o);
  }
  // Opens all nodes, and makes a first write: a group is formed by all its members.
  void Open() {
    for (const Options& o : options) {
      nodes.push_back(std::make_unique<LiveNode>(o));
      ASSERT_TRUE(nodes.back()->status().ok()) << nodes.back()->status();
    }
    ASSERT_TRUE(SetOnTheMaster("first").ok()) << at(0).LogText();
    ASSERT_GE(AwaitGroup(nodes), 0) << at(0).LogText();
  }
  // Waits until no node refuses another.
  bool AllAreWelcome() {
    return Eventually([&] {
      for (const auto& node : nodes) {
        for (const PeerStatus& peer : (*node)->status().peers) {
          if (!peer.refusal.empty() || peer.sdown) return false;
        }
      }
      return true;
    });
  }
  // Reopens node c without its data and with changed options. The other nodes keep working.
  void ReopenC(const LiveGroup::Change& change) {
    nodes.pop_back();
    Options c = options[2];
    c.data_dir += ".new";
    change(c);
    nodes.push_back(std::make_unique<LiveNode>(c));
    ASSERT_TRUE(at(2).status().ok()) << at(2).status();
    ASSERT_TRUE(SetOnTheMaster("k").ok()) << at(0).LogText();
  }
  LiveNode& at(size_t i) { return *nodes[i]; }
  // Why node `i` and `name` are not connected, as reported by node `i`.
  std::string RefusalAt(size_t i, const std::string& name) {
    for (const PeerStatus& peer : at(i)->status().peers) {
      if (peer.name == name) return peer.refusal;
    }
    return {};
  }
  absl::Status SetOnTheMaster(const std::string& key) {
    absl::Status last;
    Eventually([&] {
      for (const auto& node : nodes) {
        last = (*node)->Set(key, "v", {.ack = Ack::kQuorum}).status();
        if (last.ok()) return true;
      }
      return false;
    });
    return last;
  }

 private:
  const TempDir folder_;  // outlives the nodes

 public:
  std::vector<Options> options;
  std::vector<std::unique_ptr<LiveNode>> nodes;
};

TEST(NodeSecurity, AGroupWithCertificatesAndASecretReplicatesAndFailsOver) {
  const TestAuthority authority;
  Nodes group(
      [&](Options& o) { o.security = {.tls = Pem(authority, o.node_id), .secrets = {kSecret}}; });
  group.Open();
  const int master = AwaitMaster(group.nodes);
  ASSERT_GE(master, 0) << group.at(0).LogText();
  const auto m = static_cast<size_t>(master);
  ASSERT_TRUE(group.at(m)->Set("k", "v", {.ack = Ack::kQuorum}).ok());
  group.nodes[m].reset();
  group.nodes.erase(group.nodes.begin() + master);
  const int next = AwaitMaster(group.nodes);
  ASSERT_GE(next, 0) << group.at(0).LogText();
  LiveNode& heir = group.at(static_cast<size_t>(next));
  EXPECT_EQ(heir->Get("k")->data, "v");
  EXPECT_TRUE(heir->Set("k", "w", {.ack = Ack::kQuorum}).ok());
  EXPECT_THAT(heir.LogText(), Not(HasSubstr("-peer-refused")));
  // Reopen the old master.
  group.nodes.push_back(std::make_unique<LiveNode>(group.options[m]));
  EXPECT_TRUE(Eventually([&] {
    const auto read = (*group.nodes.back())->Get("k");
    return read.ok() && read->data == "w";
  })) << group.nodes.back()->LogText();
}

// Only c has a certificate of another authority; c trusts the group's authority, too.
TEST(NodeSecurity, ANodeOfAnotherAuthorityIsRefusedAndTheOthersSayWhy) {
  const TestAuthority ours;
  const TestAuthority theirs("their authority");
  Nodes group([&](Options& o) { o.security.tls = Pem(ours, o.node_id); });
  group.Open();
  group.ReopenC([&](Options& o) {
    o.security.tls = Pem(theirs, o.node_id);
    o.security.tls->ca_pem += ours.certificate();
  });
  const std::string why = "the certificate of 'CN=c': unable to get local issuer certificate";
  // c is refused in the handshake, which gives no reason. a has one when it dials c.
  EXPECT_TRUE(Eventually([&] { return !group.RefusalAt(0, "c").empty(); }));
  EXPECT_THAT(
      group.RefusalAt(0, "c"),
      AllOf(HasSubstr("this node refused " + group.options[2].members[2].address), HasSubstr(why)));
  EXPECT_FALSE(group.at(2)->Get("k").ok());
}

// A member's certificate is not accepted from another member's address.
TEST(NodeSecurity, ACertificateForAnotherHostIsRefusedUnlessTheHostCheckIsOff) {
  const TestAuthority authority;
  for (const bool check : {true, false}) {
    const auto tls = [&](const std::string& name, const std::string& host) {
      const auto issued = authority.Issue(name, {.for_whom = host});
      return TlsOptions{.certificate_pem = issued.certificate,
                        .key_pem = issued.key,
                        .ca_pem = authority.certificate(),
                        .check_host = check};
    };
    Nodes group([&](Options& o) { o.security.tls = tls(o.node_id, "IP:127.0.0.1"); });
    group.Open();
    group.ReopenC([&](Options& o) { o.security.tls = tls(o.node_id, "DNS:c.shop"); });
    if (check) {
      // First a may say that c has lost its identity.
      EXPECT_TRUE(Eventually([&] {
        return absl::StrContains(group.RefusalAt(0, "c"), "'CN=c': it is not for '127.0.0.1'");
      })) << group.RefusalAt(0, "c");
    } else {
      // c is admitted, and becomes a member again.
      EXPECT_TRUE(Eventually([&] {
        return group.at(2)->status().linked && group.at(2)->status().kind == MemberKind::kMember;
      }));
    }
  }
}

struct Misfit {
  const char* name;
  LiveGroup::Change change;  // of node c
  const char* why;           // why c is refused
  const char* why_there;     // why c refuses others
};

class MisfitTest : public testing::TestWithParam<Misfit> {};

TEST_P(MisfitTest, IsRefusedOnBothSidesWithTheReason) {
  Nodes group([](Options&) {});
  group.Open();
  group.ReopenC(GetParam().change);
  EXPECT_TRUE(Eventually([&] { return !group.at(2)->status().refusal.empty(); }));
  EXPECT_THAT(group.at(2)->status().refusal,
              AllOf(HasSubstr("refused this node"), HasSubstr(GetParam().why)));
  EXPECT_TRUE(Eventually([&] { return !group.RefusalAt(0, "c").empty(); }));
  EXPECT_THAT(group.RefusalAt(0, "c"),
              AllOf(HasSubstr("refused this node"), HasSubstr(GetParam().why_there)));
  // Both nodes also log the reason.
  EXPECT_TRUE(group.at(0).AwaitLog(GetParam().why_there));
  EXPECT_TRUE(group.at(2).AwaitLog(GetParam().why));
  EXPECT_FALSE(group.at(2)->Get("k").ok());
}

INSTANTIATE_TEST_SUITE_P(
    All, MisfitTest,
    testing::Values(Misfit{"Group", [](Options& o) { o.group = "other"; },
                           "c is of group \"other\", not \"test\"",
                           "a is of group \"test\", not \"other\""},
                    Misfit{"Secret", [](Options& o) { o.security.secrets = {kSecret}; },
                           "the other side has a shared secret, and this node none",
                           "it asks for a shared secret"}),
    [](const auto& misfit) { return std::string(misfit.param.name); });

TEST(NodeSecurity, ANodeWithAnotherSecretIsRefusedOnBothSides) {
  Nodes group([&](Options& o) { o.security.secrets = {kSecret}; });
  group.Open();
  group.ReopenC([&](Options& o) { o.security.secrets = {"some other secret of 30"}; });
  const std::string why = "the shared secret does not match";
  EXPECT_TRUE(Eventually([&] { return !group.at(2)->status().refusal.empty(); }));
  EXPECT_THAT(group.at(2)->status().refusal, AllOf(HasSubstr("refused this node"), HasSubstr(why)));
  EXPECT_THAT(group.at(2)->status().peers, ::testing::Contains(::testing::Field(
                                               &PeerStatus::refusal_reason, Reason::kWrongSecret)));
  EXPECT_TRUE(group.at(0).AwaitLog("refused ipv4:127.0.0.1: " + why));
  EXPECT_FALSE(group.at(2)->Get("k").ok());
}

// A node with the name and address of a member, but the data of another group.
TEST(NodeSecurity, ANodeWithOtherDataIsRefusedAndSaysWhy) {
  Nodes group([](Options&) {});
  group.Open();
  const std::string other_data = group.options[2].data_dir;
  ASSERT_TRUE(Eventually([&] { return group.at(2)->Exists("first").value_or(false); }));
  group.nodes.clear();
  for (Options& o : group.options) o.data_dir += ".second";
  group.Open();
  group.ReopenC([&](Options& o) { o.data_dir = other_data; });
  const auto says = [&](const std::string& text) {
    return text.find("another lineage") != std::string::npos;
  };
  EXPECT_TRUE(Eventually([&] { return says(group.at(2)->status().refusal); }))
      << group.at(2).LogText();
  EXPECT_TRUE(Eventually([&] { return says(group.RefusalAt(0, "c")); })) << group.at(0).LogText();
  for (const size_t i : {0, 2}) EXPECT_TRUE(group.at(i).AwaitLog("another lineage"));
  EXPECT_FALSE(group.at(2)->Get("k").ok());
}

// The running nodes change from {old} to {new} one after the other, and no write fails.
TEST(NodeSecurity, ASecretIsReplacedWithoutAGap) {
  const std::string old = kSecret;
  const std::string fresh = "another one, of the same group";
  Nodes group([&](Options& o) { o.security.secrets = {old}; });
  group.Open();
  const auto epoch = group.at(0)->status().role.epoch;
  int step = 0;
  for (const auto& secrets :
       std::vector<std::vector<std::string>>{{old, fresh}, {fresh, old}, {fresh}}) {
    for (const auto& node : group.nodes) {
      ASSERT_TRUE((*node)->admin().UpdateSecurity({.secrets = secrets}).ok());
      EXPECT_TRUE(group.SetOnTheMaster(absl::StrCat("step ", step++)).ok());
    }
  }
  EXPECT_EQ(group.at(0)->status().role.epoch, epoch);
  EXPECT_TRUE(group.AllAreWelcome());
  // A node that starts now needs the new secret.
  group.nodes.pop_back();
  LiveNode late(group.options[2]);
  ASSERT_TRUE(late.status().ok()) << late.status();
  EXPECT_TRUE(Eventually([&] { return !late->status().refusal.empty(); }));
  EXPECT_THAT(late->status().refusal, HasSubstr("does not match"));
}

TEST(NodeSecurity, AMemberWhoseSecretIsRemovedLosesItsOpenStreams) {
  const std::string fresh = "another one, of the same group";
  Nodes group([&](Options& o) { o.security.secrets = {kSecret, fresh}; });
  group.options[2].security.secrets = {kSecret};
  group.options[2].priority = 0;
  group.Open();
  ASSERT_TRUE(group.at(2)->Set("forwarded", "before").ok());
  for (const size_t i : {0, 1})
    ASSERT_TRUE(group.at(i)->admin().UpdateSecurity({.secrets = {fresh}}).ok());
  EXPECT_FALSE(group.at(2)->Set("forwarded", "after", {.timeout = absl::Milliseconds(300)}).ok());
  ASSERT_TRUE(group.SetOnTheMaster("later").ok());
  EXPECT_TRUE(Eventually([&] { return !group.at(2)->status().linked; }));
  EXPECT_FALSE(group.at(2)->Exists("later").value());
  ASSERT_TRUE(Eventually([&] { return group.at(0)->Exists("later").value_or(false); }));
  EXPECT_EQ(group.at(0)->Get("forwarded").value().data, "before");
}

TEST(NodeSecurity, ReplicasStopFollowingAMasterWhoseSecretTheyHaveRemoved) {
  LiveGroup group(3, [](Options& o) { o.security.secrets = {kSecret}; });
  Node& master = group.master();
  ASSERT_TRUE(master.Set("k", "before", {.ack = Ack::Replicas(2)}).ok());
  for (Node* replica : group.replicas())
    ASSERT_TRUE(
        replica->admin().UpdateSecurity({.secrets = {"what the master does not know"}}).ok());
  EXPECT_FALSE(
      master.Set("k", "after", {.ack = Ack::kQuorum, .timeout = absl::Milliseconds(300)}).ok());
}

// Changes from one authority to another. Both are trusted in between.
TEST(NodeSecurity, CertificatesInMemoryAreReplacedWithoutAGap) {
  const TestAuthority old;
  const TestAuthority fresh("the next authority");
  const auto material = [&](const TestAuthority& issuer, const std::string& name,
                            const std::string& believed) {
    TlsOptions tls = Pem(issuer, name);
    tls.ca_pem = believed;
    return SecurityOptions{.tls = tls};
  };
  Nodes group([&](Options& o) { o.security = material(old, o.node_id, old.certificate()); });
  group.Open();
  const auto epoch = group.at(0)->status().role.epoch;
  const std::string both = old.certificate() + fresh.certificate();
  int step = 0;
  for (int phase = 0; phase < 3; ++phase) {
    for (size_t i = 0; i < 3; ++i) {
      ASSERT_TRUE(group.at(i)
                      ->admin()
                      .UpdateSecurity(material(phase == 0 ? old : fresh, group.options[i].node_id,
                                               phase == 2 ? fresh.certificate() : both))
                      .ok());
      EXPECT_TRUE(group.SetOnTheMaster(absl::StrCat("step ", step++)).ok());
    }
  }
  // A call on an older connection may have been refused meanwhile.
  EXPECT_TRUE(group.AllAreWelcome());
  EXPECT_EQ(group.at(0)->status().role.epoch, epoch);
}

// --- One node, and a client without a node

class Files {
 public:
  void Write(const TestAuthority& authority, const std::string& name,
             const TestAuthority::Terms& terms = {}) const {
    const auto issued = authority.Issue(name, terms);
    std::ofstream(path("crt")) << issued.certificate;
    std::ofstream(path("key")) << issued.key;
    std::ofstream(path("ca")) << authority.certificate();
  }
  std::string path(const std::string& what) const { return folder_.path() + "/" + what; }
  TlsOptions options() const {
    return {.certificate_file = path("crt"),
            .key_file = path("key"),
            .ca_file = path("ca"),
            .reload_period = absl::Milliseconds(100)};
  }

 private:
  const TempDir folder_;
};

absl::Status AskIn(const std::string& address, const TestAuthority& authority) {
  const auto issued = authority.Issue("client");
  const replication::Credentials credentials(replication::Security{
      .tls = true, .material = {issued.certificate, issued.key, authority.certificate()}});
  std::promise<absl::Status> told;
  replication::GrpcLoop loop;
  const replication::GrpcConnection connection(loop.resolver(), address, credentials.now(), 1 << 20,
                                               {});
  replication::UnaryCaller caller(loop, connection, SystemClock().Mono() + absl::Seconds(20));
  replication::RequestSessionToken(
      caller, [&](const absl::StatusOr<std::string>& pass) { told.set_value(pass.status()); });
  return told.get_future().get();
}

// How the first call of a new channel ends. kUnimplemented: it has reached the node.
absl::StatusCode FirstCall(const std::string& address, replication::Security security) {
  const replication::Credentials credentials(std::move(security));
  std::promise<absl::StatusCode> told;
  replication::GrpcLoop loop;
  replication::UnaryChannel channel(loop, credentials, 1 << 20);
  channel.Call(address, "/no.Such/Method", "", absl::Seconds(20),
               [&](const auto&, const replication::UnaryResult& result) {
                 told.set_value(result.reply.status().code());
               });
  return told.get_future().get();
}

TEST(NodeSecurity, AGroupMovesToTlsAndBackOneNodeAtATime) {
  using enum absl::StatusCode;
  const TestAuthority authority;
  const auto issued = authority.Issue("client");
  const replication::Security plain{.secrets = {kSecret}};
  replication::Security tls = plain;
  tls.tls = true;
  tls.material = {issued.certificate, issued.key, authority.certificate()};
  replication::Security either = tls;
  either.tls_is_optional = true;
  replication::Security stranger = either;
  stranger.secrets = {"some other secret of 30"};

  Nodes group([](Options& o) { o.security.secrets = {kSecret}; });
  group.Open();
  enum Kind { kPlain, kOptional, kRequired };
  int step = 0;
  for (const Kind kind : {kOptional, kRequired, kOptional, kPlain}) {
    for (size_t i = 0; i < 3; ++i) {
      SCOPED_TRACE(absl::StrCat("step ", ++step));
      Options& o = group.options[i];
      o.security.tls = Pem(authority, o.node_id);
      o.security.tls->optional = kind == kOptional;
      if (kind == kPlain) o.security.tls.reset();
      group.nodes[i].reset();
      group.nodes[i] = std::make_unique<LiveNode>(o);
      ASSERT_TRUE(group.at(i).status().ok()) << group.at(i).status();
      const std::string key = absl::StrCat(step);
      ASSERT_TRUE(group.SetOnTheMaster(key).ok());
      for (const auto& node : group.nodes) {
        ASSERT_TRUE(Eventually([&] { return (*node)->Get(key).ok(); })) << node->LogText();
      }
      ASSERT_TRUE(group.AllAreWelcome());
    }
    const std::string& address = group.options[0].members[0].address;
    EXPECT_EQ(FirstCall(address, plain) == kUnimplemented, kind != kRequired);
    EXPECT_EQ(FirstCall(address, tls) == kUnimplemented, kind != kPlain);
    // A cut connection would count as a sign that the process has died.
    EXPECT_EQ(FirstCall(address, either), kUnimplemented);
    EXPECT_EQ(FirstCall(address, stranger), kUnauthenticated);
  }
}

TEST(NodeSecurity, ReplacedFilesAreUsedAndTheOldOnesRefused) {
  const TestAuthority old;
  const TestAuthority fresh("the next authority");
  const Files files;
  files.Write(old, "a");
  LiveGroup group(1, [&](Options& o) { o.security.tls = files.options(); });
  const std::string address = group.master().status().server.address;
  EXPECT_TRUE(AskIn(address, old).ok()) << AskIn(address, old);
  EXPECT_FALSE(AskIn(address, fresh).ok());
  // A key that does not match the certificate, as halfway through a replacement, is not used.
  std::ofstream(files.path("key")) << fresh.Issue("a").key;
  EXPECT_TRUE(group.live(0).AwaitLog("kept the old certificates"));
  EXPECT_THAT(group.live(0).LogText(), HasSubstr("the key is not the certificate's"));
  EXPECT_TRUE(AskIn(address, old).ok());
  files.Write(fresh, "a");
  EXPECT_TRUE(group.live(0).AwaitLog("read new certificates"));
  EXPECT_TRUE(AskIn(address, fresh).ok()) << AskIn(address, fresh);
  EXPECT_FALSE(AskIn(address, old).ok());
}

TEST(NodeSecurity, AClientAndAWitnessUseReplacedFiles) {
  const TestAuthority old;
  const TestAuthority fresh("the next authority");
  LiveGroup group(1, [&](Options& o) { o.security.tls = Pem(fresh, "a"); });
  const ServerStatus server = group.master().status().server;
  const Files files;
  files.Write(old, "client");
  const auto client =
      Client::Connect({.addresses = {server.address}, .tls = files.options()}, absl::ZeroDuration())
          .value();
  const auto witness =
      Witness::Start({.group = server.group, .addresses = {server.address}, .tls = files.options()})
          .value();
  files.Write(fresh, "client");
  EXPECT_TRUE(Eventually([&] { return client->status().ok(); })) << client->status().status();
  EXPECT_TRUE(Eventually([&] { return group.master().status().witnesses == 1; }))
      << witness->health();
}

TEST(NodeSecurity, TheExpiryInTheStatusFollowsEachReplacement) {
  const TestAuthority authority;
  const Files files;
  files.Write(authority, "a", {.ends = absl::Minutes(10)});
  LiveGroup group(1, [&](Options& o) { o.security.tls = files.options(); });
  const auto minutes_left = [&] {
    return absl::ToDoubleMinutes(group.master().status().certificate_expiry.value() - absl::Now());
  };
  EXPECT_NEAR(minutes_left(), 10, 5);
  files.Write(authority, "a", {.ends = absl::Minutes(30)});
  ASSERT_TRUE(group.live(0).AwaitLog("read new certificates"));
  EXPECT_NEAR(minutes_left(), 30, 5);
  ASSERT_TRUE(group.master().admin().UpdateSecurity({.tls = Pem(authority, "a")}).ok());
  EXPECT_NEAR(minutes_left(), 60, 5);
}

TEST(NodeSecurity, AMissingProviderOfOpenSslIsAnErrorAtTheStart) {
  const TempDir folder;
  const Options options = OptionsOfGroup(1, folder.path())[0];
  const std::vector<std::string> addresses = {options.members[0].address};
  ASSERT_EQ(EVP_set_default_properties(nullptr, "provider=absent"), 1);
  for (const absl::Status& error :
       {Node::Open(options).status(),
        Client::Connect({.addresses = addresses, .secret = kSecret}).status(),
        Witness::Start({.group = "g", .addresses = addresses, .secret = kSecret}).status()}) {
    EXPECT_THAT(error.ToString(),
                AllOf(HasSubstr("FAILED_PRECONDITION: OpenSSL"), HasSubstr("(error:")));
  }
  EXPECT_EQ(Node::Open({}).status(), absl::OkStatus());
  ASSERT_EQ(EVP_set_default_properties(nullptr, ""), 1);
}

TEST(NodeSecurity, OpenRefusesInvalidTlsSettings) {
  const TestAuthority authority;
  const Files files;
  const TempDir folder;
  const auto why = [&](const TlsOptions& tls) {
    Options o = OptionsOfGroup(1, folder.path())[0];
    o.security.tls = tls;
    const LiveNode node(o);
    EXPECT_EQ(node.status().code(), absl::StatusCode::kInvalidArgument);
    return std::string(node.status().message());
  };
  EXPECT_THAT(why(files.options()), HasSubstr("security.tls.certificate_file is '" +
                                              files.path("crt") + "', which cannot be read"));
  TlsOptions expired = Pem(authority, "a");
  const auto issued = authority.Issue("a", {.ends = -absl::Minutes(1)});
  expired.certificate_pem = issued.certificate;
  expired.key_pem = issued.key;
  EXPECT_THAT(why(expired), HasSubstr("'CN=a': certificate has expired"));
  TlsOptions mixed = Pem(authority, "a");
  mixed.key_pem = authority.Issue("a").key;
  EXPECT_THAT(why(mixed), HasSubstr("the key is not the certificate's"));
}

TEST(NodeSecurity, AnUpdateThatDoesNotFitChangesNothing) {
  const TestAuthority authority;
  LiveGroup group(1, [&](Options& o) { o.security.tls = Pem(authority, o.node_id); });
  Node& node = group.master();
  const std::string address = node.status().server.address;
  EXPECT_EQ(node.admin().UpdateSecurity({}).code(), absl::StatusCode::kFailedPrecondition);
  TlsOptions one_way = Pem(authority, "a");
  one_way.client_certificates = false;
  EXPECT_EQ(node.admin().UpdateSecurity({.tls = one_way, .secrets = {kSecret}}).code(),
            absl::StatusCode::kFailedPrecondition);
  TlsOptions mixed = Pem(authority, "a");
  mixed.key_pem = authority.Issue("a").key;
  EXPECT_EQ(node.admin().UpdateSecurity({.tls = mixed}).code(), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(node.admin().UpdateSecurity({.tls = Pem(authority, "a"), .secrets = {"x"}}).code(),
            absl::StatusCode::kInvalidArgument);
  EXPECT_TRUE(AskIn(address, authority).ok());
}

// --- Unix sockets

TEST(NodeUnixSocket, AGroupOnUnixSocketsReplicatesAndFailsOver) {
  const TempDir sockets;
  LiveGroup group(3, [&](Options& o) {
    for (MemberAddress& member : o.members)
      member.address = absl::StrCat("unix:", sockets.path(), "/", member.name);
  });
  ASSERT_TRUE(group.master().Set("k", "v", {.ack = Ack::kQuorum}).ok());
  const size_t master = group.master_index();
  group.Close(master);
  const int next = group.AwaitNextMaster();
  ASSERT_GE(next, 0);
  EXPECT_EQ(group.live(next)->Get("k")->data, "v");
  group.Open(master);
  EXPECT_TRUE(Eventually([&] { return group.live(master)->Exists("k").value_or(false); }));
}

TEST(NodeUnixSocket, ASocketInUseIsRefusedAndKeepsWorking) {
  const TempDir sockets;
  const std::string address = "unix:" + sockets.path() + "/a";
  LiveGroup group(1, [&](Options& o) { o.members[0].address = address; });
  const TempDir folder;
  Options second = OptionsOf({1}, 0, folder.path());
  second.members[0].address = address;
  const LiveNode refused(second);
  EXPECT_EQ(refused.status().code(), absl::StatusCode::kUnavailable);
  EXPECT_THAT(std::string(refused.status().message()), HasSubstr("another process listens on it"));
  EXPECT_TRUE(group.master().Set("k", "v", {.ack = Ack::kQuorum}).ok());
}

}  // namespace
}  // namespace vigil::test
