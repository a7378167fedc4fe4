// RemovedCommands: applies a vigil-server's `rename-command` lines to the calls of vigil-cli and
// vigil::Client. These programs log in with the same password as Redis clients, so they must not
// run a command that the operator has taken from those clients.
//
// A call is refused if all Redis commands that do its job are removed or renamed. The time-outs
// that a sentinel sets are always accepted.
//
// Thread-safety: thread-safe.
// Lifetime: the arguments of the constructor must outlive this object.
#ifndef VIGIL_INTERNAL_RPC_REMOVED_COMMANDS_H_
#define VIGIL_INTERNAL_RPC_REMOVED_COMMANDS_H_

#include <initializer_list>
#include <string_view>

#include "absl/status/status.h"
#include "vigil/internal/forward/forward_transport.h"
#include "vigil/internal/rpc/admin_message.h"
#include "vigil/internal/server_node.h"

namespace vigil::admin {

// Returns true if `request` changes only the time-outs of a sentinel's configuration.
bool SetsOnlyTimeouts(const SetOptionsRequest& request);

class RemovedCommands final : public ForwardHandler {
 public:
  RemovedCommands(const SharedPort& server, ForwardHandler& next) : server_(server), next_(next) {}

  // Returns kPermissionDenied if `request` must not be served.
  absl::Status Check(const Request& request) const;
  // Without CONFIG, removes the node's options from `reply`. The limits remain, because an import
  // or an export needs them.
  void Redact(Reply& reply) const;
  // Refuses the removed commands among a client's writes, and passes all other writes on.
  void Serve(const ForwardBatch& batch, Respond respond) override;

 private:
  absl::Status CheckWrite(const Command& command) const;
  absl::Status CheckOperation(const Command& command) const;
  // Returns OK if clients may run one of `commands`.
  absl::Status NeedOneOf(std::initializer_list<std::string_view> commands) const;

  const SharedPort& server_;
  ForwardHandler& next_;
};

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_REMOVED_COMMANDS_H_
