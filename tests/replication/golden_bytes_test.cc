// What replication stores, in the bytes of version 0.6.
// If a test fails, two versions would misread each other: change the code, not the bytes.
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/escaping.h"
#include "replication/dropped/dropped_tail.h"
#include "replication/identity.h"

namespace vigil::replication::golden_bytes_test {
namespace {

Configuration FullConfiguration() {
  return {.version = 3,
          .members = {{"a", "host:1", {0xa1}}, {"b", "host:2", {0xb2}}},
          .before = {{"c", "host:3", {0xc3}}},
          .readers = {{"d", "host:4", {0xd4}}},
          .recovery = {4, {0xe5}},
          .protocol = 7,
          .policy = Policy{Mode::kAvailable, {11, 12}, {13, 14}, 15, GroupLimits{16, 1700, 18000}},
          .taken_over = true};
}

// The first members of a private store have neither an address nor an identity.
Configuration FirstConfiguration() { return {.members = {{.name = kUnnamed}}, .protocol = 7}; }

History TwoEpochs(bool leap) { return History({{{5, {0xa1}}, 21}, {{6, {0xb2}}, 22, leap}}); }

TEST(GoldenBytes, OfAConfigurationRecord) {
  const std::string text =
      "version 3\n"
      "recovery 4.00000000000000e5\n"
      "protocol 7\n"
      "policy 2 11 12 13 14 15\n"
      "limits 16 1700 18000\n"
      "taken_over\n"
      "member a host:1 00000000000000a1\n"
      "member b host:2 00000000000000b2\n"
      "before c host:3 00000000000000c3\n"
      "reader d host:4 00000000000000d4\n";
  EXPECT_EQ(EncodeConfiguration(FullConfiguration()), text);
  EXPECT_EQ(DecodeConfiguration(text).value(), FullConfiguration());
}

TEST(GoldenBytes, OfAnEpochRecord) {
  EXPECT_EQ(ToString(Epoch{12, {0xa1}}), "12.00000000000000a1");
}

TEST(GoldenBytes, OfAMemberState) {
  MemberState state{
      .group = "shop",
      .name = "a",
      .id = {0xa1},
      .lineage = {0xf6},
      .promise = {9, {0xc3}},
      .history = TwoEpochs(/*leap=*/true),
      .configurations = FirstConfiguration(),
      .appending =
          MemberState::Appending{
              24, {.version = 2, .members = {{"b", "host:2", {0xb2}}}, .protocol = 7}},
      .formed = true,
      .old_copy = true,
      .expelled = true,
      .unverified = true,
      .boot = "boot-id",
      .build_protocol = 7,
      .build_since = {25}};
  state.configurations.Append(23,
                              {.version = 1, .members = {{"a", "host:1", {0xa1}}}, .protocol = 7});
  const std::string text =
      "vigil-member 1\n"
      "group shop\n"
      "name a\n"
      "id 00000000000000a1\n"
      "lineage 00000000000000f6\n"
      "promise 9.00000000000000c3\n"
      "formed 1\n"
      "old_copy 1\n"
      "expelled 1\n"
      "unverified 1\n"
      "build 7 25\n"
      "boot boot-id\n"
      "epoch 5.00000000000000a1 21\n"
      "takeover 6.00000000000000b2 22\n"
      "configuration 0\n"
      "version 0\n"
      "protocol 7\n"
      "member (private) - 0000000000000000\n"
      "configuration 23\n"
      "version 1\n"
      "protocol 7\n"
      "member a host:1 00000000000000a1\n"
      "appending 24\n"
      "version 2\n"
      "protocol 7\n"
      "member b host:2 00000000000000b2\n";
  EXPECT_EQ(EncodeMemberState(state), text);
  EXPECT_EQ(DecodeMemberState(text).value(), state);

  // The names under which a directory and a backup have it.
  EXPECT_EQ(RestoredMeta(state), (engine::MetaMap{{"member", text}, {"from_backup", "yes"}}));
  EXPECT_EQ(FromBackupLabels({{"member_state", text}}).value(), state);
  EXPECT_EQ(IdentityMeta(),
            (std::vector<std::string>{"member", "dropped", "from_backup", "first_catch_up"}));
}

TEST(GoldenBytes, OfTheHeadOfDroppedWrites) {
  const DroppedTail tail{.first = 21,
                         .last = 30,
                         .records = 8,
                         .unread = 2,
                         .durable = 26,
                         .databases = "\2\1",
                         .history = TwoEpochs(/*leap=*/false)};
  const std::string text =
      "vigil-dropped 1\n"
      "first 21\n"
      "last 30\n"
      "records 8\n"
      "unread 2\n"
      "durable 26\n"
      "databases 0201\n"
      "epoch 5.00000000000000a1 21\n"
      "epoch 6.00000000000000b2 22\n";
  const std::string bytes = EncodeDroppedTail(tail);
  ASSERT_TRUE(bytes.ends_with(text)) << absl::CEscape(bytes);
  EXPECT_EQ(absl::BytesToHexString(bytes.substr(0, bytes.size() - text.size())),
            "8a000000c543305611001500");
  std::string_view rest = bytes;
  EXPECT_EQ(TakeDroppedTail(rest).value(), tail);
}

}  // namespace
}  // namespace vigil::replication::golden_bytes_test
