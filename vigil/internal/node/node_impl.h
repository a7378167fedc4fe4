// NodeImpl: implements Node. It converts between the types of the API and the types of the node's
// parts (node_parts.h), and limits how long startup and shutdown may take. A node belongs to the
// process that opened it. Three situations need special handling:
//
// - In a forked child, the node refuses every call and touches none of its parts.
// - In the body of a transaction, the node refuses every call, because the body holds locks.
// - At exit(), the node halts: it stops and syncs its log. Nothing is freed, because the
//   application's threads may still call the node.
//
// Every method therefore checks `guard_` first. Asynchronous calls are checked in
// AckWaiter::AcquirePermit, and calls through admin() are checked in NodeAdminImpl.
#ifndef VIGIL_INTERNAL_NODE_NODE_IMPL_H_
#define VIGIL_INTERNAL_NODE_NODE_IMPL_H_

#include <functional>
#include <memory>
#include <mutex>
#include <new>
#include <optional>
#include <string>
#include <string_view>

#include "vigil/internal/config/layer_options.h"
#include "vigil/internal/hooks.h"
#include "vigil/internal/node/node_admin.h"
#include "vigil/internal/node/node_parts.h"
#include "vigil/internal/server_node.h"
#include "vigil/internal/tasks/blocking_task.h"
#include "vigil/internal/tasks/exit_hook.h"
#include "vigil/internal/write/transaction_impl.h"

namespace vigil {

// How long to wait for the application's logger when no other timeout applies. This is enough for a
// logger that keeps up with its messages, even on a busy machine.
inline constexpr absl::Duration kReportGrace = absl::Milliseconds(500);

// Runs `end` on another thread, and abandons that thread with a warning after `timeout`.
void EndWithin(absl::Duration timeout, const Logger& logger, const std::function<void()>& end);

// Adds `listener` to `waiters` until the subscription ends.
Subscription ListenTo(std::shared_ptr<engine::KeyWaiters> waiters,
                      HookedNode::KeyListener listener);

class NodeImpl final : public HookedNode {
 public:
  // Implements Node::Open with a replaceable storage, network and clock. A null `network` means
  // gRPC, and a null `clock` means the system clock.
  // REQUIRES: the options are valid.
  static absl::StatusOr<std::unique_ptr<Node>> Open(
      const Options& options, const TaskOptions& work, OpenStorage open_storage,
      std::unique_ptr<NodeNetwork> network = nullptr,
      std::shared_ptr<SharedPort> shared_port = nullptr, const Clock* clock = nullptr);

  // Opens the inner node of a CacheNode. Such a node has no disk that could hang, so it starts and
  // ends on the caller's thread. `owner` must outlive the node, and must end it at exit().
  static absl::StatusOr<std::unique_ptr<Node>> OpenInner(const Options& options,
                                                         const NodeOwner& owner);

  NodeImpl(const Options& options, const Clock* clock, const NodeOwner* owner)
      : HookedNode(DefaultAckOf(options), options.default_timeout),
        parts_(new NodeParts(options, clock, owner, *this)) {}
  // Returns after close_timeout at the latest.
  ~NodeImpl() override;
  // Runs the destructor, except in a forked child and during exit().
  void operator delete(NodeImpl* node, std::destroying_delete_t);
  // Stops the node without freeing it (NodeParts::Halt). Called at exit() in place of the
  // destructor. Returns after close_timeout at the latest, even if a callback never returns.
  void Halt();
  void Abandon() { parts_->Abandon(); }

  // Returns true if the calling thread is running a callback of this node.
  bool InCallback() const {
    return parts_->callbacks.executor.IsCurrentThread() || parts_->callbacks.gate->IsInside();
  }

  absl::Duration close_timeout() const { return parts_->options.close_timeout; }

  using Node::Get;
  absl::StatusOr<Value> Get(OneString key, const ReadOptions& options) const override;
  absl::StatusOr<Values> GetMany(Items<std::string_view> keys,
                                 const ReadOptions& options) const override;
  absl::StatusOr<std::string> GetRange(OneString key, uint64_t offset, uint64_t length,
                                       const ReadOptions& options) const override;
  absl::StatusOr<bool> Exists(OneString key, const ReadOptions& options) const override;
  absl::StatusOr<KeyInfo> Inspect(OneString key, const ReadOptions& options) const override;
  absl::StatusOr<absl::Duration> TimeToLive(OneString key,
                                            const ReadOptions& options) const override;

