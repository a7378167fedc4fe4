// What clients, probes and strangers may ask of the admin service.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include "replication/net/grpc_credentials.h"
#include "tests/cluster/live_group.h"
#include "tests/cluster/network/generic_call.h"
#include "tests/support/fakes/test_authority.h"
#include "vigil/internal/rpc/admin_message.h"
#include "vigil/internal/rpc/wire.h"
#include "vigil/types/list.h"
#include "vigil/vigil.h"

namespace vigil::test {
namespace {

class AdminAccess : public testing::Test {
 protected:
  static constexpr char kMembers[] = "what only members know";
  static constexpr char kReaders[] = "what readers know";
  static constexpr char kWriters[] = "what writers know";
  static constexpr char kOperators[] = "what operators know";
  static constexpr char kReflection[] = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo";

  // Node a of a group of `members`.
  void Open(int members, const std::optional<TlsOptions>& tls = {}) {
    options_ = OptionsOfGroup(members, "")[0];
    options_.security = {
        .tls = tls,
        .secrets = {kMembers},
        .clients = {
            {kReaders}, {kWriters, ClientAccess::kReadWrite}, {kOperators, ClientAccess::kAdmin}}};
    node_ = std::make_unique<LiveNode>(options_);
    ASSERT_TRUE(node_->status().ok()) << node_->status();
  }
  absl::StatusOr<std::unique_ptr<Client>> Connect(const char* secret,
                                                  const std::optional<TlsOptions>& tls = {}) const {
    return Client::Connect(
        {.addresses = {options_.members[0].address}, .secret = secret, .tls = tls},
        absl::Seconds(30));
  }
  // As grpcurl calls.
  CallResult Ask(const std::string& path, const std::string& request,
                 const std::string& token = {}) const {
    return Call(replication::MakeChannel(options_.members[0].address, {}, 1 << 20, {}), path,
                BufferOf(request), "", false, token);
  }
  // 1: SERVING. 2: NOT_SERVING.
  int Health(const std::string& service) const {
    const std::string reply = Ask("/grpc.health.v1.Health/Check",
                                  std::string{'\x0a', static_cast<char>(service.size())} + service)
                                  .last;
    return reply.size() == 2 ? reply[1] : 0;
  }

