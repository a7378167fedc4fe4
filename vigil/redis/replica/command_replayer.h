// A CommandReplayer applies Redis' command stream to an ExternalReplica. It uses the same command
// implementations as the Redis port.
//
// Thread-safety: thread-compatible.
// Lifetime: the external replica must outlive the replayer.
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

  // Applies `units` (single commands or MULTI blocks) in order, and advances the stored replication
  // offset past each applied unit. After an error, the offset points to the failed unit. Errors:
  //   kUnimplemented    a command is unknown or ambiguous, or fails although it succeeded in Redis
  //   kInvalidArgument  Reason::kTooLarge: the effects of a unit do not fit into a record
  //   other codes       see ExternalReplica::Write
  absl::Status Apply(std::vector<Unit> units);

 private:
  absl::Status ApplyTranslated(std::span<const Unit> units);
  absl::Status Run(const CommandWords& words, Context& context);
  Response Read(const CommandWords& words, Context& context);

  ExternalReplica& external_replica_;
  Service service_;  // A private service, so that renamed commands and ACL rules do not apply.
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_REPLICA_COMMAND_REPLAYER_H_
