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
  // The newest epoch that had a master, as far as this sentinel knows, and the
  // name of that master (empty: not known). `master_down` is about this master.
  Epoch epoch;
  std::string master;
  friend bool operator==(const Opinion&, const Opinion&) = default;
};

// Asks the master of `epoch` to hand over. It means nothing to a later master,
// so it can be repeated, and arrive late.
struct HandoverRequest {
  Epoch epoch;
  std::string target;  // the name of the successor; empty: the best one
};

// Question::from of a witness begins with this.
inline constexpr char kWitnessPrefix[] = "witness-";

// What a witness tells a member.
struct WitnessVote {
  int quorum = 1;  // how many witnesses must agree
  absl::Duration valid_for;
  // The master that it reaches; else the node that should become master; else zero.
  NodeId supported = {};
  std::optional<replication::MemberView> master = {};
  Epoch recovery = {};    // the newest Configuration::recovery that it has seen
  NodeId addressee = {};  // any other node ignores it
  NodeId ousted = {};     // the master that an operator wants replaced
};

struct Ping {
  uint64_t epoch = 0;  // highest epoch number that the caller has seen
  Opinion opinion;
  // The caller's view. Sent to a node that does not know the caller, because the
  // caller became a member while that node was away.
  std::optional<replication::MemberView> introduction = {};
  // What the caller has promised, if it wants to join and cannot follow the
  // present master because of it. {}: nothing keeps it.
  Epoch awaited = {};
  std::optional<HandoverRequest> handover = {};
  uint64_t reported = 0;  // the epoch of the caller's newest FailoverReport
  // The members of the group that the caller was restored for, until it has formed.
  std::vector<replication::Member> founders = {};
  std::string address = {};                      // the caller's, if it may have moved
  std::optional<WitnessVote> witness_vote = {};  // if the caller is a witness
  // An address in another group, which counts a node of the callee's group as its own.
  std::string claimed_by = {};
};

struct Pong {
  replication::MemberView view;
  uint64_t epoch = 0;  // highest epoch number that the answerer has seen
  Opinion opinion;
  Profile profile = {};
  std::optional<PastFailover> failover = {};  // if newer than the caller's
  // Redis' master_link_down_since_seconds. nullopt: a witness goes by what it has seen itself.
  std::optional<absl::Duration> link_down = {};
  // The caller's identity may still answer at another address. Its ping was ignored.
  bool doubts = false;
  // What the answerer's application says about itself. No sentinel reads it.
  std::string note = {};
};

struct VoteRequest {
  bool pre = false;     // ask only whether the vote would be given
  uint64_t number = 0;  // of the epoch that the caller wants to lead
};

struct VoteReply {
  bool granted = false;
  uint64_t epoch = 0;   // highest epoch number that the voter has seen
  NodeId voter;         // a voter that lost its identity lost its vote
  std::string refusal;  // why not, in words
};

struct Question {
  // The order is that of Topic.
  using Body = std::variant<Ping, VoteRequest, replication::FenceRequest,
                            replication::PromoteRequest, replication::ReplicaOfRequest>;
  std::string group;
  std::string from;  // the caller's name
  NodeId id;         // and identity
  Body body;
  // The name of the node that is meant; empty: whichever has the address.
  std::string to = {};
  uint32_t protocol = replication::OwnProtocol();  // the caller's
  Epoch leap = {};  // the newest among the nodes that the caller may promote
};

// A Body is answered by the alternative with the same index.
using Answer = std::variant<Pong, VoteReply, replication::FenceReply, replication::PromoteReply,
                            replication::ReplicaOfReply>;

enum class Topic { kPing, kVote, kFence, kPromote, kReplicaOf };

inline Topic TopicOf(const Question::Body& body) { return static_cast<Topic>(body.index()); }
inline Topic TopicOf(const Answer& answer) { return static_cast<Topic>(answer.index()); }

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_PROTOCOL_MESSAGES_H_
