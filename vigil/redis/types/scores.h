// Scores and ranges in the commands on sorted sets and places. A function that returns
// nullopt has replied with Redis' error.
#ifndef VIGIL_REDIS_TYPES_SCORES_H_
#define VIGIL_REDIS_TYPES_SCORES_H_

#include <cstddef>
#include <optional>
#include <string_view>

#include "vigil/redis/dispatch/call.h"
#include "vigil/types/sorted_set.h"

namespace vigil::redis {

// Argument `i`. It may be infinite.
std::optional<double> ParseDouble(
    Call& call, size_t i,
    std::string_view error = "ERR value is not a valid float");

enum class RangeBy { kRank, kScore, kLex };
// Arguments `i` and `i + 1`: "0 -1", "(1.5 +inf" or "[a +". If `reverse`, the higher is first.
std::optional<SortedRange> ParseSortedRange(Call& call, size_t i, RangeBy by,
                                            bool reverse = false);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_TYPES_SCORES_H_
