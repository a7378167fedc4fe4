#include "vigil/recipes/contender.h"

#include <algorithm>
#include <stop_token>
#include <utility>

#include "vigil/recipes/checks.h"
#include "vigil/recipes/lease_keeper.h"

namespace vigil::recipes {
namespace {

absl::Status WaitCancelled() {
  return absl::CancelledError(
      "the wait for the lock was cancelled, or the node was closed");
}

}  // namespace

absl::StatusOr<Grant> Contender::Run() {
  const auto cancel = [this] {
    cancelled_ = true;
    wake_.Notify();
  };
  const std::stop_callback on_cancel(keys_.options().cancel, cancel);
  const Subscription on_close = keys_.store().OnClose(cancel);
  for (uint64_t seen = wake_.Seen(); !cancelled_; seen = wake_.Seen()) {
    absl::StatusOr<Grant> grant = Attempt();
    const MonoTime now = clock_.Mono();
    if (!IsTransient(grant.status()) || now >= deadline_) return grant;
    wake_.WaitPast(seen, std::min(now + kBackOff, deadline_));
  }
  return WaitCancelled();
}

absl::StatusOr<Grant> Contender::Attempt() {
  for (;;) {
    const absl::StatusOr<uint64_t> heartbeat = AwaitHolder();
    if (!heartbeat.ok()) return heartbeat.status();
    const Lease lease(keys_.options().ttl, LeaseKeeper::Now());
    const absl::StatusOr<uint64_t> token = keys_.Take(*heartbeat);
    if (absl::IsAborted(token.status())) continue;  // another was first
    if (!token.ok()) return token.status();
    if (lease.ValidAt(LeaseKeeper::Now())) return Grant{*token, lease};
    return absl::DeadlineExceededError(
        "the lock was lost before the master's answer came; raise its ttl");
  }
}

absl::StatusOr<uint64_t> Contender::AwaitHolder() {
  for (uint64_t seen = wake_.Seen(); !cancelled_; seen = wake_.Seen()) {
    const auto heartbeat = keys_.ReadHeartbeat();
    if (!heartbeat.ok()) return heartbeat.status();
    const LockWaiter::Action action = waiter_.OnRead(*heartbeat, clock_.Mono());
    if (action == LockWaiter::Action::kTake) return heartbeat->version;
    if (action == LockWaiter::Action::kGiveUp)
      return absl::AbortedError("somebody else holds the lock");
    if (heartbeats_) {
      wake_.WaitPast(seen, waiter_.wake_at());
      continue;
    }
    // It reads again before it waits: the release may have come just now.
    auto subscribed = keys_.store().Subscribe(
        keys_.beat(), [this](std::string_view) { wake_.Notify(); });
    if (!subscribed.ok()) return subscribed.status();
    heartbeats_ = *std::move(subscribed);
  }
  return WaitCancelled();
}

}  // namespace vigil::recipes
