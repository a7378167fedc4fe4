// BlockingCommand: a command such as BLPOP, from its first run to its reply. After a run
// that has found nothing (Call::Block) it waits for its keys on this node, and the session
// runs it again when it is its turn.
//
// Thread-safety: for the session's thread. Lifetime: the node and the mailbox outlive it.
#ifndef VIGIL_REDIS_SESSION_BLOCKING_COMMAND_H_
#define VIGIL_REDIS_SESSION_BLOCKING_COMMAND_H_

#include <atomic>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "vigil/node.h"
#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/pubsub/mailbox.h"

namespace vigil::redis {

inline constexpr std::string_view kDemotedError =
    "UNBLOCKED force unblock from blocking operation, instance state changed "
    "(master -> replica?)";

class BlockingCommand {
 public:
  BlockingCommand(Node& node, const RedisCommand& command, Arguments arguments,
                  int database)
      : node_(node),
        command_(command),
        database_(database),
        words_(arguments.begin(), arguments.end()) {}

  // What the last run has asked for.
  std::optional<Context::Effects::Block> request;
  // CLIENT UNBLOCK came during a run, with or without ERROR.
  std::optional<bool> unblock;

  // Grants the request, and returns when the waiting ends. `mailbox` is woken at each turn.
  absl::Time Wait(Mailbox& mailbox, absl::Time now);
  bool has_waited() const { return deadline_.has_value(); }
  // Some errors have other words for a client that has waited. The reply is from `begin` on.
  void RewordError(Reply& reply, size_t begin) const;

  // --- These REQUIRE: has_waited().

  // Whether to run it again now. `forwards`: a replica sends writes to its master.
  bool TakeTurn(bool forwards);
  const RedisCommand& command() const { return command_; }
  Arguments arguments() const { return arguments_; }

 private:
  ValueType type() const;
  bool reads_group() const { return command_.name == "xreadgroup"; }
  std::vector<KeyName> AwaitedKeys() const;
  std::string Queue() const;
  bool HasType(const KeyName& key) const;

  Node& node_;
  const RedisCommand& command_;
  const int database_;
  std::vector<std::string> words_;
  std::vector<std::string_view> arguments_;  // in words_
  std::optional<absl::Time> deadline_;
  std::atomic<bool> woken_{false};
  Subscription place_;  // last: it uses woken_
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_BLOCKING_COMMAND_H_
