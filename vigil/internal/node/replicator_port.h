// ReplicatorPort: the ReplicationPort of a real node.
//
// Thread-safe. Lifetime: `engine` and `replicator` must outlive it.
#ifndef VIGIL_INTERNAL_NODE_REPLICATOR_PORT_H_
#define VIGIL_INTERNAL_NODE_REPLICATOR_PORT_H_

#include <cstdint>
#include <functional>
#include <utility>

#include "engine/engine.h"
#include "replication/replicator.h"
#include "vigil/internal/write/replication_port.h"

namespace vigil {

class ReplicatorPort final : public ReplicationPort {
 public:
  ReplicatorPort(engine::Engine& engine, replication::Replicator& replicator,
                 std::function<absl::Status()> not_master)
      : engine_(engine), replicator_(replicator), not_master_(std::move(not_master)) {}

  replication::WriteTerms write_terms() const override { return replicator_.write_terms(); }
  replication::CommitPoint commit_point() const override { return replicator_.commit_point(); }
  replication::EndedEpoch ended_epoch() const override { return replicator_.ended_epoch(); }
  bool isolated() const override { return replicator_.isolated(); }
  Epoch EpochAt(uint64_t index) const override {
    return replicator_.log_facts().history.EpochAt(index);
  }
  uint64_t epoch_id() const override { return replicator_.epoch_id(); }
  bool Shares(uint64_t epoch_id, uint64_t index) const override {
    return replicator_.Shares(epoch_id, index);
  }
  Lineage lineage() const override { return replicator_.log_end().lineage; }
  absl::Status NotMaster() const override { return not_master_(); }

  void Want(const replication::Awaited& awaited) override { replicator_.Want(awaited); }
  void Flush() override { replicator_.Flush(); }
  void BeginBatch() override { replicator_.BeginBatch(); }
  void EndBatch() override { replicator_.EndBatch(); }
  void HoldFills(uint64_t after, uint64_t last) override { replicator_.HoldFills(after, last); }

  void AwaitCommits(MonoTime deadline, absl::FunctionRef<bool()> done) override {
    for (;;) {
      const uint64_t seen = replicator_.commit_moved().Seen();
      if (done() || !replicator_.commit_moved().WaitPast(seen, deadline)) return;
    }
  }

 private:
  engine::Engine& engine_;
  replication::Replicator& replicator_;
  const std::function<absl::Status()> not_master_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_NODE_REPLICATOR_PORT_H_
