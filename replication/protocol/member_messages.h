// The requests that the leader of a failover sends to a member, and the member's replies. All are
// plain values.
//
// The sequence of a failover (protocol.md, "Fencing and promotion"):
//   view       the leader learns each member's state and position from its ping reply
//   Fence(e)   the member promises to reject epochs below e, stops working in them, and replies
//              with its position
//   Promote    sent to a single member per epoch, which becomes master
//   ReplicaOf  sent to the other members, which then follow the new master
#ifndef VIGIL_REPLICATION_PROTOCOL_MEMBER_MESSAGES_H_
#define VIGIL_REPLICATION_PROTOCOL_MEMBER_MESSAGES_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "replication/protocol/configuration.h"
#include "replication/protocol/position.h"

namespace vigil::replication {

enum class Role { kReplica, kMaster };

// A master's progress in handling a DrainRequest (core/drain.h).
enum class DrainState { kNone, kCatchingUp, kPaused, kDrained };

// The current state of a member. Also the answer to a ping.
struct MemberView {
  std::string name;
  std::string address;
  NodeId id;
  Lineage lineage;  // Zero if the member has no data set yet.
  Role role = Role::kReplica;
  Epoch epoch;          // The epoch of this master or of the master that it follows, or {}.
  std::string master;   // The master's name, possibly this member's own. Empty if unknown.
  bool linked = false;  // True on a replica whose stream from the master is up.
  Epoch promise;        // The highest epoch that the member has accepted.
  Position position;    // The position of the member's last record.
  uint64_t commit = 0;  // The commit index, as far as the member knows.
  // True if the member has its identity, promise and lineage, and has lost nothing that it
  // acknowledged. Only formed members count towards quorums.
  bool formed = false;
  // False during a full sync or a rewind, and while the member reloads its old data after an
  // aborted sync.
  bool exact = false;
  // False if the member's disk has failed or the member hangs. Also false on a master that asks to
  // be replaced (core/stall_detector.h).
  bool healthy = true;
  bool old_copy = false;  // True if the member's data directory is an outdated copy.
  uint64_t nonce = 0;     // random, one per start of the process
  int priority = 100;     // Lower is preferred as master. With 0 the member never takes writes.
  Configuration configuration;
  // The highest epoch in the member's history, even if the log has no record of that epoch.
  Epoch history_epoch;
  bool application_healthy = true;       // Set by Node::SetHealth.
  bool interim = false;                  // Only on a master. See PromoteRequest::interim.
  DrainState drain = DrainState::kNone;  // Visible only to the local sentinel.
  bool memory_only = false;              // True if the member has no data directory.
  // True if the member is not formed, and knows of a membership change beyond the end of its log. A
  // change that only gives existing members new identities does not count.
  bool lacks_configuration = false;
  // Only on a master. See PromoteRequest::possible_loss.
  std::string possible_loss = {};
  std::vector<Member> listed = {};  // see Options::listed
  Epoch leap = {};  // The last epoch that began with PromoteRequest::leap set, or {}.
  // The highest log end that a master has announced to this member. The index is one higher if more
  // records seem to be queued in the network (QueueingDelay in core/replica_core.h).
  Position announced = {};
  // Only on a master: PromoteRequest::preferred, until DrainRequest::Kind::kStay clears it.
  std::string preferred = {};

