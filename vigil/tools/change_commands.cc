// The commands that steer a group.
#include <iostream>

#include "absl/strings/str_cat.h"
#include "vigil/tools/commands.h"
#include "vigil/tools/terminal.h"

namespace vigil::cli {
namespace {

// A new node has to copy the data first.
absl::Duration MembersTimeout(const Arguments& arguments) {
  return arguments.timeout.value_or(absl::Minutes(1));
}

Answer Done(const absl::Status& status, const std::string& what) {
  if (status.ok()) std::cout << what << "\n";
  return Yes(status);
}

// The master would wait for the node until the time-out, which is no answer to a
// misspelt name.
absl::Status CheckFollows(const Client& client, const std::string& name) {
  const absl::StatusOr<NodeStatus> master = client.Status();
  if (!master.ok() || master->server.node_id == name) return master.status();
  for (const ReplicaStatus& replica : master->replicas) {
    if (replica.name == name) return absl::OkStatus();
  }
  return absl::UnavailableError(
      absl::StrCat("no node '", name,
                   "' follows the master; nothing was changed; open it with "
                   "Options::join first"));
}

}  // namespace

Answer AddMember(Client& client, const Arguments& arguments) {
  const std::string& name = arguments.node;
  if (absl::Status s = CheckFollows(client, name); !s.ok()) return s;
  if (arguments.read_replica)
    return Done(client.AddReadReplica(name, MembersTimeout(arguments)),
                name + " is a read replica");
  return Done(client.AddMember(name, MembersTimeout(arguments)),
              name + " is a member");
}

Answer RemoveMember(Client& client, const Arguments& arguments) {
  const std::string& name = arguments.node;
  const absl::Status agreed =
      Confirm(absl::StrCat("Without '", name,
                           "' the group has one copy of the data fewer."),
              arguments.yes);
  if (!agreed.ok()) return agreed;
  return Done(client.RemoveMember(name, MembersTimeout(arguments)),
              name + " is removed; stop it");
}

Answer ReplaceMember(Client& client, const Arguments& arguments) {
  const std::string& name = arguments.node;
  if (absl::Status s = CheckFollows(client, arguments.other); !s.ok()) return s;
  return Done(
      client.ReplaceMember(name, arguments.other, MembersTimeout(arguments)),
      absl::StrCat(arguments.other, " has replaced ", name));
}

}  // namespace vigil::cli
