#include "replication/auth/revocation.h"

#include <gtest/gtest.h>

#include "replication/auth/authentication.h"

namespace vigil::replication {
namespace {

TEST(Revocation, OnlyAChangeThatTakesSomethingAwayRevokes) {
  const auto trusting = [](const char* authority) {
    return Security{.tls = true, .material = {.authority = authority}};
  };
  const Security writer{.secrets = {"a"}, .clients = {{"c", Access::kWrite}}};
  const Security reader{.secrets = {"a"}, .clients = {{"c", Access::kRead}}};
  const struct {
    const char* change;
    Security before, after;
    bool members, clients;
  } kCases[] = {
      {"a further secret", {.secrets = {"a"}}, {.secrets = {"b", "a"}}, false, false},
      {"a removed secret", {.secrets = {"b", "a"}}, {.secrets = {"b"}}, true, true},
      {"the first secret", {}, {.secrets = {"a"}}, true, true},
      {"a secret that is not yet required", {}, {.secrets = {"a", kOpenSecret}}, false, false},
      {"a password's digest",
       {.secrets = {"redis-password=p"}},
       {.secrets = {KeyOfSecret("redis-password=p")}},
       false,
       false},
      {"more access", reader, writer, false, false},
      {"less access", writer, reader, false, true},
      {"a removed client", reader, {.secrets = {"a"}}, false, true},
      {"a further authority", trusting("A"), trusting("AB"), false, false},
      {"a removed authority", trusting("AB"), trusting("B"), true, true},
  };
  for (const auto& each : kCases) {
    EXPECT_EQ(RevokesMembers(each.before, each.after), each.members) << each.change;
    EXPECT_EQ(RevokesClients(each.before, each.after), each.clients) << each.change;
  }
}

}  // namespace
}  // namespace vigil::replication
