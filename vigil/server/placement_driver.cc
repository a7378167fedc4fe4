#include "vigil/server/placement_driver.h"

#include <algorithm>
#include <utility>

namespace vigil::redis {
namespace {

constexpr absl::Duration kProbePeriod = absl::Seconds(1);

// Creates a Placement, and adds the servers in `known` to its inputs. Vigil records those servers
// as comments in redis.conf, so that they are still known if the server's folder is lost.
Placement PlacementOf(PlacementState state, PlacementSettings settings, const KnownServers& known,
                      bool is_new) {
  settings.replicaof_is_generated =
      !known.last_master.empty() && known.last_master == settings.replicaof;
  for (size_t i = 0; i < known.voters.size(); ++i)
    settings.hints.push_back(i == 0 ? state.address : known.voters[i]);
  if (is_new) {
    for (const std::string& name : known.names) state.peers.try_emplace(name);
  }
  return Placement(std::move(state), std::move(settings), is_new);
}

}  // namespace

std::vector<std::string> ServersOfGroup(const Placement& placement) {
  constexpr size_t kJoinMax = 16;
  const PlacementState& state = placement.state();
  std::vector<std::string> servers = {state.address, state.master};
  for (const auto& [name, address] : state.peers) servers.push_back(address);
  // If the server had peers, also add the addresses from its config files, because a peer may be
  // known only by its name.
  if (const auto& hints = placement.settings().hints; !state.peers.empty())
    servers.insert(servers.end(), hints.begin(), hints.end());
  std::erase(servers, "");
  servers.resize(std::min(servers.size(), kJoinMax));
  return servers;
}

PlacementDriver::PlacementDriver(Host& host, PlacementState saved, PlacementSettings settings,
                                 KnownServers known, bool is_new)
    : host_(host),
      placement_(PlacementOf(std::move(saved), std::move(settings), known, is_new)),
      replicaof_(placement_.settings().replicaof),
      known_(std::move(known)) {}

// If the server is changing groups, moves its data away before saving the new state. After a crash
// between the two steps, the server is empty but still knows its peers.
absl::Status PlacementDriver::BeforeOpen() {
  wants_reopen_ = has_writes_ = false;
  next_probe_ = {INT64_MIN};
  if (std::exchange(replaces_, false)) {
    if (absl::Status s = host_.SetDataAside(); !s.ok()) return s;
    return host_.Save(placement_.state());
  }
  // Ignore errors, because a server with data must be able to start on a full disk. Persist()
  // retries.
  host_.Save(placement_.state()).IgnoreError();
  return absl::OkStatus();
}

ServerFacts PlacementDriver::Refresh(MonoTime now) {
  ServerFacts own = host_.ReadFacts();
  own.has_writes = has_writes_ = has_writes_ || (own.has_group() && host_.HasWrites());
  // The log names the node only after all older records, so a listed node has arrived.
  own.is_moving = is_moving_ = own.is_moving && !own.listed;
  own.follows_redis = own.is_master() && !own.source.empty();
  own = placement_.Observe(std::move(own), now);
  host_.Publish(placement_, own);
  return own;
}

PlacementDriver::Query PlacementDriver::QueryOf(const ServerFacts& own) const {
  return {placement_.ToProbe(own),
          own.follows_redis && !own.pending ? own.source : placement_.state().operators_master, own,
          requests_};
}

std::optional<PlacementDriver::Query> PlacementDriver::Plan(MonoTime now) {
  if (wants_reopen_) return std::nullopt;
  const ServerFacts own = Refresh(now);
  Persist(own);
  if (own.has_group() && !own.pending && now < next_probe_) return std::nullopt;
  return QueryOf(own);
}

// Probes the addresses in `query`, and then the masters of the servers that answered. A master
// represents its group, and an empty server's `replicaof` may point to a server that has the data.
Probes PlacementDriver::Probe(Host& host, Query query) {
  Probes probes = host.Probe(query);
  query.addresses.clear();
  for (const auto& [address, server] : probes) {
    if (!server || !server->proven || server->is_master()) continue;
    const bool is_together =
        server->lineage == query.own.lineage && server->master == query.own.master;
    if (server->has_group() && is_together) continue;
    const std::string& next = server->has_group() ? server->master_address : server->replicaof;
    if (!next.empty() && next != query.own.address && !probes.contains(next))
      query.addresses.insert(next);
  }
  probes.merge(host.Probe(query));
  // Drop this server's own answers, which it may have given under another address.
  std::erase_if(probes, [&](const auto& each) {
    return each.second && each.second->address == query.own.address &&
           each.second->name == query.own.name;
  });
  return probes;
}

absl::Status PlacementDriver::Advance(const Query& query, const Probes& probes, MonoTime now) {
  if (wants_reopen_ || query.requests != requests_) return absl::OkStatus();
  if (!probes.empty()) next_probe_ = now + kProbePeriod;
  return Decide(probes, now, nullptr);
}

absl::Status PlacementDriver::Request(const std::string& master, MonoTime now) {
  if (wants_reopen_) return absl::UnavailableError("this server is changing its role already");
  ++requests_;
  const Placement before = placement_;
  placement_.OnRequest(master, now);
  const ServerFacts own = Refresh(now);
  const absl::Status done = Decide(Probe(host_, QueryOf(own)), now, &before);
  const bool is_old = !master.empty() && before.state().master == master &&
                      !placement_.state().requested && !own.is_master();
  return done.ok() && is_old ? absl::AlreadyExistsError("") : done;
}

absl::Status PlacementDriver::Decide(const Probes& probes, MonoTime now,
                                     const Placement* before_request) {
  using Step = Placement::Step;
  const ServerFacts own = Refresh(now);
  const Placement before = placement_;
  const Step step = placement_.Decide(own, probes, now);
  if (step.kind == Step::kExit) {
    // The original was unreachable when this copy started. Save the original's address again, and
    // the refusal, so that the next start ends before it opens a port.
    PlacementState copied = placement_.state();
    copied.address = original_ = step.text;
    copied.is_copy = wants_reopen_ = true;
    host_.Save(copied).IgnoreError();
    return absl::FailedPreconditionError("this server is a copy of " + original_);
  }
  const bool refuses = step.kind == Step::kRefuse;
  const absl::Status done =
      refuses ? absl::FailedPreconditionError(step.text) : host_.Execute(step);
  if (!done.ok() && (before_request || !refuses))
    placement_ = before_request ? *before_request : before;
  replaces_ = done.ok() && step.kind == Step::kReplace;
  wants_reopen_ = replaces_ || step.kind == Step::kReopen;
  if (!replaces_) {
    Persist(Refresh(now));
    return done;
  }
  // The node is about to be replaced, but its data have not been moved away yet. So save the state
  // from before the step. If the process crashes now, a server without a vote finds its REPLICAOF
  // still pending, and executes it again. BeforeOpen() saves the new state for the next node.
  host_.Save(before.state()).IgnoreError();
  return done;
}

void PlacementDriver::OnClaimed(const std::string& claimer, MonoTime now) {
  if (wants_reopen_) return;
  placement_.OnClaimed(claimer, now);
  next_probe_ = now;
}

void PlacementDriver::OnClosed(const std::string& successor) {
  if (wants_reopen_) return;
  placement_.OnClosed(successor);
  Persist({});
}

// Saves the placement state, and rewrites redis.conf if the master or the known servers have
// changed. Errors are ignored, because the host logs them. A failed rewrite is retried at the next
// change.
void PlacementDriver::Persist(const ServerFacts& own) {
  const PlacementState& state = placement_.state();
  KnownServers known = known_;
  if (own.shares_votes() || (own.has_group() && state.peers.empty())) known = {};
  if (own.shares_votes()) {
    known.voters = {state.address};
    for (const auto& [name, address] : state.peers) {
      known.names.push_back(name);
      if (!address.empty()) known.voters.push_back(address);
    }
  }
  known.last_master = state.follows_operator() || own.follows_redis ? "" : state.master;
  if (state.master != replicaof_ || known != known_) {
    replicaof_ = state.master;
    known_ = known;
    if (host_.RewriteConfig(replicaof_, known_).ok()) placement_.OnFileRewritten();
  }
  host_.Save(state).IgnoreError();
}

}  // namespace vigil::redis
