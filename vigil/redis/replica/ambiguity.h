// Finds the replicated commands whose result the data do not determine. Redis' result then
// depends on its hash seed, its encodings or its C library, so no replay can be trusted. Pure.
#ifndef VIGIL_REDIS_REPLICA_AMBIGUITY_H_
#define VIGIL_REDIS_REPLICA_AMBIGUITY_H_

#include "absl/functional/function_ref.h"
#include "vigil/redis/replica/command_stream.h"
#include "vigil/redis/resp/response_parser.h"

namespace vigil::redis {

// Runs a command that reads, on the data as they are before the write.
using ReadCommand = absl::FunctionRef<Response(const CommandWords&)>;

// True also if a read fails. REQUIRES: `write` is not empty.
bool IsAmbiguous(const CommandWords& write, bool from_redis_6,
                 ReadCommand read);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_REPLICA_AMBIGUITY_H_
