// What sentinels ask each other and what they answer. Plain values.
//
//   Ping        Redis' PING, INFO, hello and is-master-down-by-addr in one
//   Vote        "would you elect me?" (pre-vote, changes nothing) and "elect me"
//   Fence, Promote, ReplicaOf
//               passed on to the member next to the sentinel that is asked
#ifndef VIGIL_SENTINEL_PROTOCOL_MESSAGES_H_
#define VIGIL_SENTINEL_PROTOCOL_MESSAGES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/time/time.h"
#include "replication/protocol/member_messages.h"
#include "replication/protocol/options.h"
#include "replication/protocol/version.h"
#include "sentinel/protocol/status.h"

namespace vigil::sentinel {

// What a sentinel thinks of the master.
struct Opinion {
  bool master_down = false;
  // The newest epoch that had a master, as far as this sentinel knows, and the name of that master
  // (empty: not known). `master_down` is about this master.
  Epoch epoch;
  std::string master;
  friend bool operator==(const Opinion&, const Opinion&) = default;
};

// Asks the master of `epoch` to hand over. It means nothing to a later master, so it can be
// repeated, and arrive late.
struct HandoverRequest {
  Epoch epoch;
  std::string target;  // The name of the successor, or empty for the best member.
};

// Question::from of a witness begins with this.
inline constexpr char kWitnessPrefix[] = "witness-";

// A witness's verdict on the master, which it sends to a member.
struct WitnessVote {
  int quorum = 1;  // how many witnesses must agree
  absl::Duration valid_for;
  // The master that the witness reaches, or else the node that should become master, or else zero.
  NodeId supported = {};
  std::optional<replication::MemberView> master = {};
  // The epoch of the newest forced recovery or takeover that the witness has seen.
  Epoch recovery = {};
  NodeId addressee = {};  // Any other node ignores this vote.
  NodeId ousted = {};     // the master that an operator wants replaced
  // The master of a group in the available mode, if the witness has given it up before down_after,
  // only because it refuses connections. A firewall may be the cause.
  NodeId refusing = {};
  // The master, if it ran on the witness's host, and nothing listens on its port any more.
  NodeId exited = {};
};

struct Ping {
  uint64_t epoch = 0;  // highest epoch number that the caller has seen
  Opinion opinion;
  // The caller's view. Sent to a node that does not know the caller, because the caller became a
  // member while that node was away.
  std::optional<replication::MemberView> introduction = {};
  // Set if the caller wants to join, but was once fenced for an epoch above the present master's,
  // and so must reject that master. This is that epoch, and the group reacts by electing a master
  // in a higher one. Otherwise zero.
  Epoch awaited = {};
  std::optional<HandoverRequest> handover = {};
  uint64_t reported = 0;  // the epoch of the caller's newest FailoverReport
  // If the caller was restored from a backup, the members of its new group, until they are
  // recorded.
  std::vector<replication::Member> founders = {};
  std::string address = {};                      // The caller's address, if members may move.
  std::optional<WitnessVote> witness_vote = {};  // Set if the caller is a witness.
  // An address in another group, which counts a node of the callee's group as its own.
  std::string claimed_by = {};
  // True if the caller is a member, and sees the whole group healthy (quiet.h).
  bool quiet = false;
};

struct Pong {
  replication::MemberView view;
  uint64_t epoch = 0;  // highest epoch number that the answerer has seen
  Opinion opinion;
  Profile profile = {};
  // The last failover, if it is newer than Ping::reported.
  std::optional<PastFailover> failover = {};
  // Redis' master_link_down_since_seconds. If nullopt, a witness uses its own observations.
  std::optional<absl::Duration> link_down = {};
  // True if the caller may run on a copy of a member's data_dir, because that member may still
  // answer at another address. The content of the ping was then ignored.
  bool doubts = false;
  // What the answerer's application says about itself. No sentinel reads it.
  std::string note = {};
};

struct VoteRequest {
  bool pre = false;     // ask only whether the vote would be given
  uint64_t number = 0;  // The number of the epoch that the caller wants to lead.
};

struct VoteReply {
  bool granted = false;
  uint64_t epoch = 0;   // highest epoch number that the voter has seen
  NodeId voter;         // The vote counts only if this is the voter's recorded identity.
  std::string refusal;  // Why the vote was refused, in words.
};

struct Question {
  // The alternatives are in the same order as the values of Topic.
  using Body = std::variant<Ping, VoteRequest, replication::FenceRequest,
                            replication::PromoteRequest, replication::ReplicaOfRequest>;
  std::string group;
  std::string from;  // The caller's name.
  NodeId id;         // The caller's identity.
  Body body;
  // The name of the addressee. If empty, any node at the address may answer.
  std::string to = {};
  uint32_t protocol = replication::OwnProtocol();  // The caller's protocol version.
  // The epoch of the newest unclean election (one without a regular quorum) in the history of any
  // node that the caller may promote. Members that kept a quorum without that election refuse the
  // caller's requests other than pings, so that their own writes are not overwritten (topology.h).
  Epoch leap = {};
  bool caches_only = false;  // The caller's Options::caches_only.
};

// A Body is answered by the alternative with the same index.
using Answer = std::variant<Pong, VoteReply, replication::FenceReply, replication::PromoteReply,
                            replication::ReplicaOfReply>;

enum class Topic { kPing, kVote, kFence, kPromote, kReplicaOf };

inline Topic TopicOf(const Question::Body& body) { return static_cast<Topic>(body.index()); }
inline Topic TopicOf(const Answer& answer) { return static_cast<Topic>(answer.index()); }

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_PROTOCOL_MESSAGES_H_
