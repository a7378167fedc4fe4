#include "vigil/server/placement/bootstrap.h"

#include <algorithm>
#include <tuple>

#include "absl/algorithm/container.h"

namespace vigil::redis {
namespace {

struct Bootstrap {
  const PlacementSettings& settings;
  const PlacementState& state;
  const Probes& probes;

  bool IsInitial(const std::string& address) const {
    return absl::c_linear_search(settings.initial_members, address);
  }
  bool IsHinted(const std::string& address) const {
    return absl::c_linear_search(settings.hints, address);
  }

  // Returns true if this server was the only voter of `server`'s group, and no sentinel promotes
  // another node. If this server joined, it would elect itself without any data.
  bool IsOrphan(const ServerFacts& server) const {
    const NodeFacts::Member* const self = server.Find(state.name);
    return self && self->votes && server.voters() == 1 && !server.strict && !server.has_master() &&
           !server.witnessed;
  }

  // Returns true if `server` is in the group that this server belongs to. One remembered address is
  // not enough evidence, because an unrelated server may have that address by now.
  bool HasOurGroup(const std::string& address, const ServerFacts& server) const {
    if (!server.has_group() || server.loading) return false;
    if (address == state.master) return true;
    // As in Redis, a master that restarts loads its dump rather than start empty.
    if (settings.dump != Origin::kEmpty && !settings.strict && IsOrphan(server)) return false;
    // Ignore an unauthenticated server. If this server has a `replicaof`, also ignore a group that
    // replicates from a real Redis. Each vigil-server that is a replica of a Redis forms a group of
    // its own and connects to the Redis itself, so that Redis' Sentinels see every such server.
    if (!server.proven || (server.follows_redis && !state.master.empty())) return false;
    if (server.Find(state.name) || state.peers.contains(server.name)) return true;
    if (IsInitial(address)) return IsInitial(state.address) || !state.follows_operator();
    const auto is_hinted = [&](const NodeFacts::Member& each) { return IsHinted(each.address); };
    return IsHinted(state.address) &&
           (address == settings.hints.front() || absl::c_count_if(server.members, is_hinted) > 1);
  }

  // Returns true if the data in this server's RDB or append-only files (its "dump") take precedence
  // over the data of `server`'s group (see split_brain.h).
  bool DumpOutranks(const ServerFacts& server) const {
    if (server.has_writes || (state.follows_operator() && !settings.strict)) return false;
    if (settings.strict || !settings.initial_members.empty())
      return settings.dump == Origin::kBackup;
    return settings.dump != Origin::kEmpty;
  }

  // Returns true if only an operator can choose between this server's backup and the writes of
  // `server`'s group.
  bool BackupConflictsWith(const ServerFacts& server) const {
    // A group that still lists this server syncs its node in any case, as Redis' sentinels would.
    if (server.Find(state.name)) return false;
    // The operator may have given the backup to all servers. Initial members and replicas then join
    // the one that has restored it.
    if ((IsInitial(state.address) || !state.master.empty()) && server.origin == Origin::kBackup)
      return false;
    return state.backup_ms != 0 && settings.dump == Origin::kBackup && !state.follows_operator() &&
           server.has_writes;
  }

  // Returns the address of the best server for which HasOurGroup() is true. Empty if there is none.
  std::string FindGroup() const {
    const auto rank = [&](const std::string& address) {
      const ServerFacts& server = *probes.at(address);
      return std::tuple(!DumpOutranks(server), address == state.master, server.witnessed,
                        server.Find(state.name) != nullptr, server.has_writes, server.is_master());
    };
    std::string best;
    for (const auto& [address, server] : probes) {
      if (server && HasOurGroup(address, *server) && (best.empty() || rank(address) > rank(best)))
        best = address;
    }
    return best;
  }

  // Returns the address of a server that has not answered. Empty if all servers have answered.
  std::string FindUnreachable() const {
    for (const auto& [address, server] : probes) {
      // Also wait for known servers outside initial-members, because the group may have grown. Do
      // not wait for them when restoring a backup, because the operator has then abandoned the old
      // group.
      const bool counts = settings.initial_members.empty() || IsInitial(address) ||
                          settings.dump != Origin::kBackup;
      if (counts && ProvenAnswerOf(probes, address) == nullptr) return address;
    }
    return {};
  }

  bool MayFound() const {
    if (settings.strict || !settings.initial_members.empty())
      return IsInitial(state.address) && (!state.follows_operator() || IsInitial(state.master));
    return !state.follows_operator() &&
           (state.master.empty() || settings.dump != Origin::kEmpty || FindUnreachable().empty());
  }

  std::string WaitingFor(const std::string& silent) const {
    const std::string text = "this server has no data, and waits for " + silent;
    if (IsInitial(silent))
      return text + ", because a group begins only when all its initial-members answer";
    if (!settings.initial_members.empty())
      return text +
             ", which may have its group's data. If that server is gone for good, remove it from "
             "#known-servers and sentinel.conf, and start this one without its folder";
    return text + (MayFound() ? " for up to five seconds"
                              : ". To begin without data, send it REPLICAOF NO ONE");
  }

  bool IsBetterFounder(const ServerFacts& server) const {
    return server.may_found && std::tuple(server.dump, server.replicaof.empty(), state.name) >
                                   std::tuple(settings.dump, state.master.empty(), server.name);
  }
};

}  // namespace

BootstrapPlan PlanBootstrap(const PlacementSettings& settings, const PlacementState& state,
                            const Probes& probes, absl::Duration waited) {
  using enum BootstrapPlan::Kind;
  const Bootstrap own{settings, state, probes};
  const bool has_list = !settings.initial_members.empty();
  if (const std::string group = own.FindGroup(); !group.empty()) {
    if (own.BackupConflictsWith(*probes.at(group))) {
      return {kConflict,
              "this server has a backup in its dir, but the group of " + group +
                  " already has writes. To ignore the backup, send this server REPLICAOF "
                  "with that address. To restore it, stop all servers, move the other "
                  "servers' folders and dump files away, give their files replicaof with this "
                  "server's address, and start this server first"};
    }
    if (!own.DumpOutranks(*probes.at(group))) return {kJoin, group};
    if (has_list || !own.MayFound()) {
      return {kWait,
              "this server has a backup in its dir, but the group of " + group +
                  " has begun without it. To ignore the backup, send this server "
                  "REPLICAOF with that address. To restore it, " +
                  (settings.strict ? "stop the other servers, and start them without their folders"
                                   : "send this server REPLICAOF NO ONE, and the others REPLICAOF "
                                     "with its address")};
    }
  }
  const std::string silent = own.FindUnreachable();
  if (!own.MayFound()) {
    if (state.follows_operator()) return {};
    if (!settings.strict && !has_list) return {kWait, own.WaitingFor(silent)};
    return {kWait,
            "this server has no data, and only joins a group. To join one, give it replicaof. To "
            "begin a new group, give each server the line `initial-members " +
                state.address + " HOST:PORT ...`, with the addresses of all of them"};
  }
  const bool has_better_founder = absl::c_any_of(
      probes, [&](const auto& each) { return each.second && own.IsBetterFounder(*each.second); });
  for (const auto& [address, server] : probes) {
    if (server && (server->loading || server->may_found))
      return {kDefer,
              has_list && !silent.empty() ? own.WaitingFor(silent)
                                          : "this server has no data, and waits for " + address,
              !has_better_founder};
  }
  if (!silent.empty() && (has_list || waited < kGracePeriod))
    return {kWait, own.WaitingFor(silent), true};
  return {kFound, {}, true};
}

}  // namespace vigil::redis
