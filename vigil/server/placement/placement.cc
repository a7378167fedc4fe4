#include "vigil/server/placement/placement.h"

#include <algorithm>
#include <utility>

namespace vigil::redis {
namespace {

// The master that one gets by following `server`, in its own words.
std::optional<ServerFacts> MasterBehind(std::optional<ServerFacts> server,
                                        Placement::Look look) {
  if (server && !server->pending && server->has_master() &&
      !server->is_master())
    server = look(server->master_address);
  return server && server->is_master() && !server->pending ? server
                                                           : std::nullopt;
}

}  // namespace

Placement::Placement(PlacementState state, Settings settings)
    : state_(std::move(state)), settings_(std::move(settings)) {
  const bool edited = std::exchange(state_.file_master, settings_.replicaof) !=
                      settings_.replicaof;
  state_.ordered |= edited;
  // Voters elect their master. If they cannot, the files say who it is, as in Redis.
  if (edited || (state_.voted && !state_.ordered))
    state_.master = settings_.replicaof;
}

void Placement::Begin(Look look) {
  state_.ordered = false;  // a first file is no edit
  state_.undecided = state_.master.empty();
  if (state_.undecided) FoundOrJoin(look, absl::ZeroDuration());
}

Placement::Step Placement::FoundOrJoin(Look look, absl::Duration waited) {
  const bool is_first =
      settings_.hints.empty() || settings_.hints.front() == state_.address;
  bool all_answer = true;
  for (const std::string& hint : settings_.hints) {
    if (hint == state_.address) continue;
    const std::optional<ServerFacts> other = look(hint);
    all_answer &= other.has_value();
    if (other && IsHintedGroup(hint, *other)) return Join(hint);
  }
  // A server that does not answer may have the group's data.
  const bool founds = waited >= kGracePeriod ? all_answer || !settings_.strict
                                             : all_answer && is_first;
  return founds ? Join("") : Step{};
}

bool Placement::FindMaster(Look look) {
  if (!state_.founds()) return false;
  return std::ranges::any_of(settings_.hints, [&](const std::string& hint) {
    const auto master = MasterBehind(look(hint), look);
    if (master && master->Lists(state_.name)) state_.master = master->address;
    return !state_.master.empty();
  });
}

// One stale address may be a stranger's by now.
bool Placement::IsHintedGroup(const std::string& hint,
                              const ServerFacts& other) const {
  const auto is_hinted = [&](const MemberStatus& each) {
    return std::ranges::count(settings_.hints, each.address) > 0;
  };
  return !other.lineage.empty() &&
         (hint == settings_.hints.front() || other.Lists(state_.name) ||
          std::ranges::count_if(other.members, is_hinted) > 1);
}

void Placement::OnOpened(MonoTime now) {
  seed_ = state_.seed();
  opened_at_ = keys_since_ = ordered_at_ = apart_since_ = had_master_at_ = now;
}

void Placement::OnOrder(const std::string& master, MonoTime now, bool watched) {
  watched_ = watched;
  order_is_from_start_ &= pending();
  // Operators repeat an order until it is obeyed.
  if (!state_.ordered || state_.master != master)
    ordered_at_ = apart_since_ = now;
  state_.master = master;
  state_.ordered = true;
  if (master.empty()) state_.superseded_by.clear();
  starting_ = follows_target_ = lost_master_ = false;
  claimed_by_.clear();
}

void Placement::OnClaim(const std::string& by) {
  if (!state_.ordered) claimed_by_ = by;
}

bool Placement::pending() const {
  return (!claimed_by_.empty() && !keeps_keys_ && !state_.detached) ||
         !state_.superseded_by.empty() ||
         (state_.ordered && !state_.master.empty() && !follows_target_);
}

Placement::Step Placement::Decide(const ServerFacts& own, Look look,
                                  MonoTime now) {
  const std::string claimed_by = std::exchange(claimed_by_, "");
  // Charts write a new file for each start. To a voter it names only a seed.
  if (std::exchange(starting_, false) && own.SharesVotes())
    state_.ordered = false;
  if (own.has_master()) had_master_at_ = now;
  strict_ = settings_.strict || own.strict;
  if (!own.is_master() || !own.has_keys) keys_since_ = now;
  state_.established |= now - keys_since_ >= kEstablishedAfter;
  if (state_.ordered || !own.lineage.empty()) state_.undecided = false;
  if (const auto step = DecideAboutCopy(own, look, now)) return *step;
  if (const auto step = DecideAboutRedis(own, look, now)) return *step;
  if (state_.ordered && state_.master.empty()) return Promote(own);
  if (own.lineage.empty()) return Seek(own, look, now);
  state_.voted |= own.SharesVotes();
  state_.replicated = own.members.size() > 1;
  if (state_.ordered) return ObeyOrder(own, look, now);
  if (now >= suspected_until_) suspected_until_.reset();
  if (!claimed_by.empty() && ObeysClaim(own, claimed_by, look, now))
    return Join(claimed_by);
  keeps_keys_ = strict_ && own.has_keys;
  if (now - opened_at_ < kGracePeriod && IsSuperseded(own, look))
    return Join(seed_);
  if (!own.has_master()) return ObeyLine(own, look, now);
  // The operator's spelling stays until the master changes.
  if (last_master_.empty()) last_master_ = own.master;
  if (own.master != last_master_ || own.is_master() != state_.master.empty())
    NoteMaster(own);
  return {};
}

// nullopt: its node may keep its identity.
std::optional<Placement::Step> Placement::DecideAboutCopy(
    const ServerFacts& own, Look look, MonoTime now) {
  if (own.retired && !state_.ordered) {
    for (const MemberStatus& member : own.members) {
      const auto master = MasterBehind(look(member.address), look);
      if (master && master->lineage == own.lineage)
        return Join(master->address);
    }
  }
  // Until the group has recorded its new address.
  const auto self =
      std::ranges::find(own.members, own.name, &MemberStatus::name);
  if (self == own.members.end() || self->address == own.address ||
      now < look_for_original_at_)
    return std::nullopt;
  look_for_original_at_ = now + kGracePeriod;  // a dead host takes a while
  const auto original = look(self->address);
  // The former address may still lead here.
  if (!original || original->name != own.name ||
      original->address == own.address || original->lineage != own.lineage)
    return std::nullopt;
  // The directory never overrules the file.
  state_.name = settings_.new_name;
  state_.ordered = false;
  const Step join = Join(settings_.replicaof);
  return settings_.replicaof.empty() ? Step{Step::kFork} : join;
}

bool Placement::ObeysClaim(const ServerFacts& own, const std::string& by,
                           Look look, MonoTime now) {
  const std::optional<ServerFacts> other = look(by);
  if (state_.detached) {
    // As in Redis, only sentinels undo the order, and the operator gets time to tell the others.
    state_.detached =
        !(other && other->watched && other->is_master() &&
          !own.Lists(other->name) && now - opened_at_ > 2 * kGracePeriod);
    if (!state_.detached) claimed_by_ = by;  // once it shows as pending
    return false;
  }
  // What it has promised that no failover loses, only an operator may give up.
  if (strict_ && (own.has_keys || keeps_keys_)) {
    if (own.has_keys && other && other->has_master() && !other->pending &&
        !other->lineage.empty() && other->lineage != own.lineage)
      state_.superseded_by = by;
    return false;
  }
  if (strict_ && !other) suspected_until_ = now + 2 * kGracePeriod;
  return other && YieldsTo(own, *other);
}

bool Placement::YieldsTo(const ServerFacts& own,
                         const ServerFacts& claimer) const {
  if (claimer.pending || claimer.lineage.empty()) return false;
  // It may be about to find that it is superseded.
  if (state_.established && own.has_keys && claimer.uptime < 2 * kGracePeriod)
    return false;
  if (claimer.lineage != own.lineage) return true;
  // It is a fork.
  return own.is_master() && claimer.is_master() && !own.Lists(claimer.name);
}

// While this server was down, its master has lost its disk and has begun anew.
bool Placement::IsSuperseded(const ServerFacts& own, Look look) const {
  if (seed_.empty() || strict_) return false;
  const std::optional<ServerFacts> master = look(seed_);
  return master && master->is_master() && !master->pending &&
         master->established && !master->lineage.empty() &&
         master->lineage != own.lineage && own.Lists(master->name);
}

// nullopt: no real Redis is concerned.
std::optional<Placement::Step> Placement::DecideAboutRedis(
    const ServerFacts& own, Look look, MonoTime now) {
  // The data say whom they follow, so that no stale file undoes a promotion.
  state_.follows_redis = own.is_master() && !own.source.empty();
  if (state_.follows_redis && !state_.ordered) {
    state_.master = own.source;
    // A vigil-server may have taken that Redis' place. If it is empty, this is the only copy.
    if (!own.source_lost || now < look_at_source_at_) return Step{};
    look_at_source_at_ = now + kGracePeriod;  // a dead host takes a while
    const auto master = MasterBehind(look(own.source), look);
    const bool joins = master && master->lineage != own.lineage &&
                       !master->lineage.empty() &&
                       (master->has_keys || !own.has_keys);
    return joins ? Join(own.source) : Step{};
  }
  if (state_.follows_redis && state_.master.empty()) {
    state_.ordered = state_.follows_redis = false;
    return Step{Step::kLeaveRedis};
  }
  const bool is_new =
      own.lineage.empty() && !own.has_master() && !own.SharesVotes();
  if (state_.master.empty() || !(state_.ordered || is_new)) return std::nullopt;
  if (const auto target = look(state_.master); !target || !target->is_redis)
    return std::nullopt;
  if (is_new) {
    const Step found = seed_.empty() ? Step{} : Join(state_.master);
    state_.ordered = state_.follows_redis = true;
    return found;
  }
  // After a migration, that Redis has old data, and its Sentinels may still give orders.
  if (!own.is_master() || (own.has_keys && own.source.empty())) {
    const std::string why =
        "that is a Redis, which only a master without keys of its own can "
        "follow";
    if (!order_is_from_start_) return Refuse(why);
    // A file gets no error reply, so its author counts on a replica. The order stays pending.
    return Step{Step::kRefuse,
                why +
                    ". This server takes no writes. Send it REPLICAOF NO ONE, "
                    "or start it without its folder"};
  }
  state_.ordered = false;
  state_.follows_redis = true;
  return Step{Step::kFollowRedis, state_.master};
}

Placement::Step Placement::Join(const std::string& master) {
  state_.master = master;
  state_.voted = state_.replicated = state_.undecided = state_.follows_redis =
      false;
  state_.established = state_.detached = keeps_keys_ = false;
  state_.superseded_by.clear();
  suspected_until_.reset();
  last_master_.clear();
  return {Step::kReplace};
}

Placement::Step Placement::Refuse(std::string why) {
  state_.ordered = false;
  state_.master = seed_;
  return {Step::kRefuse, std::move(why)};
}

void Placement::NoteMaster(const ServerFacts& own) {
  state_.ordered = false;
  state_.master = own.is_master() ? "" : own.master_address;
  last_master_ = own.master;
}

Placement::Step Placement::Promote(const ServerFacts& own) {
  state_.ordered = false;
  if (own.is_master()) return {};
  // Once the sentinels are gone, this is how an operator gets a copy to play with.
  const bool detaches = !watched_ && !strict_ && own.has_master();
  const bool stays = own.SharesVotes() && !detaches;
  if (stays) {
    if (own.has_master()) return {Step::kHandOver, own.name};
    if (strict_) {
      return Refuse(
          "this server does not reach its master. The others may only be cut "
          "off from it, and would lose their writes. If they are gone for "
          "good, run: vigil-cli --address " +
          own.address + " recover");
    }
  }
  if (own.lineage.empty()) return seed_.empty() ? Step{} : Join("");
  if (stays) return {Step::kTakeOver};
  if (own.HasVoter(own.name) && !detaches) return {};  // it is electing itself
  // A takeover spares a second copy in memory. But it would depose a master that lives,
  // which Redis leaves alone.
  if (!settings_.stores && !own.has_master() && !strict_)
    return {Step::kTakeOver};
  state_.voted = false;
  state_.detached = true;
  return {Step::kFork};
}

// It has nothing to lose, and its node joins whatever group its seed has.
Placement::Step Placement::Seek(const ServerFacts& own, Look look,
                                MonoTime now) {
  // Its former group may have found its node.
  if (state_.undecided)
    return own.members.empty() ? FoundOrJoin(look, now - had_master_at_)
                               : Step{};
  if (state_.master != seed_) return Join(state_.master);
  if (state_.ordered || seed_.empty() || own.has_master() ||
      settings_.hints.empty())
    return {};
  if (const auto seed = look(seed_); seed && !seed->lineage.empty()) return {};
  for (const std::string& hint : settings_.hints) {
    const std::optional<ServerFacts> other =
        hint == seed_ ? std::nullopt : look(hint);
    if (other && IsHintedGroup(hint, *other)) return Join(hint);
  }
  return {};
}

Placement::Step Placement::ObeyOrder(const ServerFacts& own, Look look,
                                     MonoTime now) {
  const std::optional<ServerFacts> target = look(state_.master);
  // A failover overrules the order to follow a server that is down, as in Redis.
  lost_master_ |= own.SharesVotes() && !own.has_master();
  if (lost_master_ && own.is_master() && !target) {
    NoteMaster(own);
    return {};
  }
  const bool is_kin = target && target->lineage == own.lineage;
  const bool together =
      is_kin && own.has_master() &&
      (target->master == own.master || target->name == own.master);
  const bool was_pending = pending();
  follows_target_ = together && !own.is_master();
  if (follows_target_) {
    // A target that has no vote may yet be promoted, by a fork. Then this server goes with it.
    if (own.HasVoter(target->name) || own.SharesVotes()) state_.ordered = false;
    last_master_ = own.master;
  } else if (const auto master = was_pending && !together
                                     ? MasterBehind(target, look)
                                     : std::nullopt) {
    return Approach(own, *master, now);
  } else if (own.SharesVotes() && own.has_master() &&
             now - ordered_at_ > 2 * kGracePeriod) {
    // As Redis' sentinels correct a server that has a wrong master.
    NoteMaster(own);
    return {
        Step::kRefuse,
        "that server has not become master, so this one stays in its group"};
  } else if (together && own.HasVoter(target->name)) {
    return {Step::kHandOver, target->name};
  }
  apart_since_ = now;
  if (is_kin && !own.has_master() && seed_ != state_.master && settings_.stores)
    return {Step::kReopen};
  return {};
}

// The order leads to `master`, which is not this server's.
Placement::Step Placement::Approach(const ServerFacts& own,
                                    const ServerFacts& master, MonoTime now) {
  // A fork has the same lineage, too. Otherwise the nodes find each other, and keep their data.
  const bool is_kin = master.lineage == own.lineage;
  if (is_kin &&
      (own.SharesVotes() || (master.Lists(own.name) && !own.is_master()))) {
    if (!own.has_master() && seed_ != state_.master && settings_.stores)
      return {Step::kReopen};
    if (now - apart_since_ < kGracePeriod) return {};
  }
  const bool was_left_out = is_kin && !own.has_master() &&
                            !master.Lists(own.name) &&
                            master.members_version > own.members_version;
  if (strict_ && own.SharesVotes() && !was_left_out &&
      state_.superseded_by.empty())
    return Refuse(
        "this server votes in another group; remove it there first, with "
        "vigil-cli member remove");
  return Join(state_.master);
}

Placement::Step Placement::ObeyLine(const ServerFacts& own, Look look,
                                    MonoTime now) {
  if (state_.master.empty() ||
      (strict_ && own.HasVoter(own.name) && own.has_keys))
    return {};
  // Its own group comes first: sentinels need this long to promote a single survivor.
  const absl::Duration patience = own.HasVoter(own.name)
                                      ? state_.down_after + 2 * kGracePeriod
                                      : kGracePeriod;
  const auto master = now - had_master_at_ < patience
                          ? std::nullopt
                          : MasterBehind(look(state_.master), look);
  if (!master || (master->lineage == own.lineage && master->Lists(own.name))) {
    apart_since_ = now;
    return {};
  }
  // Its node may be about to find that master, which has only just appeared.
  if (master->lineage == own.lineage)
    return now - apart_since_ < kGracePeriod ? Step{} : Join(state_.master);
  // Where nothing is stored, a master that restarts is meant to be empty.
  const bool is_wiped_member =
      own.Lists(master->name) && !master->SharesVotes() && !master->established;
  return is_wiped_member && (settings_.stores || own.SharesVotes())
             ? Step{}
             : Join(state_.master);
}

}  // namespace vigil::redis