  Options options_;
  std::unique_ptr<LiveNode> node_;
};

TEST_F(AdminAccess, EachSecretGrantsItsOwnAccessLevel) {
  Open(1);
  EXPECT_TRUE(absl::IsUnauthenticated(Connect("").status()));
  EXPECT_TRUE(absl::IsUnauthenticated(Connect("what nobody knows").status()));
  const auto writer = Connect(kWriters).value();
  EXPECT_TRUE(writer->Set("k", "v").ok());
  EXPECT_TRUE(absl::IsPermissionDenied(writer->admin().RemoveMember("z")));
  const auto reader = Connect(kReaders).value();
  EXPECT_TRUE(absl::IsPermissionDenied(reader->Delete("k").status()));
  EXPECT_EQ(reader->Get("k").value().data, "v");
  EXPECT_EQ(reader->List("list").Size().value(), 0u);
  const admin::QueryRequest pop{std::make_shared<internal::Command>(internal::Command{
      .kind = internal::Command::Kind::kRead, .rule = "list.pop", .key = "list"})};
  EXPECT_EQ(Ask(admin::PathOf(pop), admin::EncodeRequest(pop), kReaders).status.error_code(),
            grpc::StatusCode::FAILED_PRECONDITION);
  EXPECT_TRUE(absl::IsNotFound(Connect(kOperators).value()->admin().RemoveMember("z")));

  // All passes end here: one client gets another, the other one is out.
  options_.security.clients.erase(options_.security.clients.begin());
  ASSERT_TRUE((*node_)->admin().UpdateSecurity(options_.security).ok());
  EXPECT_TRUE(writer->Get("k").ok());
  EXPECT_TRUE(absl::IsUnauthenticated(reader->Get("k").status()));
}

TEST_F(AdminAccess, ARemovedClientLosesItsOpenStreamAndItsWatch) {
  Open(1);
  const auto removed = Connect(kWriters).value();
  const auto kept = Connect(kOperators).value();
  for (Client* client : {removed.get(), kept.get()}) ASSERT_TRUE(client->Set("k", "1").ok());
  std::promise<absl::Status> ended;
  const auto watch = removed->Watch({.prefix = "later"}, [&](const ChangeBatch& batch) {
    EXPECT_TRUE(batch.changes.empty());
    if (!batch.status.ok()) ended.set_value(batch.status);
  });
  ASSERT_TRUE(watch.ok());
  ASSERT_TRUE(removed->Get("k").ok());
  EXPECT_EQ((*node_)->status().failed_logins, 0u);

  options_.security.clients.erase(options_.security.clients.begin() + 1);
  ASSERT_TRUE((*node_)->admin().UpdateSecurity(options_.security).ok());
  EXPECT_EQ(kept->Increment("later").value().value, 1);
  EXPECT_FALSE(removed->Set("k", "2", {.timeout = absl::Milliseconds(300)}).ok());
  EXPECT_EQ((*node_)->Get("k").value().data, "1");
  EXPECT_TRUE(absl::IsUnauthenticated(ended.get_future().get()));
  EXPECT_GT((*node_)->status().failed_logins, 0u);
}

TEST_F(AdminAccess, NoClientForwardsAScript) {
  Open(1);
  EXPECT_EQ(Connect(kOperators).value()->Call("__vigil__:redis-2", {"k"}, "").status().code(),
            absl::StatusCode::kPermissionDenied);
}

TEST_F(AdminAccess, LargeReadsBeyondTheBudgetTakeTurns) {
  Open(1);
  ASSERT_TRUE((*node_)->admin().ConfigSet({{"max_memory", "64mb"}}).ok());
  const auto client = Connect(kWriters).value();
  for (int i = 0; i < 10; ++i)
    ASSERT_TRUE(client->List("l").PushBack(std::string(900'000, 'v')).ok());
  std::vector<std::jthread> readers;
  for (int i = 0; i < 6; ++i)
    readers.emplace_back(
        [&] { EXPECT_EQ(client->List("l").Range(0, -1).status(), absl::OkStatus()); });
}

TEST_F(AdminAccess, AReadThatWaitsGivesItsThreadBackSoon) {
  Open(1);
  const admin::GetRequest never{
      .key = "k",
      .freshness = Freshness{.level = Freshness::kAtLeast, .epoch = 999, .index = 1, .leader = 1}};
  EXPECT_EQ(Ask(admin::PathOf(never), admin::EncodeRequest(never), kReaders).status.error_code(),
            grpc::StatusCode::UNAVAILABLE);
}

TEST_F(AdminAccess, NoClientActsAsAMember) {
  Open(1);
  for (const char* path : {"/vigil.v1.Sentinel/Ask", "/vigil.v1.Replication/Sync"})
    EXPECT_EQ(Ask(path, "", kOperators).status.error_code(), grpc::StatusCode::PERMISSION_DENIED)
        << path;
  Options joins = OptionsOfGroup(1, "")[0];
  joins.node_id = joins.members[0].name = "d";
  joins.join = {options_.members[0].address};
  joins.security.secrets = {kOperators};
  LiveNode impostor(joins);
  EXPECT_TRUE(Eventually([&] {
    return impostor->status().unavailable_reason.find("does not make a member") !=
           std::string::npos;
  })) << impostor->status().unavailable_reason;
  EXPECT_TRUE((*node_)->status().replicas.empty());
}

TEST_F(AdminAccess, AnUnauthenticatedClientGetsOnlyTheHealth) {
  Open(1);
  for (const admin::Request& like : admin::AllRequests()) {
    const std::string path = admin::PathOf(like);
    const bool open = path == "/grpc.health.v1.Health/Check";
    for (const char* token : {"", "a token of its own", kMembers}) {
      EXPECT_EQ(Ask(path, "", token).status.error_code(),
                open ? grpc::StatusCode::OK : grpc::StatusCode::UNAUTHENTICATED)
          << path;
    }
  }
  EXPECT_EQ(Ask(kReflection, "").status.error_code(), grpc::StatusCode::UNAUTHENTICATED);
  EXPECT_EQ(Ask("/grpc.health.v1.Health/Check", std::string(5000, 'x')).status.error_code(),
            grpc::StatusCode::RESOURCE_EXHAUSTED);
  EXPECT_TRUE(Eventually([&] { return Health("ready") == 1; }));
  EXPECT_EQ(Health("master"), 1);
}

TEST_F(AdminAccess, ANodeWithoutAMasterIsAliveButNotReady) {
  Open(3);
  EXPECT_EQ(Health(""), 1);
  EXPECT_EQ(Health("ready"), 2);
  EXPECT_EQ(Health("master"), 2);
}

TEST_F(AdminAccess, ReflectionDescribesTheServices) {
  using testing::HasSubstr;
  Open(1);
  EXPECT_THAT(Ask(kReflection, std::string("\x3a\x00", 2), kReaders).last,
              AllOf(HasSubstr("vigil.admin.v1.Admin"), HasSubstr("grpc.health.v1.Health")));
  EXPECT_THAT(Ask(kReflection, "\x22\x14vigil.admin.v1.Admin", kReaders).last,
              AllOf(HasSubstr("commit_index"), HasSubstr("nanos")));
}

TEST_F(AdminAccess, WithTlsAClientNeedsWhatTheGroupAsksFor) {
  const TestAuthority authority;
  const auto node = authority.Issue("a");
  const auto client = authority.Issue("client", {.use = "clientAuth"});
  const TlsOptions anonymous{.ca_pem = authority.certificate()};
  for (const bool mutual : {false, true}) {
    Open(1, TlsOptions{.certificate_pem = node.certificate,
                       .key_pem = node.key,
                       .ca_pem = authority.certificate(),
                       .client_certificates = mutual});
    EXPECT_EQ(Connect(kWriters, anonymous).ok(), !mutual);
  }
  const TlsOptions certified{.certificate_pem = client.certificate,
                             .key_pem = client.key,
                             .ca_pem = authority.certificate()};
  EXPECT_TRUE(Connect(kWriters, certified).value()->Set("k", "v").ok());
  EXPECT_TRUE(absl::IsUnauthenticated(Connect("", certified).status()));
}

}  // namespace
}  // namespace vigil::test