  absl::StatusOr<uint64_t> KeyCount(const ReadOptions& options) const override;
  absl::StatusOr<Receipt> Update(Items<KeyName> keys, Transaction::Body body,
                                 const TransactOptions& options) override {
    if (guard_.refuses()) return guard_.Refusal();
    return parts_->transactions->Update(keys, body, options);
  }
  absl::StatusOr<CommitResult> Transact(Items<KeyName> keys, Transaction::Body body,
                                        const TransactOptions& options,
                                        bool manual_flush) override {
    if (guard_.refuses()) return guard_.Refusal();
    return parts_->transactions->Transact(keys, body, options, manual_flush);
  }
  absl::StatusOr<Receipt> UpdateFromSource(Transaction::Body body,
                                           TransactOptions options) override {
    if (guard_.refuses()) return guard_.Refusal();
    options.all_keys = true;
    return parts_->transactions->Update({}, body, options,
                                        /*from_source=*/true);
  }
  int CountReplicas(const LogPosition& write) const override {
    return guard_.refuses() ? 0 : parts_->commands->writer().CountReplicas(write);
  }
  const ReplicationPort& replication_port() const override {
    return parts_->commands->writer().port();
  }
  void SuspendWrites(std::string reason) override {
    if (!guard_.refuses()) parts_->commands->Suspend(std::move(reason));
  }
  void SetAlarm(const std::string& alarm) override {
    if (!guard_.refuses()) parts_->alarm.Set(alarm);
  }
  absl::Status PersistLog() override;
  absl::StatusOr<uint64_t> Digest() const override;
  absl::Status ReasonToRestart() const override {
    // After a disk failure, return OK until the engine has written the file that tells the next
    // start about the failure. Read the health first, so that a failure between the two calls is
    // not reported too early.
    const absl::Status health = parts_->engine->health();
    return parts_->engine->owes_failure_mark() ? absl::OkStatus() : health;
  }
  Eviction eviction() const override { return parts_->engine->eviction(); }
  LimitsInForce limits() const override { return ToLimitsInForce(parts_->engine->limits()); }
  absl::StatusOr<Subscription> RegisterProcedure(std::string_view name,
                                                 Procedure procedure) override;
  bool SyncsEachWrite() const override { return parts_->commands->writer().sync_all(); }
  absl::Status WaitInline(const Receipt& receipt, Ack ack, Duration timeout,
                          absl::AnyInvocable<void(absl::Status)> done) override;
  Async& async() override { return *parts_->async; }

  Subscription OnClose(std::function<void()> listener) override {
    if (guard_.refuses()) return {};
    return parts_->callbacks.closing.Subscribe(std::move(listener));
  }
  // Calls the listeners that were registered with OnClose(). Idempotent.
  void AnnounceClose() {
    if (parts_->async) parts_->async->closing.request_stop();
    parts_->callbacks.closing.Publish();
  }

  Subscription WakeOnChange(absl::Span<const KeyName> keys, std::string_view queue,
                            std::function<void()> wake) override;
  Subscription ListenToKeys(KeyListener listener) override;

  absl::StatusOr<Subscription> Watch(const WatchOptions& options,
                                     std::function<void(const ChangeBatch&)> callback) override {
    if (guard_.refuses()) return guard_.Refusal();
    return OfThisProcess(parts_->changes->Watch(options, std::move(callback)));
  }

  absl::StatusOr<Subscription> Subscribe(OneString channel,
                                         std::function<void(std::string_view)> callback,
                                         std::function<void()> on_gap) override {
    if (guard_.refuses()) return guard_.Refusal();
    return OfThisProcess(
        parts_->messages->Subscribe(channel, std::move(callback), std::move(on_gap)));
  }

 private:
  // The non-virtual methods of Node use the private members of this class.
  friend class Node;
  friend NodeParts& PartsOf(const Node& node);
  friend Subscription ListenTo(std::shared_ptr<engine::KeyWaiters> waiters, KeyListener listener);

  static NodeImpl& Of(Node& node) { return static_cast<NodeImpl&>(node); }
  static const NodeImpl& Of(const Node& node) { return static_cast<const NodeImpl&>(node); }

  void BeginServing();
  absl::Status Stop();  // Implements Node::Close.
  absl::Status ExecuteCommand(const Command& command, Outcome& outcome) override {
    if (guard_.refuses()) return guard_.Refusal();
    return parts_->commands->Execute(command, outcome);
  }
  // Wraps `subscription` so that a forked child does not cancel it. Cancelling takes a lock and
  // waits for the callback thread, which does not exist in the child.
  static Subscription OfThisProcess(Subscription subscription);
  static absl::StatusOr<Subscription> OfThisProcess(absl::StatusOr<Subscription> subscribed) {
    if (!subscribed.ok()) return subscribed;
    return OfThisProcess(*std::move(subscribed));
  }
  bool HasDatabase(const ReadOptions& options) const {
    return parts_->engine->HasDatabase(options.database);
  }
  void NoteRead(std::string_view key, const ReadOptions& options) const {
    parts_->commands->recent_reads().Note({key, {options.database}});
  }
  // Every plain read begins with RefusesRead(). ReadRefusal() returns its error.
  bool RefusesRead() const { return guard_.refuses() || !parts_->staleness->Allows(); }
  [[gnu::cold, gnu::noinline]] absl::Status ReadRefusal() const {
    return guard_.would_refuse() ? guard_.Refusal()
                                 : parts_->presence->TooStale(*parts_->staleness);
  }
  uint64_t EpochId() const { return parts_->replicator->epoch_id(); }
  uint64_t EpochIdSince(uint64_t before) const { return parts_->replicator->EpochIdSince(before); }
  bool HasData() const { return parts_->presence->HasData(); }
  absl::Status NotFound(bool had_data) const { return parts_->presence->NotFound(had_data); }
  bool SawAll(bool had_data) const { return parts_->presence->SawAll(had_data); }
  absl::Status NoData() const { return parts_->presence->NoData(); }

  NodeParts* const parts_;  // Owned. The destructor deletes the parts on another thread.
  NodeAdminImpl admin_{*parts_};
  const MonoTime opened_ = parts_->clock.Mono();
  // The state of Close(). `closer_` is the task that stops the parts, and may still run after
  // Close() has returned. `closed_` is the result of Close().
  std::once_flag close_once_;
  std::shared_ptr<BlockingTask> closer_;
  absl::Status closed_;
  const CallGuard guard_;
  std::optional<ExitHook> exit_hook_;  // Set once the node has started.
};

// Returns the parts of `node`. Defined in node_of_server.cc.
NodeParts& PartsOf(const Node& node);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_NODE_NODE_IMPL_H_
