#include "vigil/internal/cache/replaceable_backend.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "engine/base/out_of_memory.h"
#include "engine/base/reason.h"
#include "vigil/internal/cache/cache_service.h"
#include "vigil/internal/tasks/one_shot.h"

namespace vigil {
namespace {

absl::Status NoGroupError() {
  return engine::WithReason(Reason::kNoQuorum,
                            absl::UnavailableError("this node has no group at present"));
}

absl::Status NoLeaseError() {
  return engine::WithReason(
      Reason::kNoQuorum,
      absl::UnavailableError(
          "the lease of this node's group has ended; the node's status says why"));
}

}  // namespace

// A write that waits for a backend. Whichever of Begin() and Fail() comes first decides its fate.
class ReplaceableBackend::HeldWrite final : public Cancellable,
                                            public std::enable_shared_from_this<HeldWrite> {
 public:
  HeldWrite(const Command& command, MonoTime deadline, Answered done)
      : command_(CopyCommand(command)), deadline_(deadline), done_(std::move(done)) {}

  MonoTime deadline() const { return deadline_; }

  void Begin(const ReplaceableBackend& owner, CacheBackend& inner) {
    Command command = *command_;
    command.timeout = deadline_ - owner.clock().Mono();
    if (command.timeout <= absl::ZeroDuration()) return Expire();
    if (!is_held_.exchange(false)) return;
    AsyncOperation begun;
    const absl::Status accepted = CatchOutOfMemory([&] {
      begun = inner.Begin(command, [&owner, self = shared_from_this()](auto outcome) {
        self->End(owner.WithoutEndOfNode(std::move(outcome)));
      });
      return begun.status();
    });
    if (!accepted.ok()) return End(accepted);
    {
      const MutexLock lock(mu_);
      begun_ = begun;
      if (!is_cancelled_) return;
    }
    begun.Cancel();
  }

  void Fail(absl::Status why) {
    if (is_held_.exchange(false)) End(std::move(why));
  }
  void Expire() { Fail(NoGroupError()); }

  void Cancel(uint64_t) override {
    Fail(absl::CancelledError("the write was cancelled; nothing was applied"));
    AsyncOperation begun;
    {
      const MutexLock lock(mu_);
      is_cancelled_ = true;
      begun = begun_;
    }
    begun.Cancel();
  }

 private:
  void End(absl::StatusOr<Outcome> outcome) {
    Answered done;
    {
      const MutexLock lock(mu_);
      done.swap(done_);
    }
    if (done) done(std::move(outcome));
  }

  const SharedCommand command_;
  const MonoTime deadline_;
  std::atomic<bool> is_held_{true};
  Mutex mu_;
  Answered done_ ABSL_GUARDED_BY(mu_);
  AsyncOperation begun_ ABSL_GUARDED_BY(mu_);
  bool is_cancelled_ ABSL_GUARDED_BY(mu_) = false;
};

void ReplaceableBackend::HoldWrites(bool holds) {
  std::vector<std::shared_ptr<HeldWrite>> refused;
  {
    const MutexLock lock(mu_);
    holds_writes_ = holds;
    if (!holds) refused.swap(held_);
  }
  for (const auto& write : refused) write->Expire();
}

// The held writes begin in their order, and before any later write can use `inner`.
void ReplaceableBackend::Connect(CacheBackend& inner, CacheService& service, Lineage lineage) {
  // A replica that a full group refuses connects again and again. It must not repeat a Clear each time.
  if (!lineage || lineage != lineage_) service.WithCore(std::mem_fn(&CacheCore::OnGroupReplaced));
  lineage_ = lineage;
  for (;;) {
    std::vector<std::shared_ptr<HeldWrite>> writes;
    {
      const MutexLock lock(mu_);
      if (held_.empty()) return connected_.Publish(inner);
      writes.swap(held_);
    }
    for (const auto& write : writes) write->Begin(*this, inner);
  }
}

void ReplaceableBackend::Attach(CacheBackend& inner, CacheService& service) {
  if (!connected_.Read()) Connect(inner, service);
  service.WithCore(std::mem_fn(&CacheCore::OnDataReplaced));
  inner_.Publish(inner);
  ++switches_;
}

void ReplaceableBackend::Detach(CacheService& service) {
  connected_.Retract();
  if (!inner_.Read()) return;
  service.WithCore(std::mem_fn(&CacheCore::OnDataReplaced));
  ++switches_;
  inner_.Retract();
}

void ReplaceableBackend::SetLeaseEnd(MonoTime end) {
  lease_end_ = end;
  leases_end_ = std::min(end, registry_lease_end_.load());
}

void ReplaceableBackend::SetRegistryLeaseEnd(MonoTime end) {
  registry_lease_end_ = end;
  leases_end_ = std::min(end, lease_end_.load());
}

// --- Reads

RcuPointer<CacheBackend>::Reader ReplaceableBackend::inner() const {
  const MonoTime end = lease_end_;
  return inner_.Read(/*is_allowed=*/end == MonoTime::InfiniteFuture() || clock().Mono() < end);
}

absl::Status ReplaceableBackend::CheckReadable() const {
  if (!inner()) return NoGroupError();
  return has_lease() ? absl::OkStatus() : NoLeaseError();
}

CacheLimits ReplaceableBackend::limits() const {
  const auto backend = inner();
  return backend ? backend->limits() : LocalLimits();
}

void ReplaceableBackend::NoteHit(std::string_view key) {
  if (const auto backend = inner()) backend->NoteHit(key);
}

std::optional<LogEnd> ReplaceableBackend::log_end() const {
  const auto backend = inner();
  return backend ? backend->log_end() : LogEnd{.index = switches_};
}

MonoTime ReplaceableBackend::confirmed_at() const {
  const auto backend = inner();
  return backend ? std::min(backend->confirmed_at(), registry_lease_end_.load()) : MonoTime{};
}

bool ReplaceableBackend::IsMergedAfter(const engine::MarkId& mark, uint64_t index) const {
  const auto backend = inner();
  return backend && backend->IsMergedAfter(mark, index);
}

void ReplaceableBackend::Observe(absl::Span<const CacheQuery> queries, bool may_block,
                                 Observed done) {
  const auto backend = inner();
  if (!backend) return done({queries.size(), Observation{.end = {.index = switches_}}});
  backend->Observe(queries, may_block,
                   [end = registry_lease_end_.load(),
                    then = std::move(done)](std::vector<Observation> seen) mutable {
                     for (Observation& each : seen)
                       each.confirmed_at = std::min(each.confirmed_at, end);
                     then(std::move(seen));
                   });
}

// --- Writes

bool ReplaceableBackend::reaches_master() const {
  const auto backend = leased_inner(NowIfLeased());
  return backend && backend->reaches_master();
}

bool ReplaceableBackend::fills_need_messages() const {
  const auto backend = inner();
  return !backend || backend->fills_need_messages();
}

absl::Status ReplaceableBackend::CheckDeliverable() const {
  if (closed()) return absl::CancelledError("the node is closed");
  if (const auto backend = connected_.Read())
    return has_lease() ? backend->CheckDeliverable() : NoLeaseError();
  const MutexLock lock(mu_);
  return holds_writes_ ? absl::OkStatus() : NoGroupError();
}

void ReplaceableBackend::Send(const Command& command, Done<Outcome> done) {
  if (const auto backend = leased_inner(NowIfLeased()))
    return backend->Send(command, std::move(done));
  done(NoGroupError());
}

std::shared_ptr<ReplaceableBackend::HeldWrite> ReplaceableBackend::Hold(const Command& command,
                                                                        const Answered& done) {
  if (connected_.Read()) return nullptr;
  const MutexLock lock(mu_);
  if (!holds_writes_ || connected_.Read()) return nullptr;
  const auto write = std::make_shared<HeldWrite>(command, clock().Mono() + command.timeout, done);
  Post(command.timeout, [weak = std::weak_ptr(write)] {
    if (const auto late = weak.lock()) late->Expire();
  });
  held_.push_back(write);
  return write;
}

// The end of an inner node cancels its writes, but the CacheNode itself goes on.
absl::Status ReplaceableBackend::WithoutEndOfNode(absl::Status status) const {
  if (status.ok() && !has_lease()) return engine::WithUnknownOutcome(NoLeaseError());
  if (!absl::IsCancelled(status) || connected_.Read()) return status;
  return engine::WithUnknownOutcome(NoGroupError());
}

absl::StatusOr<Outcome> ReplaceableBackend::WithoutEndOfNode(
    absl::StatusOr<Outcome> outcome) const {
  if (absl::Status s = WithoutEndOfNode(outcome.status()); !s.ok()) return s;
  return outcome;
}

AsyncOperation ReplaceableBackend::BeginInline(const Command& command, Answered done) {
  if (const auto held = Hold(command, done)) return OperationOf(held, 0);
  return BeginOnConnected(command, std::move(done));
}

AsyncOperation ReplaceableBackend::BeginOnConnected(const Command& command, Answered done) {
  auto answer = [this, done](absl::StatusOr<Outcome> outcome) {
    done(WithoutEndOfNode(std::move(outcome)));
  };
  const auto backend = connected_.Read();
  AsyncOperation begun =
      backend ? backend->Begin(command, std::move(answer)) : OperationOf(NoGroupError());
  if (begun.status().ok()) return begun;
  done(begun.status());
  return {};
}

absl::StatusOr<Outcome> ReplaceableBackend::Execute(const Command& command) {
  const auto result = std::make_shared<OneShot<absl::StatusOr<Outcome>>>();
  Answered done = [result](absl::StatusOr<Outcome> outcome) { result->Set(std::move(outcome)); };
  if (const auto held = Hold(command, done)) {
    // The timer of Hold() needs the callback thread, which may be the caller.
    if (!result->Await({held->deadline(), {}})) held->Expire();
  } else {
    BeginOnConnected(command, std::move(done)).status().IgnoreError();
  }
  return std::move(result->Get());
}

AsyncOperation ReplaceableBackend::Begin(const Command& command, Done<Outcome> done) {
  absl::StatusOr<Answered> answer = Posting(std::move(done));
  if (!answer.ok()) return OperationOf(answer.status());
  return BeginInline(command, *std::move(answer));
}

SharedCommand ClearAllCommand(const CacheBackend& backend) {
  const auto keys = engine::KeysOfAllCaches();
  internal::Request request({.rule = "cache.invalidate",
                             .key = {keys.front(), {engine::kCacheDatabase}},
                             .ack = backend.invalidation_ack(),
                             .timeout = internal::kFallbackTimeout});
  for (size_t i = 1; i < keys.size(); ++i) request.AddKey({keys[i], {engine::kCacheDatabase}});
  return CopyCommand(request.command());
}

}  // namespace vigil
