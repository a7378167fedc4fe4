// LCS: the longest common subsequence of two values.
#ifndef VIGIL_REDIS_TYPES_LCS_H_
#define VIGIL_REDIS_TYPES_LCS_H_

#include "vigil/redis/dispatch/call.h"

namespace vigil::redis {

void Lcs(Call& call);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_TYPES_LCS_H_
