#include "vigil/recipes/contender.h"

#include <algorithm>
#include <stop_token>
#include <utility>

#include "vigil/recipes/checks.h"
#include "vigil/recipes/lease_keeper.h"

namespace vigil::recipes {
namespace {

constexpr char kGraceKey[] = "lock:grace";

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
  if (absl::Status s = CheckKeepsKeys(keys_.store()); !s.ok()) return s;
  for (;;) {
    const absl::StatusOr<uint64_t> heartbeat = AwaitHolder();
    if (!heartbeat.ok()) return heartbeat.status();
    const absl::StatusOr<uint64_t> grace = AwaitGrace();
    if (!grace.ok()) return grace.status();

    const Lease lease(keys_.options().ttl, LeaseKeeper::Now());
    const absl::StatusOr<uint64_t> token =
        keys_.Take(*heartbeat, keys_.NewBatch().Check(kGraceKey, *grace));
    if (absl::IsAborted(token.status())) continue;  // either key has changed
    if (!token.ok()) return token.status();
    // Eviction may have been turned on during the wait, and have removed a holder's keys.
    if (absl::Status s = CheckKeepsKeys(keys_.store()); !s.ok()) {
      keys_.Release(*token).IgnoreError();
      return s;
    }
    if (lease.ValidAt(LeaseKeeper::Now())) return Grant{*token, lease};
    return absl::DeadlineExceededError(
        "the lock was lost before the master's answer came; raise its ttl");
  }
}

absl::StatusOr<uint64_t> Contender::AwaitHolder() {
  for (uint64_t seen = wake_.Seen(); !cancelled_; seen = wake_.Seen()) {
    const auto heartbeat = keys_.ReadHeartbeat();
    if (!heartbeat.ok()) return heartbeat.status();
    const Takeover::Action action = takeover_.OnRead(*heartbeat, clock_.Mono());
    if (action == Takeover::Action::kTake) return heartbeat->version;
    if (action == Takeover::Action::kGiveUp)
      return absl::AbortedError("somebody else holds the lock");
    if (heartbeats_) {
      wake_.WaitPast(seen, takeover_.wake_at());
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

absl::StatusOr<uint64_t> Contender::AwaitGrace() {
  for (;;) {
    const absl::StatusOr<Value> grace = keys_.Read(kGraceKey);
    if (!grace.ok()) return grace.status();
    absl::StatusOr<absl::Duration> served = absl::ZeroDuration();
    if (absl::ParseDuration(grace->data, &*served) &&
        *served >= keys_.options().ttl)
      return grace->version;
    if (grace->version != 0) served = ServeGrace(grace->version);
    if (!served.ok()) return served.status();
    const auto written = keys_.Write(
        keys_.NewBatch().Set(kGraceKey, absl::FormatDuration(*served),
                             {.if_version = grace->version}));
    if (!written.ok() && !absl::IsAborted(written.status())) return written;
  }
}

absl::StatusOr<absl::Duration> Contender::ServeGrace(uint64_t version) {
  const absl::Duration ttl = keys_.options().ttl;
  const MonoTime end = clock_.Mono() + ttl;
  bool doubt = false;
  std::atomic<bool> never_flushed = false;
  const auto watch =
      keys_.store().Watch({.prefix = kGraceKey,
                           .database = keys_.options().database,
                           .after = LogPosition{}},
                          [&](const ChangeBatch& batch) {
                            doubt |= batch.gap.has_value();
                            for (const Change& change : batch.changes)
                              doubt |= change.kind != ChangeKind::kSet;
                            if (doubt || batch.position.index < version) return;
                            never_flushed = true;
                            wake_.Notify();
                          });
  if (!watch.ok()) return watch.status();
  for (uint64_t seen = wake_.Seen(); !cancelled_; seen = wake_.Seen()) {
    if (never_flushed) return absl::InfiniteDuration();
    if (clock_.Mono() >= end) return ttl;
    wake_.WaitPast(seen, end);
  }
  return WaitCancelled();
}

}  // namespace vigil::recipes
