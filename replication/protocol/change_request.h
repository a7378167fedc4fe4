// ChangeRequest: a request to add, remove, replace or move a member or a read replica. The pure
// function Decide computes the resulting configuration.
#ifndef VIGIL_REPLICATION_PROTOCOL_CHANGE_REQUEST_H_
#define VIGIL_REPLICATION_PROTOCOL_CHANGE_REQUEST_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "replication/protocol/configuration.h"
#include "replication/protocol/options.h"

namespace vigil::replication {

struct ChangeRequest {
  enum class Kind {
    kAddMember,      // adds `name`, which follows the master, as a voter
    kAddReader,      // adds `name`, which follows the master, as a read replica
    kRemove,         // removes `name`, a member or a read replica
    kReplace,        // replaces `name` with `newcomer`; the two names may be equal
    kMove,           // `name`, a member or a read replica, gets `address`
    kRetain,         // sets the eviction settings `max_memory` and `spared` (see Policy), if given
    kFinishUpgrade,  // moves the group to the newest protocol now; not accepted by Decide
  };
  Kind kind = Kind::kAddMember;
  std::string name;
  std::string newcomer;
  std::string address = {};
  std::optional<Retention> max_memory = {};
  std::optional<Retention> spared = {};
};

// A node that follows a master, as described by its Hello. It need not be a member.
struct Follower : Member {
  OpenedWith opened = {};
  uint32_t protocol = kProtocol;  // The newest protocol that the node supports.
  MonoTime rollback_until = {};   // See Options::rollback_until.
  bool leaving = false;           // From the node's latest ReplicaAck.
};

struct ConfigurationChange {
  Configuration target;  // A joint configuration if the voters change.
  // The joining node, which must catch up before the change begins. Zero if there is none.
  NodeId newcomer;
};

// Returns the change that applies `request` to `from`. `replicas` are the nodes that follow the
// master now.
// REQUIRES: `from` is the master's configuration, and is not joint.
// Errors:
//   kInvalidArgument     too many members, or none would be left
//   kAlreadyExists       the node has this role already; the address is taken
//   kNotFound            no member or read replica has this name
//   kUnavailable         no node of this name follows the master, or two do
absl::StatusOr<ConfigurationChange> Decide(const ChangeRequest& request, const Configuration& from,
                                           const std::vector<Member>& replicas);

// Returns a member that must still receive the configuration `joint` before the change may
// complete, or nullptr if it is enough that the nodes in `informed` have received it.
//
// A node without a directory forgets all membership changes when it restarts, and falls back to the
// member list in its options. If all other listed members restart, they elect the one that still
// has data. If that member missed the change too, it continues the old group, and the writes since
// the change are lost.
//
// To prevent this loss, a listed member that stays a voter must receive the change. The exception
// is when that election could only happen after so many restarts that the new members lose their
// majority too. Durability is not guaranteed in that case anyway.
const Member* MustBeInformed(const Configuration& joint, const std::vector<Follower>& informed);

// Returns the configuration to append once `joint` is committed.
Configuration FinalOf(const Configuration& joint);

// Describes the request, for example "add member 'd'".
std::string ToString(const ChangeRequest& request);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_CHANGE_REQUEST_H_
