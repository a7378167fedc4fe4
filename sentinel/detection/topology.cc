#include "sentinel/detection/topology.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace vigil::sentinel {

using replication::Configuration;
using replication::Member;
using replication::MemberView;
using replication::Mode;
using replication::Role;

namespace {

// Turns "host:port" into "host port", as in Redis' events.
std::string SplitAddress(const std::string& address) {
  const size_t colon = address.rfind(':');
  if (address.starts_with("unix:") || colon == std::string::npos)
    return absl::StrCat(address, " 0");
  return absl::StrCat(address.substr(0, colon), " ", address.substr(colon + 1));
}

}  // namespace

bool IsMember(const Configuration& configuration, std::string_view name, NodeId id) {
  const auto is = [&](const Member& member) {
    return (!member.id || member.id == id) && member.name == name;
  };
  return std::ranges::any_of(configuration.members, is) ||
         std::ranges::any_of(configuration.before, is);
}

bool Expels(const Configuration& configuration, const MemberView& view) {
  // A forced recovery makes the survivors the only members, and `recovery` is its epoch. Two kinds
  // of node are not expelled by it. One is a node whose log already has that recovery. The other is
  // a node that its own configuration does not name: such a node is joining, and is replaying
  // configurations from before it joined.
  if (view.configuration.recovery >= configuration.recovery || !view.configuration.Names(view.id)) {
    return false;
  }
  return !configuration.Names(view.id) || view.position.epoch > configuration.recovery;
}

Topology::Topology(const Options& options, MonoTime now) : options_(options) {
  instances_.push_back(MakeInstance({options.name, options.address, {}}, now));
  ChooseConfiguration();
  FollowConfiguration(now);
}

void Topology::SetOptions(const Options& options, MonoTime now) {
  options_ = options;
  for (Instance& instance : instances_) instance.detector.SetDownAfter(options.down_after, now);
  PingNow(now);
}

Instance Topology::MakeInstance(const Member& member, MonoTime now) const {
  return {.name = member.name,
          .address = member.address,
          .own = member.name == options_.name,
          .view = {},
          .opinion = {},
          .opinion_at = now,
          .heard_at = now,
          .detector = FailureDetector(options_.down_after, options_.fast_fail, now),
          .ping = {.due = now}};
}

// Returns the nodes to ping:
//   - The nodes in this node's configuration.
//   - The nodes in the configuration of any reachable node. After a crash, a removed member may be
//     the only node whose log has its removal. If it were no longer pinged, this node would fall
//     back to the older configuration, which needs that member's vote.
//   - The nodes that have reported the chosen configuration, until this node's log has it too. That
//     configuration may not name them. If they were dropped, this node would fall back to the older
//     configuration, ping them again, and repeat that for each answer.
//   - If the group has split into two sides with a master each, the other side's master. After a
//     change of address, nobody else may know where that master is.
std::vector<Member> Topology::ToMonitor() const {
  std::vector<Member> all = configuration_.everybody();
  const auto add = [&](const Member& member) {
    if (std::ranges::count(all, member.name, &Member::name) == 0) all.push_back(member);
  };
  const bool lacks_configuration = own().view && own().view->configuration != configuration_;
  for (const Instance& instance : instances_) {
    if (!instance.reachable()) continue;
    const MemberView& view = *instance.view;
    const bool is_source = lacks_configuration && view.configuration == configuration_;
    if (is_source || IsOtherSide(view)) add({instance.name, instance.address, view.id});
    // Skip a peer that is pinged only rarely, unless its log is ahead of this node's. Its view may
    // be old, and name nodes that were removed long ago.
    if (!Watches(instance) && !IsAhead(view, *own().view)) continue;
    if (view.configuration.version == 0 || !IsOurs(view) || view.configuration == configuration_)
      continue;
    std::ranges::for_each(view.configuration.everybody(), add);
  }
  if (HasNewerTakeover(rival_)) add({rival_.name, rival_.address, rival_.id});
  // Drop entries without an address. They come from a log that began on a standalone node.
  std::erase_if(all, [](const Member& m) { return m.address.empty(); });
  return all;
}

