// The bytes of the messages of caches that name no rule of the engine. If a test fails, nodes of
// two versions would misread each other: change the code, not the bytes.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "engine/types/invocation.h"
#include "vigil/internal/cache/observation.h"
#include "vigil/internal/write/cache_fills.h"

namespace vigil::golden_cache_test {
namespace {

constexpr LogEnd kEnd{{1}, {2, {3}}, 4};

TEST(GoldenBytes, OfABatchOfFillsAndItsResults) {
  const std::string fills =
      engine::TupleOf(EncodedFill{"k", "entry", 5, true, 3}, EncodedFill{"l", "e"});
  EXPECT_EQ(absl::BytesToHexString(fills), "016b05656e7472790a0206016c0165000000");
  EXPECT_EQ(absl::BytesToHexString(EncodeCommand(FillsRequest(kEnd, "F").command())),
            "10000000000302040601460000000000");
  const std::vector<FillResult> results = {FillResult::kStored, FillResult::kOutdated,
                                           FillResult::kRefused};
  EXPECT_EQ(absl::BytesToHexString(engine::TupleOf(results)), "02000202020400");
  const std::string answer = engine::TupleOf(FillsAnswer{results, 5});
  EXPECT_EQ(absl::BytesToHexString(answer), "02000202020400ffffffffffffffffffff14010a");
  // A node that does not know the limit reads only the results, and sends only those.
  EXPECT_EQ(engine::TupleReader(answer).Read<std::vector<FillResult>>(), results);
  EXPECT_FALSE(
      engine::TupleReader(engine::TupleOf(results)).Read<FillsAnswer>().IsOversized(SIZE_MAX));
  EXPECT_EQ(absl::BytesToHexString(ClaimKeyOf(std::string("c\0k", 3))), "6303006b");
}

TEST(GoldenBytes, OfQueriesAndTheirObservations) {
  EXPECT_EQ(kObserveRule.number, 1702272147u);
  const std::string queries = EncodeQueries({{"k", {5, 6}}, {"l"}});
  EXPECT_EQ(absl::BytesToHexString(queries), "02016b020a020c0002016c0000");
  EXPECT_EQ(EncodeQueries(DecodeQueries(queries).value()), queries);

  const engine::CacheEntry entry{
      .load_index = 7, .fresh_until = {8}, .expires_at = {9}, .value = "v"};
  internal::SmallBuffer<128> observations, again;
  EncodeObservation({kEnd, 5, 6, entry}, observations);
  EncodeObservation({kEnd}, observations);
  EXPECT_EQ(absl::BytesToHexString(std::string(observations.view())),
            "020406080a0c021301000700000000000000080000000000000076"
            "12"
            "02040608010100");
  const auto decoded = DecodeObservations(observations.view());
  for (const Observation& seen : decoded.value()) EncodeObservation(seen, again);
  EXPECT_EQ(again.view(), observations.view());
}

}  // namespace
}  // namespace vigil::golden_cache_test
