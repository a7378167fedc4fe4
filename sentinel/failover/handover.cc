#include "sentinel/failover/handover.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "sentinel/failover/successor.h"
#include "sentinel/protocol/event_names.h"

namespace vigil::sentinel {

using replication::DrainRequest;
using replication::DrainState;

namespace {

// The longest time for which writes are paused while the successor catches up. It is longer than
// the master waits for other slow replicas, and less than half the default time-out of a write.
constexpr absl::Duration kPauseMax = absl::Seconds(2);
constexpr absl::Duration kFirstBackOff = absl::Milliseconds(200);

}  // namespace

Handover::Handover(const Options& options, Topology& topology, Election& election,
                   Failover& failover, Outbox& outbox)
    : options_(options),
      topology_(topology),
      election_(election),
      failover_(failover),
      outbox_(outbox),
      term_{{}, {}, {}, BackOff(kFirstBackOff, options.failover_timeout)},
      random_(options.seed) {}

bool Handover::IsOwnMemberMaster() const {
  return topology_.StandingMaster() == &topology_.own() && own().epoch == term_.epoch;
}

void Handover::Request(const HandoverRequest& request, const std::string& reason, MonoTime now) {
  if (state_ != State::kNone || request.epoch != term_.epoch || !IsOwnMemberMaster()) {
    return;
  }
  if (request.target == options_.name && !own().preferred.empty()) {
    term_.yields_until = now;
    return SendDrainRequest(DrainRequest::Kind::kStay);
  }
  if (own().drain != DrainState::kNone || now < term_.not_before || failover_.running() ||
      election_.active() || election_.voter().retired()) {
    return;
  }
  const Instance* const successor =
      ChooseSuccessor(topology_, topology_.own(), request.target, now).successor;
  if (successor == nullptr || successor->own) return;
  state_ = State::kWaitVotes;
  attempt_ = {successor->name, reason};
  outbox_.Announce(event_names::kHandover, absl::StrCat(topology_.Describe(topology_.own()), " to ",
                                                        successor->name, " (", reason, ")"));
  election_.StandNow(now);
}

void Handover::Advance(MonoTime now) {
  if (state_ == State::kWaitVotes || state_ == State::kWaitDrain) return AdvanceAttempt(now);
  if (running()) return;
  state_ = State::kNone;
  if (own().role != replication::Role::kMaster) return;
  if (own().epoch != term_.epoch) {
    term_.epoch = own().epoch;
    term_.since = term_.not_before = now;
    term_.back_off.Reset();
    term_.yields_until = now + options_.failover_timeout;
  }
  // No handover is running, so resume writes if an aborted attempt has left them paused. That is
  // safe even if the attempt has already sent the local member a Fence. The member handles requests
  // in order, so it stops being master before it sees this request.
  if (own().drain != DrainState::kNone) SendDrainRequest(DrainRequest::Kind::kCancel);
  ShedRole(now);
  if (!own().preferred.empty()) YieldToPreferred(now);
}

// Hands over to the member with a better priority once that member has caught up. The wait is
// bounded, because a handover long after the failover would be a surprise.
void Handover::YieldToPreferred(MonoTime now) {
  const Instance* const preferred = topology_.Find(own().preferred);
  if (now >= term_.yields_until || preferred == nullptr)
    return SendDrainRequest(DrainRequest::Kind::kStay);
  if (now < term_.since + kPauseMax) PollPeers(topology_, now);
  // Hand over only once the preferred member has a record of this epoch, and so all earlier
  // records. Before that, writes might be paused in vain. Check its priority again, since an
  // operator may have changed it.
  if (preferred->view && preferred->view->position.epoch == term_.epoch &&
      preferred->view->priority < own().priority)
    Request({term_.epoch, preferred->name}, "that has a better priority", now);
}

// Hands over if this master has priority 0 or an unhealthy application. A member that is leaving
// reports the latter, too. A CacheNode has no other reason to: it has no disk and no SetHealth.
void Handover::ShedRole(MonoTime now) {
  const Reluctance reluctance = ReluctanceOf(own());
  if (own().interim) {
    const bool hopes = now < term_.since + kPauseMax;
    if (hopes) PollPeers(topology_, now);
    if (reluctance == Reluctance::kNone || (reluctance == Reluctance::kUnhealthy && !hopes) ||
        topology_.configuration().voters().size() == 1) {
      SendDrainRequest(DrainRequest::Kind::kEndInterim);
    }
  }
  if (reluctance == Reluctance::kNone) return;
  Request({term_.epoch, ""},
          reluctance == Reluctance::kPriorityZero ? "it has priority 0"
          : own().damaged                         ? "its data differ from the majority's"
          : options_.caches_only
              ? "it is closing"
              : "it is closing, its application is unhealthy, or its disk is full",
          now);
}

void Handover::AdvanceAttempt(MonoTime now) {
  const std::optional<Election::Win> win = election_.TakeWin();
  if (!IsOwnMemberMaster()) return Abort("it is no longer master", now);
  if (election_.voter().retired()) return Abort("its vote was not saved", now);
  const auto [successor, obstacle] =
      ChooseSuccessor(topology_, topology_.own(), attempt_.successor, now);
  if (successor == nullptr) return Abort(std::string(obstacle.status.message()), now);
  if (win.has_value()) {
    attempt_.win = *win;
    state_ = State::kWaitDrain;
    deadline_ = now + options_.failover_timeout;
    return SendDrainRequest(DrainRequest::Kind::kBegin, successor->view->id);
  }
  if (state_ == State::kWaitVotes) {
    if (!election_.active()) Abort("it was not elected", now);
    return;
  }
  if (own().drain == DrainState::kDrained) {
    state_ = State::kFailover;
    deadline_ = MonoTime::InfiniteFuture();
    // Delay the next attempt, in case this failover fails.
    term_.not_before = now + term_.back_off.Next(random_);
    outbox_.Announce(
        event_names::kHandoverDrained,
        absl::StrCat(topology_.Describe(topology_.own()), " position ", ToString(own().position)));
    // Begin the failover without pinging the members again, to keep the pause of writes short.
    return failover_.Begin(attempt_.win.epoch, /*fresh_from=*/0,
                           absl::StrCat("master ", options_.name, event_names::kHandsOver,
                                        attempt_.reason, "), votes ", attempt_.win.votes),
                           now, attempt_.successor);
  }
  if (own().drain == DrainState::kPaused) deadline_ = std::min(deadline_, now + kPauseMax);
  if (now >= deadline_)
    Abort(absl::StrCat(attempt_.successor, " or a quorum did not catch up in time"), now);
}

void Handover::Abort(const std::string& why, MonoTime now) {
  if (state_ == State::kWaitVotes) election_.Withdraw();
  if (state_ == State::kWaitDrain) SendDrainRequest(DrainRequest::Kind::kCancel);
  state_ = State::kNone;
  deadline_ = MonoTime::InfiniteFuture();
  term_.not_before = now + term_.back_off.Next(random_);
  outbox_.Announce(event_names::kHandoverAbort, why);
}

void Handover::SendDrainRequest(DrainRequest::Kind kind, NodeId successor) {
  outbox_.Add(DrainMember{{kind, term_.epoch, successor}});
}

}  // namespace vigil::sentinel