bool Topology::allows_takeovers() const {
  const auto& mine = own().view;
  if (mine && mine->configuration.policy && mine->configuration.Find(mine->id))
    return !mine->configuration.Is(Mode::kStrict);
  // This node is not a voter, or its log has no policy yet. Its log may end before the group last
  // changed its failover mode, so use the options and the newest known configuration instead.
  return options_.asks_for_takeovers() ||
         (configuration_.policy && !configuration_.Is(Mode::kStrict));
}

absl::Duration Topology::unclean_election_after() const {
  // A voter of a group in the strict mode ignores takeover_after. Check the newest known
  // configuration, because a founding member may be a voter before its own log has any record.
  const bool is_bound =
      configuration_.Is(Mode::kStrict) && configuration_.Find(options_.id) != nullptr;
  return allows_takeovers() && !is_bound
             ? std::min(options_.unclean_election_after, options_.takeover_after)
             : options_.unclean_election_after;
}

bool Topology::HasNewerTakeover(const MemberView& view) const {
  return IsOtherSide(view) && view.configuration.recovery > own().view->configuration.recovery;
}

bool Topology::IsOtherSide(const MemberView& view) const {
  return allows_takeovers() && view.role == Role::kMaster && own().view &&
         view.lineage == own().view->lineage &&
         view.configuration.recovery != own().view->configuration.recovery;
}

void Topology::FollowConfiguration(MonoTime now) {
  if (now >= joiners_promise_until_) joiners_promise_ = {};
  std::vector<Member> to_monitor = ToMonitor();
  if (monitored_ == to_monitor) return;
  monitored_ = std::move(to_monitor);
  std::vector<Instance> instances;
  for (const Member& member : monitored_) {
    // During a replacement two members may have one name: monitor the new one.
    if (std::ranges::count(instances, member.name, &Instance::name) > 0) continue;
    const auto old = std::ranges::find(instances_, member.name, &Instance::name);
    // Keep the address at which a member answers, even if the configuration has another. The member
    // may have moved since the configuration was recorded.
    const auto is_found = [&] {
      return options_.members_move && old->reachable() && old->view->id == member.id;
    };
    if (old != instances_.end() && (old->own || old->address == member.address || is_found())) {
      instances.push_back(std::move(*old));
      instances_.erase(old);
    } else {
      instances.push_back(MakeInstance(member, now));
    }
  }
  for (Instance& left : instances_) {
    if (left.own) instances.push_back(std::move(left));
  }
  instances_ = std::move(instances);
  own_ = 0;
  while (!instances_[own_].own) ++own_;
  // On a node without a vote, leave the first ping to each read replica to the round-robin
  // schedule. Otherwise read replicas that start together would all dial each other at once.
  for (Instance& peer : instances_) {
    if (peer.ping.sent == 0 && IsReader(peer) && only_follows())
      peer.ping.due = MonoTime::InfiniteFuture();
  }
  if (instances_[own_].address.empty()) {
    const Member* self = configuration_.Find(options_.name);
    if (self != nullptr) instances_[own_].address = self->address;
  }
}

bool Topology::IsOurs(const MemberView& view) const {
  if (!own().view.has_value() || !own().view->lineage) return true;
  const MemberView& mine = *own().view;
  if (view.lineage != mine.lineage) return false;
  if (view.configuration.recovery < mine.configuration.recovery) return false;
  // Skip the comparison of members while this node's own configuration does not name it. It is then
  // catching up, and replays configurations from before it joined.
  if (!mine.configuration.Names(mine.id)) return true;
  // Also skip the comparison if `view` has a newer takeover, in which a node makes itself the only
  // member. Two nodes of one group that have each done so share no member.
  if (allows_takeovers() && view.configuration.recovery > mine.configuration.recovery) return true;
  const auto is_known = [&](const Member& member) { return mine.configuration.Names(member.id); };
  const Configuration& theirs = view.configuration;
  return std::ranges::any_of(theirs.members, is_known) ||
         std::ranges::any_of(theirs.before, is_known) ||
         std::ranges::any_of(theirs.readers, is_known);
}

