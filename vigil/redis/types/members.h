// Argument parsing and replies for the scans, random samples and ranges of hashes, sets and sorted
// sets. A function that returns nullopt has replied with Redis' error.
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
  std::optional<std::string_view> type;  // The option TYPE, which only SCAN has.
  bool no_values = false;                // The option NOVALUES, which only HSCAN has.
};
// Parses "key cursor [MATCH pattern] [COUNT count]" for a scan of a collection. If `collection` is
// nullopt, parses the arguments of SCAN, which have no key.
std::optional<ScanArguments> ParseScan(Call& call, std::optional<ValueType> collection);
// Writes the start of a scan's reply. The caller must then write the array of elements.
void BeginScanReply(Call& call, uint64_t cursor);
void ReplyScanOfNames(Call& call, const absl::StatusOr<MemberPage<std::string>>& page);

// Parses "[LIMIT limit]" from argument `i` on. Returns 0 if there is no limit.
std::optional<uint64_t> ParseIntersectionLimit(Call& call, size_t i);

// Parses "key [count [with]]". `with` is a keyword in lower case, such as "withscores".
std::optional<SampleOptions> ParseSample(Call& call, std::string_view with);
void ReplySampleOfNames(Call& call, const absl::StatusOr<std::vector<std::string>>& names);

enum class RangeBy { kRank, kScore, kLex };
// Parses arguments `i` and `i + 1` as a range of ranks ("0 -1"), scores ("(1.5 +inf") or members
// ("[a +"). If `reverse` is true, the higher score or member comes first.
std::optional<SortedRange> ParseSortedRange(Call& call, size_t i, RangeBy by, bool reverse = false);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_TYPES_MEMBERS_H_
