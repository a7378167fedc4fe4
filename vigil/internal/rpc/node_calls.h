// NodeCalls: executes the requests of the admin service by calling the node's public API. A call
// may block for up to `timeout`.
#ifndef VIGIL_INTERNAL_RPC_NODE_CALLS_H_
#define VIGIL_INTERNAL_RPC_NODE_CALLS_H_

#include <cstdint>
#include <memory>
#include <type_traits>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/engine.h"
#include "vigil/internal/any_age.h"
#include "vigil/internal/rpc/admin_message.h"
#include "vigil/internal/rpc/reply_budget.h"
#include "vigil/node.h"

namespace vigil::admin {

class SuspendedTransactions;

template <typename T, typename... Types>
inline constexpr bool kIsOneOf = (std::is_same_v<T, Types> || ...);

struct NodeCalls {
  using Result = absl::StatusOr<Reply>;

  static constexpr size_t kScanCountMax = 1000;
  // The longest time that a read waits for fresh data. It is short, because a waiting read occupies
  // a thread even if its caller has gone.
  static constexpr absl::Duration kReadWaitMax = absl::Seconds(1);

  static Result EmptyIfOk(const absl::Status& status) {
    if (!status.ok()) return status;
    return Empty{};
  }

  // A CacheNode keeps its tables under other names than a client would ask for. So the answer
  // kNotFound could deny a value that exists.
  template <typename Request>
  static bool ReadsKeys(const Request& request) {
    if constexpr (std::is_same_v<Request, QueryRequest>) return IsQueryOfKeys(request);
    return kIsOneOf<Request, GetRequest, GetManyRequest, InspectRequest, ScanRequest,
                    KeyCountRequest, DryRunRequest>;
  }
  static bool IsQueryOfKeys(const QueryRequest& request);
  static absl::Status NoKeysError();

  template <typename Request>
  Result Answer(const Request& request) const {
    if (is_cache_node && ReadsKeys(request)) return NoKeysError();
    bool any_age = false;
    if constexpr (requires { request.any_age; }) any_age = request.any_age;
    const AnyAge exempt(any_age ? &node : nullptr);
    return (*this)(request);
  }

  Result operator()(const StatusRequest&) const;
  Result operator()(const GetRequest& request) const;
  Result operator()(const GetManyRequest& request) const;
  Result operator()(const InspectRequest& request) const;
  Result operator()(const ScanRequest& request) const;
  Result operator()(const KeyCountRequest& request) const;
  Result operator()(const QueryRequest& request) const;
  Result operator()(const DryRunRequest& request) const;
  Result operator()(const ChangeMembersRequest& request) const;
  Result operator()(const CheckRequest&) const;
  Result operator()(const BackupRequest& request) const;
  Result operator()(const FailoverRequest& request) const;
  Result operator()(const RecoverRequest& request) const;
  Result operator()(const GetOptionsRequest&) const;
  Result operator()(const SetOptionsRequest& request) const;
  Result operator()(const ListDroppedRequest&) const;

  Node& node;
  engine::Engine& engine;
  SuspendedTransactions& suspended;
  bool is_cache_node;
  uint64_t run;  // Identifies this start of the node (PollReply::run).
  absl::Duration timeout;
  // This call's share of the memory budget for unsent replies. A call reserves room here before it
  // builds a large reply.
  std::shared_ptr<ReplyBudget::Reservation> reservation;
};

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_NODE_CALLS_H_