bool Topology::IsRival(const Epoch& leap) const {
  if (!own().view.has_value()) return false;
  const MemberView& mine = *own().view;
  // `leap` is the epoch of an election without a regular quorum, and a rival is a node whose leap
  // this node rejects. Accept a leap that this node already has, took part in, or has yielded to.
  if (leap <= mine.leap || leap == mine.promise || leap == accepted_leap_) return false;
  // Options::initial_master lets one member promote itself at its start, perhaps with stale data.
  // So any node that has data rejects the leap, even without a quorum. Accepts() lists the cases in
  // which such a master is followed anyway.
  if (has_initial_master()) return keeps_quorum_ || mine.lineage;
  // Otherwise reject the leap if the members without it are still a quorum. A voter of a group in
  // the strict mode rejects it in any case, unless its options allow unclean elections.
  return keeps_quorum_ || (mine.configuration.Is(Mode::kStrict) &&
                           mine.configuration.Find(mine.id) && !prefers_availability());
}

bool Topology::IsRival(const MemberView& view) const {
  if (!own().view.has_value() || view.configuration.recovery <= own().view->configuration.recovery)
    return IsRival(view.leap) && !Accepts(view);
  if (!allows_takeovers()) {
    return view.configuration.taken_over && own().view->configuration.Find(options_.id) != nullptr;
  }
  // Yield to a newer takeover or forced recovery, even if this side has a quorum, unless it leaves
  // out the master to which the witnesses send clients.
  return witnessed_master_ && view.configuration.Find(witnessed_master_) == nullptr;
}

// Returns true if this node follows the master in `view`, although that master was promoted without
// a regular quorum and without this node.
bool Topology::Accepts(const MemberView& view) const {
  if (!has_initial_master() || view.role != Role::kMaster) return false;
  return (view.commit > 0 && !keeps_quorum_) ||
         (view.address == initial_master_address_ && !has_seen_master_);
}

bool Topology::IsAhead(const MemberView& a, const MemberView& b) const {
  if (allows_takeovers() && a.configuration.recovery != b.configuration.recovery)
    return a.configuration.recovery > b.configuration.recovery;
  return a.position > b.position;
}

void Topology::FindRivals(MonoTime now) {
  if (!own().view.has_value()) return;
  const MemberView& mine = *own().view;
  // A member that is down still counts towards this side's quorum for this long. Otherwise a brief
  // outage would make the group yield to a rival.
  const absl::Duration grace = prefers_availability()
                                   ? std::max(options_.down_after, unclean_election_after())
                                   : options_.down_after;
  const auto remains = [&](const Member& member) {
    const Instance* const instance = Find(member.name);
    if (instance == nullptr) return false;
    // Count a member that has not answered yet. After a restart, a rival may be the first to
    // answer.
    if (!instance->view.has_value()) return !instance->sdown;
    const MemberView& view = *instance->view;
    return view.id == member.id && view.formed && view.healthy && !view.old_copy &&
           view.leap <= mine.leap && (!instance->sdown || now - instance->heard_at <= grace);
  };
  keeps_quorum_ = mine.configuration.Names(mine.id) && mine.configuration.IsCommitQuorum(remains);
  for (Instance& instance : instances_) {
    if (!instance.view.has_value()) continue;
    const MemberView& view = *instance.view;
    if (!instance.sdown && Accepts(view)) accepted_leap_ = std::max(accepted_leap_, view.leap);
    instance.rival = IsRival(view);
    has_seen_master_ |= !instance.rival && view.role == Role::kMaster && IsOurs(view);
  }
}

