// The commands that change a group: membership, upgrades, failover and recovery.
#include <algorithm>
#include <iostream>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "engine/concurrency/clock.h"
#include "sentinel/protocol/event_names.h"
#include "vigil/cli/commands.h"
#include "vigil/cli/terminal.h"

namespace vigil::cli {
namespace {

// Returns the time-out of a membership change. The default is long, because a new node must first
// copy the data.
absl::Duration MembersTimeout(const Arguments& arguments) {
  return arguments.timeout.value_or(absl::Minutes(1));
}

Answer Done(const absl::Status& status, const std::string& what) {
  if (status.ok()) std::cout << what << "\n";
  return Yes(status);
}

// Waits until the node `name` follows the master, and returns what is left of `timeout`. Call this
// before asking the master to add the node. The master could do the waiting itself, but the user
// would see no progress, and a misspelt name would block all other membership changes meanwhile.
absl::StatusOr<absl::Duration> AwaitFollower(const Client& client, const std::string& name,
                                             absl::Duration timeout) {
  const absl::Time end = SteadyNow() + timeout;
  for (bool first = true; timeout > absl::ZeroDuration(); first = false) {
    const absl::StatusOr<NodeStatus> master = client.status();
    if (!master.ok()) return master.status();
    if (master->server.node_id == name ||
        std::ranges::count(master->replicas, name, &ReplicaStatus::name) != 0)
      return timeout;
    if (first) std::cout << "waiting for '" << name << "' to start" << std::endl;
    absl::SleepFor(absl::Milliseconds(100));
    timeout = end - SteadyNow();
  }
  return absl::UnavailableError(
      absl::StrCat("no node '", name,
                   "' follows the master; nothing was changed; open it with Options::join first"));
}

// Returns the event for the last promotion that `node` has led. The event's text is empty if the
// node has led none.
absl::StatusOr<Event> LastPromotionBy(const Client& client, const std::string& node) {
  const auto events = client.RecentEvents(node);
  if (!events.ok()) return events.status();
  const auto last = std::ranges::find(events->rbegin(), events->rend(),
                                      sentinel::event_names::kNewMaster, &Event::name);
  return last == events->rend() ? Event{} : *last;
}

absl::StatusOr<std::string> AnyMemberInReach(const Client& client) {
  for (const TopologyNode& node : client.topology().nodes) {
    const absl::StatusOr<NodeStatus> status = client.status(node.name);
    if (status.ok() && status->kind != MemberKind::kReadReplica &&
        status->kind != MemberKind::kNewcomer)
      return node.name;
  }
  return absl::UnavailableError(
      "no member with its data is in reach; nothing was changed; `vigil-cli status` says for whom "
      "the group waits. If only read replicas are left, back one up, and restore that");
}

void Print(const RecoveryReport& report) {
  std::cout << Table({{"survivors:", absl::StrJoin(report.survivors, ", ")},
                      {"removed:", absl::StrJoin(report.lost, ", ")},
                      {"master:", absl::StrCat(report.master, ", with the data up to ",
                                               report.epoch, "/", report.index)},
                      {"loss:", report.possible_loss.empty() ? "no write that a quorum held"
                                                             : report.possible_loss}})
            << std::flush;
}

}  // namespace

Answer AddMember(Client& client, const Arguments& arguments) {
  const std::string& name = arguments.node;
  const auto left = AwaitFollower(client, name, MembersTimeout(arguments));
  if (!left.ok()) return left.status();
  if (arguments.read_replica)
    return Done(client.admin().AddReadReplica(name, *left), name + " is a read replica");
  return Done(client.admin().AddMember(name, *left), name + " is a member");
}

Answer RemoveMember(Client& client, const Arguments& arguments) {
  const std::string& name = arguments.node;
  const absl::Status agreed =
      Confirm(absl::StrCat("Without '", name, "' the group has one copy of the data fewer."),
              arguments.yes);
  if (!agreed.ok()) return agreed;
  return Done(client.admin().RemoveMember(name, MembersTimeout(arguments)),
              name + " is removed; stop it");
}

Answer ReplaceMember(Client& client, const Arguments& arguments) {
  const std::string& name = arguments.node;
  const auto left = AwaitFollower(client, arguments.other, MembersTimeout(arguments));
  if (!left.ok()) return left.status();
  return Done(client.admin().ReplaceMember(name, arguments.other, *left),
              absl::StrCat(arguments.other, " has replaced ", name));
}

Answer MoveMember(Client& client, const Arguments& arguments) {
  const std::string& name = arguments.node;
  const Topology before = client.topology();
  const TopologyNode* const node = before.Find(name);
  std::string warning;
  if (node != nullptr && node->kind == MemberKind::kMember &&
      std::ranges::count(before.nodes, MemberKind::kMember, &TopologyNode::kind) == 2) {
    warning = absl::StrCat("A group of two takes no writes, and no other move, until '", name,
                           "' runs at ", arguments.other, ".");
  } else if (name != before.master && client.status(name).ok()) {
    warning =
        absl::StrCat("'", name, "' is running, and will count as down until you restart it at ",
                     arguments.other, ".");
  }
  const absl::Status agreed = Confirm(warning, arguments.yes || warning.empty());
  if (!agreed.ok()) return agreed;
  return Done(client.admin().MoveMember(name, arguments.other, MembersTimeout(arguments)),
              absl::StrCat(name, " has the address ", arguments.other,
                           "; open it there, with Options::moved_from",
                           node == nullptr ? "" : " = " + node->address));
}

Answer FinishUpgrade(Client& client, const Arguments& arguments) {
  return Done(client.admin().FinishUpgrade(arguments.timeout.value_or(absl::Seconds(10))),
              "the upgrade is finished: the group uses the newest protocol that its master knows");
}

Answer Failover(Client& client, const Arguments& arguments) {
  const absl::StatusOr<NodeStatus> old = client.status();
  if (!old.ok()) return old.status();
  const std::string& from = old->server.node_id;
  const absl::StatusOr<Event> earlier = LastPromotionBy(client, from);
  if (!earlier.ok()) return earlier.status();
  const absl::Status moved =
      client.admin().Failover(arguments.node, arguments.timeout.value_or(absl::Seconds(10)));
  if (!moved.ok()) {
    return absl::Status(
        moved.code(),
        absl::StrCat(moved.message(), "; `vigil-cli explain` shows who can be master"));
  }
  // Wait for the old master's event about the handover, and print it. Only the old master knows
  // whether it has handed over, or has failed meanwhile.
  for (const absl::Time end = SteadyNow() + arguments.client.default_timeout;
       arguments.node != from && SteadyNow() < end; absl::SleepFor(absl::Milliseconds(5))) {
    const absl::StatusOr<Event> last = LastPromotionBy(client, from);
    if (!last.ok()) break;
    if (!last->text.empty() && last->time != earlier->time) return Done(moved, last->text);
  }
  return Done(moved,
              (arguments.node.empty() ? "another member" : arguments.node) + " is the master");
}

Answer Recover(Client& client, const Arguments& arguments) {
  const absl::StatusOr<std::string> node =
      arguments.node.empty() ? AnyMemberInReach(client) : arguments.node;
  if (!node.ok()) return node.status();
  RecoverOptions options{.dry_run = true, .timeout = MembersTimeout(arguments)};
  const absl::StatusOr<RecoveryReport> plan = client.admin(*node).Recover(options);
  if (!plan.ok()) return plan.status();
  Print(*plan);
  if (arguments.dry_run) return Done(absl::OkStatus(), "dry run: nothing was changed");
  const absl::Status agreed =
      Confirm("What only the removed members have is lost for good, and they must not be running.",
              arguments.yes);
  if (!agreed.ok()) return agreed;
  options.dry_run = false;
  options.confirmed = *plan;
  const absl::StatusOr<RecoveryReport> made = client.admin(*node).Recover(options);
  if (!made.ok()) return made.status();
  return Done(absl::OkStatus(),
              absl::StrCat("recovered: ", made->master,
                           " is the master; add members to tolerate failures again"));
}

}  // namespace vigil::cli
