#include "replication/core/drain.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"

namespace vigil::replication {

void Drain::Begin(NodeId successor, Actions& actions) {
  Cancel(actions);
  state_ = DrainState::kCatchingUp;
  successor_ = successor;
  actions.push_back(ReplicateDurably{});
}

void Drain::Cancel(Actions& actions) {
  if (state_ == DrainState::kNone) return;
  if (paused()) actions.push_back(ReopenGate{});
  actions.push_back(Report{.line = "the handover is cancelled: writes go on"});
  state_ = DrainState::kNone;
  awaited_.reset();
}

void Drain::OnReplicationBegun(uint64_t last, MonoTime now, Actions& actions) {
  if (state_ == DrainState::kNone) return;
  awaited_ = last;
  grace_end_ = now + kStragglerGrace;
  actions.push_back(RequestSync{last});
}

void Drain::Advance(MonoTime now, Actions& actions) {
  if (!awaited_) return;
  const uint64_t last = *awaited_;
  if (master_.commit() < last || master_.HeldBy(successor_) < last) return;
  if (now < grace_end_ && !IsEverywhere(last)) return;
  awaited_.reset();
  if (state_ == DrainState::kCatchingUp) {
    state_ = DrainState::kPaused;
    actions.push_back(CloseGate{});
    actions.push_back(ReplicateDurably{});
    return;
  }
  state_ = DrainState::kDrained;
  actions.push_back(Report{
      .step = true, .line = absl::StrCat("writes are paused for a handover, at index ", last)});
}

bool Drain::IsEverywhere(uint64_t index) const {
  // A member without a disk always reports a durable index of 0, so do not wait for it to sync.
  const auto synced = [index](uint64_t durable) { return durable == 0 || durable >= index; };
  return synced(master_.local_durable()) &&
         absl::c_all_of(master_.replicas(), [&](const auto& each) {
           const auto& [id, replica] = each;
           return !replica.linked || !replica.formed || !master_.Votes(id) ||
                  (replica.held >= index && synced(replica.durable));
         });
}

}  // namespace vigil::replication