void Topology::Adopt(const MemberView& view) {
  if (view.configuration.version == 0 || !IsOurs(view)) return;
  if (IsRival(view)) {
    // Remember a rival only if it is a master, so that ToMonitor() can include it. The answers of
    // its replicas must not overwrite that view.
    if (view.role == Role::kMaster) rival_ = view;
    return;
  }
  if (view.lineage == adopted_.lineage && IsAhead(adopted_, view)) return;
  adopted_ = view;
  ChooseConfiguration();
}

std::optional<MemberView> Topology::IntroductionFor(const Instance& peer, bool recovers) const {
  const Member* const recorded = configuration_.Find(options_.name);
  if (!peer.view.has_value() || recorded == nullptr) return std::nullopt;
  const Configuration& theirs = peer.view->configuration;
  const Member* const known = theirs.Find(options_.name);
  if (theirs.version > 0)
    return known != nullptr && *known == *recorded ? std::nullopt : own().view;
  // An empty peer that lists only itself is about to found a second group, so any voter claims it.
  if (theirs.size() == 1 && !peer.view->lineage) return own().view;
  // The peer has no recorded configuration. If its options do not list this node, introduce this
  // node only if it is master with a majority, or runs a forced recovery, which must fence the
  // peer. Otherwise leave the peer alone, because it may be meant to form a new group.
  const bool asks = known != nullptr && known->address == recorded->address;
  return !asks && (recovers || LeadsAMajority()) ? own().view : std::nullopt;
}

std::optional<MemberView> Topology::IntroductionForProbes() const {
  const std::optional<MemberView>& mine = own().view;
  return allows_takeovers() && mine && mine->role == Role::kMaster && mine->configuration.recovery
             ? mine
             : std::nullopt;
}

bool Topology::LeadsAMajority() const {
  const auto is_up = [&](const Member& member) {
    const Instance* const instance = Find(member.name);
    return instance != nullptr && instance->reachable() && Counts(*instance);
  };
  return own().view->role == Role::kMaster && configuration_.IsCommitQuorum(is_up);
}

bool Topology::IsMeantBy(const MemberView& introduction) const {
  const Configuration& configuration = introduction.configuration;
  if (configuration.Names(options_.id) || IsOtherSide(introduction)) return true;
  const auto is_here = [&](const Member& member) {
    return member.name == options_.name && member.address == options_.address;
  };
  const bool is_free =
      AwaitsClaim() || (!own().view->lineage && (introduction.role == Role::kMaster || seeking()));
  return is_free && std::ranges::any_of(configuration.everybody(), is_here);
}

bool Topology::AwaitsClaim() const {
  return options_.awaits_claim && !options_.restored && own().view &&
         !own().view->configuration.Names(options_.id);
}

bool Topology::WasClaimed() const {
  const Epoch& promise = own().view->promise;
  return promise && promise.leader != options_.id;
}

std::vector<Member> Topology::founders() const {
  if (!options_.restored || configuration_.version > 0) return {};
  return options_.members;
}

void Topology::AdoptFounders(const std::vector<Member>& founders) {
  const auto is_here = [&](const Member& member) {
    return member.name == options_.name && member.address == options_.address;
  };
  if (configuration_.version > 0 || std::ranges::none_of(founders, is_here) || own().view->lineage)
    return;
  founders_ = founders;
  ChooseConfiguration();
}

bool Topology::joins() const {
  if (configuration_.version == 0) return seeking();
  return configuration_.Find(options_.name) == nullptr;
}

Epoch Topology::AwaitedEpoch() const {
  // A node that was fenced for an epoch (its `promise`) cannot follow a master of a lower epoch, so
  // it needs a new election. If the node is a regular member, the other nodes see its promise and
  // start that election by themselves. They ignore the promise of a node that is joining or has
  // lost its identity, so such a node has to report the epoch explicitly.
  const bool counts = !joins() && IsMember(configuration_, options_.name, options_.id);
  const Instance* const master = counts ? nullptr : StandingMaster();
  const bool waits = master != nullptr && master->view->epoch < own().view->promise &&
                     ExpellingMaster() == nullptr;
  return waits ? own().view->promise : Epoch{};
}

