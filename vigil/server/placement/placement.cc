#include "vigil/server/placement/placement.h"

#include <algorithm>
#include <utility>

#include "vigil/redis/config/deployment.h"

namespace vigil::redis {
namespace {

using Company = PlacementState::Company;
using Intent = PlacementState::Intent;
using Step = Placement::Step;

// A group has seven voters at most. Former ones are forgotten in the end.
constexpr size_t kPeersMax = 16;

bool FollowsRedis(const ServerFacts& own) {
  return own.is_master() && !own.source.empty();
}

// Nothing, not even a place in a group.
bool IsNew(const ServerFacts& own) {
  return own.lineage.empty() && !own.has_master() && !own.SharesVotes();
}

// Who speaks for the group of `server`: its master, or itself if it has none.
std::optional<ServerFacts> LeaderOf(const std::optional<ServerFacts>& server,
                                    Look look) {
  if (!server || !server->has_master() || server->is_master()) return server;
  return MasterBehind(server, look);
}

// `server`; or, if that is empty, the one that it is to follow. An empty server
// cannot tell a node who the members are.
std::optional<ServerFacts> SourceOf(const std::optional<ServerFacts>& server,
                                    Look look) {
  if (!server || !server->lineage.empty() || server->is_redis) return server;
  const auto next = look(server->master_address);
  return next && !next->lineage.empty() ? next : server;
}

// The servers that a master knows, and that do not follow it.
std::vector<std::string> MissingServers(const ServerFacts& own,
                                        std::vector<std::string> known) {
  for (const MemberStatus& member : own.members) {
    if (std::ranges::count(known, member.address) == 0)
      known.push_back(member.address);
  }
  std::erase_if(known, [&](const std::string& address) {
    return address == own.address ||
           std::ranges::count(own.replicas, address) > 0;
  });
  return known;
}

// Whether it is time to look at a server again. Not often, because a dead host takes a while.
bool IsDue(MonoTime& next_look, MonoTime now) {
  if (now < next_look) return false;
  next_look = now + kGracePeriod;
  return true;
}

}  // namespace

// --- Inputs and outputs

Placement::Placement(PlacementState state, Settings settings)
    : state_(std::move(state)), settings_(std::move(settings)) {
  const bool edited = std::exchange(state_.file_master, settings_.replicaof) !=
                      settings_.replicaof;
  // Voters elect their master. If they cannot, the files say who it is, as in Redis.
  if (edited || (state_.voted() && state_.intent != Intent::kOrdered))
    state_.master = settings_.replicaof;
  if (edited) state_.intent = Intent::kOrdered;
}

void Placement::Begin(Look look) {
  // A first file is no edit. And a backup must not be replaced by the data of an empty master.
  const bool waits =
      state_.master.empty() || settings_.files == History::kRestored;
  state_.intent = waits ? Intent::kUndecided : Intent::kNone;
  // Somebody may have emptied only its node's directory.
  state_.company = Company::kAlone;
  state_.history = History::kEmpty;
  state_.superseded_by.clear();
  if (waits)
    FoundOrJoin(Describe({state_.name, state_.address}), look,
                absl::ZeroDuration());
}

bool Placement::FindMaster(Look look) {
  if (!state_.founds()) return false;
  return std::ranges::any_of(settings_.hints, [&](const std::string& hint) {
    const auto master = MasterBehind(look(hint), look);
    if (master && master->Lists(state_.name)) state_.master = master->address;
    return !state_.master.empty();
  });
}

void Placement::OnOpened(bool has_writes, MonoTime now) {
  seed_ = state_.seed();
  if (has_writes && state_.history == History::kEmpty && state_.founds())
    state_.history = std::max(settings_.files, History::kYoung);
  if (auto* const obeying = std::get_if<Obeying>(&phase_)) {
    obeying->order = Order(now);
  } else {
    phase_ = Starting{};
  }
}

void Placement::OnOrder(const std::string& master, MonoTime now, bool watched) {
  const auto* const before = std::get_if<Obeying>(&phase_);
  if (master.empty()) {
    state_.superseded_by.clear();
    phase_ = Promoting{watched};
  } else if (before == nullptr || !pending()) {
    phase_ = Obeying{Order(now), /*from_file=*/false};
  } else if (master !=
             state_.master) {  // operators repeat an order until it is obeyed
    phase_ = Obeying{Order(now), before->from_file};
  }
  state_.master = master;
  state_.intent = Intent::kOrdered;
}

ServerFacts Placement::Describe(ServerFacts node) const {
  node.strict |= settings_.strict;
  node.pending = pending();
  node.stores = settings_.stores;
  Standing& standing = node.standing;
  standing.history = std::max(standing.history, state_.history);
  standing.promised = node.strict && state_.voted() && node.has_history();
  standing.detached = state_.company == Company::kDetached;
  standing.peers = state_.peers;
  standing.hints = settings_.hints;
  standing.superseded_by = state_.superseded_by;
  return node;
}

bool Placement::pending() const {
  if (!state_.superseded_by.empty()) return true;
  if (const auto* const obeying = std::get_if<Obeying>(&phase_))
    return obeying->order.pending();
  return state_.intent == Intent::kFoundForRedis ||
         (state_.intent == Intent::kOrdered && !state_.master.empty());
}

std::string Placement::Refusal() const {
  if (const std::string& rival = state_.superseded_by; !rival.empty()) {
    return "this server's group and that of " + rival +
           " both have a master, and the other one goes on. To follow it could "
           "lose a quorum's writes or a backup. Copy the keys that you need, "
           "and send each server of this group REPLICAOF with that address. Or "
           "stop the other group, and send these servers REPLICAOF NO ONE and "
           "all sentinels SENTINEL REMOVE and MONITOR";
  }
  if (pending()) {
    return "this server is about to follow " + state_.master +
           ". If this lasts, send it REPLICAOF with another address, or "
           "REPLICAOF NO ONE";
  }
  if (std::holds_alternative<Suspecting>(phase_)) {
    return "a sentinel knows an older group that has a server of this name, "
           "and that is out of reach. If it is gone for good, send all "
           "sentinels SENTINEL REMOVE and MONITOR";
  }
  if (state_.intent == Intent::kUndecided && !state_.master.empty()) {
    return "this server has a backup in its dir, and follows " + state_.master +
           " only when that has had a write. To restore the backup, send this "
           "server "
           "REPLICAOF NO ONE, and the others REPLICAOF with its address. To "
           "pass the backup over, send "
           "it REPLICAOF with its master's address";
  }
  if (settings_.strict && state_.intent == Intent::kUndecided) {
    return "this server has no data, and waits for the servers that its files "
           "name. If they are gone for good, send it REPLICAOF NO ONE";
  }
  // A founder beside which nobody has voted yet may be a member without its disk.
  if (settings_.strict && state_.master.empty() && !state_.voted()) {
    return "this server waits for a replica, because it has write-ack quorum. "
           "Start another server with replicaof and this server's address";
  }
  return {};
}

std::string Placement::Alarm(const ServerFacts& node) const {
  const auto* const member = std::get_if<Member>(&phase_);
  if (member == nullptr || !node.is_master()) return {};
  if (!member->older_data_at.empty()) {
    return "its replica " + member->older_data_at +
           " has older data that this master lacks, and does not follow it. "
           "To keep the older data, send that replica `REPLICAOF NO ONE`, and "
           "the other servers `REPLICAOF` with its address. To give them up, "
           "send each replica `REPLICAOF` with this master's address.";
  }
  // After a takeover, the servers that return get their votes back on the sentinels' word.
  const auto has_lost_vote = [&](const MemberStatus& each) {
    return !Votes(each.kind) && std::ranges::count(state_.peers, each.name) > 0;
  };
  if (node.standing.named || node.SharesVotes() ||
      std::ranges::none_of(node.members, has_lost_vote))
    return {};
  return "its replicas have lost their votes and no sentinel watches it, so "
         "it would not be replaced if it failed. Start the sentinels. If the "
         "servers have new addresses, send each sentinel `SENTINEL REMOVE`, "
         "and `SENTINEL MONITOR` with this master's address. Without "
         "sentinels, run `vigil-cli member add NAME` for each replica.";
}

Step Placement::Decide(const ServerFacts& node, const std::optional<Lead>& lead,
                       Look look, MonoTime now) {
  Remember(node);
  const ServerFacts own = Describe(node);
  const Turn turn{own, lead, look, now};
  Next step;
  while (!step)
    step = std::visit([&](auto& phase) { return In(phase, turn); }, phase_);
  return *step;
}

void Placement::Remember(const ServerFacts& node) {
  if (node.lineage.empty()) return;
  state_.history = std::max(state_.history, node.standing.history);
  if (node.SharesVotes()) {
    state_.company = Company::kVoted;
  } else if (state_.company == Company::kDetached ? node.standing.named
                                                  : !state_.voted()) {
    state_.company =
        node.members.size() > 1 ? Company::kReplicated : Company::kAlone;
  }
  std::vector<std::string>& peers = state_.peers;
  for (const MemberStatus& member : node.members) {
    if (Votes(member.kind) && member.name != node.name &&
        std::ranges::count(peers, member.name) == 0)
      peers.push_back(member.name);
  }
  if (peers.size() > kPeersMax) peers.erase(peers.begin());
}

// A server that its group has removed is free to serve others. A takeover removes nobody on purpose.
void Placement::ForgetRemoved(const std::vector<MemberStatus>& before,
                              const ServerFacts& own) {
  for (const MemberStatus& member : before) {
    if (own.Lists(member.name) || !own.SharesVotes()) continue;
    std::erase(state_.peers, member.name);
    std::erase(settings_.hints, member.address);
  }
}

// --- Changes of the phase

// Goes to the phase that the data call for. `master`: as for Member.
Placement::Next Placement::Settle(const Turn& turn, std::string master) {
  const MonoTime now = turn.now;
  state_.intent = Intent::kNone;
  if (FollowsRedis(turn.own)) {
    state_.intent = Intent::kFollowRedis;
    phase_ = FollowingRedis{now};
  } else if (turn.own.lineage.empty()) {
    phase_ = Joining{};
  } else if (!state_.superseded_by.empty()) {
    phase_ = Superseded{/*claimed=*/true, now};
  } else if (turn.own.has_master()) {
    // Its replicas get a moment to connect.
    phase_ = Member{std::move(master), now, now + absl::Seconds(1)};
  } else {
    phase_ = Orphaned{std::move(master), now, now, now + kGracePeriod};
  }
  return std::nullopt;
}

// Empty `master`: it founds a group. An order stays in force until the new node has fulfilled it.
Step Placement::Join(const std::string& master) {
  if (state_.intent != Intent::kOrdered) state_.intent = Intent::kNone;
  // Otherwise they are still the servers of this deployment.
  if (state_.intent == Intent::kOrdered) state_.peers.clear();
  state_.master = master;
  state_.company = Company::kAlone;
  state_.history = History::kEmpty;
  state_.superseded_by.clear();
  return {Step::kReplace};
}

Step Placement::Fork() {
  const History history = std::min(state_.history, History::kYoung);
  Join("");
  state_.intent = Intent::kNone;
  state_.company = Company::kDetached;
  state_.history = history;
  state_.peers.clear();
  return {Step::kFork};
}

Step Placement::Refuse(const Turn& turn, std::string why) {
  state_.master = seed_;
  Settle(turn);
  return {Step::kRefuse, std::move(why)};
}

// --- A start

Placement::Next Placement::In(Starting, const Turn& turn) {
  if (const Next step = LeaveIfCopy(turn)) return step;
  switch (state_.intent) {
    case Intent::kNone:
    case Intent::kFollowRedis:  // the data say so, or a promotion has ended it
      return Settle(turn);
    case Intent::kUndecided:
      phase_ = Undecided{turn.now};
      break;
    case Intent::kOrdered:
      // Charts write a new file for each start. To a voter it names only a seed.
      if (turn.own.SharesVotes()) return Settle(turn);
      phase_ = state_.master.empty()
                   ? Phase(Promoting{/*watched=*/true})
                   : Obeying{Order(turn.now), /*from_file=*/true};
      break;
    case Intent::kFoundForRedis:
      phase_ = FoundingForRedis{};
      break;
  }
  return std::nullopt;
}

// Until the group has recorded its new address, the original may answer at the old one.
Placement::Next Placement::LeaveIfCopy(const Turn& turn) {
  const ServerFacts& own = turn.own;
  const auto self =
      std::ranges::find(own.members, own.name, &MemberStatus::name);
  if (self == own.members.end() || self->address == own.address)
    return std::nullopt;
  const auto original = turn.look(self->address);
  // The former address may still lead here.
  if (!original || original->name != own.name ||
      original->address == own.address || original->lineage != own.lineage)
    return std::nullopt;
  // The directory never overrules the file.
  state_.name = settings_.new_name;
  state_.intent = Intent::kNone;
  state_.peers.clear();
  return settings_.replicaof.empty() ? Fork() : Join(settings_.replicaof);
}

// --- Without data

Placement::Next Placement::In(Undecided phase, const Turn& turn) {
  if (!turn.own.lineage.empty()) return Settle(turn);
  // Its former group may have found its node.
  if (!turn.own.members.empty()) return Step{};
  return FoundOrJoin(turn.own, turn.look, turn.now - phase.since);
}

Step Placement::FoundOrJoin(const ServerFacts& own, Look look,
                            absl::Duration waited) {
  if (const auto hint = HintedGroup(own, look)) return Join(*hint);
  if (!state_.master.empty()) {
    const auto source = SourceOf(look(state_.master), look);
    const bool is_safe = source && (source->has_history() || source->is_redis);
    return is_safe ? Join(state_.master) : Step{};
  }
  const std::vector<std::string>& hints = settings_.hints;
  // A server that does not answer may have the group's data.
  const auto all_answer = [&] {
    return std::ranges::all_of(hints, [&](const std::string& hint) {
      return hint == state_.address || look(hint);
    });
  };
  const bool is_first = hints.empty() || hints.front() == state_.address;
  const bool founds = waited >= kGracePeriod ? !settings_.strict || all_answer()
                                             : is_first && all_answer();
  return founds ? Join("") : Step{};
}

// A hint that leads to its group. One stale address may be a stranger's by now.
std::optional<std::string> Placement::HintedGroup(const ServerFacts& own,
                                                  Look look) const {
  const std::vector<std::string>& hints = settings_.hints;
  const auto is_hinted = [&](const MemberStatus& each) {
    return std::ranges::count(hints, each.address) > 0;
  };
  const bool would_load =
      state_.intent == Intent::kUndecided && settings_.files != History::kEmpty;
  for (const std::string& hint : hints) {
    const auto other = hint == seed_ ? std::nullopt : look(hint);
    if (!other || other->lineage.empty() ||
        (would_load && other->standing.history == History::kEmpty))
      continue;
    // Each replica of a Redis follows it in a group of its own, so that Redis' Sentinels see it.
    if (!other->source.empty() && !state_.master.empty()) continue;
    if (hint == hints.front() || AreRelated(own, *other) ||
        std::ranges::count_if(other->members, is_hinted) > 1)
      return hint;
  }
  return std::nullopt;
}

Placement::Next Placement::In(Joining, const Turn& turn) {
  const ServerFacts& own = turn.own;
  if (!own.lineage.empty() || FollowsRedis(own)) return Settle(turn);
  if (state_.master != seed_) return Join(state_.master);
  if (seed_.empty() || own.has_master()) return Step{};
  const auto seed = turn.look(seed_);
  if (seed && seed->is_redis && IsNew(own)) return FoundForRedis();
  if (const auto source = SourceOf(seed, turn.look);
      source && !source->lineage.empty())
    return source->name == seed->name ? Step{} : Join(seed->master_address);
  const auto hint = HintedGroup(own, turn.look);
  return hint ? Join(*hint) : Step{};
}

// --- In a group

Placement::Next Placement::In(Member& phase, const Turn& turn) {
  const ServerFacts& own = turn.own;
  if (own.lineage.empty() || !own.has_master() || FollowsRedis(own))
    return Settle(turn, phase.master);
  ForgetRemoved(std::exchange(phase.members, own.members), own);
  if (!own.has_history()) phase.history_since = turn.now;
  if (turn.now - phase.history_since >= kEstablishedAfter)
    state_.history = History::kEstablished;
  // The operator's spelling stays until the master changes.
  const std::string former = std::exchange(phase.master, own.master);
  if ((!former.empty() && former != own.master) ||
      own.is_master() != state_.master.empty())
    state_.master = own.is_master() ? "" : own.master_address;

  NoteOlderData(phase, turn);
  if (turn.lead)
    return own.is_master() ? Meet(*turn.lead, turn)
                           : MeetAsReplica(*turn.lead, turn);
  if (!IsDue(phase.next_look, turn.now)) return Step{};
  if (const Next step = LeaveIfCopy(turn)) return step;
  const std::vector<std::string> missing = MissingServers(own, settings_.hints);
  if (!own.is_master() || missing.empty()) return Step{};
  return Meet({missing[phase.looks++ % missing.size()]}, turn);
}

void Placement::NoteOlderData(Member& phase, const Turn& turn) {
  if (turn.now >= phase.older_data_until) phase.older_data_at.clear();
  if (!turn.lead || turn.lead->claimed) return;
  const auto teller = turn.look(turn.lead->address);
  if (!teller || !AwaitsDecision(*teller, turn.own)) return;
  phase.older_data_at = teller->address;
  // The server tells its master once in each grace period, and one message may be lost.
  phase.older_data_until = turn.now + 2.5 * kGracePeriod;
}

Placement::Next Placement::In(Orphaned& phase, const Turn& turn) {
  const ServerFacts& own = turn.own;
  if (own.lineage.empty() || own.has_master())
    return Settle(turn, phase.master);
  if (own.retired) {
    for (const MemberStatus& member : own.members) {
      const auto master = MasterBehind(turn.look(member.address), turn.look);
      if (master && master->lineage == own.lineage)
        return Join(master->address);
    }
  }
  const bool is_due = IsDue(phase.next_look, turn.now);
  if (const Next step = is_due ? LeaveIfCopy(turn) : std::nullopt) return step;
  return turn.lead ? Meet(*turn.lead, turn) : FollowLine(phase, turn, is_due);
}

Step Placement::FollowLine(Orphaned& phase, const Turn& turn, bool may_tell) {
  const ServerFacts& own = turn.own;
  const bool votes = own.HasVoter(own.name);
  if (state_.master.empty() || (own.strict && votes && own.has_history()))
    return {};
  // Its own group comes first: sentinels need this long to promote a single survivor.
  const absl::Duration patience =
      votes ? state_.down_after + 2 * kGracePeriod : kGracePeriod;
  const auto server = turn.now - phase.since < patience
                          ? std::nullopt
                          : turn.look(state_.master);
  const auto master = MasterBehind(server, turn.look);
  const bool is_kin = master && master->lineage == own.lineage;
  if (!master || (is_kin && (master->Lists(own.name) || own.syncing))) {
    phase.apart_since = turn.now;
    return {};
  }
  // Its node may be about to find that master, which has only just appeared.
  if (is_kin && turn.now - phase.apart_since < kGracePeriod) return {};
  // An operator has sent its former master to another group. As in Redis, the replicas go along.
  const bool is_led_away = !server->is_master() && own.HasVoter(server->name) &&
                           !own.Lists(master->name);
  if (AwaitsDecision(own, *master) && !is_led_away)
    return may_tell ? Step{Step::kTell, master->address} : Step{};
  // Even sentinels do not give a master that has lost its data a replica that has more.
  const bool is_outranked = !is_kin && master->standing.named &&
                            own.Lists(master->name) && Outranks(own, *master);
  const bool has_more =
      own.has_history() && (!master->has_history() || is_outranked);
  return has_more ? Step{} : Join(state_.master);
}

// --- Rivals

// REQUIRES: it is master, or has none.
Step Placement::Meet(const Lead& lead, const Turn& turn) {
  const ServerFacts& own = turn.own;
  const auto server = turn.look(lead.address);
  if (!server && lead.claimed && own.strict && own.is_master() &&
      own.standing.history == History::kEmpty && !own.standing.named)
    phase_ = Suspecting{turn.now + 2 * kGracePeriod};
  const auto rival = LeaderOf(server, turn.look);
  if (!rival) return {};
  switch (Judge(own, *rival, lead.claimed)) {
    case Verdict::kNoRivals:
    case Verdict::kWaits:
      return {};
    case Verdict::kGoesOn:
      return {Step::kTell, rival->address};
    case Verdict::kFollows:
    case Verdict::kRefuses:
      break;
  }
  // Sentinels that have just started name nobody yet. Redis, too, waits for some seconds.
  const bool may_change = rival->lineage == own.lineage ||
                          own.standing.detached ||
                          own.standing.history == History::kEstablished;
  if (!may_change) return Yield({rival->address, lead.claimed}, turn.now);
  phase_ =
      Contesting{{rival->address, lead.claimed}, turn.now + 2 * kGracePeriod};
  return {};
}

// Its master decides for the group.
Step Placement::MeetAsReplica(const Lead& lead, const Turn& turn) {
  const ServerFacts& own = turn.own;
  const auto master = turn.look(own.master_address);
  if (!master) return {};
  // So that a failover does not end the refusal.
  if (const std::string& by = master->standing.superseded_by; !by.empty())
    return Yield({by, lead.claimed}, turn.now);
  // As Redis' sentinels correct a replica that follows a stranger.
  const auto claimer = MasterBehind(turn.look(lead.address), turn.look);
  const bool has_strayed = lead.claimed && claimer && claimer->standing.named &&
                           claimer->Lists(own.name) && !own.standing.promised &&
                           !AreRelated(*master, *claimer);
  return has_strayed ? Join(claimer->address) : Step{};
}

// It stops taking writes. The next turn may give up its data.
Step Placement::Yield(const Lead& rival, MonoTime now) {
  state_.superseded_by = rival.address;
  phase_ = Superseded{rival.claimed, now};
  return {};
}

Placement::Next Placement::In(Suspecting phase, const Turn& turn) {
  if (turn.now >= phase.until || turn.own.standing.named ||
      !turn.own.is_master())
    return Settle(turn);
  return turn.lead ? Meet(*turn.lead, turn) : Step{};
}

Placement::Next Placement::In(Contesting phase, const Turn& turn) {
  const ServerFacts& own = turn.own;
  if (own.has_master() && !own.is_master()) {
    state_.master = own.master_address;
    return Settle(turn);
  }
  if (turn.now < phase.until) return Step{};
  const auto rival = LeaderOf(turn.look(phase.rival.address), turn.look);
  if (rival && Judge(own, *rival, phase.rival.claimed) >= Verdict::kFollows)
    return Yield({rival->address, phase.rival.claimed}, turn.now);
  Settle(turn);
  return Step{};
}

Placement::Next Placement::In(Superseded& phase, const Turn& turn) {
  const ServerFacts& own = turn.own;
  const auto resume = [&] {
    state_.superseded_by.clear();
    Settle(turn);
    return Step{};
  };
  if (!IsDue(phase.next_look, turn.now) && !turn.lead) return Step{};
  if (own.has_master() && !own.is_master()) {
    const auto master = turn.look(own.master_address);
    return master && master->standing.superseded_by.empty() ? resume() : Step{};
  }
  const auto server = turn.look(state_.superseded_by);
  // Its own replica.
  if (server && server->master == own.name) return resume();
  const auto rival = LeaderOf(server, turn.look);
  switch (rival ? Judge(own, *rival, phase.claimed) : Verdict::kWaits) {
    case Verdict::kNoRivals:
    case Verdict::kGoesOn:
      return resume();
    case Verdict::kWaits:
      // A rival that is out of reach goes on, and only quorum writes promise more than Redis does.
      return own.standing.promised ? Step{} : resume();
    case Verdict::kRefuses:
      return Step{};
    case Verdict::kFollows:
      break;
  }
  Join(rival->address);
  return Step{own.has_history() ? Step::kReplace : Step::kReplaceIfEmpty};
}

// --- Orders

Placement::Next Placement::In(Obeying& phase, const Turn& turn) {
  const ServerFacts& own = turn.own;
  const auto target = turn.look(state_.master);
  if (target && target->is_redis) return ObeyRedis(turn, phase.from_file);
  // It has nothing to lose, and its node joins whatever group its seed has.
  if (own.lineage.empty())
    return state_.master != seed_ ? Join(state_.master) : Step{};
  const bool can_reseed = seed_ != state_.master && settings_.stores;
  switch (phase.order.Decide(own, target, can_reseed, turn.look, turn.now)) {
    case Order::Outcome::kWait:
      return Step{};
    case Order::Outcome::kFulfilled:
    case Order::Outcome::kOverruled:
      return Settle(turn);
    case Order::Outcome::kAbandoned:
      state_.master = own.is_master() ? "" : own.master_address;
      Settle(turn);
      return Step{
          Step::kRefuse,
          "that server has not become master, so this one stays in its group"};
    case Order::Outcome::kRefused:
      return Refuse(turn,
                    "this server votes in another group; remove it there "
                    "first, with vigil-cli member remove");
    case Order::Outcome::kHandOver:
      return Step{Step::kHandOver, target->name};
    case Order::Outcome::kReseed:
      return Step{Step::kReopen};
    case Order::Outcome::kJoin:
      break;
  }
  return Join(state_.master);
}

Placement::Next Placement::In(Promoting phase, const Turn& turn) {
  const ServerFacts& own = turn.own;
  Settle(turn);
  if (FollowsRedis(own)) return Step{Step::kLeaveRedis};
  if (own.is_master()) return Step{};
  // Once the sentinels are gone, this is how an operator gets a copy to play with.
  const bool detaches = !phase.watched && !own.strict && own.has_master();
  const bool stays = own.SharesVotes() && !detaches;
  if (stays && own.has_master()) return Step{Step::kHandOver, own.name};
  if (stays && own.strict) {
    return Refuse(
        turn,
        "this server does not reach its master. The others may only be cut off "
        "from it, and would lose their writes. If they are gone for good, run: "
        "vigil-cli --address " +
            own.address + " recover");
  }
  if (own.lineage.empty()) return seed_.empty() ? Step{} : Join("");
  if (stays) return Step{Step::kTakeOver};
  if (own.HasVoter(own.name) && !detaches) return Step{};  // it elects itself
  // A takeover spares a second copy in memory. But it would depose a master that lives,
  // which Redis leaves alone.
  if (!settings_.stores && !own.has_master() && !own.syncing && !own.strict)
    return Step{Step::kTakeOver};
  return Fork();
}

// --- A real Redis as master

Step Placement::ObeyRedis(const Turn& turn, bool from_file) {
  const ServerFacts& own = turn.own;
  if (IsNew(own)) return FoundForRedis();
  // After a migration, that Redis has old data, and its Sentinels may still give orders. An
  // operator who wants to follow it deletes the keys first.
  if (!own.is_master() || (own.has_keys && own.source.empty())) {
    const std::string why =
        "that is a Redis, which only a master without keys of its own can "
        "follow";
    if (!from_file) return Refuse(turn, why);
    // A file gets no error reply, so its author counts on a replica. The order stays pending.
    return {Step::kRefuse,
            why +
                ". This server takes no writes. Send it REPLICAOF NO ONE, or "
                "start it without its folder"};
  }
  return *In(FoundingForRedis{}, turn);
}

Step Placement::FoundForRedis() {
  const Step found = seed_.empty() ? Step{} : Join(state_.master);
  state_.intent = Intent::kFoundForRedis;
  phase_ = FoundingForRedis{};
  return found;
}

Placement::Next Placement::In(FoundingForRedis, const Turn& turn) {
  if (!turn.own.is_master()) return Step{};
  state_.intent = Intent::kFollowRedis;
  phase_ = FollowingRedis{turn.now};
  return Step{Step::kFollowRedis, state_.master};
}

Placement::Next Placement::In(FollowingRedis& phase, const Turn& turn) {
  const ServerFacts& own = turn.own;
  // The data say whom they follow, so that no stale file undoes a promotion.
  if (!FollowsRedis(own)) return Settle(turn);
  state_.master = own.source;
  if (!own.source_lost || !IsDue(phase.next_look, turn.now)) return Step{};
  // A vigil-server may have taken that Redis' place. If it is empty, this is the only copy.
  const auto master = MasterBehind(turn.look(own.source), turn.look);
  const bool joins = master && master->lineage != own.lineage &&
                     !master->lineage.empty() &&
                     (master->has_history() || !own.has_history());
  return joins ? Join(own.source) : Step{};
}

}  // namespace vigil::redis
