#include "vigil/server/placement/order.h"

namespace vigil::redis {

Order::Outcome Order::Decide(const ServerFacts& own,
                             const std::optional<ServerFacts>& target,
                             bool can_reseed, Look look, MonoTime now) {
  const bool was_pending = pending();
  if (own.SharesVotes() && !own.has_master()) state_ = State::kMasterless;
  if (state_ == State::kMasterless && own.is_master() && !target)
    return Outcome::kOverruled;
  const bool is_kin = target && target->lineage == own.lineage;
  const bool together =
      is_kin && own.has_master() &&
      (target->master == own.master || target->name == own.master);
  // A server has no `master` during a full sync, which may well come from the target's master.
  if (was_pending && !together && !(is_kin && own.syncing)) {
    if (const auto master = MasterBehind(target, look))
      return Approach(own, *master, can_reseed, now);
  }
  apart_since_ = now;
  if (together && !own.is_master()) {
    state_ = State::kTrailing;
    // A target that has no vote may yet be promoted, by a fork. Then this server goes with it.
    return own.HasVoter(target->name) || own.SharesVotes() ? Outcome::kFulfilled
                                                           : Outcome::kWait;
  }
  if (state_ == State::kTrailing) state_ = State::kApart;
  if (own.SharesVotes() && own.has_master() &&
      now - given_at_ > 2 * kGracePeriod)
    return Outcome::kAbandoned;
  if (together && own.HasVoter(target->name)) return Outcome::kHandOver;
  return is_kin && !own.has_master() && can_reseed ? Outcome::kReseed
                                                   : Outcome::kWait;
}

// The order leads to `master`, which is not this server's.
Order::Outcome Order::Approach(const ServerFacts& own,
                               const ServerFacts& master, bool can_reseed,
                               MonoTime now) const {
  // A fork has the same lineage, too. Otherwise the nodes find each other, and keep their data.
  const bool is_kin = master.lineage == own.lineage;
  if (is_kin &&
      (own.SharesVotes() || (master.Lists(own.name) && !own.is_master()))) {
    if (!own.has_master() && can_reseed) return Outcome::kReseed;
    if (now - apart_since_ < kGracePeriod) return Outcome::kWait;
  }
  const bool was_left_out = is_kin && !own.has_master() &&
                            !master.Lists(own.name) &&
                            master.members_version > own.members_version;
  const bool is_needed = own.strict && own.SharesVotes() && !was_left_out &&
                         own.standing.superseded_by.empty();
  return is_needed ? Outcome::kRefused : Outcome::kJoin;
}

}  // namespace vigil::redis
