// Scores and ranges in the commands on sorted sets and places. A function that returns
// nullopt has replied with Redis' error.
#ifndef VIGIL_REDIS_TYPES_SCORES_H_
#define VIGIL_REDIS_TYPES_SCORES_H_

#include <cstddef>
#include <initializer_list>
#include <optional>
#include <string_view>
#include <utility>

#include "vigil/redis/dispatch/call.h"
#include "vigil/types/sorted_set.h"

namespace vigil::redis {

// Sets the flags that are named from argument `i` on. Returns the index of the next argument.
size_t ParseFlags(
    const Call& call, size_t i,
    std::initializer_list<std::pair<std::string_view, bool*>> flags);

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
