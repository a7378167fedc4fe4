#include "vigil/server/placement/rivalry.h"

#include <gtest/gtest.h>

#include <vector>

namespace vigil::redis::rivalry_test {
namespace {

using enum History;
using enum Verdict;

// The only node of its group. Its name is also its address and its lineage.
ServerFacts Master(const std::string& name, Standing standing) {
  return {.name = name,
          .address = name + ":1",
          .lineage = name,
          .master = name,
          .members = {{name, name + ":1"}},
          .standing = standing};
}

// clang-format off
TEST(Rivalry, TheOrder) {
  const Standing best_first[] = {
      {.history = kYoung, .promised = true, .founded_ms = 1},
      {.history = kEstablished, .promised = true, .named = true, .founded_ms = 2},
      {.history = kEstablished, .named = true, .founded_ms = 1},
      {.history = kEstablished, .founded_ms = 3},
      {.history = kEstablished, .founded_ms = 2},
      {.history = kYoung, .founded_ms = 4},
      {.history = kRestored, .named = true, .founded_ms = 5},
      {.history = kEmpty, .founded_ms = 1},
      {.history = kEmpty, .named = true, .founded_ms = 2},
      {.history = kEstablished, .detached = true}};
  for (size_t i = 0; i < std::size(best_first); ++i) {
    for (size_t j = i + 1; j < std::size(best_first); ++j) {
      EXPECT_TRUE(Outranks(Master("a", best_first[i]), Master("b", best_first[j]))) << i << " " << j;
      EXPECT_FALSE(Outranks(Master("b", best_first[j]), Master("a", best_first[i]))) << i << " " << j;
    }
  }
}

TEST(Rivalry, WhatTheServerADoes) {
  const struct {
    const char* what;
    Standing a, b;
    bool claimed;
    Verdict verdict;
  } cases[] = {
      {"strangers", {}, {kYoung}, false, kNoRivals},
      {"a stale address in one file", {.hints = {"b:1"}}, {kYoung}, false, kNoRivals},
      {"in both", {.hints = {"b:1"}}, {.history = kYoung, .hints = {"a:1"}}, false, kFollows},
      {"a name", {}, {.history = kYoung, .peers = {"a"}}, false, kFollows},
      {"the other way round", {kYoung}, {.peers = {"a"}}, false, kGoesOn},
      {"each has sentinels of its own", {.named = true}, {.history = kYoung, .named = true, .peers = {"a"}}, true, kNoRivals},
      {"a sentinel knows the address", {kEstablished}, {.history = kYoung, .named = true}, true, kFollows},
      {"and names an empty master", {kEstablished}, {.named = true}, true, kRefuses},
      {"which a loaded file refills", {kLoaded}, {.named = true}, true, kGoesOn},
      {"as that one agrees", {.named = true}, {kLoaded}, false, kFollows},
      {"a quorum's writes", {.history = kYoung, .promised = true, .founded_ms = 2}, {.history = kYoung, .promised = true, .peers = {"a"}}, true, kRefuses},
      {"a backup", {.history = kRestored, .peers = {"b"}}, {kEstablished}, false, kRefuses},
      {"its own dump", {.history = kLoaded, .peers = {"b"}}, {kEstablished}, false, kFollows},
      {"a backup, and its old group", {kRestored}, {.history = kEstablished, .peers = {"a"}}, true, kRefuses},
      {"REPLICAOF NO ONE", {.history = kYoung, .detached = true}, {.history = kYoung, .peers = {"a"}}, true, kNoRivals},
      {"under sentinels", {.history = kYoung, .detached = true}, {.history = kYoung, .named = true, .peers = {"a"}}, true, kFollows}};
  for (const auto& each : cases)
    EXPECT_EQ(Judge(Master("a", each.a), Master("b", each.b), each.claimed), each.verdict) << each.what;
}
// clang-format on

TEST(Rivalry, AServerWithoutAMasterIsFollowedOnlyIfThatGivesItOne) {
  ServerFacts last_copy = Master("b", {.history = kEstablished, .named = true});
  last_copy.master.clear();
  last_copy.members = {{"a", "a:1"}, {"b", "b:1"}, {"c", "c:1"}};
  EXPECT_EQ(Judge(Master("a", {kYoung}), last_copy, true), kFollows);
  EXPECT_EQ(Judge(Master("a", {kEstablished}), last_copy, true), kWaits);
  EXPECT_EQ(Judge(Master("a", {kRestored}), last_copy, true), kWaits);
  last_copy.standing.named = false;
  EXPECT_EQ(Judge(Master("a", {kYoung}), last_copy, true), kWaits);
  last_copy.members.pop_back();
  EXPECT_EQ(Judge(Master("a", {kYoung}), last_copy, true), kFollows);
}

TEST(Rivalry, ACacheThatLoadsAFileAtEachStartReturnsToItsGroup) {
  ServerFacts cache = Master("a", {kRestored});
  cache.stores = false;
  EXPECT_EQ(Judge(cache, Master("b", {.history = kEstablished, .peers = {"a"}}),
                  true),
            kFollows);
}

TEST(Rivalry, ALoneServerThatShowsNoStandingLosesAgainstItsEquals) {
  const std::string info =
      "node_id:b\r\nrole:master\r\ndb0:keys=1\r\n"
      "group_member0:name=b,address=b:1,kind=member\r\n";
  EXPECT_TRUE(Outranks(Master("a", {.history = kYoung, .founded_ms = 5}),
                       ServerInfo(info).Facts()));
}

TEST(Rivalry, AServerReadsTheStandingThatAnotherShows) {
  const Standing shown{kRestored, true,       true,    true,
                       7,         {"b", "c"}, {"c:1"}, "d:1"};
  std::string info;
  for (const auto& [name, value] : shown.ToInfo())
    info += name + ":" + value + "\r\n";
  EXPECT_EQ(ServerInfo(info).Facts().standing.ToInfo(), shown.ToInfo());
}

}  // namespace
}  // namespace vigil::redis::rivalry_test
