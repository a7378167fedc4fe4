#include "vigil/internal/dashboard/remedies.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace vigil::dashboard {
namespace {

// Returns the instructions for restarting the node `name` without its data. They rename the data
// directory rather than delete it, because it may hold writes that no other node has.
std::string StartEmpty(const std::string& name) {
  return absl::StrCat("stop ", name,
                      ", run `mv DATA_DIR DATA_DIR.old` on its machine, and start it again");
}

std::string RemedyOfGroup(const Survey& survey) {
  if (!survey.Rivals().empty()) {
    return "The group has two masters. Restore the network between them, and one of them steps "
           "down. Then run `vigil-cli dropped` to see the writes that were lost.";
  }
  if (survey.unavailable_reason().empty()) return {};
  const NodeStatus* const master = survey.Find(survey.topology.master);
  // RemedyOfNode() gives the advice for a master whose storage is full or has failed.
  if (master != nullptr && !master->health.ok()) return {};
  const auto is_missing = [&](const TopologyNode& node) { return survey.StateOf(node) != "ok"; };
  if (master != nullptr && std::ranges::none_of(survey.topology.nodes, is_missing)) {
    return "If the master has too few replicas, add one with `vigil-cli member add NAME`, or lower "
           "min_replicas_to_write with `vigil-cli config set`. If it cannot commit its writes, "
           "check the disks with `vigil-cli info persistence --node NAME`, and the network's MTU.";
  }
  return "Start the members and sentinels that are down, and mount any volume that is missing. If "
         "a member cannot open its damaged data_dir, run `mv DATA_DIR DATA_DIR.old` on its "
         "machine, and start it. If too many members or their disks are gone for good, run "
         "`vigil-cli recover`. If only nodes without a vote have the data, run `vigil-cli backup` "
         "on one and `vigil-cli restore`; a vigil-server needs only `REPLICAOF NO ONE`.";
}

// Returns only the first remedy that applies, because one fault shows up in several status fields.
std::string RemedyOfNode(const Survey& survey, const std::string& name) {
  const NodeStatus* const node = survey.Find(name);
  const NodeStatus* const master = survey.Find(survey.topology.master);
  if (node != nullptr && absl::IsResourceExhausted(node->health)) {
    return " lacks disk space or descriptors. Free some on its machine. If its own data have "
           "filled the volume, `vigil-cli del KEY` helps, too.";
  }
  if (node != nullptr && !node->health.ok()) {
    return " has a failed disk, or has run out of memory. Repair that, and restart its process. If "
           "you stop it before its disk works again, run `touch DATA_DIR/DISK_FAILED` before you "
           "start it.";
  }
  if (node != nullptr && node->retired) {
    return absl::StrCat(" has an outdated data_dir. Copy the keys that you need. Then ",
                        StartEmpty(name), ". If it has no vote then, run `vigil-cli member add ",
                        name, "`.");
  }
  // Give no further advice if the last master has restarted without data. The remedies below might
  // tell the operator to discard this node's data, which may now be the only copy.
  if (master != nullptr && master->role.role != NodeRole::kMaster && master->last_index == 0)
    return {};
  if (node != nullptr && master != nullptr && !node->lineage.empty() &&
      node->lineage != master->lineage && node->last_index > 0) {
    return absl::StrCat(" has the data of another group than the master ", survey.topology.master,
                        ". To keep the master's data, ", StartEmpty(name), ". To keep those of ",
                        name,
                        ", stop the master and run `vigil-cli recover`; a vigil-server needs only "
                        "`REPLICAOF NO ONE`.");
  }
  std::string refusal = survey.RefusalOf(name);
  if (refusal.empty() && node != nullptr && master != nullptr && !node->linked)
    refusal = node->refusal;
  if (!refusal.empty()) {
    return absl::StrCat(" is refused: ", refusal,
                        ". Correct its options or its version, and restart its process. If it has "
                        "a new address, run `vigil-cli member move ",
                        name, " ADDRESS`. If its data_dir belongs to another group, ",
                        StartEmpty(name), ".");
  }
  if (std::ranges::count(DifferingCopies(survey.LastCheck()), name) > 0) {
    return absl::StrCat(
        " has a copy that differs. Run `vigil-cli check`. If the difference stays and this copy is "
        "the wrong one, ",
        name == survey.topology.master ? "run `vigil-cli failover`, then " : "", StartEmpty(name),
        ".");
  }
  if (node != nullptr && node->repairs > 0 && !node->formed) {
    return " is copying the group's data after a repair. If that does not end, free space on its "
           "volume, or run `rm -r DATA_DIR/damaged*` there.";
  }
  if (node != nullptr && !node->alarm.empty()) return ": " + node->alarm;
  if (node != nullptr && !node->unavailable_reason.empty() && survey.unavailable_reason().empty()) {
    return " takes no writes, although the group does. Check that it reaches the master. Only if a "
           "transaction or a thread of it hangs, restart its process; a node without a disk loses "
           "its copy by that.";
  }
  return {};
}

// Returns the remedy for masters of different lineages, or "". The survey cannot know which has the
// right data, so it must not name a node to empty.
std::string RemedyOfTwoGroups(const Survey& survey) {
  const NodeStatus* const master = survey.Find(survey.topology.master);
  for (const std::string& name : survey.Rivals()) {
    const NodeStatus& rival = *survey.Find(name);
    if (rival.lineage == master->lineage) continue;
    return absl::StrCat(
        "Two groups with different data use this name, and they will not merge. The master ",
        survey.topology.master, " has ", master->keys, " keys, and the master ", name, " has ",
        rival.keys,
        ". Decide which data to keep. Copy the keys that you need from the other group, and start "
        "each of its nodes with an empty data_dir and with `join`; a vigil-server needs only "
        "`REPLICAOF`.");
  }
  return {};
}

// CacheNodes have no directories and manage their members, so only their surroundings need repairs.
std::vector<std::string> RemediesOfCacheNodes(const Survey& survey) {
  std::vector<std::string> remedies;
  for (const std::string& name : DifferingCopies(survey.LastCheck()))
    remedies.push_back(name + " has a copy that differs. Restart its process.");
  const auto is_apart = [](const auto& each) {
    return each.second.ok() && !each.second->unavailable_reason.empty();
  };
  if (!survey.Rivals().empty() || std::ranges::any_of(survey.nodes, is_apart)) {
    remedies.push_back(
        "Check that the replicas reach their registry, or that the option peers lists them all. "
        "They must also reach each other's port, and "
        "have a secret in common. They then form one group by themselves.");
  }
  return remedies;
}

// Returns true if some node has no master and knows of a member with priority 0.
bool KnowsPriorityZero(const Survey& survey) {
  return std::ranges::any_of(survey.nodes, [](const auto& each) {
    if (!each.second.ok() || !each.second->role.master.empty()) return false;
    return std::ranges::count(each.second->candidates, 0, &Candidate::priority) > 0;
  });
}

}  // namespace

std::vector<std::string> Remedies(const Survey& survey) {
  if (survey.HasCacheNodes()) return RemediesOfCacheNodes(survey);
  if (std::string text = RemedyOfTwoGroups(survey); !text.empty()) return {text};
  std::vector<std::string> remedies;
  for (const TopologyNode& node : survey.topology.nodes) {
    if (std::string text = RemedyOfNode(survey, node.name); !text.empty())
      remedies.push_back(node.name + text);
  }
  if (std::string text = RemedyOfGroup(survey); !text.empty()) remedies.push_back(text);
  if (survey.VotesAwaitSentinels()) remedies.push_back(survey.SentinelWarning());
  if (!survey.unavailable_reason().empty() && KnowsPriorityZero(survey)) {
    remedies.push_back(
        "If the members that could be master have priority 0, run `vigil-cli config set priority "
        "100 --node NAME`.");
  }
  return remedies;
}

}  // namespace vigil::dashboard
