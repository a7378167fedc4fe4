// Turns the commands that Redis 6.2 to 8 and Valkey replicate into ones that Vigil has, and
// finds those that have no faithful translation. Pure.
#ifndef VIGIL_REDIS_REPLICA_TRANSLATION_H_
#define VIGIL_REDIS_REPLICA_TRANSLATION_H_

#include <vector>

#include "absl/functional/function_ref.h"
#include "vigil/redis/replica/command_stream.h"
#include "vigil/redis/resp/response_parser.h"

namespace vigil::redis {

// The commands that have the effect of `words`; none if it changes no data. What is unknown
// or malformed is returned as it is. REQUIRES: `words` is not empty.
std::vector<CommandWords> Translate(CommandWords words);

// Runs a command that reads, on the data as they are before the write.
using ReadCommand = absl::FunctionRef<Response(const CommandWords&)>;

// Whether the data do not determine the result of `write`. Redis' result then depends on its
// hash seed, its encodings or its C library, so no replay can be trusted.
// True also if a read fails. REQUIRES: `write` is not empty.
bool IsAmbiguous(const CommandWords& write, bool from_redis_6, ReadCommand read);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_REPLICA_TRANSLATION_H_
