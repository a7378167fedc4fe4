#include "vigil/internal/dashboard/survey.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "engine/base/escaping.h"
#include "engine/base/sprintf.h"

namespace vigil::dashboard {
namespace {

bool IsVoter(const TopologyNode& node) {
  return node.kind != MemberKind::kReadReplica && node.kind != MemberKind::kNewcomer;
}

constexpr std::pair<const char*, uint64_t CacheStatus::*> kCausesOfMisses[] = {
    {"expired", &CacheStatus::misses_expired},
    {"other version", &CacheStatus::misses_other_version},
    {"rejected by codec", &CacheStatus::misses_rejected},
    {"unconfirmed", &CacheStatus::misses_unconfirmed},
    {"cleared", &CacheStatus::misses_cleared},
    {"other tags", &CacheStatus::misses_other_tags},
    {"slow load", &CacheStatus::misses_slow_load},
    {"no room", &CacheStatus::misses_no_room}};

void AddTo(CacheStatus& sum, const CacheStatus& cache) {
  sum.name = cache.name;
  sum.hits += cache.hits;
  sum.stale_hits += cache.stale_hits;
  sum.misses += cache.misses;
  sum.loads += cache.loads;
  sum.load_errors += cache.load_errors;
  sum.load_time += cache.load_time;
  sum.dropped_fills += cache.dropped_fills;
  sum.pending_fills += cache.pending_fills;
  sum.pending_bytes += cache.pending_bytes;
  sum.undelivered_invalidations += cache.undelivered_invalidations;
  for (const auto& [cause, count] : kCausesOfMisses) sum.*count += cache.*count;
}

}  // namespace

Survey::Survey(const Client& client) {
  // Repeat until no new nodes appear, because the first node to answer may not know all nodes.
  for (bool has_asked = true; std::exchange(has_asked, false);) {
    topology = client.topology();
    for (const TopologyNode& node : topology.nodes) {
      if (nodes.contains(node.name)) continue;
      nodes.emplace(node.name, client.status(node.name));
      has_asked = true;
    }
  }
  // Drop the nodes that are not in the final topology. The first node to answer may have named
  // nodes that have left the group.
  std::erase_if(nodes, [&](const auto& each) { return topology.Find(each.first) == nullptr; });
  // Query all apparent masters again, because a handover during the survey looks like two masters.
  std::vector<std::string> masters = Rivals();
  if (masters.empty()) return;
  masters.push_back(topology.master);
  for (const std::string& name : masters) nodes.insert_or_assign(name, client.status(name));
}

Survey::Survey(const NodeStatus& own)
    : topology{.group = own.server.group,
               .master = own.role.master,
               .epoch = own.role.epoch,
               .unavailable_reason = own.unavailable_reason} {
  // A private store has no node ID, so use the name that it reports as its master.
  const std::string& name = own.server.node_id.empty() ? own.role.master : own.server.node_id;
  nodes.emplace(name, own);
  topology.nodes.push_back({{name, own.server.address, own.kind}});
  for (const PeerStatus& peer : own.peers) {
    const auto member = std::ranges::find(own.members, peer.name, &MemberStatus::name);
    topology.nodes.push_back(
        {member != own.members.end() ? *member : MemberStatus{peer.name, peer.address}});
  }
}

const NodeStatus* Survey::Find(const std::string& name) const {
  const auto it = nodes.find(name);
  return it != nodes.end() && it->second.ok() ? &*it->second : nullptr;
}

bool Survey::HasCacheNodes() const {
  return std::ranges::any_of(
      nodes, [](const auto& each) { return each.second.ok() && each.second->cache_node; });
}

std::string Survey::unavailable_reason() const {
  if (const NodeStatus* master = Find(topology.master)) {
    // Check the master's storage first. A master with a full disk refuses most writes, but does not
    // report itself as unavailable, because it still serves reads and deletions.
    if (!master->health.ok()) return absl::StrCat(topology.master, ": ", master->health.message());
    return master->unavailable_reason;
  }
  return topology.unavailable_reason.empty() ? "the master is not in reach from here"
                                             : topology.unavailable_reason;
}

std::string Survey::Refused() const {
  const NodeStatus* const master = Find(topology.master);
  size_t answers = 0, refusals = 0;
  for (const auto& [name, status] : nodes) {
    answers += status.ok();
    refusals += status.ok() && status->refuses_reads;
  }
  return absl::StrCat(master != nullptr && master->accepts_writes ? "quorum writes" : "writes",
                      answers > 0 && refusals == answers ? " or reads" : "");
}

bool Survey::conclusive() const {
  const auto answered = [](const auto& each) { return each.second.ok(); };
  return Find(topology.master) != nullptr ||
         (!topology.unavailable_reason.empty() && std::ranges::any_of(nodes, answered));
}

std::vector<std::string> Survey::Rivals() const {
  const auto is_master = [](const NodeStatus* node) {
    return node != nullptr && node->role.role == NodeRole::kMaster;
  };
  std::vector<std::string> rivals;
  if (!is_master(Find(topology.master))) return rivals;
  for (const auto& [name, status] : nodes) {
    if (name != topology.master && is_master(Find(name)) && status->accepts_writes)
      rivals.push_back(name);
  }
  return rivals;
}

// Looks for a node that reports a refused connection with `name`, for example because of a wrong
// secret. Both sides report such a refusal, so one misconfigured node would make all healthy nodes
// look refused. Therefore only the master's report counts if `name` has answered this survey. If
// `name` has not answered, any node's report counts.
std::string Survey::RefusalOf(const std::string& name) const {
  // A node that replicates from the master is not refused, even if it has lost its vote.
  if (Find(name) != nullptr && Find(name)->linked) return {};
  for (const auto& [judge, status] : nodes) {
    if (!status.ok() || (judge != topology.master && Find(name) != nullptr)) continue;
    for (const PeerStatus& peer : status->peers) {
      if (peer.name == name && !peer.refusal.empty()) return peer.refusal;
    }
  }
  return {};
}

std::string Survey::Advice() const {
  const std::string why = unavailable_reason();
  if (why.empty()) return {};
  if (HasCacheNodes())
    return why + ". CacheNodes that reach each other form a group by themselves.";
  if (const NodeStatus* master = Find(topology.master);
      master != nullptr && absl::IsResourceExhausted(master->health)) {
    return absl::StrCat("the master ", topology.master,
                        " has a full disk, or lacks another resource. See below.");
  }
  std::vector<std::string> down;
  size_t voters = 0;
  bool begun = false;
  for (const TopologyNode& node : topology.nodes) {
    if (!IsVoter(node)) continue;
    ++voters;
    if (const std::string refusal = RefusalOf(node.name); !refusal.empty())
      return absl::StrCat(node.name, " runs, but is refused: ", refusal, ".");
    if (const NodeStatus* status = Find(node.name)) {
      begun |= status->members_version > 0;
    } else if (node.sdown_count > 0) {
      down.push_back(node.name);
    }
  }
  if (down.empty() || !conclusive()) return why + ". See `vigil-cli explain`.";
  const bool one = down.size() == 1;
  const std::string who = one ? down[0] + " is down. Start it"
                              : absl::StrCat(absl::StrJoin(down.begin(), down.end() - 1, ", "),
                                             " and ", down.back(), " are down. Start them");
  // Do not suggest a forced recovery, which can lose writes, while a majority is up or before the
  // group has had its first master.
  if (!begun || 2 * down.size() < voters) return who + ", or see `vigil-cli explain`.";
  return absl::StrCat(who, ", or run `vigil-cli recover` if ", one ? "it is" : "they are",
                      " gone for good.");
}

// Returns the newest report of a check that compared the data of all nodes. Nodes can hold
// different reports of the same check: a node that answered the master too late may know that its
// data differ, while the master's report does not say so. In that case, prefer the report that
// names the most differing nodes.
CheckReport Survey::LastCheck() const {
  const auto rank = [](const CheckReport& report) {
    return std::pair(report.index, DifferingCopies(report).size());
  };
  CheckReport newest;
  for (const auto& [name, status] : nodes) {
    if (status.ok() && rank(status->last_check) > rank(newest)) newest = status->last_check;
  }
  return newest;
}

std::string Survey::StateOf(const TopologyNode& node) const {
  const NodeStatus* const status = Find(node.name);
  if (std::ranges::count(Rivals(), node.name) > 0) return "second master";
  if (!RefusalOf(node.name).empty()) return "refused";
  if (status == nullptr) return node.sdown_count > 0 ? "down" : "unreachable";
  if (!status->health.ok()) return "unhealthy";
  if (status->syncing) return "syncing";
  if (std::ranges::count(DifferingCopies(LastCheck()), node.name) > 0) return "differs";
  if (status->role.role != NodeRole::kMaster && !status->linked) return "unlinked";
  // Compare the node's lineage (its replication ID) with the master's. They differ if, for example,
  // a member has lost its data and become the master of a new group.
  const NodeStatus* const master = Find(topology.master);
  if (master != nullptr && status->lineage != master->lineage) return "other data";
  return IsVoter(node) && (status->kind != node.kind || !status->formed) ? "no vote" : "ok";
}

std::string Survey::Protocol() const {
  const NodeStatus* const master = Find(topology.master);
  if (master == nullptr || master->protocol == 0) return {};
  uint64_t newest = 0;
  for (const auto& [name, status] : nodes) {
    if (status.ok()) newest = std::max(newest, status->newest_protocol);
  }
  const std::string in_use = absl::StrCat("The group uses protocol ", master->protocol);
  if (newest <= master->protocol) return in_use + ".";
  std::vector<std::string> holds;
  // List the nodes that block the upgrade, as the master reports them. A master of an older version
  // reports none but blocks the upgrade itself, so add that master.
  if (master->newest_protocol < newest) holds.push_back(ToString(UpgradeHold{topology.master}));
  for (const UpgradeHold& hold : master->upgrade_holds) holds.push_back(ToString(hold));
  return absl::StrCat(
      in_use, ", and admits the previous version. Protocol ", newest,
      holds.empty() ? " is about to begin." : " waits because: ", absl::StrJoin(holds, "; "));
}

std::vector<std::string> Survey::Redundancy() const {
  const NodeStatus* const master = Find(topology.master);
  if (master == nullptr || master->server.group.empty()) return {};
  std::vector<std::string> lines = {
      absl::StrCat("The group is in the ", std::string(ToString(master->failover_mode)), " mode.")};
  if (master->witnesses > 0 || master->witnesses_needed > 0) {
    lines.push_back(absl::StrCat("Sentinels that watch the master: ", master->witnesses, "."));
  }
  if (std::ranges::none_of(master->replicas,
                           [](const ReplicaStatus& each) { return each.linked && !each.syncing; }))
    lines.emplace_back("The group has only one copy of its data.");
  for (const auto& [name, status] : nodes) {
    if (!status.ok() || status->role.role == NodeRole::kMaster) continue;
    for (const ReplicaStatus& each : status->replicas) {
      lines.push_back(absl::StrCat(each.address, " is a replica of ", status->server.address,
                                   ", and has no vote."));
    }
  }
  return lines;
}

bool Survey::FailoverLacksSentinels() const {
  const NodeStatus* const master = Find(topology.master);
  if (master == nullptr || master->witnesses >= master->witnesses_needed) return false;
  const auto voters = std::ranges::count_if(topology.nodes, IsVoter);
  // In the strict mode, a group of more than two voters fails over only by a majority of its
  // members, so missing sentinels make no difference.
  return voters <= 2 || master->failover_mode != FailoverMode::kStrict;
}

bool Survey::VotesAwaitSentinels() const {
  return FailoverLacksSentinels() && std::ranges::count_if(topology.nodes, IsVoter) == 1;
}

std::string Survey::SentinelWarning() const {
  const NodeStatus* const master = Find(topology.master);
  if (master == nullptr || master->witnesses >= master->witnesses_needed) return {};
  std::string text = master->witnesses == 0
                         ? "No sentinel watches the master"
                         : absl::StrCat("The master hears only ", master->witnesses, " of the ",
                                        master->witnesses_needed, " sentinels that must agree");
  text += FailoverLacksSentinels() ? ", so the master would not be replaced if it failed."
                                   : ", so clients may not find the next master.";
  text +=
      " Start the sentinels. If the servers have new addresses, send each sentinel `SENTINEL "
      "REMOVE`, and `SENTINEL MONITOR` with the master's address.";
  if (VotesAwaitSentinels()) {
    text +=
        " The replicas have lost their votes. Without sentinels, run `vigil-cli member add NAME` "
        "for each replica.";
  }
  return text;
}

std::vector<GroupCache> Survey::Caches() const {
  std::map<std::string, GroupCache> by_name;
  const NodeStatus* holder = Find(topology.master);
  for (const auto& [name, status] : nodes) {
    if (!status.ok()) continue;
    for (const CacheStatus& cache : status->caches) AddTo(by_name[cache.name], cache);
    if (holder == nullptr) holder = &*status;
  }
  if (holder == nullptr) return {};
  for (const StoredCache& stored : holder->stored_caches) {
    by_name[stored.name].name = stored.name;
    by_name[stored.name].stored = stored;
  }
  std::vector<GroupCache> sums;
  for (auto& [name, sum] : by_name) sums.push_back(std::move(sum));
  return sums;
}

std::vector<std::string> Survey::Remarks() const {
  std::vector<std::string> lines;
  std::set<std::string> losses;  // Removes duplicates, since all nodes report the same loss.
  const NodeStatus* const master = Find(topology.master);
  CheckReport check = LastCheck();
  check.keys.clear();  // The status page must not reveal key names.
  if (!DifferingCopies(check).empty()) lines.push_back(ToString(check) + "; see `vigil-cli check`");
  for (const std::string& name : Rivals())
    lines.push_back(absl::StrCat("TWO MASTERS: ", name, " takes writes beside ", topology.master,
                                 HasCacheNodes()
                                     ? ", so an invalidation reaches only one of two groups"
                                     : ", and one master's writes will be lost"));
  if (std::string warning = SentinelWarning(); !warning.empty())
    lines.push_back(std::move(warning));
  for (const auto& [name, status] : nodes) {
    const auto remark = [&, &node = name](const auto&... words) {
      lines.push_back(absl::StrCat(node, ": ", words...));
    };
    if (!status.ok()) {
      lines.emplace_back(status.status().message());
      continue;
    }
    if (!status->health.ok()) remark(status->health.message());
    if (!status->refusal.empty()) remark(status->refusal);
    if (!status->alarm.empty()) remark(status->alarm);
    if (status->refuses_reads) {
      remark(status->loading ? "refuses reads until it has the group's data"
                             : "refuses plain reads, because no quorum has confirmed its data");
    }
    // Omit a node's own reason if the whole group is unavailable, because every node would repeat
    // it.
    if (!status->unavailable_reason.empty() && unavailable_reason().empty() &&
        status->unavailable_reason != status->refusal)
      remark(status->unavailable_reason);
    if (!status->members_change.empty()) remark("change of members: ", status->members_change);
    if (status->dropped_writes != 0 && !status->cache_node)
      remark(status->dropped_writes, " writes were dropped; see `vigil-cli dropped`");
    for (const CacheStatus& cache : status->caches) {
      if (cache.undelivered_invalidations == 0) continue;
      remark("the cache '", Printable(cache.name), "' has undelivered invalidations (",
             cache.undelivered_invalidations, "), so other nodes may serve old values");
    }
    if (status->repairs != 0) remark("had damaged data, and copied its group's data");
    if (status->missing_records != 0)
      remark("the last failover lost at least ", status->missing_records, " records");
    if (!status->possible_loss.empty() && losses.insert(status->possible_loss).second)
      remark("possible loss: ", status->possible_loss);
    if (!status->memory.warning.empty()) remark(status->memory.warning);
    if (!status->failover_mode_warning.empty()) remark(status->failover_mode_warning);
    if (!status->limits_warning.empty()) remark(status->limits_warning);
    if (status->tilt) remark("its process has stood still (TILT)");
    if (master != nullptr && status->server.version != master->server.version)
      remark("version ", status->server.version, "; the master has ", master->server.version);
    for (const TaskStatus& work : status->tasks)
      remark(work.what, " at ", Bytes(work.bytes), " of ", Bytes(work.total_bytes));
  }
  return lines;
}

std::string Bytes(uint64_t bytes) {
  if (bytes < 1024) return absl::StrCat(bytes, " B");
  double amount = static_cast<double>(bytes) / 1024;
  const char* unit = "KMGTPE";
  for (; amount >= 1024; amount /= 1024) ++unit;
  return Sprintf("%.1f %ciB", amount, *unit);
}

std::string Age(absl::Duration age) {
  return absl::FormatDuration(absl::Trunc(age, absl::Seconds(1)));
}

std::string HolderOf(const LockStatus& lock) {
  if (lock.holder.empty()) return "-";
  return lock.heartbeat_age < lock.ttl
             ? lock.holder
             : lock.holder + " (silent for " + Age(lock.heartbeat_age) + ")";
}

std::string MissCausesOf(const CacheStatus& cache) {
  std::multimap<uint64_t, const char*, std::greater<>> by_percent;
  for (const auto& [cause, count] : kCausesOfMisses) {
    const uint64_t percent =
        (100 * (cache.*count) + cache.misses / 2) / std::max<uint64_t>(cache.misses, 1);
    if (percent > 0) by_percent.emplace(percent, cause);
  }
  std::string text;
  for (const auto& [percent, cause] : by_percent)
    absl::StrAppend(&text, text.empty() ? "" : ", ", cause, " ", percent, " %");
  return text.empty() ? "-" : text;
}

std::string HitRatioOf(const CacheStatus& cache) {
  const uint64_t hits = cache.hits + cache.stale_hits;
  const uint64_t requests = hits + cache.misses;
  if (requests == 0) return "-";
  return Sprintf("%.1f", 100 * static_cast<double>(hits) / static_cast<double>(requests)) + " %";
}

}  // namespace vigil::dashboard
