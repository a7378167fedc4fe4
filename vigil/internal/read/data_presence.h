// DataPresence: reports whether this node has the data of its group. Only then does a failed lookup
// mean that the key does not exist.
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
#include "vigil/internal/read/staleness_limit.h"

namespace vigil {

class DataPresence {
 public:
  // A node that starts empty cannot tell whether its group is new or the node has lost its data. It
  // counts as having no data until it has founded the group or caught up with the master.
  // REQUIRES: the replicator has not been started.
  DataPresence(const engine::Engine& engine, const replication::Replicator& replicator)
      : replicator_(replicator),
        external_replica_phase_(engine.external_replica_phase()),
        absent_(engine.absent()),
        awaits_data_(engine.last_index() == 0) {}

  // Returns true if this node has the group's data. Must be fast, because every Get calls it.
  bool HasData() const { return !AwaitsData() && absent_ == 0 && !loads_from_source(); }

  // Returns true while this node replicates an external Redis server and is still loading that
  // server's data. During that time, even a key that is found may be incomplete.
  bool loads_from_source() const {
    return external_replica_phase_ == engine::ExternalReplicaPhase::kLoading;
  }

  // Returns true if the node had its data during a whole lookup. `had_data` is the result of
  // HasData() before the lookup, and is needed because the data may have arrived since then.
  bool SawAll(bool had_data) const { return had_data && HasData(); }
  // Returns the error for a failed lookup: kNotFound if the node had its data, else kUnavailable.
  absl::Status NotFound(bool had_data) const {
    if (SawAll(had_data)) return Miss<kNoSuchKey>();
    return NoData();
  }
  absl::Status NoData() const {
    return awaits_data_ || loads_from_source() ? NotCaughtUp() : DataNotLoaded();
  }
  // Returns the error for a read that `staleness` has refused. Missing data are the better reason.
  absl::Status TooStale(const StalenessLimit& staleness) const {
    return HasData() ? staleness.Refusal() : NoData();
  }
  static absl::Status NotCaughtUp() {
    return engine::WithReason(
        Reason::kLoading,
        absl::UnavailableError("this node does not have the data of its group yet"));
  }

 private:
  static constexpr char kNoSuchKey[] = "no such key";

  // Returns true if this node started empty and has never caught up. A false result is cached here.
  // Asking the replicator each time would be slow, because every write invalidates its CPU cache
  // lines.
  bool AwaitsData() const {
    if (!awaits_data_) return false;
    if (replicator_.has_caught_up()) awaits_data_ = false;
    return awaits_data_;
  }

  const replication::Replicator& replicator_;
  const std::atomic<engine::ExternalReplicaPhase>& external_replica_phase_;
  const std::atomic<int>& absent_;
  // True while the group may have data that this node has not received yet.
  mutable std::atomic<bool> awaits_data_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_READ_DATA_PRESENCE_H_