void Topology::RecordJoinerPromise(const Epoch& epoch, MonoTime now) {
  joiners_promise_ = std::max(joiners_promise_, epoch);
  joiners_promise_until_ = now + options_.opinion_validity();
}

int Topology::quorum() const {
  const int size = configuration_.size();
  return options_.quorum == 0 ? size / 2 + 1 : std::min(options_.quorum, size);
}

Topology::News Topology::Learn(Instance& instance, const MemberView& view, MonoTime now) {
  News news;
  if (instance.view.has_value()) {
    news.rebooted = instance.view->nonce != view.nonce;
    news.role_changed = instance.view->role != view.role;
  }
  instance.view = view;
  instance.heard_at = now;
  FindRivals(now);
  ChooseConfiguration();
  if (instance.rival) return news;
  if (!Counts(instance)) {
    // Do not report a lost identity for a node that is simply not a member.
    if (!IsNamed(instance) && !view.old_copy) return news;
    news.identity_lost = !instance.identity_lost;
    instance.identity_lost = true;
    return news;
  }
  instance.identity_lost = false;
  Advance(view.history_epoch, "");
  Advance(view.epoch, view.master);
  if (view.role == Role::kMaster) Advance(view.epoch, instance.name);
  return news;
}

void Topology::Learn(const Opinion& opinion) { Advance(opinion.epoch, opinion.master); }

void Topology::Advance(const Epoch& epoch, const std::string& master) {
  if (epoch < newest_epoch_) return;
  if (epoch > newest_epoch_ && !newest_master_.empty()) {
    previous_master_ = std::exchange(newest_master_, "");
  }
  newest_epoch_ = epoch;
  if (!master.empty()) newest_master_ = master;
}

Instance* Topology::Find(std::string_view name) {
  for (Instance& instance : instances_) {
    if (instance.name == name) return &instance;
  }
  return nullptr;
}

const Instance* Topology::Find(std::string_view name) const {
  return const_cast<Topology*>(this)->Find(name);
}

void Topology::ChooseConfiguration() {
  const MemberView* best = nullptr;
  const auto consider = [&](const MemberView& view) {
    if (view.configuration.version == 0 || !IsOurs(view)) return;
    if (best == nullptr || IsAhead(view, *best)) best = &view;
  };
  for (const Instance& instance : instances_) {
    // Skip nodes that are down, have a failed disk, or are read replicas. A configuration that only
    // such nodes have was never committed, and must not block elections.
    if (!instance.reachable()) continue;
    const MemberView& view = *instance.view;
    if (view.old_copy && !instance.own) continue;
    if (instance.own || (view.healthy && !view.configuration.IsReader(view.id))) consider(view);
  }
  if (!allows_takeovers() || !IsRival(adopted_)) consider(adopted_);
  // If no suitable node has a recorded configuration, take one from any node. That is still better
  // than the member list in the options.
  if (best == nullptr) {
    for (const Instance& instance : instances_) {
      if (instance.view.has_value()) consider(*instance.view);
    }
  }
  if (best != nullptr) {
    configuration_ = best->configuration;
    return;
  }
  configuration_ = {.version = 0,
                    .members = options_.members.empty() ? founders_ : options_.members};
  for (Member& member : configuration_.members) member.id = NodeId{};
}

bool Topology::Counts(const Instance& instance) const {
  return instance.view.has_value() && !instance.view->old_copy && !instance.rival &&
         !Expels(configuration_, *instance.view) &&
         IsMember(configuration_, instance.name, instance.view->id);
}

bool Topology::IsRecorded(NodeId id) const {
  return std::ranges::count(monitored_, id, &Member::id) > 0;
}

