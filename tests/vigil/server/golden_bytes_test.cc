// A server's file "placement", in the bytes of version 0.4.
// If a test fails, two versions would misread each other: change the code, not the bytes.
#include <gtest/gtest.h>

#include <string>

#include "vigil/server/placement/placement_state.h"

namespace vigil::redis::golden_bytes_test {
namespace {

using Intent = PlacementState::Intent;
using Company = PlacementState::Company;

void ExpectFile(Intent intent, Company company, History history,
                const std::string& lines) {
  const PlacementState state{.name = "a-1",
                             .address = "a:1",
                             .master = "b:2",
                             .file_master = "c:3",
                             .intent = intent,
                             .company = company,
                             .history = history,
                             .peers = {"d-4", "e-5"},
                             .superseded_by = "f:6",
                             .down_after = absl::Milliseconds(7500)};
  const std::string text =
      "# Written by vigil-server.\n"
      "name \"a-1\"\n"
      "address \"a:1\"\n"
      "master \"b:2\"\n"
      "file-master \"c:3\"\n"
      "superseded-by \"f:6\"\n"
      "peer \"d-4\"\n"
      "peer \"e-5\"\n" +
      lines + "down-after 7.5s\n";
  EXPECT_EQ(state.Encode(), text);
  EXPECT_EQ(PlacementState::Decode({"placement", text}).value(), state);
}

TEST(GoldenBytes, OfAPlacementState) {
  ExpectFile(Intent::kNone, Company::kAlone, History::kEmpty, "");
  ExpectFile(Intent::kUndecided, Company::kDetached, History::kYoung,
             "undecided yes\ndetached yes\nyoung yes\n");
  ExpectFile(Intent::kOrdered, Company::kReplicated, History::kLoaded,
             "ordered yes\nreplicated yes\nloaded yes\n");
  ExpectFile(Intent::kFoundForRedis, Company::kVoted, History::kRestored,
             "founds-for-redis yes\nvoted yes\nrestored yes\n");
  ExpectFile(Intent::kFollowRedis, Company::kAlone, History::kEstablished,
             "follows-redis yes\nestablished yes\n");
}

}  // namespace
}  // namespace vigil::redis::golden_bytes_test
