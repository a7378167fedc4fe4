// ChangeRequest: a request to add, remove, replace or move a member or a read
// replica, and the pure decision which configuration it leads to.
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
    kReplace,        // `newcomer` takes the place of `name`, and may have its name
    kMove,           // `name`, a member or a read replica, gets `address`
    kRetain,         // the policy gets `max_memory` and `spared`, where they are set
    kFinishUpgrade,  // ends the rollback windows; not for Decide
  };
  Kind kind = Kind::kAddMember;
  std::string name;
  std::string newcomer;
  std::string address = {};
  std::optional<Retention> max_memory = {};
  std::optional<Retention> spared = {};
};

// A node that follows a master, member or not, as it introduced itself.
struct Follower : Member {
  OpenedWith opened = {};
  uint32_t protocol = kProtocol;  // the newest that it knows
  MonoTime rollback_until = {};   // see Options
};

struct ConfigurationChange {
  Configuration target;  // joint if the voters change
  // The node that must have caught up before the change begins; zero: none.
  NodeId newcomer;
};

// `replicas` are the nodes that follow the master now. REQUIRES: `from` is a
// master's, and not joint.
//   kInvalidArgument     too many members, or none would be left
//   kAlreadyExists       the node has this role already; the address is taken
//   kNotFound            no member or read replica has this name
//   kUnavailable         no node of this name follows the master, or two do
absl::StatusOr<ConfigurationChange> Decide(const ChangeRequest& request, const Configuration& from,
                                           const std::vector<Member>& replicas);

// A member that has to learn of the change `joint` before it is complete; nullptr: it is
// enough that the nodes `informed` know of it.
//
// Nodes without a directory that restart with a list of members vouch for that list, and
// elect any one of it that has data. If that one has missed the change, the group's writes
// are lost. So either nobody misses it, or those restarts must also take the majority
// of the new members, after which nothing is promised.
const Member* MustBeInformed(const Configuration& joint, const std::vector<Follower>& informed);

// The configuration to append when `joint` is committed.
Configuration FinalOf(const Configuration& joint);

// "add member 'd'"
std::string ToString(const ChangeRequest& request);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_CHANGE_REQUEST_H_
