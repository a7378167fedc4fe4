// NodeCalls: the requests of the admin service, as calls of the node's public API.
// They may wait, up to `timeout`.
#ifndef VIGIL_INTERNAL_RPC_NODE_CALLS_H_
#define VIGIL_INTERNAL_RPC_NODE_CALLS_H_

#include <cstdint>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/engine.h"
#include "vigil/internal/rpc/admin_message.h"
#include "vigil/node.h"

namespace vigil::admin {

struct NodeCalls {
  absl::StatusOr<Reply> operator()(const StatusRequest&) const;
  absl::StatusOr<Reply> operator()(const GetRequest& request) const;
  absl::StatusOr<Reply> operator()(const GetManyRequest& request) const;
  absl::StatusOr<Reply> operator()(const InspectRequest& request) const;
  absl::StatusOr<Reply> operator()(const ScanRequest& request) const;
  absl::StatusOr<Reply> operator()(const KeyCountRequest& request) const;
  absl::StatusOr<Reply> operator()(const QueryRequest& request) const;
  absl::StatusOr<Reply> operator()(const DryRunRequest& request) const;
  absl::StatusOr<Reply> operator()(const ChangeMembersRequest& request) const;
  absl::StatusOr<Reply> operator()(const BackupRequest& request) const;
  absl::StatusOr<Reply> operator()(const FailoverRequest& request) const;
  absl::StatusOr<Reply> operator()(const RecoverRequest& request) const;
  absl::StatusOr<Reply> operator()(const GetOptionsRequest&) const;
  absl::StatusOr<Reply> operator()(const SetOptionsRequest& request) const;
  absl::StatusOr<Reply> operator()(const ListDroppedRequest&) const;

  Node& node;
  engine::Engine& engine;  // for dry runs only
  int databases;
  uint64_t run;  // as in PollReply
  absl::Duration timeout;
};

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_NODE_CALLS_H_