  // The remaining fields are visible only to the local sentinel.
  bool witnessed = false;  // Only on a master. See PromoteRequest::witnessed.
  bool expelled = false;   // True if the group was recovered without this member.
  // True if the member's data are corrupt and awaiting repair. Meanwhile other nodes see
  // `application_healthy` as false.
  bool damaged = false;
  // True on a connected replica that has every record that its master had when they connected.
  bool caught_up = false;
  // Only on a replica: copied from the ReplicaOfRequest that it currently follows.
  bool observer = false;
  std::string master_address = {};
  std::string relay = {};
};

// Returns the advice for the operator of a node that has MemberView::old_copy set.
inline const char* OldCopyAdvice(bool expelled) {
  return expelled
             ? "the group was recovered without this node, which may have writes that the group "
               "lacks. It keeps its data, and stays out. To have it join again, rename its data_dir"
             : "an old copy of this node's data_dir was put back. It follows the master, but has "
               "no vote until it is opened again";
}

struct FenceRequest {
  Epoch epoch;
  // True if the member has lost its data and identity, and the promotion will record its new
  // identity. The member then clears MemberView::formed until it has caught up with the new master.
  // It may have synced from an outdated master, and lack records that it acknowledged under its old
  // identity.
  bool wiped = false;
};

struct FenceReply {
  bool promised = false;  // False if refused, for example because view.promise is higher.
  MemberView view;        // taken after the promise and after writing stopped
};

struct PromoteRequest {
  Epoch epoch;
  Position position;   // Must match the position in the member's FenceReply.
  uint64_t nonce = 0;  // Must match the nonce in the member's FenceReply.
  // True if every member has promised but too few are formed (protocol.md, "Without a quorum"). An
  // unformed member may then be promoted. It creates a lineage if none exists.
  bool all_members = false;
  // The members with their identities. Recorded in the log if the log has no configuration yet.
  Configuration configuration;
  // True if the member is unsuitable as master, but no suitable member has as recent a log. An
  // interim master takes no writes. It replicates its log, and then hands over.
  bool interim = false;
  // Recorded with the epoch record, and in force at once: the members with new identities, or the
  // survivors of a forced recovery.
  std::optional<Configuration> next_configuration = {};
  // Describes which acknowledged writes may be missing, and why. Empty if no committed write can be
  // missing.
  std::string possible_loss = {};
  // True if the electors may have missed a membership change that replaced them. Such an election
  // can lose writes, and the actual members may be running elsewhere (protocol.md, "A leap").
  bool leap = false;
  // The name of a member with a better priority, which was passed over only because it lacks
  // records. The new master takes writes, and hands over once that member has caught up. Empty if
  // there is no such member.
  std::string preferred = {};
  // True if witnesses have stood in for the vote of the other member of a pair, which is down. The
  // master then takes writes without waiting for a commit. This field is never sent over the
  // network, because the local sentinel leads such a failover.
  bool witnessed = false;
  // The other nodes that are up, and so will follow the new master (InSyncReplicas::Expect). This
  // field is never sent either: the member's own sentinel fills it in.
  std::vector<NodeId> living = {};
};

struct PromoteReply {
  bool promoted = false;
  std::string refusal;  // The reason if `promoted` is false.
  MemberView view;
};

// A request from a master's local sentinel, usually to prepare a handover. There is no reply, but
// MemberView shows the progress. The request is ignored unless the member is master of `epoch`.
struct DrainRequest {
  enum class Kind {
    kBegin,       // pause the writes, until `successor` has the whole log
    kCancel,      // take writes again
    kEndInterim,  // no successor was found: become an ordinary master
    kStay,        // stay master: cancel the handover to PromoteRequest::preferred
    kWatched,     // a witness watches the group, so joining nodes may become voters
    kTakeOver,    // become the only member, without a quorum (see TakenOver)
  };
  Kind kind = Kind::kBegin;
  Epoch epoch;
  NodeId successor = {};
  Epoch recovery = {};
};

struct ReplicaOfRequest {
  Epoch epoch;
  std::string master_name;
  std::string master_address;
  NodeId master_id;

  // The remaining fields are set only by the local sentinel, and are never sent over the network.
  //
  // True if the master's group was recovered without this member. The member then keeps its data
  // and does not follow.
  bool expelled = false;
  // True if the member's identity is in doubt. The member then follows under a temporary identity,
  // and its acknowledgements do not count.
  bool observer = false;
  // If set, the master is unreachable, and the observer gets the log from the replica at this
  // address.
  std::string relay = {};
  friend bool operator==(const ReplicaOfRequest&, const ReplicaOfRequest&) = default;
};

struct ReplicaOfReply {
  bool accepted = false;  // False if refused, for example because view.promise is higher.
  MemberView view;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_MEMBER_MESSAGES_H_
