// NodeImpl: implements Node. It converts between the types of the API and those
// of the parts (node_parts.h), and bounds the time that their start and their
// end may take.
#ifndef VIGIL_NODE_NODE_IMPL_H_
#define VIGIL_NODE_NODE_IMPL_H_

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "vigil/node.h"
#include "vigil/node/node_parts.h"

namespace vigil {

class NodeImpl final : public Node {
 public:
  // Implements Node::Open, with any storage. REQUIRES: the options are valid.
  static absl::StatusOr<std::unique_ptr<Node>> Open(const Options& options,
                                                    const WorkOptions& work,
                                                    OpenStorage open_storage);

  explicit NodeImpl(const Options& options) : parts_(new NodeParts(options)) {}
  // Returns after close_timeout at the latest.
  ~NodeImpl() override;
  // Instead of the destructor (NodeParts::Halt), and within the same time, even
  // if a callback never returns.
  void Halt();
  // Whether this thread is in a callback of this node.
  bool InCallback() const;
  absl::Duration close_timeout() const { return parts_->options.close_timeout; }

  absl::StatusOr<Value> Get(std::string_view key,
                            const ReadOptions& options) const override;
  absl::StatusOr<PinnedValue> GetPinned(
      std::string_view key, const ReadOptions& options) const override;
  Values GetMany(const std::vector<std::string_view>& keys,
                 const ReadOptions& options) const override;
  absl::StatusOr<std::string> GetRange(
      std::string_view key, uint64_t offset, uint64_t length,
      const ReadOptions& options) const override;
  bool Exists(std::string_view key, const ReadOptions& options) const override;
  absl::StatusOr<KeyInfo> Inspect(std::string_view key,
                                  const ReadOptions& options) const override;
  absl::StatusOr<absl::Duration> TimeToLive(
      std::string_view key, const ReadOptions& options) const override;
  bool Touch(std::string_view key, const ReadOptions& options) const override;
  void Prefetch(absl::Span<const std::string_view> keys,
                const ReadOptions& options) const override {
    if (HasDatabase(options)) parts_->engine->Prefetch(keys, options.database);
  }
  absl::StatusOr<std::string> GetOrLoad(std::string_view key,
                                        const Loader& loader,
                                        const LoadOptions& options) override;
  absl::StatusOr<ScanPage> Scan(const ScanOptions& options) const override;
  absl::StatusOr<std::string> RandomKey(
      const ReadOptions& options) const override;
  uint64_t KeyCount(const ReadOptions& options) const override;
  void ForEach(const std::function<void(std::string_view, const Value&)>& visit,
               const ReadOptions& options) const override;
  absl::StatusOr<Receipt> Update(absl::Span<const KeyName> keys,
                                 Transaction::Body body,
                                 const TransactOptions& options) override {
    return parts_->transactions->Update(keys, body, options);
  }
  absl::StatusOr<TransactResult> Transact(
      absl::Span<const KeyName> keys, Transaction::Body body,
      const TransactOptions& options) override {
    return parts_->transactions->Transact(keys, body, options);
  }
  int CountReplicas(const Receipt& receipt) const override {
    return parts_->commands->writer().CountReplicas(receipt);
  }
  Async& async() override { return *parts_->async; }
  absl::StatusOr<ReadPoint> Read(const Freshness& freshness,
                                 const std::function<void()>& read,
                                 absl::Duration timeout) const override;
  absl::Status Backup(const std::string& dir,
                      const WorkOptions& options) override;
  absl::Status PersistLog() override { return parts_->engine->Persist(); }
  absl::Status Checkpoint(const WorkOptions& options) override {
    return parts_->backups->Checkpoint(
        *parts_->engine, Limit::In(options.timeout, options.cancel));
  }
  absl::Status AddMember(const std::string& name,
                         absl::Duration timeout) override;
  absl::Status AddReadReplica(const std::string& name,
                              absl::Duration timeout) override;
  absl::Status RemoveMember(const std::string& name,
                            absl::Duration timeout) override;
  absl::Status ReplaceMember(const std::string& name,
                             const std::string& newcomer,
                             absl::Duration timeout) override;
  absl::StatusOr<RecoveryReport> Recover(
      const RecoverOptions& options) override;
  absl::Status MoveMember(const std::string& name, const std::string& address,
                          absl::Duration timeout) override;
  absl::Status SetOptions(const OptionChanges& changes) override;
  Options GetOptions() const override { return *parts_->live_options->get(); }
  absl::Status UpdateSecurity(const SecurityOptions& security,
                              absl::Duration timeout) override;
  absl::Status Failover(const std::string& target,
                        absl::Duration timeout) override;
  void SetHealth(const absl::Status& health) override {
    if (parts_->handovers) parts_->handovers->SetHealth(health);
  }
  RoleView role() const override { return parts_->callbacks.roles.latest(); }
  NodeStatus status() const override;
  Subscription OnRole(std::function<void(const RoleView&)> listener) override;
  Subscription OnEvent(std::function<void(const Event&)> listener) override {
    return parts_->callbacks.events.Subscribe(std::move(listener));
  }
  absl::StatusOr<Subscription> Watch(
      const WatchOptions& options,
      std::function<void(const ChangeBatch&)> callback) override;

 private:
  friend class NodeGuard;

  absl::StatusOr<Outcome> ExecuteCommand(const Command& command) override {
    return parts_->commands->Execute(command);
  }
  bool HasDatabase(const ReadOptions& options) const {
    return options.database >= 0 &&
           options.database < parts_->options.databases;
  }
  bool HasData() const { return parts_->presence->HasData(); }
  absl::Status NotFound(bool had_data) const {
    return parts_->presence->NotFound(had_data);
  }

  NodeParts* const parts_;  // owned, but another thread deletes it
  const MonoTime opened_ = parts_->clock.Mono();
};

}  // namespace vigil

#endif  // VIGIL_NODE_NODE_IMPL_H_
