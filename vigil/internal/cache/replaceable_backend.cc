#include "vigil/internal/cache/replaceable_backend.h"

#include <memory>
#include <utility>

#include "engine/base/reason.h"
#include "vigil/internal/cache/cache_service.h"
#include "vigil/internal/tasks/one_shot.h"

namespace vigil {
namespace {

absl::Status NoGroupError() {
  return engine::WithReason(Reason::kNoQuorum,
                            absl::UnavailableError("this node has no group at present"));
}

}  // namespace

void ReplaceableBackend::Attach(CacheBackend& inner, CacheService& service) {
  service.WithCore(std::mem_fn(&CacheCore::OnDataReplaced));
  inner_.Publish(inner);
}

void ReplaceableBackend::Detach(CacheService& service) {
  if (!inner()) return;
  service.WithCore(std::mem_fn(&CacheCore::OnDataReplaced));
  ++detachments_;
  inner_.Retract();
}

// --- Reads

CacheLimits ReplaceableBackend::limits() const {
  const auto backend = inner();
  return backend ? backend->limits() : LocalLimits();
}

void ReplaceableBackend::NoteHit(std::string_view key) {
  if (const auto backend = inner()) backend->NoteHit(key);
}

std::optional<LogEnd> ReplaceableBackend::log_end() const {
  const auto backend = inner();
  return backend ? backend->log_end() : LogEnd{.index = detachments_};
}

MonoTime ReplaceableBackend::confirmed_at() const {
  const auto backend = inner();
  return backend ? backend->confirmed_at() : MonoTime{};
}

bool ReplaceableBackend::IsMergedAfter(const engine::MarkId& mark, uint64_t index) const {
  const auto backend = inner();
  return backend && backend->IsMergedAfter(mark, index);
}

void ReplaceableBackend::Observe(absl::Span<const CacheQuery> queries, bool may_block,
                                 Observed done) {
  if (const auto backend = inner()) return backend->Observe(queries, may_block, std::move(done));
  done({queries.size(), Observation{.end = {.index = detachments_}}});
}

// --- Writes

bool ReplaceableBackend::reaches_master() const {
  const auto backend = inner();
  return backend && backend->reaches_master();
}

bool ReplaceableBackend::fills_need_messages() const {
  const auto backend = inner();
  return !backend || backend->fills_need_messages();
}

absl::Status ReplaceableBackend::CheckDeliverable() const {
  if (closed()) return absl::CancelledError("the node is closed");
  const auto backend = inner();
  return backend ? backend->CheckDeliverable() : NoGroupError();
}

void ReplaceableBackend::Send(const Command& command, Done<Outcome> done) {
  if (const auto backend = inner()) return backend->Send(command, std::move(done));
  done(NoGroupError());
}

AsyncOperation ReplaceableBackend::BeginInline(const Command& command,
                                               std::function<void(absl::StatusOr<Outcome>)> done) {
  // The end of an inner node cancels its writes, but the CacheNode itself goes on.
  auto answer = [this, done, before = detachments_.load()](absl::StatusOr<Outcome> outcome) {
    if (absl::IsCancelled(outcome.status()) && (detachments_ != before || !inner()))
      outcome = engine::WithUnknownOutcome(NoGroupError());
    done(std::move(outcome));
  };
  const auto backend = inner();
  AsyncOperation begun =
      backend ? backend->Begin(command, std::move(answer)) : OperationOf(NoGroupError());
  if (begun.status().ok()) return begun;
  done(begun.status());
  return {};
}

absl::StatusOr<Outcome> ReplaceableBackend::Execute(const Command& command) {
  const auto result = std::make_shared<OneShot<absl::StatusOr<Outcome>>>();
  const auto done = [result](absl::StatusOr<Outcome> outcome) { result->Set(std::move(outcome)); };
  BeginInline(command, done).status().IgnoreError();
  return std::move(result->Get());
}

AsyncOperation ReplaceableBackend::Begin(const Command& command, Done<Outcome> done) {
  const auto result = std::make_shared<absl::StatusOr<Outcome>>();
  absl::StatusOr<HookedAsync::Answer> post =
      Accept([result, done = std::move(done)](const absl::Status&) mutable {
        if (done) done(std::move(*result));
      });
  if (!post.ok()) return OperationOf(post.status());
  return BeginInline(command, [result, post = *std::move(post)](absl::StatusOr<Outcome> outcome) {
    *result = std::move(outcome);
    post(absl::OkStatus());
  });
}

SharedCommand ClearAllCommand(const CacheBackend& backend) {
  const auto keys = engine::KeysOfAllCaches();
  internal::Request request({.rule = "cache.invalidate",
                             .key = {keys.front(), {engine::kCacheDatabase}},
                             .ack = backend.invalidation_ack(),
                             .timeout = CacheOptions().timeout});
  for (size_t i = 1; i < keys.size(); ++i) request.AddKey({keys[i], {engine::kCacheDatabase}});
  return CopyCommand(request.command());
}

}  // namespace vigil
