#include "sentinel/failover/failover_calls.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace vigil::sentinel {

void FailoverCalls::Add(const FailoverAsked& asked, MonoTime now) {
  calls_.push_back({.asked = asked,
                    .fresh_from = topology_.newest_ping() + 1,
                    .fresh_by = now + options_.straggler_grace()});
  topology_.PingNow(now);
}

void FailoverCalls::Advance(MonoTime now) {
  request_.reset();
  for (auto call = calls_.begin(); call != calls_.end();) {
    std::optional<absl::Status> end = Evaluate(*call, now);
    if (!end.has_value()) {
      ++call;
      continue;
    }
    SendReply reply{call->asked.token, Answer()};
    if (!end->ok()) reply.answer = *std::move(end);
    outbox_.Add(std::move(reply));
    call = calls_.erase(call);
  }
  if (!calls_.empty()) PollPeers(topology_, now);
}

MonoTime FailoverCalls::deadline() const {
  MonoTime next = MonoTime::InfiniteFuture();
  for (const Call& call : calls_) {
    next = std::min(next, call.asked.deadline);
    if (!call.replaces) next = std::min(next, call.fresh_by);
  }
  return next;
}

std::optional<absl::Status> FailoverCalls::Evaluate(Call& call, MonoTime now) {
  if (call.asked.leaving && !handover_.running() &&
      topology_.StandingMaster() != &topology_.own()) {
    return absl::OkStatus();
  }
  const auto [status, transient] = Pursue(call, now);
  if (status.ok()) return status;
  if (transient && now < call.asked.deadline) return std::nullopt;
  if (call.requested) {
    return absl::Status(
        transient ? absl::StatusCode::kDeadlineExceeded : absl::StatusCode::kAborted,
        absl::StrCat(status.message(), "; the master may change all the same"));
  }
  return absl::Status(status.code(), absl::StrCat(status.message(), "; nothing was changed"));
}

// Advances the call. Returns what it still waits for, why it has failed, or OK if it is done.
HandoverObstacle FailoverCalls::Pursue(Call& call, MonoTime now) {
  const auto waits = [](const char* why) {
    return HandoverObstacle{absl::UnavailableError(why), true};
  };
  if (!call.replaces) {
    if (now < call.fresh_by && !HasFreshViews(call))
      return waits("the other members did not answer in time");
    call.replaces = topology_.newest_master();
  }
  if (handover_.running()) return waits("the handover did not end in time");
  const Instance* const master = topology_.StandingMaster();
  if (master == nullptr) return waits("there is no master");
  const std::string& target = call.asked.target;
  const bool wanted = target.empty() ? master->name != *call.replaces : master->name == target;
  if (wanted && !master->view->interim && !call.asked.leaving) {
    // The target is master, but plans to hand over to a member with a better priority. Cancel that
    // plan by requesting a handover to the target itself, because the caller's choice comes first.
    if (!target.empty() && !master->view->preferred.empty()) {
      if (!request_.has_value()) {
        request_ = {master->view->epoch, target};
        handover_.Request(*request_, "", now);
      }
      return waits("the master is about to hand over to a preferred member");
    }
    return TakesWrites(*master) ? HandoverObstacle{} : waits("the new master has no quorum yet");
  }
  if (!topology_.configuration().Names(options_.id))
    return waits("this node is not a member or a read replica yet");
  HandoverObstacle obstacle;
  if (call.asked.leaving) obstacle = CheckQuorumWithoutSelf(topology_, now);
  if (obstacle.status.ok()) obstacle = ChooseSuccessor(topology_, *master, target, now).obstacle;
  if (!obstacle.status.ok()) return obstacle;
  if (request_.has_value()) return waits("an earlier call had not ended");
  request_ = {master->view->epoch, target};
  call.requested = true;
  handover_.Request(*request_, call.asked.leaving ? "it is closing" : "asked by " + options_.name,
                    now);
  return waits("the handover did not end in time");
}

bool FailoverCalls::HasFreshViews(const Call& call) const {
  return std::ranges::all_of(topology_.instances(), [&](const Instance& peer) {
    return peer.own || peer.ping.settled >= call.fresh_from || topology_.IsReader(peer);
  });
}

// True if `master` has committed in its epoch, and this node follows it or cannot follow any
// master.
bool FailoverCalls::TakesWrites(const Instance& master) const {
  const replication::MemberView& own = *topology_.own().view;
  return master.view->commit > 0 &&
         (own.epoch == master.view->epoch || !own.healthy || own.old_copy);
}

}  // namespace vigil::sentinel
