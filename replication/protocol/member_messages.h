// What the leader of a failover asks of a member, and what the member answers.
// Plain values.
//
// The sequence of a failover (protocol.md, "Fencing and promotion"):
//   view       which members are up and formed, and where (the answer to a
//              ping); no promise yet
//   Fence(e)   the member promises e, stops everything below e, and answers
//              with its position
//   Promote    to a single member in each epoch
//   ReplicaOf  to the others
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

// How far a master is with a DrainRequest (core/drain.h).
enum class DrainState { kNone, kCatchingUp, kPaused, kDrained };

// The current state of a member. Also the answer to a ping.
struct MemberView {
  std::string name;
  std::string address;
  NodeId id;
  Lineage lineage;  // zero: it has no data set yet
  Role role = Role::kReplica;
  Epoch epoch;          // as master: its own. As replica: of its master, or {}
  std::string master;   // name of the master it is or follows; empty: none
  bool linked = false;  // replica: the stream from the master is up
  Epoch promise;        // the highest epoch it has accepted
  Position position;    // of its last record
  uint64_t commit = 0;  // as far as it knows
  bool formed = false;  // it has its identity, promise and lineage, and lost
                        // nothing that it acknowledged
  // Not in the middle of a full sync or a rewind, and not loading its old data
  // after one.
  bool exact = false;
  // Its disk works, and nothing in it hangs. A master that resigns (core/stall_detector.h) is
  // not healthy either.
  bool healthy = true;
  bool old_copy = false;  // see MemberState::old_copy
  uint64_t nonce = 0;     // random, one per start of the process
  int priority = 100;     // lower is preferred; 0: never takes writes
  Configuration configuration;
  // The highest epoch of its history, with or without a record.
  Epoch history_epoch;
  bool application_healthy = true;       // Node::SetHealth
  bool interim = false;                  // a master: see PromoteRequest::interim
  DrainState drain = DrainState::kNone;  // only its own sentinel learns it
  bool memory_only = false;              // it has no directory
  // It is unformed, and knows of other members beyond the end of its log. (New
  // identities of the same members do not count.)
  bool lacks_configuration = false;
  // Master: see PromoteRequest.
  std::string possible_loss = {};
  std::vector<Member> listed = {};  // see Options::listed
  Epoch leap = {};                  // History::last_leap
  // The furthest end of the log that a master has told it of; one further if records are queued
  // on the way (QueueingDelay in core/replica_core.h).
  Position announced = {};
  // Master: PromoteRequest::preferred, until DrainRequest::Kind::kStay.
  std::string preferred = {};

  // Only its own sentinel learns these.
  bool witnessed = false;  // a master: see PromoteRequest
  bool expelled = false;   // see MemberState
  // It is going to repair its data. To the others its application is unhealthy until then.
  bool damaged = false;
  // A replica: it is linked, and has all that its master had when they connected.
  bool caught_up = false;
  // A replica: as in the ReplicaOfRequest that it obeys.
  bool observer = false;
  std::string master_address = {};
  std::string relay = {};
};

// What a node with MemberView::old_copy says of itself.
inline const char* OldCopyAdvice(bool expelled) {
  return expelled
             ? "the group was recovered without this node, which may have writes that the group "
               "lacks. It keeps its data, and stays out. To have it join again, rename its data_dir"
             : "an old copy of this node's data_dir was put back. It follows the master, but has "
               "no vote until it is opened again";
}

struct FenceRequest {
  Epoch epoch;
  // The member has lost its identity, and the promotion will record its new one.
  // It becomes unformed: it may have been synced by an outdated master.
  bool wiped = false;
};

struct FenceReply {
  bool promised = false;  // false: view.promise is above the request's epoch
  MemberView view;        // taken after the promise and after writing stopped
};

struct PromoteRequest {
  Epoch epoch;
  Position position;   // the one in the member's fence reply
  uint64_t nonce = 0;  // likewise
  // The all-members rule (protocol.md): every member has promised, but too few are
  // formed. Allows a member that is not formed; it creates the lineage if
  // nobody has one.
  bool all_members = false;
  // The members with their identities. Recorded in the log if no configuration
  // is yet.
  Configuration configuration;
  // The member should not be master, but no better one has its position. It
  // takes no writes, replicates its log, and hands over.
  bool interim = false;
  // Recorded with the epoch record, and in force at once: the members with new
  // identities, or the survivors of a forced recovery.
  std::optional<Configuration> next_configuration = {};
  // Which acknowledged writes may be missing, and why. Empty: none that a quorum
  // held.
  std::string possible_loss = {};
  // The participants cannot know whether they still are the members. The real ones
  // may go on elsewhere (protocol.md, "A leap").
  bool leap = false;
  // The name of a member with a better priority, which lost only because it lacks records. The
  // master takes writes, and hands over when that member has caught up. Empty: none.
  std::string preferred = {};
  // Witnesses have replaced the vote of the other member, which is down. So the master does
  // not wait for a commit before it takes writes. Never sent: its own sentinel leads.
  bool witnessed = false;
};

struct PromoteReply {
  bool promoted = false;
  std::string refusal;  // why not, in words
  MemberView view;
};

// From a master's own sentinel, mostly before a handover. It has no answer: the view
// shows the progress. Only the master of `epoch` obeys.
struct DrainRequest {
  enum class Kind {
    kBegin,       // pause the writes, until `successor` has the whole log
    kCancel,      // take writes again
    kEndInterim,  // no successor was found: become an ordinary master
    kStay,        // forget PromoteRequest::preferred
    kWatched,     // a witness watches the group: see Options::await_witness
    kTakeOver,    // record TakenOver(), without a quorum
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

  // Never sent: only its own sentinel says these.
  // That master's group was recovered without this member, which retires instead of following.
  bool expelled = false;
  // Its identity is in doubt. So it follows under another one, and acknowledges nothing.
  bool observer = false;
  // The master is out of reach, so the observer gets the log from the replica at this address.
  std::string relay = {};
  friend bool operator==(const ReplicaOfRequest&, const ReplicaOfRequest&) = default;
};

struct ReplicaOfReply {
  bool accepted = false;  // false: view.promise is above the request's epoch
  MemberView view;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_MEMBER_MESSAGES_H_
