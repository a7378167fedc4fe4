#include "vigil/cache_node.h"

#include <utility>

#include "engine/base/out_of_memory.h"
#include "engine/command/duration_check.h"
#include "vigil/internal/cache_node/cache_node_parts.h"
#include "vigil/internal/config/option_files.h"
#include "vigil/internal/hooks.h"
#include "vigil/recipes/target.h"
#include "vigil/untyped_cache.h"

namespace vigil {

absl::StatusOr<std::unique_ptr<CacheNode>> CacheNode::Open(const CacheNodeOptions& options) {
  if (absl::Status s = options.Validate(); !s.ok()) return s;
  // Each inner node reads the certificates again, and the working directory may change meanwhile.
  CacheNodeOptions absolute = options;
  absolute.tls = WithAbsolutePaths(options.tls);
  std::unique_ptr<CacheNode> node(new CacheNode);
  CacheNodeParts* const parts = node->parts_ = new CacheNodeParts(absolute);
  // Another thread opens the node, so that the threads that gRPC starts inherit its signal mask.
  const auto start = [parts](const Limit&) {
    return CatchOutOfMemory([&] { return parts->supervisor.Start(); });
  };
  if (absl::Status s = BlockingTask::Begin("vigil-open", "the start", {}, start)->Await(); !s.ok())
    return s;
  // The hook is registered after the node has used its libraries. See exit_hook.h.
  parts->exit_hook.emplace([parts] { parts->Halt(); }, options.close_timeout);
  return node;
}

CacheNode::~CacheNode() {
  if (parts_ == nullptr || parts_->guard().forked()) return;
  // The listeners are told even if exit() has halted the node, because they still refer to it.
  parts_->store.AnnounceClose();
  const auto destroy = [parts = parts_] {
    // This happens if a callback calls exit(), and a static object owns the node.
    if (parts->InCallback()) return parts->Halt();
    parts->Close(/*ends_callbacks=*/true).IgnoreError();  // Close() logs its error.
    parts->backend.reporter().Close(kReportGrace);
    delete parts;
  };
  parts_->exit_hook ? parts_->exit_hook->Preempt(destroy) : destroy();
}

absl::Status CacheNode::Close() {
  if (parts_->guard().refuses()) return parts_->guard().Refusal();
  if (parts_->InCallback()) {
    return absl::FailedPreconditionError(
        "Close was called from a callback of the node, which it would wait for");
  }
  parts_->store.AnnounceClose();
  return parts_->Close(/*ends_callbacks=*/true);
}

absl::Status CacheNode::WaitUntilReady(Duration timeout) {
  if (parts_->guard().refuses()) return parts_->guard().Refusal();
  if (absl::Status s = internal::CheckDuration("timeout", timeout); !s.ok()) return s;
  return parts_->supervisor.AwaitReady(timeout);
}

NodeStatus CacheNode::status() const {
  if (!parts_->guard().refuses()) return parts_->supervisor.status();
  NodeStatus refused;
  refused.health = parts_->guard().Refusal();
  refused.unavailable_reason = std::string(refused.health.message());
  return refused;
}

absl::StatusOr<Receipt> CacheNode::Publish(OneString channel, OneString message,
                                           const WriteOptions& options) {
  return parts_->store.Publish(channel, message, options);
}

absl::StatusOr<Subscription> CacheNode::Subscribe(OneString channel,
                                                  std::function<void(std::string_view)> callback,
                                                  std::function<void()> on_gap) {
  return parts_->store.Subscribe(channel, std::move(callback), std::move(on_gap));
}

AsyncCacheNode CacheNode::async() { return AsyncCacheNode(parts_->store.async()); }

Subscription CacheNode::OnStartOver(std::function<void()> listener) {
  if (parts_->guard().refuses()) return {};
  return parts_->supervisor.OnStartOver(std::move(listener));
}

Store& internal::StoreOf(CacheNode& node) { return CacheNodeParts::Of(node).store; }

absl::Status internal::AwaitCopy(Store& of_cache_node, std::optional<Duration> timeout) {
  return static_cast<ReplaceableStore&>(of_cache_node).AwaitCopy(timeout).status();
}

internal::UntypedCache::UntypedCache(CacheNode& node, std::string_view name,
                                     const CacheOptions& options, ObjectDecoder decoder)
    : UntypedCache(nullptr, CachesOf(node), name, options, decoder) {}

std::shared_ptr<CacheService> CachesOf(CacheNode& node) {
  return CacheNodeParts::Of(node).backend.caches();
}

Subscription ListenToKeys(CacheNode& node, HookedNode::KeyListener listener) {
  CacheNodeParts& parts = CacheNodeParts::Of(node);
  if (parts.guard().refuses()) return {};
  return ListenTo(parts.backend.listeners(), std::move(listener));
}

}  // namespace vigil
