#include "vigil/server/placement/placement.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "vigil/server/placement/split_brain.h"

namespace vigil::redis {
namespace {

using Step = Placement::Step;

// The maximum number of remembered peers. It leaves headroom, since a group has at most 39 nodes.
constexpr size_t kPeersMax = 64;
constexpr size_t kLeftMax = 8;
// A "claim" notifies this server that another group, or its sentinel, counts the server as a
// member. It stays valid for this long. A claim that still applies is repeated within six seconds.
constexpr absl::Duration kClaimValidity = absl::Seconds(8);
// After losing a split brain, a server that has writes waits this long before it abandons them. The
// delay gives sentinels time to reach a server that has just started.
constexpr absl::Duration kYieldDelay = absl::Seconds(3);
// The time that an operator has to finish a manual failover. Redis' sentinels wait about as long.
constexpr absl::Duration kReclaimDelay = absl::Seconds(10);

// Returns the address that the group has recorded for this node. If the data directory is a copy,
// the original server is at that address.
std::string RecordedAddress(const ServerFacts& own) {
  return own.listed && own.Find(own.name) ? own.Find(own.name)->address : own.address;
}

// Returns true if an operator has moved either server out of the other server's group. Also returns
// true if an operator has moved this server's master out of the group of `other`. That case matters
// because the master's former group may still claim the master as a member, and the master passes
// such claims on to its replicas.
bool HasMovedBetween(const ServerFacts& own, const ServerFacts& other, const Probes& probes) {
  const ServerFacts* const master = ProvenAnswerOf(probes, own.master_address);
  return absl::c_linear_search(other.left, own.lineage) ||
         absl::c_linear_search(own.left, other.lineage) ||
         (master && absl::c_linear_search(master->left, other.lineage));
}

// Returns true if the replicas of the master `own` would fail over as soon as it followed `target`.
// The sentinels would then take the master back, and undo all writes in the group of `target`. A
// minority of the voters moves with its master to a fork instead (see FollowReplicaOf).
bool WouldBeReplaced(const ServerFacts& own, const ServerFacts& target) {
  const auto linked = std::ranges::count_if(own.members, [&](const NodeFacts::Member& each) {
    return each.votes && each.name != target.name &&
           absl::c_linear_search(own.replicas, each.address);
  });
  return AreForks(own, target) ? 2 * linked > own.voters() : linked > 0;
}

// Returns the address of a voter that follows the master `own`, or an empty string.
std::string LinkedVoterOf(const ServerFacts& own) {
  for (const NodeFacts::Member& each : own.members) {
    if (each.votes && absl::c_linear_search(own.replicas, each.address)) return each.address;
  }
  return {};
}

}  // namespace

// --- Inputs

Placement::Placement(PlacementState state, PlacementSettings settings, bool is_new)
    : state_(std::move(state)), settings_(std::move(settings)) {
  state_.is_copy = false;  // A copy exits before it has a Placement.
  const std::string& line = settings_.replicaof;
  // A file without `replicaof` may just have been regenerated, so the saved master stays in force.
  first_master_ = line.empty() && !is_new ? state_.master : line;
  if (line.empty()) AwaitMaster(first_master_);
  if (is_new) state_.awaited_master.clear();
  // Adopt a changed `replicaof` line. Ignore the removal of a line that Vigil itself added, because
  // that happens whenever a Helm chart regenerates redis.conf.
  if (std::exchange(state_.file_master, line) != line &&
      !(line.empty() && state_.operators_master.empty())) {
    state_.master = line;
    state_.requested = !settings_.replicaof_is_generated;
    if (state_.requested) state_.operators_master = line;
  }
  if (settings_.backup_ms != 0) state_.backup_ms = settings_.backup_ms;
  if (state_.backup_ms != 0 && settings_.dump != Origin::kEmpty) settings_.dump = Origin::kBackup;
  if (is_new) state_.requested = false;
  bootstrap_.may_found = PlanBootstrap(settings_, state_, {}, {}).may_found;
  if (is_new && bootstrap_.may_found && ToProbe({}).empty())
    bootstrap_.kind = BootstrapPlan::kFound;
}

void Placement::OnRequest(const std::string& master, MonoTime now) {
  // Operators repeat REPLICAOF until it takes effect, so a repetition does not restart the timer.
  if (!state_.requested || !requested_at_ || master != state_.master) requested_at_ = now;
  if (master != state_.master) bootstrap_ = {};
  state_.master = state_.operators_master = master;
  state_.requested = true;
  state_.superseded_by.clear();
  node_.confirmed_master.clear();
}

void Placement::OnClaimed(const std::string& claimer, MonoTime now) {
  node_.claims[claimer] = {now + kClaimValidity};
}

void Placement::OnClosed(const std::string& successor) {
  // `replicaof` is outdated if the node became master only after the last Observe().
  const bool is_kept = state_.requested || (node_.last && node_.last->follows_redis);
  if (!successor.empty() && (state_.master.empty() || !is_kept)) state_.master = successor;
  const bool was_master = node_.last && node_.last->is_master();
  if (was_master) state_.awaited_master.clear();
  AwaitMaster(successor);
  // A master that found no successor may leave a voter behind, which can then take over.
  if (was_master) AwaitMaster(LinkedVoterOf(*node_.last));
}

// A strict group needs no such wait, because any majority has all its writes.
void Placement::AwaitMaster(const std::string& address) {
  if (settings_.strict || address.empty() || !state_.awaited_master.empty()) return;
  for (const auto& [name, at] : state_.peers) {
    if (at == address) state_.awaited_master = name;
  }
}

ServerFacts Placement::Observe(ServerFacts own, MonoTime now) {
  if (std::exchange(is_starting_, false) && (own.shares_votes() || !own.has_group())) {
    // Helm charts regenerate redis.conf at each start. A voter therefore treats `replicaof` only as
    // a hint for finding its group, not as a request.
    state_.requested = false;
    if (own.shares_votes()) state_.master = first_master_;
  }
  if (!node_.last || own.has_master() || own.syncing) node_.waiting_since = now;
  node_.has_had_master |= own.has_master();
  node_.has_waited = now - node_.waiting_since >= kGracePeriod;
  std::erase_if(node_.claims, [&](const auto& each) { return now >= each.second.until; });
  if (own.has_group()) TrackGroup(own);
  own.pending = (state_.requested && !state_.master.empty()) || !state_.superseded_by.empty();
  own.may_found = !own.has_group() && bootstrap_.may_found;
  own.dump = settings_.dump;
  own.replicaof = state_.master;
  own.left = state_.left;
  return node_.last.emplace(std::move(own));
}

void Placement::TrackGroup(const ServerFacts& own) {
  bootstrap_ = {BootstrapPlan::kJoin};
  // Once the server has a group, its dump file no longer counts as a backup to restore.
  settings_.dump = std::min(settings_.dump, Origin::kOwnDump);
  state_.backup_ms = 0;
  // If this master is killed, its voters may replace it at once.
  const bool is_replaceable = own.is_master() && !own.strict && !LinkedVoterOf(own).empty();
  if (own.has_master()) state_.awaited_master = is_replaceable ? state_.name : "";
  if (!state_.requested) std::erase(state_.left, own.lineage);
  // Cancel a pending REPLICAOF if a failover has just promoted this server, as happens in Redis.
  if (own.is_master() && node_.last && node_.last->shares_votes() && !node_.last->has_master())
    state_.requested = false;
  if (own.has_master() && !state_.requested) {
    // Update `replicaof` to the group's master. Keep the operator's spelling of the address for as
    // long as the master stays the same.
    std::string& confirmed = node_.confirmed_master;
    const bool has_changed = !confirmed.empty() && confirmed != own.master && !own.chained;
    if (own.is_master() || state_.master.empty() || has_changed)
      state_.master = own.is_master() ? own.source : own.master_address;
    if (state_.master == own.master_address) confirmed = own.master;
  }
  // Ignore the member list until it includes this node, because a node that is catching up replays
  // older lists.
  if (!own.listed) return;
  // Forget the servers that the group has removed normally. Remember those that a takeover has
  // dropped, because they may have newer data.
  if (node_.last && node_.last->listed && node_.last->recovery == own.recovery) {
    for (const NodeFacts::Member& member : node_.last->members) state_.peers.erase(member.name);
  }
  if (state_.peers.size() > kPeersMax || state_.peers.contains("")) state_.peers.clear();
  for (const NodeFacts::Member& member : own.members) {
    if (member.name != own.name) state_.peers[member.name] = member.address;
  }
}

// --- Outputs

std::set<std::string> Placement::ToProbe(const ServerFacts& own) const {
  std::set<std::string> addresses = {RecordedAddress(own)};
  const bool is_confirmed = own.follows_redis
                                ? !own.source_lost
                                : own.has_master() && node_.confirmed_master == own.master;
  if (state_.requested || !is_confirmed) addresses.insert(state_.master);
  if (state_.requested && state_.master.empty() && !node_.has_had_master) {
    for (const auto& [name, address] : state_.peers) addresses.insert(address);
  }
  if (!state_.requested && !own.follows_redis) {
    addresses.insert(state_.superseded_by);
    for (const auto& [claimer, claim] : node_.claims) addresses.insert(claimer);
    if (!node_.claims.empty() || !state_.superseded_by.empty())
      addresses.insert(own.master_address);
    if (own.is_master() || !own.has_master()) {
      addresses.insert(settings_.hints.begin(), settings_.hints.end());
      addresses.insert(settings_.initial_members.begin(), settings_.initial_members.end());
      for (const auto& [name, address] : state_.peers) addresses.insert(address);
      for (const std::string& linked : own.replicas) addresses.erase(linked);
    }
  }
  addresses.erase("");
  addresses.erase(state_.address);
  return addresses;
}

// Returns true if this server would found a strict group without asking any other server. After the
// loss of its disk it would do so again, so its group must not have other servers.
bool Placement::IsSoleFounder() const {
  return settings_.strict && settings_.initial_members == std::vector{state_.address};
}

std::string Placement::Alarm(const ServerFacts& own) const {
  if (!IsSoleFounder() || own.members.size() <= 1) return {};
  return "its initial-members names only itself, so it would become a second master if it lost its "
         "data. List all servers of the group in that line, and restart this server.";
}

NodeRoute Placement::route() const {
  NodeRoute route{.operators_seed = state_.operators_master,
                  .may_chain = state_.follows_operator() &&
                               !absl::c_linear_search(settings_.initial_members, state_.address),
                  .initial_master = first_master_.empty() ? state_.address : first_master_,
                  .awaited_master = state_.awaited_master};
  if (IsSoleFounder()) {
    route.refusal_when_alone =
        state_.address +
        " takes no replicas, because its initial-members names only itself. It would become a "
        "second "
        "master if it lost its data. List all servers in that line, and restart that server";
  }
  if (bootstrap_.kind == BootstrapPlan::kFound) {
    if (state_.master.empty()) route.origin = settings_.dump;
    route.may_chain = false;
    return route;
  }
  // The node looks for its group at the `seeds`. A server with an RDB file lists only itself until
  // it has decided to join, so that its node finds no master and waits. Otherwise the node could
  // sync from an empty master, and the file would never be loaded.
  const bool joins = settings_.dump == Origin::kEmpty || bootstrap_.kind == BootstrapPlan::kJoin;
  route.may_chain &= joins;
  route.seeds = {joins && !state_.master.empty() ? state_.master : state_.address};
  // Also try the operator's address, because a host name or a tunnel may still work after the
  // members' addresses have changed.
  if (node_.last && node_.last->listed && !state_.operators_master.empty())
    route.seeds.push_back(state_.operators_master);
  return route;
}

std::string Placement::Refusal(const ServerFacts& own) const {
  if (const std::string& winner = state_.superseded_by; !winner.empty()) {
    return "the server " + winner +
           " has other data, which take precedence over this server's. If this lasts, copy the "
           "keys "
           "that you need, and send each server of this group REPLICAOF with that address. To keep "
           "this server's data instead, stop the other group, and send this group's master "
           "REPLICAOF NO ONE";
  }
  if (own.pending) {
    return "this server is about to follow " + state_.master +
           ". If this lasts, send it REPLICAOF with another address, or REPLICAOF NO ONE";
  }
  if (!own.has_group()) return bootstrap_.kind < BootstrapPlan::kJoin ? bootstrap_.text : "";
  if (!state_.awaited_master.empty() && own.shares_votes() && node_.has_waited) {
    return "the group waits for all its servers, because one may have newer data. Start them. If "
           "one is gone for good, send REPLICAOF NO ONE to this server";
  }
  if (!own.strict || !own.is_master() || own.follows_redis) return {};
  const auto founders = std::ssize(settings_.initial_members);
  if (!own.has_writes && own.voters() < founders)
    return "this server waits until all its initial-members have joined it";
  // A single server counts as a quorum only if it is the sole initial member, or if an operator has
  // removed the other members.
  const bool has_shrunk = own.members_version > 1 && own.members.size() == 1;
  if (own.voters() > 1 || founders == 1 || has_shrunk) return {};
  return "this server waits for a replica, because it has write-ack quorum. Start another server "
         "with replicaof and this server's address";
}

// --- Decisions

Step Placement::Decide(const ServerFacts& own, const Probes& probes, MonoTime now) {
  const Turn turn{own, probes, now};
  if (const ServerFacts* original = ProvenAnswerOf(probes, RecordedAddress(own));
      original && original->id == own.id && original->address != own.address)
    return {Step::kExit, original->address};
  if (state_.requested) return state_.master.empty() ? Promote(turn) : FollowRequest(turn);
  if (!own.has_group()) return Bootstrap(turn);
  if (own.follows_redis) {
    // Join a vigil-server that has replaced the Redis, unless that server is empty and this server
    // has the only copy of the data.
    const ServerFacts* const heir = AnswerOf(probes, own.source);
    const bool joins = heir && heir->has_master() && !heir->pending &&
                       heir->lineage != own.lineage && (heir->has_writes || !own.has_writes);
    return joins ? Join(own.source) : Step{};
  }
  if (const std::optional<Step> step = ResolveSplitBrain(turn)) return *step;
  // The group no longer accepts this node's identity, for example because its data directory is an
  // old copy. Reopen the node once. That gives the node a new identity, which lets it vote again.
  if (own.retired && own.has_master() && !std::exchange(has_reopened_, true))
    return {Step::kReopen};
  return own.is_master() ? DropDetached(turn) : FollowReplicaOf(turn);
}

void Placement::LeaveGroup() {
  state_.peers.clear();
  if (!node_.last || !node_.last->has_group()) return;
  if (state_.left.size() >= kLeftMax) state_.left.erase(state_.left.begin());
  state_.left.push_back(node_.last->lineage);
}

Step Placement::Join(std::string master) {
  if (state_.requested) LeaveGroup();
  state_.master = std::move(master);
  state_.superseded_by.clear();
  state_.awaited_master.clear();
  bootstrap_ = {BootstrapPlan::kJoin};
  node_ = {};
  return {Step::kReplace};
}

// Founds a new group. A request to follow a real Redis stays in force, because a server follows a
// Redis as the master of its own group.
Step Placement::Found() {
  for (auto& [name, address] : state_.peers) settings_.hints.push_back(std::exchange(address, {}));
  const Step replace = Join(state_.requested ? state_.master : "");
  bootstrap_ = {BootstrapPlan::kFound, {}, true};
  return replace;
}

Step Placement::Detach() {
  LeaveGroup();
  state_ = {.name = state_.name,
            .address = state_.address,
            .file_master = state_.file_master,
            .left = state_.left,
            .down_after = state_.down_after};
  settings_.hints.clear();
  node_ = {};
  return {Step::kDetach};
}

Step Placement::Bootstrap(const Turn& turn) {
  state_.superseded_by.clear();
  if (bootstrap_.kind == BootstrapPlan::kFound || turn.own.has_master() || turn.own.syncing)
    return {};
  if (const ServerFacts* master = AnswerOf(turn.probes, state_.master);
      master && master->is_redis) {
    state_.requested = true;
    return Found();
  }
  const std::string seed = route().seeds.front();
  const BootstrapPlan plan =
      PlanBootstrap(settings_, state_, turn.probes, turn.now - node_.waiting_since);
  // The group's silence does not settle a conflict with a backup. Initial members are exempt,
  // because they found no group while one of them is silent.
  if (bootstrap_.kind == BootstrapPlan::kConflict && plan.kind != BootstrapPlan::kJoin &&
      plan.kind != BootstrapPlan::kConflict && settings_.initial_members.empty())
    return {};
  if (plan.kind == BootstrapPlan::kFound) {
    bootstrap_.may_found = true;
    return turn.own.may_found ? Found() : Step{};
  }
  if (plan.kind == BootstrapPlan::kJoin && plan.text != seed) return Join(plan.text);
  if (plan.kind != BootstrapPlan::kWait) node_.waiting_since = turn.now;
  bootstrap_ = plan;
  return {};
}

// --- An operator's requests

Step Placement::Reject(const Turn& turn, std::string why) {
  state_.requested = false;
  state_.master = turn.own.is_master() ? "" : turn.own.master_address;
  return {Step::kRefuse, std::move(why)};
}

// A new group of its own would compete with the other servers that have started, and one of those
// could win with older data. The sentinels would not follow such a group either.
Step Placement::TakeOverAfterStop(const Turn& turn) {
  for (const auto& [name, address] : state_.peers) {
    if (const ServerFacts* const any = AnswerOf(turn.probes, address); any && any->loading)
      return Reject(turn, "the server " + address + " is loading its data. Try again afterwards");
    const ServerFacts* const peer = ProvenAnswerOf(turn.probes, address);
    if (peer && peer->lineage == turn.own.lineage && peer->has_sound_data &&
        peer->position > turn.own.position)
      return Reject(turn, "the server " + address + " has newer data. Send it this command");
  }
  return {Step::kTakeOver};
}

Step Placement::Promote(const Turn& turn) {
  const ServerFacts& own = turn.own;
  state_.requested = false;
  if (own.follows_redis) return {Step::kLeaveRedis};
  if (own.is_master() || (own.votes && !own.shares_votes())) return {};
  if (own.shares_votes() && !own.strict && !node_.has_had_master) return TakeOverAfterStop(turn);
  if (own.is_moving) {
    if (own.has_backup) return Found();
    return Reject(
        turn,
        "this server has set its data aside, and has not copied its master's yet. To go on with "
        "its former data, stop it, and put the newest vigil-PORT.replaced-* in the place of "
        "vigil-PORT. To go on without them, only restart it. Then send this command again");
  }
  if (!own.has_group()) {
    if (!settings_.strict) return Found();
    return Reject(
        turn,
        "this server has no data, and with write-ack quorum only initial-members begins a group");
  }
  if (const NodeFacts::Member* self = own.Find(own.name); own.strict && self && self->votes) {
    return Reject(
        turn,
        "this server votes in a group with write-ack quorum. To make it master, send FAILOVER to "
        "its master. If most servers are gone for good, run: vigil-cli --address " +
            own.address + " recover");
  }
  return Detach();
}

Step Placement::FollowRequest(const Turn& turn) {
  const ServerFacts& own = turn.own;
  const ServerFacts* const target = AnswerOf(turn.probes, state_.master);
  if (target && target->is_redis) return FollowRedis(turn);
  if (!own.has_group())
    return bootstrap_.kind < BootstrapPlan::kJoin ? Join(state_.master) : Step{};
  const absl::Duration waited = turn.now - requested_at_.value_or(node_.waiting_since);
  const bool shares_lineage = target && target->lineage == own.lineage && target->id != own.id;
  const bool is_together = shares_lineage && own.has_master() &&
                           (target->master == own.master || target->name == own.master);
  if (is_together && !own.is_master()) {
    state_.requested = false;
    return {};
  }
  if (!is_together && target && target->has_master() && !target->pending && !target->loading) {
    // If both servers have the same replication ID (lineage), give their nodes time to connect by
    // themselves, which preserves this server's data.
    const bool may_link =
        shares_lineage && !AreForks(own, *target) && (own.shares_votes() || !own.is_master());
    if (may_link && (own.syncing || waited < kGracePeriod ||
                     (!own.has_master() && turn.now - node_.waiting_since < kGracePeriod)))
      return {};
    if (!requested_at_ && own.has_writes && !target->has_writes) return {};
    const bool is_left_out = shares_lineage && !own.has_master() && !target->Find(own.name);
    if (own.strict && own.shares_votes() && !is_left_out && !node_.outranked_since)
      return Reject(turn,
                    "this server votes in another group; remove it there first, with vigil-cli "
                    "member remove");
    if (own.is_master() && !shares_lineage && !node_.outranked_since &&
        WouldBeReplaced(own, *target))
      return Reject(turn,
                    "this master's replicas would elect another master, and undo the change. Send "
                    "this command to the replicas first. To import data, restore a backup instead");
    // Take a new name if this server is a clone of the target and has the same name.
    if (target->name == own.name) state_.name = settings_.new_name;
    return Join(state_.master);
  }
  if (!own.has_master()) node_.waiting_since = turn.now;
  // Eventually drop a request whose target has not become master, just as Redis' sentinels correct
  // a server that follows the wrong master.
  if (own.shares_votes() && own.has_master() && (waited > kReclaimDelay || !requested_at_))
    return Reject(turn, "that server has not become master, so this one stays in its group");
  return is_together && target->votes ? Step{Step::kHandOver, target->name} : Step{};
}

Step Placement::FollowRedis(const Turn& turn) {
  const ServerFacts& own = turn.own;
  if (!own.has_group()) return bootstrap_.kind == BootstrapPlan::kFound ? Step{} : Found();
  // Only a master that has no keys of its own may follow a real Redis. After a migration to Vigil,
  // the old Redis has outdated data, but its Sentinels may still send this server REPLICAOF. An
  // operator who really wants to follow the Redis must delete the keys first.
  if (own.is_master() && (!own.has_keys || own.follows_redis)) {
    state_.requested = false;
    return {Step::kFollowRedis, state_.master};
  }
  const std::string why = "that is a Redis, which only a master without keys of its own can follow";
  if (requested_at_) return Reject(turn, why);
  // This request comes from a file rather than from a client, so nobody would see an error reply.
  // The operator expects this server to be a replica. So keep the request pending, which blocks
  // writes.
  return {Step::kRefuse, why +
                             ". This server takes no writes. Send it REPLICAOF NO ONE, or start it "
                             "without its folder"};
}

// --- Other groups

// Returns true if this server is already yielding to the server at `address` after a split brain.
// Also returns true if that server has claimed this one as a member, and is still in the same
// group.
bool Placement::IsClaimedBy(const std::string& address, const ServerFacts& server) {
  if (address == state_.superseded_by) return true;
  const auto claim = node_.claims.find(address);
  if (claim == node_.claims.end()) return false;
  if (claim->second.lineage == 0) claim->second.lineage = server.lineage;
  return claim->second.lineage == server.lineage;
}

std::optional<Step> Placement::ResolveSplitBrain(const Turn& turn) {
  const ServerFacts& own = turn.own;
  Resolution resolution = Resolution::kNone;
  const ServerFacts* rival = nullptr;
  for (const auto& [address, probe] : turn.probes) {
    const ServerFacts* server = ProvenAnswerOf(turn.probes, address);
    if (server == nullptr) continue;
    const bool claimed = IsClaimedBy(address, *server);
    if (server->has_master() && !server->is_master())
      server = ProvenAnswerOf(turn.probes, server->master_address);
    if (server == nullptr || server->has_master() != server->is_master()) continue;
    const bool shares_lineage = server->lineage == own.lineage;
    // If a recovery has excluded this node from its group, replace the node with an empty one that
    // joins the recovered group. An excluded node does not follow the new master by itself.
    if (own.retired && !own.has_master() && shares_lineage && server->is_master() &&
        server->recovery > own.recovery)
      return Join(server->address);
    const bool has_members_address =
        std::ranges::count(own.members, server->address, &NodeFacts::Member::address) > 0;
    const bool known = state_.peers.contains(server->name) || (claimed && has_members_address);
    Resolution next =
        Resolve(own, *server, {known, claimed, HasMovedBetween(own, *server, turn.probes)});
    // The other server may be neither a known peer nor a current claimer. It is then considered
    // only because its address was saved as the winner of an earlier split brain, and an unrelated
    // server may have that address by now. A master must not abandon its writes for such a server,
    // so it at most refuses new writes. The same holds if no sentinel knows this master: it may have
    // been emptied and reused, while its former group still remembers the address.
    if (own.is_master() && own.has_writes && !known &&
        (!node_.claims.contains(address) || !own.watched))
      next = std::min(next, Resolution::kRefuseWrites);
    // On a tie, prefer the rival that is a master, because it is accepting writes that would be
    // lost.
    if (next > resolution || (next == resolution && server->is_master())) {
      resolution = next;
      rival = server;
    }
  }
  if (resolution >= Resolution::kRefuseWrites)
    return Yield(turn, *rival, resolution == Resolution::kFollow);
  // No server outranks this group now. But the winner of an earlier split brain may just be
  // unreachable or failing over. In that case a group with quorum-acknowledged writes keeps
  // refusing writes, because new writes could be lost when the winner returns. Any other group
  // accepts writes again, because it promises no more durability than Redis does.
  const ServerFacts* const winner = ProvenAnswerOf(turn.probes, state_.superseded_by);
  const bool is_unsettled = !winner || (!winner->is_master() && winner->lineage != own.lineage);
  if (own.has_quorum_writes() && !state_.superseded_by.empty() && is_unsettled) return Step{};
  state_.superseded_by.clear();
  node_.outranked_since.reset();
  if (resolution == Resolution::kNone || own.has_master() != own.is_master()) return std::nullopt;
  // A replica does not hold out against a master that will keep accepting writes anyway.
  if (!own.has_master() && Resolve(*rival, own, {.claimed = true}) == Resolution::kNone)
    return std::nullopt;
  return Prevail(turn, *rival);
}

Step Placement::Prevail(const Turn& turn, const ServerFacts& loser) const {
  const ServerFacts& own = turn.own;
  const auto is_better = [&](const auto& probe) {
    const std::optional<ServerFacts>& peer = probe.second;
    return peer && peer->lineage == own.lineage &&
           (peer->has_master() || (peer->promotable && std::tie(peer->position, peer->name) >
                                                           std::tie(own.position, own.name)));
  };
  // This group has won the split brain, but may have no master. That can block both groups: the
  // losing group refuses writes until it has a master to follow, and the sentinels promote nobody
  // in this group, because they do not know it. So after a grace period, the most up-to-date server
  // of this group promotes itself without a majority.
  const bool takes_over = !own.strict && own.promotable &&
                          turn.now - node_.waiting_since > kGracePeriod &&
                          Resolve(loser, own, {.claimed = true}) == Resolution::kRefuseWrites &&
                          absl::c_none_of(turn.probes, is_better);
  return {takes_over ? Step::kTakeOver : Step::kStay, {}, {loser.address}, own.address};
}

Step Placement::Yield(const Turn& turn, const ServerFacts& winner, bool follows) {
  const ServerFacts& own = turn.own;
  if (!node_.outranked_since) node_.outranked_since = turn.now;
  const absl::Duration waited = turn.now - *node_.outranked_since;
  // If the two groups share a history, wait for kReclaimDelay before yielding, because the nodes or
  // an operator may still resolve the split brain.
  const bool is_related = own.lineage == winner.lineage || AreForks(own, winner);
  if (is_related && !own.pending && waited < kReclaimDelay) return {};
  // After REPLICAOF NO ONE, the old group's sentinels keep claiming the new master, to make it a
  // replica again. An operator stops that with SENTINEL RESET. So yield only to a claim from the
  // last two seconds, because an older one may predate the reset.
  const auto is_recent = [&](const auto& claim) {
    return claim.second.until - turn.now > kClaimValidity - absl::Seconds(2);
  };
  if (AreForks(own, winner) && own.is_master() && !own.pending &&
      absl::c_none_of(node_.claims, is_recent))
    return {};
  state_.superseded_by = winner.address;
  Step step;
  if (follows && own.pending && (!own.has_writes || waited >= kYieldDelay))
    step = Join(winner.address);
  // Forward the winner's claim to this server's replicas, so that they yield too. Otherwise they
  // would elect another master, and the losing group would keep running.
  step.claimed = {own.replicas.begin(), own.replicas.end()};
  step.claimer = winner.address;
  return step;
}

Step Placement::DropDetached(const Turn& turn) {
  const ServerFacts& own = turn.own;
  Step step;
  int voters_left = own.voters();
  for (const auto& [name, address] : std::map(state_.peers)) {
    const ServerFacts* const server = ProvenAnswerOf(turn.probes, address);
    if (!server || server->name != name || !server->listed || !AreForks(own, *server)) continue;
    state_.peers.erase(name);
    if (const NodeFacts::Member* member = own.Find(name)) {
      step = {Step::kRemoveMember, name};
      // If this master is the only voter that has not detached, no quorum can commit the removal.
      // So the master makes itself the sole member with a takeover. That is safe, because no other
      // voter is left that could become master of this group.
      if (member->votes && --voters_left == 1 && !own.strict) return {Step::kTakeOver};
    }
  }
  return step;
}

Step Placement::FollowReplicaOf(const Turn& turn) {
  const ServerFacts& own = turn.own;
  const ServerFacts* const target = ProvenAnswerOf(turn.probes, state_.master);
  if (target == nullptr || target->loading) return {};
  const bool fails_over = own.votes || own.watched;
  if (own.has_master() && target->name == own.master) {
    node_.confirmed_master = own.master;
  } else if (own.has_master() && fails_over) {
    state_.master = own.master_address;  // Correct `replicaof`, as Redis' sentinels would.
  }
  // In a switch by hand, the master follows a replica that has detached. Move with the master at
  // once, or the sentinels would promote this server and undo the switch. The master has no group
  // during its full sync, so its own `replicaof` then tells where it is going.
  const ServerFacts* const moved =
      target->has_group() ? target : ProvenAnswerOf(turn.probes, target->replicaof);
  if (fails_over && !own.strict && !own.has_master() && !target->is_master() && moved &&
      moved->has_master() && !moved->pending && moved->lineage != own.lineage &&
      AreForks(own, *moved))
    return Join(moved->address);
  // Before following the `replicaof` server into another group, give this server's own group time
  // to fail over. Sentinels need down_after plus two grace periods to promote a single survivor.
  const absl::Duration waited = turn.now - node_.waiting_since;
  if (own.witnessed || own.has_quorum_writes() ||
      (fails_over && waited < state_.down_after + 2 * kGracePeriod))
    return {};
  const bool is_fork =
      AreForks(own, *target) && (target->lineage != own.lineage || (own.listed && target->listed));
  if (!target->has_group() || !target->has_master() || target->pending ||
      (target->lineage == own.lineage && !is_fork))
    return {};
  // True if an operator has moved the target to another group. As in Redis, the target's replicas
  // move with it.
  const bool target_has_moved = !target->is_master() && !own.Find(target->master);
  // A replica that no sentinel watches follows even an empty master, as in Redis. The grace period
  // gives sentinels time to reach a replica that has just started. A strict replica stays even if it
  // has no vote, because it may have the last copy of a quorum's writes.
  const bool is_abandoned = waited >= kGracePeriod;
  const bool is_chosen = is_fork || target_has_moved || target->origin == Origin::kBackup ||
                         (target->witnessed && is_abandoned);
  const bool follows = !own.has_writes || (target->has_writes && is_chosen) ||
                       (!own.strict && !own.watched && is_abandoned);
  return follows ? Join(state_.master) : Step{};
}

}  // namespace vigil::redis
