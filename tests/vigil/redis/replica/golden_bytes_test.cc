// How far an external replica has copied its source, in the bytes of version 0.6.
// If a test fails, two versions would misread each other: change the code, not the bytes.
#include <gtest/gtest.h>

#include <string>

#include "absl/strings/escaping.h"
#include "vigil/redis/replica/external_replica.h"

namespace vigil::redis::golden_bytes_test {
namespace {

// Also expects that it is read back.
std::string HexOfStored(const SourceOffset& offset) {
  const auto node = Node::Open({}).value();
  std::string bytes;
  const auto store = [&](Transaction& data) {
    const absl::Status stored = offset.StoreIn(data);
    bytes = GetExternalReplica(data).offset;
    return stored;
  };
  EXPECT_TRUE(Hooks(*node).UpdateFromSource(store, {}).ok());
  EXPECT_EQ(SourceOffset::Of(*node).value(), offset);
  return absl::BytesToHexString(bytes);
}

TEST(GoldenBytes, OfASourceOffset) {
  EXPECT_EQ(HexOfStored({.phase = SourceOffset::kFollowing,
                         .source = "host:1",
                         .point = {"id", 300},
                         .database = 4,
                         .stamp = 5,
                         .stopped = true}),
            "06686f73743a31026964d804080a0200");
  EXPECT_EQ(HexOfStored({.phase = SourceOffset::kLoading, .from_redis_6 = true}), "00000000000002");
  EXPECT_EQ(static_cast<int>(SourceOffset::kLoading), 1);
  EXPECT_EQ(static_cast<int>(SourceOffset::kFollowing), 2);
}

}  // namespace
}  // namespace vigil::redis::golden_bytes_test