std::vector<MemberView> Topology::ReachableViews() const {
  std::vector<MemberView> views;
  for (const Instance& instance : instances_) {
    if (instance.reachable() && (instance.own || !IsReader(instance)))
      views.push_back(*instance.view);
  }
  return views;
}

std::vector<NodeId> Topology::LivingPeers() const {
  std::vector<NodeId> living;
  for (const Instance& peer : instances_) {
    if (!peer.own && peer.reachable()) living.push_back(peer.view->id);
  }
  return living;
}

bool Topology::KnowsAllVoters() const {
  // A joining node does not know the voters yet.
  return !configuration_.members.empty() &&
         std::ranges::all_of(instances_,
                             [this](const Instance& node) { return !IsNamed(node) || node.view; });
}

bool Topology::AVoterLacksDisk() const {
  return std::ranges::any_of(instances_, [this](const Instance& node) {
    return IsNamed(node) && node.view && node.view->memory_only;
  });
}

bool Topology::AVoterHasDisk() const {
  return std::ranges::any_of(instances_, [this](const Instance& node) {
    return IsNamed(node) && node.view && !node.view->memory_only;
  });
}

bool Topology::IsReader(const Instance& instance) const {
  const auto& view = instance.view;
  return !IsNamed(instance) && !(view && view->configuration.Find(view->id) != nullptr) &&
         std::ranges::find(configuration_.readers, instance.name, &Member::name) !=
             configuration_.readers.end();
}

bool Topology::only_follows() const {
  const auto& mine = own().view;
  return configuration_.version > 0 && !IsNamed(own()) && mine &&
         mine->configuration.Find(mine->id) == nullptr;
}

void Topology::PingNow(MonoTime now) {
  for (Instance& instance : instances_) {
    if (!IsReader(instance)) instance.ping.due = std::min(instance.ping.due, now);
  }
}

Epoch Topology::HighestPromise() const {
  Epoch highest = joiners_promise_;
  for (const Instance& instance : instances_) {
    if (!instance.reachable()) continue;
    const Epoch promised = std::max(instance.view->promise, instance.view->epoch);
    if (promised > highest && Counts(instance)) highest = promised;
  }
  return highest;
}

bool Topology::PromiseIsUnused() const { return HighestPromise() > newest_epoch_; }

const Instance* Topology::StandingMaster() const {
  const Epoch highest = HighestPromise();
  for (const Instance& instance : instances_) {
    if (!instance.reachable()) continue;
    const MemberView& view = *instance.view;
    if (view.role == Role::kMaster && view.healthy && view.epoch >= highest && Counts(instance)) {
      return &instance;
    }
  }
  return nullptr;
}

const Instance* Topology::ExpellingMaster() const {
  // A group that allows takeovers expels nobody: a node that was left out rejoins.
  if (allows_takeovers()) return nullptr;
  for (const Instance& instance : instances_) {
    if (instance.reachable() && instance.view->role == Role::kMaster &&
        Expels(instance.view->configuration, *own().view) && IsOurs(*instance.view)) {
      return &instance;
    }
  }
  return nullptr;
}

std::string Topology::Describe(const Instance& instance) const {
  const std::string self = absl::StrCat(instance.name, " ", SplitAddress(instance.address));
  if (instance.name == newest_master_) return absl::StrCat("master ", self);
  if (newest_master_.empty()) return absl::StrCat("replica ", self);
  return absl::StrCat("replica ", self, " @ ", newest_master_, " ", HostAndPort(newest_master_));
}

std::string Topology::DescribeMaster() const {
  return absl::StrCat("master ", newest_master_.empty() ? "-" : newest_master_, " ",
                      HostAndPort(newest_master_));
}

std::string Topology::HostAndPort(std::string_view name) const {
  const Instance* instance = Find(name);
  return instance == nullptr ? "- 0" : SplitAddress(instance->address);
}

}  // namespace vigil::sentinel
