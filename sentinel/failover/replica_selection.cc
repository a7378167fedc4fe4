#include "sentinel/failover/replica_selection.h"

#include <algorithm>
#include <cassert>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "sentinel/detection/topology.h"

namespace vigil::sentinel {

using replication::Configuration;
using replication::Member;
using replication::MemberView;

namespace {

bool Formed(const MemberView& view) { return view.formed && view.lineage; }

std::vector<MemberView> Members(const Configuration& configuration,
                                const std::vector<MemberView>& views) {
  std::vector<MemberView> members;
  for (const MemberView& view : views) {
    if (Expels(configuration, view)) continue;
    if (!view.old_copy && IsMember(configuration, view.name, view.id)) members.push_back(view);
  }
  return members;
}

// Groups the formed members (those that have lost no data) by lineage (replication ID), and returns
// the largest group.
std::vector<MemberView> FormedOfOneLineage(const std::vector<MemberView>& members) {
  std::map<Lineage, std::vector<MemberView>> by_lineage;
  for (const MemberView& view : members) {
    if (Formed(view)) by_lineage[view.lineage].push_back(view);
  }
  std::vector<MemberView> largest;
  for (auto& [lineage, views] : by_lineage) {
    if (views.size() > largest.size()) largest = std::move(views);
  }
  return largest;
}

// Returns a predicate that is true for the members in `views`.
auto Among(std::vector<MemberView> views) {
  return [views = std::move(views)](const Member& member) {
    return std::any_of(views.begin(), views.end(), [&](const MemberView& v) {
      return v.name == member.name && (!member.id || member.id == v.id);
    });
  };
}

bool OneLineage(const std::vector<MemberView>& members) {
  Lineage seen;
  for (const MemberView& view : members) {
    if (seen && view.lineage && view.lineage != seen) return false;
    if (view.lineage) seen = view.lineage;
  }
  return true;
}

Position Greatest(const std::vector<MemberView>& views) {
  Position greatest;
  for (const MemberView& view : views) greatest = std::max(greatest, view.position);
  return greatest;
}

// Returns why this member cannot be promoted at all, or an empty string if it can.
std::string Unfit(const MemberView& view) {
  if (!view.exact) return "is in the middle of a sync, or loads its data after one";
  if (!view.healthy) return "has a failed disk, or hangs";
  return "";
}

// Returns true if `a` is the better candidate. The greater position wins. Ties go to a member with
// a lineage, then a formed member, then the lower Reluctance, priority and id.
bool Better(const MemberView& a, const MemberView& b) {
  if (a.position != b.position) return a.position > b.position;
  const bool a_lineage{a.lineage};
  const bool b_lineage{b.lineage};
  if (a_lineage != b_lineage) return a_lineage;
  if (a.formed != b.formed) return a.formed;
  if (ReluctanceOf(a) != ReluctanceOf(b)) return ReluctanceOf(a) < ReluctanceOf(b);
  if (a.priority != b.priority) return a.priority < b.priority;
  return a.id < b.id;
}

}  // namespace

std::string DescribeCandidate(const MemberView& view) {
  const std::string unfit = Unfit(view);
  return absl::StrCat(view.name, " accepts the new epoch at position ", ToString(view.position),
                      ", priority ", view.priority, Formed(view) ? "" : ", has not caught up",
                      view.application_healthy
                          ? ""
                          : ", is closing, or has an unhealthy application or a full disk",
                      unfit.empty() ? "" : ", ", unfit);
}

std::vector<Candidate> CandidatesIn(const Topology& topology) {
  const Instance* const master = topology.StandingMaster();
  const auto ineligible_reason = [&](const Instance& node) -> std::string {
    if (&node == master) return "is the master";
    if (!node.refusal.empty()) return absl::StrCat("is refused (", node.refusal, ")");
    if (node.sdown) return absl::StrCat("is down (", node.down_reason, ")");
    if (!node.view.has_value()) return "has not answered yet";
    if (topology.configuration().IsReader(node.view->id)) return "is a read replica";
    if (!topology.IsNamed(node)) return "is not a member";
    if (node.view->old_copy) return "has an old copy of its data_dir";
    if (!topology.Counts(node)) return "has lost its data_dir, and has not rejoined yet";
    if (std::string why = Unfit(*node.view); !why.empty()) return why;
    if (node.view->priority == 0) return "has priority 0";
    if (!node.view->application_healthy)
      return "is closing, or has an unhealthy application or a full disk";
    // Report possible data loss as an obstacle only while there is a master. Without one, such a
    // member may be promoted if too few members have complete data.
    return Formed(*node.view) || master == nullptr
               ? ""
               : "may have lost writes, and has not caught up yet";
  };
  std::vector<Candidate> candidates;
  for (const Instance& node : topology.instances()) {
    Candidate& candidate = candidates.emplace_back(
        Candidate{.name = node.name, .ineligible_reason = ineligible_reason(node)});
    if (!node.view.has_value()) continue;
    candidate.epoch = node.view->position.epoch.number;
    candidate.index = node.view->position.index;
    candidate.priority = node.view->priority;
  }
  return candidates;
}

FencePlan PlanFence(const Configuration& configuration, const std::vector<MemberView>& views) {
  const std::vector<MemberView> members = Members(configuration, views);
  const std::vector<MemberView> formed = FormedOfOneLineage(members);
  const int quorum = configuration.fence_quorum();
  // Until the members are recorded, require all of them, even if a quorum already has data from an
  // interrupted first start. A member that is left out now would be recorded without its identity,
  // and would never count.
  const bool begun = configuration.version > 0;
  std::string count =
      absl::StrCat(members.size(), " of ", configuration.voters().size(), " members are present");
  if (begun) absl::StrAppend(&count, ", ", formed.size(), " with complete data");
  FencePlan plan;
  if (begun && configuration.IsFenceQuorum(Among(formed))) {
    plan.rule = PromotionRule::kFenceQuorum;
    for (const MemberView& view : formed) plan.targets.push_back(view.name);
    plan.why = absl::StrCat(count, " (needed ", quorum, ")");
  } else if (!OneLineage(members)) {
    plan.why = absl::StrCat(count, ", but their data are of different groups");
  } else if (configuration.IsAll(Among(members))) {
    plan.rule = PromotionRule::kAllMembers;
    for (const MemberView& view : members) plan.targets.push_back(view.name);
    plan.why = count + (begun ? ": enough, because none is absent" : ": a new group begins");
  } else {
    plan.why =
        begun ? absl::StrCat(count, "; needed: ", quorum, " with complete data, or all members")
              : absl::StrCat(count, "; a new group needs all");
  }
  return plan;
}

bool EnoughPromised(PromotionRule rule, const Configuration& configuration,
                    const std::vector<MemberView>& promised) {
  const std::vector<MemberView> members = Members(configuration, promised);
  switch (rule) {
    case PromotionRule::kFenceQuorum:
      return configuration.IsFenceQuorum(Among(FormedOfOneLineage(members)));
    case PromotionRule::kAllMembers:
      return configuration.IsAll(Among(members)) && OneLineage(members);
  }
  return false;
}

Selection SelectReplica(PromotionRule rule, const Configuration& configuration,
                        const std::vector<MemberView>& promised) {
  assert(EnoughPromised(rule, configuration, promised));
  const std::vector<MemberView> members = Members(configuration, promised);
  const std::vector<MemberView> eligible =
      rule == PromotionRule::kAllMembers ? members : FormedOfOneLineage(members);
  // The chosen member must have this position.
  const Position greatest = Greatest(eligible);

  Selection selection;
  std::string unfit;
  for (const MemberView& view : eligible) {
    if (const std::string why = Unfit(view); !why.empty()) {
      absl::StrAppend(&unfit, "; ", view.name, " ", why);
    } else if (!selection.chosen.has_value() || Better(view, *selection.chosen)) {
      selection.chosen = view;
    }
  }
  if (!selection.chosen.has_value()) {
    selection.why = absl::StrCat("nobody can be promoted", unfit);
  } else if (selection.chosen->position < greatest) {
    // Promote nobody. The best eligible member lacks records that an ineligible member has, and may
    // have acknowledged.
    selection.why =
        absl::StrCat(selection.chosen->name, " is at ", ToString(selection.chosen->position),
                     ", but a member that cannot be promoted is at ", ToString(greatest), unfit);
    selection.chosen.reset();
  } else {
    selection.why = absl::StrCat(selection.chosen->name, " has the newest data, at position ",
                                 ToString(greatest), unfit);
  }
  return selection;
}

Configuration ConfigurationToRecord(const Configuration& configuration,
                                    const std::vector<MemberView>& promised) {
  if (configuration.version != 0) return configuration;
  Configuration recorded = configuration;
  recorded.version = 1;
  for (Member& member : recorded.members) {
    for (const MemberView& view : promised) {
      if (view.name != member.name) continue;
      member.id = view.id;
      if (!view.address.empty()) member.address = view.address;
    }
  }
  return recorded;
}

}  // namespace vigil::sentinel
