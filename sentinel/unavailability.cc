#include "sentinel/unavailability.h"

#include "absl/strings/str_cat.h"
#include "sentinel/failover/ballot.h"
#include "sentinel/failover/replica_selection.h"

namespace vigil::sentinel {
namespace {

// Lists the members that cannot take part in a quorum now, each with the reason.
std::string Absentees(const Topology& topology) {
  std::string text;
  for (const Instance& member : topology.instances()) {
    if (!topology.IsNamed(member)) continue;
    if (member.sdown) {
      absl::StrAppend(&text, "; ", member.name,
                      member.refusal.empty() ? " is down (" : " is refused (", member.down_reason,
                      ")");
    } else if (!member.view.has_value()) {
      absl::StrAppend(&text, "; ", member.name, " has not answered yet");
    } else if (member.view->old_copy) {
      absl::StrAppend(&text, "; ", member.name, " has an old copy of its data_dir");
    } else if (!member.view->healthy) {
      absl::StrAppend(&text, "; ", member.name, " has a failed disk, or hangs");
    }
  }
  return text;
}

// Returns the ballot that would result if every reachable member granted its vote.
Ballot VotesInReach(const Topology& topology) {
  Ballot ballot(topology.configuration(), topology.quorum());
  for (const Instance& member : topology.instances()) {
    if (member.reachable() && topology.Counts(member)) ballot.Grant(member.name, member.view->id);
  }
  return ballot;
}

std::string WhyNoMaster(const Topology& topology, const MasterHealth& health) {
  const replication::Configuration& members = topology.configuration();
  const char* const hint = health.down() && members.version > 0 ? kRecoveryHint : "";
  const FencePlan plan = PlanFence(members, topology.ReachableViews());
  if (!plan.rule.has_value()) return absl::StrCat(plan.why, Absentees(topology), hint);
  if (const Ballot votes = VotesInReach(topology); !votes.won()) {
    return absl::StrCat("too few votes are in reach to elect a master: ", votes.ToString(),
                        Absentees(topology), hint);
  }
  if (!health.down()) {
    return absl::StrCat("no master answers, and this sentinel waits for one", Absentees(topology));
  }
  if (!health.odown()) {
    return absl::StrCat("only ", health.agreeing(),
                        " sentinels see the master down; needed: ", topology.quorum(),
                        Absentees(topology));
  }
  return absl::StrCat("a master is being elected: ", health.why(), Absentees(topology));
}

}  // namespace

bool ReachesQuorum(const Topology& topology) {
  const Instance* const master = topology.StandingMaster();
  if (master == nullptr || master->view->interim) return false;
  return topology.configuration().IsCommitQuorum([&](const replication::Member& member) {
    const Instance* const instance = topology.Find(member.name);
    return instance != nullptr && instance->reachable() && topology.Counts(*instance) &&
           instance->view->healthy;
  });
}

std::string UnavailableReasonOfGroup(const Topology& topology, const MasterHealth& health) {
  if (ReachesQuorum(topology)) return {};
  const Instance* const master = topology.StandingMaster();
  if (master == nullptr) return WhyNoMaster(topology, health);
  if (master->view->interim) {
    return absl::StrCat(master->name,
                        " has the newest data, but has priority 0 or is unhealthy, and waits for a "
                        "member to hand over to",
                        Absentees(topology));
  }
  return absl::StrCat(master->name, " is master, but too few members are in reach for a quorum",
                      Absentees(topology));
}

}  // namespace vigil::sentinel
