// Which passwords open the group's protocol, and for how long.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "engine/base/input_file.h"
#include "replication/auth/authentication.h"
#include "tests/support/temp_dir.h"
#include "vigil/redis/config/deployment.h"
#include "vigil/server/peers/group_access.h"
#include "vigil/server/peers/secret_change.h"
#include "vigil/testing.h"

namespace vigil::redis::access_test {
namespace {

using ::testing::ElementsAre;

static_assert(std::string_view(kPublicSecret) == replication::kOpenSecret);

TEST(GroupAccess, OnlyThePasswordsOfAdministratorsAndServersGrantAccess) {
  const std::string tls = "tls-replication yes\ntls-auth-clients no\n";
  const struct {
    std::string file;
    std::vector<std::string> opens;
  } cases[] = {{"requirepass a\nmasterauth b", {SecretOf("a"), SecretOf("b")}},
               {"requirepass a\nmasterauth b\nuser app on >b +@read", {SecretOf("a")}},
               {"requirepass a\nmasterauth b\ngroup-secret sixteen-bytes-long", {}},
               {"user default on >a +@all -@admin\nmasterauth a", {}},
               {"user default off\nuser copy on >b +psync\nmasteruser copy\nmasterauth "
                "b",
                {SecretOf("b")}},
               {"requirepass a\nuser backup on >b +psync", {SecretOf("a")}},
               // The ACL has replaced the password in requirepass.
               {"requirepass a\nmasterauth b\nuser default on >b +@all", {SecretOf("b")}},
               {"requirepass a\nuser default on >b +@all", {}},
               {tls, {kPublicSecret}},  // as Redis' PSYNC is open then
               {tls + "requirepass a", {SecretOf("a")}},
               {tls + "user default on nopass +@read", {}},
               {tls + "user default off", {}}};
  for (const auto& [file, opens] : cases) {
    const Config config = Config::Read(SplitLines({"f", file}).value(), false).value();
    for (const bool as_replica : {false, true}) {
      std::vector<std::string> secrets = GroupSecurityOf(config, as_replica).secrets;
      EXPECT_FALSE(secrets.empty()) << file;
      std::erase_if(secrets, [](const auto& each) { return !each.starts_with("redis-"); });
      EXPECT_THAT(secrets, ::testing::IsSubsetOf(opens)) << file;
      EXPECT_TRUE(as_replica || secrets == opens) << file;
    }
  }
}

TEST(GroupAccess, AServerWithOnlyHashesTakesTheLoginOfNoRestrictedUser) {
  const std::string users =
      "user default on >a +@all\nuser copy on >c +psync\nuser app on >b +get\n";
  const struct {
    std::string more, user, password;
    bool taken;
  } cases[] = {{"", "", "a", true},
               {"", "", "wrong", false},
               {"", "nobody", "a", false},
               {"", "app", "b", false},
               {"", "copy", "c", false},
               {"masteruser copy", "copy", "c", true},
               {"masterauth other", "", "a", false},
               {"group-secret sixteen-bytes-long", "", "a", false}};
  for (const auto& [more, user, password, taken] : cases) {
    const Config config = Config::Read(SplitLines({"f", users + more}).value(), false).value();
    EXPECT_EQ(GroupSecurityOf(WithLogin(config, {user, password}), false).secrets ==
                  std::vector{SecretOf(password)},
              taken)
        << more << " " << user << " " << password;
  }
}

TEST(SecretChange, OnlyAMajorityShutsANodeOut) {
  NodeStatus status;
  const auto add = [&](const char* name, MemberKind kind, Reason reason) {
    status.members.emplace_back().name = status.peers.emplace_back().name = name;
    status.members.back().kind = kind;
    status.peers.back().refusal_reason = reason;
    return IsShutOut(status);
  };
  const Reason mismatch = Reason::kWrongSecret;
  EXPECT_FALSE(add("b", MemberKind::kMember, mismatch));
  EXPECT_FALSE(add("r", MemberKind::kReadReplica, mismatch));
  EXPECT_TRUE(add("c", MemberKind::kMember, mismatch));
  EXPECT_FALSE(add("d", MemberKind::kMember, Reason::kNone));
}

TEST(SecretChange, TheFormerPasswordStaysUntilEveryVoterHasANewOne) {
  const auto with = [](const char* password) {
    return SecurityOptions{.secrets = {SecretOf(password)}};
  };
  const auto former = [](const char* password) { return StorableSecret(SecretOf(password)); };
  const TempDir folder;
  const std::string file = folder.path() + "/secret";
  vigil::testing::Group group(2, {.configure = [](Options& options) {
                                options.sentinel.down_after = options.sentinel.failover_timeout =
                                    absl::Hours(1);
                              }});
  Node& node = group[group.master()];
  std::atomic<bool> other_has_it = false;
  SecretChange change([&](const ClientOptions&) { return other_has_it.load(); });
  change.Load(file, with("first"));
  {
    const std::jthread ticks([&] {
      for (int i = 0; i < 20; ++i) change.Finish(node, node.status()).IgnoreError();
    });
    for (const char* next : {"second", "third", "fourth", "fifth"})
      EXPECT_EQ(change.Set(node, with(next)), absl::OkStatus());
  }
  EXPECT_TRUE(absl::IsUnavailable(change.Finish(node, node.status())));
  EXPECT_THAT(ReadWholeFile(file).value(), ::testing::Not(::testing::ContainsRegex("first|fifth")));
  EXPECT_THAT(SecretChange().Load(file, with("fifth")).secrets,
              ElementsAre(SecretOf("fifth"), former("fourth"), former("third"), former("first")));
  other_has_it = true;
  EXPECT_EQ(change.Finish(node, node.status()), absl::OkStatus());
  EXPECT_THAT(SecretChange().Load(file, with("fifth")).secrets, ElementsAre(SecretOf("fifth")));
}

TEST(SecretChange, AFailedWriteOfTheSecretsIsRetried) {
  const TempDir folder;
  const std::string missing = folder.path() + "/missing";
  const std::string file = missing + "/private/secret";
  vigil::testing::Group group(1);
  Node& node = group[0];
  NodeStatus status = node.status();
  // A node saves its secrets only if the group has another voter.
  status.members.emplace_back().name = "other";
  status.members.back().kind = MemberKind::kMember;
  SecretChange change;
  change.Load(file, {.secrets = {SecretOf("first")}});
  EXPECT_TRUE(absl::IsInternal(change.Finish(node, status)));
  EXPECT_TRUE(absl::IsInternal(change.Finish(node, status)));
  ASSERT_TRUE(std::filesystem::create_directory(missing));
  EXPECT_EQ(change.Finish(node, status), absl::OkStatus());
  EXPECT_THAT(SecretChange().Load(file, {.secrets = {SecretOf("second")}}).secrets,
              ElementsAre(SecretOf("second"), StorableSecret(SecretOf("first"))));
}

}  // namespace
}  // namespace vigil::redis::access_test
