// Turns the commands that Redis 6.2 to 8 and Valkey replicate into ones that Vigil has. Pure.
#ifndef VIGIL_REDIS_REPLICA_TRANSLATION_H_
#define VIGIL_REDIS_REPLICA_TRANSLATION_H_

#include <vector>

#include "vigil/redis/replica/command_stream.h"

namespace vigil::redis {

// The commands that have the effect of `words`; none if it changes no data. What is unknown
// or malformed is returned as it is. REQUIRES: `words` is not empty.
std::vector<CommandWords> Translate(CommandWords words);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_REPLICA_TRANSLATION_H_
