// CommandReplayer: applies Redis' command stream to an ExternalReplica, with the commands of the Redis port.
//
// Thread-safety: thread-compatible. Lifetime: the external replica outlives it.
#ifndef VIGIL_REDIS_REPLICA_COMMAND_REPLAYER_H_
#define VIGIL_REDIS_REPLICA_COMMAND_REPLAYER_H_

#include <span>
#include <vector>

#include "absl/status/status.h"
#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/redis/replica/command_stream.h"
#include "vigil/redis/replica/external_replica.h"
#include "vigil/redis/resp/response_parser.h"

namespace vigil::redis {

class CommandReplayer {
 public:
  explicit CommandReplayer(ExternalReplica& external_replica);

  // Adds the bytes of each unit that it applies to the source offset. After an error the
  // source offset stands before the unit that has failed.
  //   kUnimplemented    a command is unknown or ambiguous, or fails although it did not in Redis
  //   kInvalidArgument  Reason::kTooLarge: the effects of a unit do not fit into a record
  //   others            as ExternalReplica::Write
  absl::Status Apply(std::vector<Unit> units);

 private:
  absl::Status ApplyTranslated(std::span<const Unit> units);
  absl::Status Run(const CommandWords& words, Context& context);
  Response Read(const CommandWords& words, Context& context);

  ExternalReplica& external_replica_;
  Service service_;  // its own: no command is renamed, and no user restricted
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_REPLICA_COMMAND_REPLAYER_H_
