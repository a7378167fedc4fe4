// The scans, random samples and ranges of hashes, sets and sorted sets. A function that returns
// nullopt has replied with Redis' error.
#ifndef VIGIL_REDIS_TYPES_MEMBERS_H_
#define VIGIL_REDIS_TYPES_MEMBERS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "vigil/redis/dispatch/call.h"
#include "vigil/types/sorted_set.h"

namespace vigil::redis {

struct ScanArguments : MemberScanOptions {
  std::optional<std::string_view> type;  // only in SCAN
  bool no_values = false;                // only in HSCAN
};
// "key cursor [MATCH pattern] [COUNT count]" for a collection; without one, those of SCAN.
std::optional<ScanArguments> ParseScan(Call& call, std::optional<ValueType> collection);
// The array of the elements must follow.
void BeginScanReply(Call& call, uint64_t cursor);
void ReplyScanOfNames(Call& call, const absl::StatusOr<MemberPage<std::string>>& page);

// "[LIMIT limit]" from argument `i` on. 0: none.
std::optional<uint64_t> ParseIntersectionLimit(Call& call, size_t i);

// "key [count [with]]". `with` is a keyword in lower case, such as "withscores".
std::optional<SampleOptions> ParseSample(Call& call, std::string_view with);
void ReplySampleOfNames(Call& call, const absl::StatusOr<std::vector<std::string>>& names);

enum class RangeBy { kRank, kScore, kLex };
// Arguments `i` and `i + 1`: "0 -1", "(1.5 +inf" or "[a +". If `reverse`, the higher is first.
std::optional<SortedRange> ParseSortedRange(Call& call, size_t i, RangeBy by, bool reverse = false);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_TYPES_MEMBERS_H_
