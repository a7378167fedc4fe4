#include "vigil/internal/cache_node/inner_node.h"

#include <cassert>

#include "vigil/internal/node/node_impl.h"

namespace vigil {

absl::Status InnerNode::Open(const Options& options) {
  assert(parts_ == nullptr);
  absl::StatusOr<std::unique_ptr<Node>> opened = NodeImpl::OpenInner(options, owner_);
  if (!opened.ok()) return opened.status();
  ServerStatus server = (*opened)->status().server;
  parts_ = &PartsOf(**opened);
  const MutexLock lock(mu_);
  node_ = *std::move(opened);
  server_ = std::move(server);
  return absl::OkStatus();
}

void InnerNode::Attach() {
  changes_ =
      ListenTo(parts_->engine->waiters(), [this](std::optional<std::string_view> key, bool, bool) {
        backend_.listeners()->OnCacheChange(key.value_or(engine::kAnyCacheEntry));
      });
  backend_.Attach(*parts_->cache_backend, *backend_.caches());
  store_.Attach(*node());
  backend_.listeners()->OnAnyChange();
}

Node* InnerNode::node() const {
  const MutexLock lock(mu_);
  return node_.get();
}

void InnerNode::Detach() {
  store_.Detach();
  backend_.Detach(*backend_.caches());
  backend_.listeners()->OnAnyChange();
  changes_ = {};
}

void InnerNode::Discard() {
  Detach();
  if (parts_ != nullptr) {
    parts_->Abandon();
    parts_->reader->Stop();
  }
  Destroy();
}

InnerNodeFacts InnerNode::Leave() {
  Detach();
  Node* const closing = node();
  // Until the node has closed, its autopilot may still give another node a vote.
  InnerNodeFacts last = closing != nullptr && closing->Close().ok() ? facts() : InnerNodeFacts{};
  Destroy();
  return last;
}

void InnerNode::Destroy() {
  store_.AwaitCalls();
  parts_ = nullptr;
  std::unique_ptr<Node> ending;  // Destroyed after the lock is released.
  const MutexLock lock(mu_);
  ending = std::move(node_);
}

InnerNodeFacts InnerNode::facts() const {
  if (parts_ == nullptr) return {};
  // The confirmation is read first, so that the lineage is at least as new.
  const MonoTime confirmed_at = parts_->replicator->confirmed_at();
  return InnerNodeFacts::Of(parts_->replicator->status(), confirmed_at,
                            !parts_->monitor || !parts_->monitor->no_quorum_since());
}

NodeStatus InnerNode::status() const {
  const MutexLock lock(mu_);
  if (node_ != nullptr) return node_->status();
  NodeStatus status;
  status.kind = MemberKind::kNewcomer;
  status.server = server_;
  ReportCaches(*backend_.caches(), status);
  owner_.amend_status(status);
  return status;
}

}  // namespace vigil
