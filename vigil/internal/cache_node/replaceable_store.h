// ReplaceableStore: the Store on which the recipes of a CacheNode run. They are the recipes of a Node,
// and do not know that the inner node beneath them can be replaced.
//
//   writes          take the way of an invalidation (ReplaceableBackend), and so need no copy
//   reads           need an attached inner node, and the group's lease
//   subscriptions   move to each new inner node (MessageRelay)
//
// A blocking call first waits for the copy, so that its caller can then read what it has written. The
// application never sees this object, and the master decides which writes it admits
// (write/cache_node_writes.h).
//
// Thread-safety: thread-safe, except that one thread at a time calls the methods for InnerNode.
// Lifetime: `backend` outlives it.
#ifndef VIGIL_INTERNAL_CACHE_NODE_REPLACEABLE_STORE_H_
#define VIGIL_INTERNAL_CACHE_NODE_REPLACEABLE_STORE_H_

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "engine/concurrency/mutex.h"
#include "engine/concurrency/rcu_pointer.h"
#include "vigil/internal/cache_node/cache_node_backend.h"
#include "vigil/internal/cache_node/message_relay.h"
#include "vigil/internal/watch/feeds.h"
#include "vigil/node.h"

namespace vigil {

class ReplaceableStore final : public Store {
 public:
  // If `options` have peers, every call returns kFailedPrecondition.
  ReplaceableStore(CacheNodeBackend& backend, const CacheNodeOptions& options);
  ~ReplaceableStore() override;

  // --- For InnerNode.
  // While `expects` is true, AwaitCopy() waits for Attach(). Initially false.
  void ExpectNode(bool expects);
  void Attach(Node& node);
  // No call begins to use the node after Detach(). The caller must end the calls that wait in the node,
  // and then call AwaitCalls(), before it destroys the node.
  void Detach();
  void AwaitCalls() { node_.Retract(); }

  // Stops the jobs of leaders, and ends the leases of locks. Idempotent.
  void AnnounceClose();
  // Waits while a new node copies its group's data. Returns the rest of `timeout`, or kUnavailable if
  // no node is attached afterwards.
  absl::StatusOr<absl::Duration> AwaitCopy(std::optional<Duration> timeout) const;

  // --- Store. The reads that have no time-out do not wait for the copy.
  absl::StatusOr<Value> Get(OneString key, const ReadOptions& options) const override;
  absl::StatusOr<FreshValue> Get(OneString key, const Freshness& freshness,
                                 const ReadOptions& options,
                                 std::optional<Duration> timeout) const override;
  absl::StatusOr<Values> GetMany(Items<std::string_view> keys,
                                 const ReadOptions& options) const override;
  absl::StatusOr<std::string> GetRange(OneString key, uint64_t offset, uint64_t length,
                                       const ReadOptions& options) const override;
  absl::StatusOr<bool> Exists(OneString key, const ReadOptions& options) const override;
  absl::StatusOr<KeyInfo> Inspect(OneString key, const ReadOptions& options) const override;
  absl::StatusOr<absl::Duration> TimeToLive(OneString key,
                                            const ReadOptions& options) const override;
  absl::StatusOr<uint64_t> KeyCount(const ReadOptions& options) const override;
  absl::Status Scan(const ScanOptions& options, const PageVisitor& visit) const override;
  absl::StatusOr<Receipt> Update(Items<KeyName> keys, Transaction::Body body,
                                 const TransactOptions& options) override;
  Async& async() override;
  // As MessageRelay::Watch.
  absl::StatusOr<Subscription> Watch(const WatchOptions& options,
                                     std::function<void(const ChangeBatch&)> callback) override;
  absl::StatusOr<Subscription> Subscribe(OneString channel,
                                         std::function<void(std::string_view)> callback,
                                         std::function<void()> on_gap) override;
  Subscription OnClose(std::function<void()> listener) override;

 private:
  class AsyncCalls;

  absl::Status ExecuteCommand(const Command& command, Outcome& outcome) override;
  // Returns the error with which every call is refused, or OK.
  absl::Status CheckCall() const;
  absl::Status CheckWrite(const Command& command) const;
  // Returns read(node), or the error why no node may be read.
  template <typename Read>
  std::invoke_result_t<Read, Store&> WithNode(Read read) const;
  RcuPointer<Node>::Reader node() const { return node_.Read(is_attached_); }

  CacheNodeBackend& backend_;
  const bool has_peers_;
  const absl::Duration lock_ttl_max_;
  const std::unique_ptr<AsyncCalls> async_;
  CloseFeed closing_;
  MessageRelay messages_;
  RcuPointer<Node> node_;
  std::atomic<bool> is_attached_{false};  // Becomes true only while mu_ is held.
  mutable Mutex mu_;
  mutable CondVar changed_;
  bool expects_node_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_NODE_REPLACEABLE_STORE_H_
