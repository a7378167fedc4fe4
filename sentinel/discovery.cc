#include "sentinel/discovery.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "sentinel/protocol/event_names.h"

namespace vigil::sentinel {
namespace {

bool IsLoopback(const std::string& address) {
  return address.starts_with("127.") || address.starts_with("localhost:") ||
         address.starts_with("[::1]:");
}

}  // namespace

// True if this node is joining, and knows no members or can reach none of them.
bool Discovery::KnowsNobody() const {
  return topology_.seeking() ||
         (topology_.joins() &&
          std::ranges::count_if(topology_.instances(), &Instance::reachable) <= 1);
}

bool Discovery::IsChained() const {
  if (options_.upstream.empty() || upstream_was_master_ || is_watched_) return false;
  const auto& own = topology_.own().view;
  return !(own && own->configuration.Names(own->id)) &&
         std::ranges::count(topology_.configuration().everybody(), options_.name,
                            &replication::Member::name) == 0;
}

std::optional<replication::ReplicaOfRequest> Discovery::ThroughUpstream() const {
  const replication::Member* const master = upstream_.configuration.Find(upstream_.master);
  if (!upstream_.linked || master == nullptr) return std::nullopt;
  return replication::ReplicaOfRequest{.epoch = upstream_.epoch,
                                       .master_name = master->name,
                                       .master_address = master->address,
                                       .master_id = {},
                                       .observer = true,
                                       .relay = options_.upstream};
}

std::set<std::string> Discovery::Seeds() const {
  if (IsChained()) return {options_.upstream};
  // After a takeover, in which one member continued alone, keep probing the seed addresses until
  // the group has three members again. The nodes that were left behind may be running as a separate
  // group, which knows none of this group's members and so would never contact them.
  const replication::Configuration& members = topology_.configuration();
  const bool is_remnant = topology_.allows_takeovers() && members.recovery && members.size() < 3;
  const bool searches =
      options_.members_move && (topology_.StandingMaster() == nullptr || is_remnant);
  if (!searches && !KnowsNobody() && topology_.StandingMaster() != nullptr) return {};
  std::set<std::string> seeds(options_.join.begin(), options_.join.end());
  // Skip seeds that are members: the regular pings cover them, and a large group that has lost its
  // master needs no more load.
  if (!searches && !KnowsNobody()) {
    for (const Instance& peer : topology_.instances()) {
      if (topology_.IsNamed(peer)) seeds.erase(peer.address);
    }
  }
  for (const replication::Member& member : options_.members) {
    if (searches) seeds.insert(member.address);
  }
  return seeds;
}

Instance* Discovery::FindMissing(const std::string& name, NodeId id) const {
  Instance* const instance = topology_.Find(name);
  if (!options_.members_move || instance == nullptr || instance->own) return nullptr;
  // Before the members are recorded, they can be identified only by name.
  if (topology_.configuration().version == 0) return instance->sdown ? instance : nullptr;
  if (!topology_.IsRecorded(id)) return nullptr;
  const bool is_another = instance->view && !topology_.IsRecorded(instance->view->id);
  return instance->sdown || is_another ? instance : nullptr;
}

// Handles peers that have answered at a seed address which is not the address that they announce.
// Such a peer is dialled at the seed if the next ping to its announced address fails. A loopback
// seed is used without that test, because it is a tunnel that may provide encryption.
void Discovery::ChooseRoutes(MonoTime now) {
  std::erase_if(found_, [&](const auto& each) {
    const auto& [name, found] = each;
    Instance* const peer = topology_.Find(name);
    if (peer == nullptr) return !topology_.seeking() && found.round < topology_.newest_ping();
    if (peer->own || peer->address != found.announced || !peer->route.empty()) return true;
    if (!IsLoopback(found.seed) || IsLoopback(found.announced)) {
      if (peer->ping.answered > found.round) return true;
      if (peer->ping.settled <= found.round) return false;
    }
    peer->route = found.seed;
    peer->ping.due = now;
    outbox_.Announce(event_names::kRoute,
                     absl::StrCat(topology_.Describe(*peer), " is dialled at ", found.seed,
                                  ", not at the address that it announces"));
    return true;
  });
}

void Discovery::SendProbes(const Ping& ping, MonoTime now) {
  ChooseRoutes(now);
  if (now < due_) return;
  const auto probe = [&](const std::string& address, bool all_listed) {
    if (address == topology_.own().address) return;
    due_ = now + options_.ping_period();
    outbox_.AskAt(ProbeOf(address), address, 0, ping, options_.ping_timeout(), all_listed);
  };
  for (const std::string& seed : Seeds()) probe(seed, options_.members_move);
  for (const Instance& peer : topology_.instances()) {
    // A peer that is down is probed at its announced address in two cases. First, its regular pings
    // go to a seed address, so they do not test the announced one. Second, its pings are rejected.
    // The node that rejects them may be another member that has moved to this address.
    const bool is_taken = options_.members_move && !peer.refusal.empty();
    if (peer.sdown && (!peer.route.empty() || is_taken)) probe(peer.address, false);
  }
  if (!options_.members_move) return;
  for (const auto& [name, address] : std::exchange(claimed_, {})) probe(address, false);
  // A member may have moved again since it was found, so also try the address that the master
  // recorded.
  for (const replication::Member& member : topology_.configuration().everybody()) {
    const Instance* const missing = FindMissing(member.name, member.id);
    if (missing != nullptr && missing->address != member.address) probe(member.address, false);
  }
}

void Discovery::OnPing(const Question& question) {
  is_watched_ |= question.from.starts_with(kWitnessPrefix);
  const std::string& address = std::get<Ping>(question.body).address;
  const Instance* const missing = FindMissing(question.from, question.id);
  if (missing != nullptr && !address.empty() && address != missing->address)
    claimed_[question.from] = address;
}

void Discovery::OnAnswer(const std::string& probe, const replication::MemberView& view,
                         MonoTime now) {
  failure_.clear();
  const std::string dialled = probe.substr(1);
  if (dialled == options_.initial_master) topology_.SetInitialMasterAddress(view.address);
  if (dialled == options_.upstream) {
    upstream_ = topology_.IsOurs(view) ? view : replication::MemberView{};
    upstream_was_master_ |= upstream_.role == replication::Role::kMaster;
  }
  if (dialled != view.address) {
    found_.try_emplace(view.name, Found{dialled, view.address, topology_.newest_ping()});
  } else if (Instance* peer = topology_.Find(view.name); peer && peer->sdown) {
    peer->route.clear();
  }
  // If the node that answered has a stream from the master, ping it now instead of in its
  // round-robin turn. It may be the only node through which this node can replicate.
  if (Instance* const relay = topology_.Find(view.name);
      relay != nullptr && !topology_.Watches(*relay) && view.linked &&
      !(relay->reachable() && relay->view->linked))
    relay->ping.due = now;
  // Adopt the member list of a member that this node does not know. If this node was away for long,
  // all the members that it knew may have been replaced.
  const bool is_news = options_.members_move && !topology_.IsRecorded(view.id) &&
                       view.configuration.Find(view.id) != nullptr;
  if (KnowsNobody() || is_news) topology_.Adopt(view);
  Instance* const missing = FindMissing(view.name, view.id);
  if (missing == nullptr || missing->address == view.address) return;
  missing->address = view.address;
  missing->route.clear();
  missing->ping.due = now;
  outbox_.Announce(event_names::kAddressSwitch, topology_.Describe(*missing));
}

void Discovery::OnFailure(const AskFailed& failed) {
  failure_ = failed.why;
  if (!KnowsNobody()) return;
  const bool refuses = failed.failure == Failure::kRejected;
  const std::string text =
      refuses ? failed.why
              : failed.to.substr(1) + ", which this node was told to join, does not answer";
  if (std::exchange(refusals_[failed.to], text) != text)
    outbox_.Announce(refuses ? event_names::kPeerRefused : event_names::kUnreachable,
                     refuses ? text : absl::StrCat(text, ": ", failed.why));
}

}  // namespace vigil::sentinel
