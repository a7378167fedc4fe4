// Translates the commands that Redis 6.2 to 8 and Valkey replicate into commands that Vigil
// supports. Also detects the commands that cannot be replayed faithfully. This code does no I/O.
#ifndef VIGIL_REDIS_REPLICA_TRANSLATION_H_
#define VIGIL_REDIS_REPLICA_TRANSLATION_H_

#include <vector>

#include "absl/functional/function_ref.h"
#include "vigil/redis/replica/command_stream.h"
#include "vigil/redis/resp/response_parser.h"

namespace vigil::redis {

// Returns commands that have the same effect as `words`. The result is empty if `words` changes no
// data. An unknown or malformed command is returned unchanged.
// REQUIRES: `words` is not empty.
std::vector<CommandWords> Translate(CommandWords words);

// Runs a read-only command on the data as it is before the write in question.
using ReadCommand = absl::FunctionRef<Response(const CommandWords&)>;

// Returns true if the data alone does not determine the result of `write`. Redis' result then
// depends on its hash seed, its encodings or its C library, so a replay could differ. Also returns
// true if a call of `read` fails.
// REQUIRES: `write` is not empty.
bool IsAmbiguous(const CommandWords& write, bool from_redis_6, ReadCommand read);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_REPLICA_TRANSLATION_H_
