// A server's file "placement", and what it tells other servers.
// If a test fails, two versions would misread each other: change the code, not the bytes.
#include <gtest/gtest.h>

#include <string>

#include "vigil/server/placement/placement_state.h"
#include "vigil/server/placement/server_facts.h"

namespace vigil::redis::golden_bytes_test {
namespace {

constexpr char kHead[] =
    "# Written by vigil-server.\n"
    "name \"a-1\"\n"
    "address \"a:1\"\n"
    "master \"b:2\"\n"
    "file-master \"c:3\"\n"
    "superseded-by \"f:6\"\n";

PlacementState State() {
  return {.name = "a-1",
          .address = "a:1",
          .master = "b:2",
          .file_master = "c:3",
          .operators_master = "b:2",
          .peers = {{"d-4", ""}},
          .superseded_by = "f:6",
          .down_after = absl::Milliseconds(7500)};
}

// Version 0.6 may have left such a file as it was.
TEST(GoldenBytes, APlacementStateOfVersion04IsRead) {
  for (const auto& [lines, requested] :
       {std::pair("undecided yes\ndetached yes\nyoung yes\n", false),
        {"ordered yes\nreplicated yes\nloaded yes\n", true},
        {"founds-for-redis yes\nvoted yes\nrestored yes\n", true},
        {"follows-redis yes\nestablished yes\n", false}}) {
    PlacementState state = State();
    state.requested = requested;
    const std::string text = kHead + std::string("peer \"d-4\"\n") + lines + "down-after 7.5s\n";
    EXPECT_EQ(PlacementState::Decode({"placement", text}).value(), state) << lines;
  }
}

TEST(GoldenBytes, TheMasterOfAVoterOfVersion04GetsNoPasswordWithoutAProof) {
  EXPECT_EQ(
      PlacementState::Decode({"placement", kHead + std::string("voted yes\n")})->operators_master,
      "");
}

TEST(GoldenBytes, OfAPlacementState) {
  PlacementState state = State();
  state.operators_master = "c:3";
  state.requested = true;
  state.peers["d-4"] = "d:4";
  state.backup_ms = 5;
  state.left = {7};
  const std::string text = kHead + std::string(
                                       "#+ operators-master \"c:3\"\n"
                                       "#+ backup-ms 5\n"
                                       "#+ left 7\n"
                                       "#+ peer \"d-4\" \"d:4\"\n"
                                       "ordered yes\nreplicated yes\ndown-after 7.5s\n");
  EXPECT_EQ(PlacementState::Decode({"placement", text}).value(), state) << "as 0.6 may leave it";
  EXPECT_EQ(state.Encode(),
            kHead + std::string("operators-master \"c:3\"\nbackup-ms 5\nleft 7\n"
                                "peer \"d-4\" \"d:4\"\nordered yes\ndown-after 7.5s\n"));
  EXPECT_EQ(PlacementState::Decode({"placement", state.Encode()}).value(), state);
}

TEST(GoldenBytes, TheAwaitedMasterIsInALineThatVersion07Ignores) {
  PlacementState state = State();
  state.awaited_master = "d-4";
  EXPECT_NE(state.Encode().find("\nsuccessor-to-await \"d-4\"\n"), std::string::npos);
  EXPECT_EQ(PlacementState::Decode({"placement", state.Encode()}).value(), state);
}

TEST(GoldenBytes, OfTheNoteOfAServer) {
  const std::string note =
      "dump=4 replicaof= loading=1 writes=1 witnessed=1 pending=1 "
      "follows-redis=1 may-found=1";
  EXPECT_EQ(ServerFacts::FromNote({.note = "later=1 " + note + " dropped=a,b"}).ToNote(), note);
}

}  // namespace
}  // namespace vigil::redis::golden_bytes_test
