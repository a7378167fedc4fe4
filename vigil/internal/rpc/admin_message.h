// The requests and replies of the admin service (proto/admin/). Plain values.
//
// A request names its method, its reply, and the access that it needs.
#ifndef VIGIL_INTERNAL_RPC_ADMIN_MESSAGE_H_
#define VIGIL_INTERNAL_RPC_ADMIN_MESSAGE_H_

#include <algorithm>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "engine/command/command.h"
#include "replication/auth/security.h"
#include "vigil/admin.h"
#include "vigil/change.h"
#include "vigil/dropped_writes.h"
#include "vigil/freshness.h"
#include "vigil/internal/steps.h"
#include "vigil/operation.h"
#include "vigil/options.h"
#include "vigil/status.h"

namespace vigil::admin {

using replication::Access;

struct Method {
  const char* name;
  std::optional<Access> access;  // If nullopt, even an unauthenticated client may call the method.
  const char* service = "vigil.admin.v1.Admin";
};

// The maximum size of a request. It is enough for sixteen keys of the maximum length.
inline constexpr size_t kRequestBytesMax = 1 << 20;

// The maximum size of the values in one reply. It keeps a client from making the node copy all its
// data at once.
inline constexpr size_t kValuesBytesMax = 16 << 20;

// Returns a time-out a little shorter than the caller's, so that the node's own error reaches the
// caller in time.
inline absl::Duration TimeoutOfNode(absl::Duration of_caller) {
  return of_caller - std::min(of_caller / 10, absl::Milliseconds(200));
}

struct Empty {};

struct StatusRequest {
  static constexpr Method kMethod{"Status", Access::kRead};
  using Reply = NodeStatus;
};

// The group, as one node sees it.
struct NodeReport {
  std::string group = {};
  std::string name = {};
  std::string address = {};
  std::string master = {};  // The master's name. Empty if no master is known.
  std::string master_address = {};
  uint64_t epoch = 0;  // The epoch of `master`.
  uint64_t epoch_leader = 0;
  std::vector<MemberStatus> members = {};
  uint64_t members_version = 0;
  std::vector<std::string> sdown = {};  // The names of the nodes that this node considers down.
  std::string unavailable_reason = {};
  bool ready = false;  // True if the node has the group's data and accepts writes.
  uint64_t command_bytes_max = 0;
  // True if the node is master, even if only to pass its log on to a successor.
  bool leads = false;
  uint64_t protocol = 0;  // The newest protocol version that the node supports.
  // True if the group lets a single member become master without a majority, and so cannot honour a
  // quorum Ack.
  bool refuses_quorum_acks = false;
  bool cache_node = false;  // See NodeStatus::cache_node.
  // True if the node has a data_dir. A client of Vigil 0.8 needs this field, even if it is false.
  std::optional<bool> persistent = {};
};

struct PollReply {
  uint64_t run = 0;  // A random ID that changes at each start of the node. Never 0.
  uint64_t version = 0;
  uint64_t next_event = 0;  // The number of the first event after `events`.
  std::vector<Event> events = {};
  NodeReport report = {};
};

// A long poll. The fields repeat the values of the previous PollReply. The node answers as soon as
// those values are out of date, or after kWaitMax.
struct PollRequest {
  static constexpr Method kMethod{"Poll", Access::kRead};
  static constexpr absl::Duration kWaitMax = absl::Seconds(1);
  using Reply = PollReply;
  uint64_t run = 0;
  uint64_t version = 0;
  uint64_t next_event = 0;
};

struct GetReply {
  Value value;
  ReadPoint point;
};

struct GetRequest {
  static constexpr Method kMethod{"Get", Access::kRead};
  using Reply = GetReply;
  std::string key = {};
  int database = 0;
  std::optional<Freshness> freshness = {};  // Not set for a plain read.
  uint64_t offset = 0;
  std::optional<uint64_t> length = {};
};

struct FoundEntry {
  std::string key;
  Value value;
};

struct GetManyReply {
  std::vector<FoundEntry> found;  // Each key appears at most once.
};

struct GetManyRequest {
  static constexpr Method kMethod{"GetMany", Access::kRead};
  using Reply = GetManyReply;
  std::vector<std::string> keys = {};
  int database = 0;
  bool any_age = false;  // See AnyAge.
};

struct InspectReply {
  KeyInfo info;
  absl::Duration time_to_live;
};

struct InspectRequest {
  static constexpr Method kMethod{"Inspect", Access::kRead};
  using Reply = InspectReply;
  std::string key = {};
  int database = 0;
  bool any_age = false;  // See AnyAge.
};

struct ScanReply {
  ScanPage page;
  // Identifies the current start of the node (PollReply::run). The page's cursor is valid only
  // until the node restarts.
  uint64_t run = 0;
};

struct ScanRequest {
  static constexpr Method kMethod{"Scan", Access::kRead};
  using Reply = ScanReply;
  ScanOptions options = {};
  uint64_t run = 0;
  bool any_age = false;  // See AnyAge.
};

struct KeyCountReply {
  uint64_t keys = 0;
};

struct KeyCountRequest {
  static constexpr Method kMethod{"KeyCount", Access::kRead};
  using Reply = KeyCountReply;
  int database = 0;
  bool any_age = false;  // See AnyAge.
};

struct QueryReply {
  std::string result;
  uint64_t age_ms = 0;
  uint64_t epoch_id = 0;  // See Outcome::epoch_id.
};

// Runs a read command, such as the read methods of a hash or list handle.
struct QueryRequest {
  static constexpr Method kMethod{"Query", Access::kRead};
  using Reply = QueryReply;
  SharedCommand command = {};
  bool any_age = false;  // See AnyAge.
};

struct AwaitReply {
  bool ready = false;
};

// The longest wait of an AwaitRequest. It is limited because a node does not notice that the caller
// of a long poll has gone.
inline constexpr absl::Duration kAwaitMax = absl::Seconds(5);

// Waits until another attempt of a blocking command may succeed (write/wait_loop.h). `kAccess` is
// Access::kRead for a blocking read, and Access::kWrite for a blocking pop.
template <Access kAccess>
struct AwaitRequest {
  static constexpr Method kMethod{kAccess == Access::kRead ? "Await" : "AwaitTurn", kAccess};
  using Reply = AwaitReply;
  SharedCommand command = {};
  absl::Duration wait = {};
  absl::Duration waited = {};
};

struct ChangesReply {
  std::vector<ChangeBatch> batches;  // One batch for each watch of the request.
};

// A long poll for changes. See ChangePoll::Request for the fields. Only the master answers, because
// another node may not have reached the client's position.
struct ChangesRequest {
  static constexpr Method kMethod{"Changes", Access::kRead};
  // The upper limit of `wait`. It is long enough to scan a hundred million keys for
  // WatchOptions::initial.
  static constexpr absl::Duration kWaitMax = absl::Minutes(1);
  using Reply = ChangesReply;
  std::vector<WatchOptions> watches = {};
  uint64_t session = 0;
  absl::Duration wait = {};
};

struct NamedKey {
  std::string key = {};
  int database = 0;
  friend auto operator<=>(const NamedKey&, const NamedKey&) = default;
};

struct FoundKey {
  std::optional<KeyInfo> info = {};  // Nullopt if the key does not exist.
  std::string data = {};
  // If not empty, replaces `data`: an engine::Patch of the value from before the step.
  std::string patch = {};
};

struct DryRunReply {
  // The encoded reads and writes of the request's `proposal` and of its step (Proposal::commands).
  std::string proposal = {};
  // The result of the step: either its outcome, or its error (`refusal`) and that error's Reason.
  std::string outcome = {};
  bool popped = false;
  absl::Status refusal = {};
  uint64_t reason = 0;
  // The state of each key of DryRunRequest::reads after the step.
  std::vector<FoundKey> found = {};
  absl::Time now = {};
  ReadPoint point = {};
  uint64_t swapped_at = 0;  // The log index of the last swap of databases.
  // Names the transaction that the master has kept, for one DryRunRequest::resumes, or is 0.
  uint64_t suspended = 0;
  bool lacks_room = false;  // True if `suspended` is 0 because other transactions fill the budget.
};

// One step of a client's transaction. The master computes the step's result without applying
// anything (dry_run.h).
struct DryRunRequest {
  static constexpr Method kMethod{"DryRun", Access::kWrite};
  using Reply = DryRunReply;
  std::vector<NamedKey> keys = {};  // The declared keys that the step and `proposal` may use.
  bool all_keys = false;
  std::string proposal = {};           // The reads and writes of the earlier steps.
  std::optional<absl::Time> now = {};  // Copied from the previous reply. Nullopt in the first step.
  SharedCommand step = {};
  std::vector<NamedKey> reads = {};
  bool any_age = false;                // See AnyAge.
  std::vector<Version> versions = {};  // The Command::versions of `step`.
  bool suspends = false;               // Asks the master to keep the transaction for the next step.
  // If not 0, the DryRunReply::suspended of the previous step. It stands in for `proposal`.
  uint64_t resumes = 0;
  // True if the client has the values of `reads` from before the step.
  bool accepts_patches = false;
};

inline absl::Status NotForClients() {
  return absl::FailedPreconditionError(
      "a client's transaction cannot use whole databases; nothing was applied. Call a "
      "procedure instead");
}

struct ChangeMembersRequest {
  static constexpr Method kMethod{"ChangeMembers", Access::kAdmin};
  using Reply = Empty;
  enum class Kind {
    kAddMember = 0,
    kAddReadReplica = 1,
    kRemove = 2,
    kReplace = 3,
    kMove = 4,
    kFinishUpgrade = 5
  };
  Kind kind = Kind::kAddMember;
  std::string name = {};
  std::string newcomer = {};
  std::string address = {};
};

struct CheckRequest {
  static constexpr Method kMethod{"CheckCopies", Access::kAdmin};
  using Reply = CheckReport;
};

struct BackupRequest {
  static constexpr Method kMethod{"Backup", Access::kAdmin};
  using Reply = Empty;
  std::string dir = {};
};

struct FailoverRequest {
  static constexpr Method kMethod{"Failover", Access::kAdmin};
  using Reply = Empty;
  std::string target = {};
};

struct RecoverRequest {
  static constexpr Method kMethod{"Recover", Access::kAdmin};
  using Reply = RecoveryReport;
  bool dry_run = false;
  std::optional<RecoveryReport> confirmed = {};
};

struct GetOptionsReply {
  OptionTexts options;
};

struct GetOptionsRequest {
  static constexpr Method kMethod{"GetOptions", Access::kRead};
  using Reply = GetOptionsReply;
};

struct SetOptionsRequest {
  static constexpr Method kMethod{"SetOptions", Access::kAdmin};
  using Reply = Empty;
  OptionTexts options = {};
};

struct ListDroppedReply {
  std::vector<DroppedFile> files;
};

struct ListDroppedRequest {
  static constexpr Method kMethod{"ListDropped", Access::kRead};
  using Reply = ListDroppedReply;
};

struct HealthReply {
  enum class Serving { kUnknown = 0, kYes = 1, kNo = 2 };
  Serving status = Serving::kUnknown;
};

// The standard gRPC health check. It needs no credentials, because Kubernetes' probes cannot
// authenticate.
struct HealthRequest {
  static constexpr Method kMethod{"Check", std::nullopt, "grpc.health.v1.Health"};
  using Reply = HealthReply;
  std::string service = {};
};

using Request =
    std::variant<StatusRequest, PollRequest, GetRequest, GetManyRequest, InspectRequest,
                 ScanRequest, KeyCountRequest, ChangeMembersRequest, BackupRequest, FailoverRequest,
                 RecoverRequest, GetOptionsRequest, SetOptionsRequest, HealthRequest,
                 ListDroppedRequest, QueryRequest, AwaitRequest<Access::kRead>,
                 AwaitRequest<Access::kWrite>, ChangesRequest, DryRunRequest, CheckRequest>;
using Reply =
    std::variant<Empty, NodeStatus, PollReply, GetReply, GetManyReply, InspectReply, ScanReply,
                 KeyCountReply, RecoveryReport, GetOptionsReply, HealthReply, ListDroppedReply,
                 QueryReply, AwaitReply, ChangesReply, DryRunReply, CheckReport>;

inline Method MethodOf(const Request& request) {
  return std::visit([](const auto& each) { return each.kMethod; }, request);
}

inline std::string PathOf(const Request& request) {
  const Method method = MethodOf(request);
  return absl::StrCat("/", method.service, "/", method.name);
}

// Returns one default-constructed request for each method.
inline std::vector<Request> AllRequests() {
  return []<typename... Each>(std::variant<Each...>*) {
    return std::vector<Request>{Each{}...};
  }(static_cast<Request*>(nullptr));
}

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_ADMIN_MESSAGE_H_
