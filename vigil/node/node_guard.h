// NodeGuard: the Node that the application gets. It ties a NodeImpl to the
// process that opened it.
//
//   in that process     passes every call on
//   in a forked child   refuses every call, and touches nothing of the node
//   in a transaction    refuses the calls of its body, which holds locks
//   at exit()           halts the node: it stops and syncs, but nothing is freed,
//                       because the application's threads may still call it
//
// A method that is added to Node does not compile until it is guarded here.
// Asynchronous calls are refused where they all take their permit (AcquirePermit),
// and those of admin() by NodeAdminImpl.
#ifndef VIGIL_NODE_NODE_GUARD_H_
#define VIGIL_NODE_NODE_GUARD_H_

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "vigil/node.h"
#include "vigil/node/node_impl.h"
#include "vigil/tasks/exit_hook.h"
#include "vigil/write/call_guard.h"

namespace vigil {

class NodeGuard final : public Node {
 public:
  // REQUIRES: the node has started, and so has used its libraries.
  explicit NodeGuard(std::unique_ptr<NodeImpl> node);
  ~NodeGuard() override;
  void Abandon() { node_->Abandon(); }  // as in NodeParts

  using Node::Get;
  using Node::Scan;
  absl::StatusOr<Value> Get(std::string_view key,
                            const ReadOptions& options) const override {
    if (refuses()) return Refusal();
    return node_->Get(key, options);
  }
  absl::StatusOr<PinnedValue> GetPinned(
      std::string_view key, const ReadOptions& options) const override {
    return Call(&NodeImpl::GetPinned, key, options);
  }
  absl::StatusOr<Values> GetMany(Items<std::string_view> keys,
                                 const ReadOptions& options) const override {
    return Call(&NodeImpl::GetMany, keys, options);
  }
  absl::StatusOr<std::string> GetRange(
      std::string_view key, uint64_t offset, uint64_t length,
      const ReadOptions& options) const override {
    return Call(&NodeImpl::GetRange, key, offset, length, options);
  }
  absl::StatusOr<bool> Exists(std::string_view key,
                              const ReadOptions& options) const override {
    return Call(&NodeImpl::Exists, key, options);
  }
  absl::StatusOr<KeyInfo> Inspect(std::string_view key,
                                  const ReadOptions& options) const override {
    return Call(&NodeImpl::Inspect, key, options);
  }
  absl::StatusOr<absl::Duration> TimeToLive(
      std::string_view key, const ReadOptions& options) const override {
    return Call(&NodeImpl::TimeToLive, key, options);
  }
  absl::StatusOr<bool> Touch(std::string_view key,
                             const ReadOptions& options) const override {
    return Call(&NodeImpl::Touch, key, options);
  }
  void Prefetch(absl::Span<const std::string_view> keys,
                const ReadOptions& options) const override {
    if (!refuses()) node_->Prefetch(keys, options);
  }
  absl::StatusOr<std::string> GetOrLoad(std::string_view key,
                                        const Loader& loader,
                                        const LoadOptions& options) override {
    return Call(&NodeImpl::GetOrLoad, key, loader, options);
  }
  absl::StatusOr<ScanPage> Scan(const ScanOptions& options) const override {
    if (refuses()) return Refusal();
    return node_->Scan(options);
  }
  absl::StatusOr<std::string> RandomKey(
      const ReadOptions& options) const override {
    return Call(&NodeImpl::RandomKey, options);
  }
  absl::StatusOr<uint64_t> KeyCount(const ReadOptions& options) const override {
    return Call(&NodeImpl::KeyCount, options);
  }
  absl::Status ForEach(
      const std::function<void(std::string_view, const Value&)>& visit,
      const ReadOptions& options) const override {
    return Call(&NodeImpl::ForEach, visit, options);
  }
  absl::StatusOr<Receipt> Update(Items<KeyName> keys, Transaction::Body body,
                                 const TransactOptions& options) override {
    return Call(&NodeImpl::Update, keys, body, options);
  }
  absl::StatusOr<TransactResult> Transact(
      Items<KeyName> keys, Transaction::Body body,
      const TransactOptions& options) override {
    return Call(&NodeImpl::Transact, keys, body, options);
  }
  absl::StatusOr<Subscription> RegisterProcedure(std::string_view name,
                                                 Procedure procedure) override;
  int CountReplicas(const Receipt& receipt) const override {
    return refuses() ? 0 : node_->CountReplicas(receipt);
  }
  Async& async() override { return node_->async(); }
  absl::StatusOr<ReadPoint> Read(const Freshness& freshness,
                                 const std::function<void()>& read,
                                 Duration timeout) const override {
    return Call(&NodeImpl::Read, freshness, read, timeout);
  }
  absl::Status PersistLog() override { return Call(&NodeImpl::PersistLog); }
  absl::Status WaitUntilReady(Duration timeout) override {
    return Call(&NodeImpl::WaitUntilReady, timeout);
  }
  absl::Status Close() override { return Call(&NodeImpl::Close); }
  Subscription OnClose(std::function<void()> listener) override;
  NodeAdmin& admin() override { return node_->admin(); }
  void SetHealth(const absl::Status& health) override {
    if (!refuses()) node_->SetHealth(health);
  }
  RoleView role() const override;
  NodeStatus status() const override;
  Subscription WakeOnChange(absl::Span<const KeyName> keys,
                            std::string_view queue,
                            std::function<void()> wake) override;
  Subscription OnRole(std::function<void(const RoleView&)> listener) override;
  Subscription OnEvent(std::function<void(const Event&)> listener) override;
  absl::StatusOr<Subscription> Watch(
      const WatchOptions& options,
      std::function<void(const ChangeBatch&)> callback) override;
  absl::StatusOr<Subscription> Subscribe(
      std::string_view channel,
      std::function<void(std::string_view)> callback) override;

 private:
  absl::StatusOr<Outcome> ExecuteCommand(const Command& command) override {
    if (refuses()) return Refusal();
    return node_->ExecuteCommand(command);
  }

  bool forked() const { return guard_.forked(); }
  bool refuses() const { return guard_.refuses(); }
  absl::Status Refusal() const { return guard_.Refusal(); }
  // For the methods that can return an error.
  template <typename Method, typename... Args>
  std::invoke_result_t<Method, NodeImpl*, const Args&...> Call(
      Method method, const Args&... args) const {
    if (refuses()) [[unlikely]]
      return Refusal();
    return (node_->*method)(args...);
  }

  NodeImpl* const node_;  // owned, but freed neither in a child nor at exit
  const CallGuard guard_;
  ExitHook exit_hook_;
};

}  // namespace vigil

#endif  // VIGIL_NODE_NODE_GUARD_H_
