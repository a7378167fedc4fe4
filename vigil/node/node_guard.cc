#include "vigil/node/node_guard.h"

#include <utility>

namespace vigil {
namespace {

// To cancel a subscription takes a lock, and waits for the callback thread.
Subscription CancelledInThisProcessOnly(Subscription subscription) {
  auto held =
      std::make_shared<ProcessLocal<Subscription>>(std::move(subscription));
  return Subscription([held = std::move(held)]() mutable { held.reset(); });
}

}  // namespace

NodeGuard::NodeGuard(std::unique_ptr<NodeImpl> node)
    : node_(node.release()),
      exit_hook_([halted = node_] { halted->Halt(); }, node_->close_timeout()) {
}

NodeGuard::~NodeGuard() {
  if (forked()) return;
  // Also if exit() has closed the node already: its users refer to this object.
  node_->AnnounceClose();
  exit_hook_.Preempt([this] {
    // A callback has called exit(), which destroys a static owner of the node.
    if (node_->InCallback()) return node_->Halt();
    delete node_;
  });
}

absl::StatusOr<Subscription> NodeGuard::RegisterProcedure(std::string_view name,
                                                          Procedure procedure) {
  if (refuses()) return Refusal();
  auto registered = node_->RegisterProcedure(name, std::move(procedure));
  if (!registered.ok()) return registered;
  return CancelledInThisProcessOnly(*std::move(registered));
}

RoleView NodeGuard::role() const {
  if (!forked()) return node_->role();
  return {.reason = std::string(OpenedBeforeFork().message())};
}

NodeStatus NodeGuard::status() const {
  if (!refuses()) return node_->status();
  NodeStatus status;
  status.role = role();
  status.health = Refusal();
  status.obstacle = std::string(status.health.message());
  return status;
}

Subscription NodeGuard::WakeOnChange(absl::Span<const KeyName> keys,
                                     std::string_view queue,
                                     std::function<void()> wake) {
  if (refuses()) return {};
  return CancelledInThisProcessOnly(
      node_->WakeOnChange(keys, queue, std::move(wake)));
}

Subscription NodeGuard::OnClose(std::function<void()> listener) {
  if (refuses()) return {};
  return node_->OnClose(std::move(listener));
}

Subscription NodeGuard::OnRole(std::function<void(const RoleView&)> listener) {
  if (refuses()) return {};
  return CancelledInThisProcessOnly(node_->OnRole(std::move(listener)));
}

Subscription NodeGuard::OnEvent(std::function<void(const Event&)> listener) {
  if (refuses()) return {};
  return CancelledInThisProcessOnly(node_->OnEvent(std::move(listener)));
}

absl::StatusOr<Subscription> NodeGuard::Watch(
    const WatchOptions& options,
    std::function<void(const ChangeBatch&)> callback) {
  if (refuses()) return Refusal();
  auto watching = node_->Watch(options, std::move(callback));
  if (!watching.ok()) return watching;
  return CancelledInThisProcessOnly(*std::move(watching));
}

absl::StatusOr<Subscription> NodeGuard::Subscribe(
    std::string_view channel, std::function<void(std::string_view)> callback) {
  if (refuses()) return Refusal();
  auto subscribed = node_->Subscribe(channel, std::move(callback));
  if (!subscribed.ok()) return subscribed;
  return CancelledInThisProcessOnly(*std::move(subscribed));
}

}  // namespace vigil
