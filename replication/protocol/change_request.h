// ChangeRequest: a request to add, remove, replace or move a member or a read
// replica, and the pure decision which configuration it leads to.
#ifndef VIGIL_REPLICATION_PROTOCOL_CHANGE_REQUEST_H_
#define VIGIL_REPLICATION_PROTOCOL_CHANGE_REQUEST_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "replication/protocol/configuration.h"

namespace vigil::replication {

struct ChangeRequest {
  enum class Kind {
    kAddMember,  // adds `name`, which follows the master, as a voter
    kAddReader,  // adds `name`, which follows the master, as a read replica
    kRemove,     // removes `name`, a member or a read replica
    kReplace,    // `newcomer` takes the place of `name`, and may have its name
    kMove,       // `name`, a member or a read replica, gets `address`
  };
  Kind kind = Kind::kAddMember;
  std::string name;
  std::string newcomer;
  std::string address = {};
};

struct Change {
  Configuration target;  // joint if the voters change
  // The node that must have caught up before the change begins; zero: none.
  NodeId newcomer;
};

// `replicas` are the nodes that follow the master now. REQUIRES: `from` is not
// joint.
//   kInvalidArgument     too many members, or none would be left
//   kAlreadyExists       the node has this role already; the address is taken
//   kNotFound            no member or read replica has this name
//   kUnavailable         no node of this name follows the master, or two do
absl::StatusOr<Change> Decide(const ChangeRequest& request,
                              const Configuration& from,
                              const std::vector<Member>& replicas);

// The configuration to append when `joint` is committed.
Configuration FinalOf(const Configuration& joint);

// "add member 'd'"
std::string ToString(const ChangeRequest& request);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_CHANGE_REQUEST_H_
