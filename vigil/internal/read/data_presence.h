// DataPresence: whether this node has the data of its group, so that a key which
// it does not find does not exist.
//
// Thread-safe.
// Lifetime: `engine` and `replicator` must outlive it.
#ifndef VIGIL_INTERNAL_READ_DATA_PRESENCE_H_
#define VIGIL_INTERNAL_READ_DATA_PRESENCE_H_

#include <atomic>
#include <cstddef>

#include "absl/status/status.h"
#include "engine/base/reason.h"
#include "engine/engine.h"
#include "replication/replicator.h"
#include "vigil/internal/read/fresh_read.h"
#include "vigil/internal/read/miss.h"

namespace vigil {

class DataPresence {
 public:
  // A node that begins empty cannot tell whether its group is new or whether it has
  // lost its data, until it has formed the group or caught up with it.
  // REQUIRES: the replicator has not been started.
  DataPresence(const engine::Engine& engine, const replication::Replicator& replicator)
      : replicator_(replicator),
        external_replica_phase_(engine.external_replica_phase()),
        absent_(engine.absent()),
        awaits_data_(engine.last_index() == 0) {}

  // Every Get asks this.
  bool HasData() const { return !AwaitsData() && absent_ == 0 && !loads_from_source(); }

  // Then even a key that is found may be incomplete.
  bool loads_from_source() const {
    return external_replica_phase_ == engine::ExternalReplicaPhase::kLoading;
  }

  // Whether a lookup has seen all keys. `had_data` is what HasData() said before
  // it: the data may have arrived since then.
  bool SawAll(bool had_data) const { return had_data && HasData(); }
  // The answer to a miss.
  absl::Status NotFound(bool had_data) const {
    if (SawAll(had_data)) return Miss<kNoSuchKey>();
    return NoData();
  }
  absl::Status NoData() const {
    if (!awaits_data_ && !loads_from_source()) return DataNotLoaded();
    return engine::WithReason(
        Reason::kLoading,
        absl::UnavailableError("this node does not have the data of its group yet"));
  }

 private:
  static constexpr char kNoSuchKey[] = "no such key";

  // Keeps the answer, because the replicator's cache lines change with every write.
  bool AwaitsData() const {
    if (!awaits_data_) return false;
    if (replicator_.has_caught_up()) awaits_data_ = false;
    return awaits_data_;
  }

  const replication::Replicator& replicator_;
  const std::atomic<engine::ExternalReplicaPhase>& external_replica_phase_;
  const std::atomic<int>& absent_;
  // The group may have data that this node has not received yet.
  mutable std::atomic<bool> awaits_data_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_READ_DATA_PRESENCE_H_
