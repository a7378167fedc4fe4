// DataPresence: whether this node has the data of its group, so that a key which
// it does not find does not exist.
//
// Thread-safety: OnStatus() from one thread at a time, the rest from any.
// Lifetime: `engine` must outlive it.
#ifndef VIGIL_READ_DATA_PRESENCE_H_
#define VIGIL_READ_DATA_PRESENCE_H_

#include <atomic>

#include "absl/status/status.h"
#include "engine/base/reason.h"
#include "engine/engine.h"
#include "replication/status_snapshot.h"
#include "vigil/options.h"
#include "vigil/read/fresh_read.h"

namespace vigil {

class DataPresence {
 public:
  // A node that begins empty cannot tell whether its group is new or whether it has
  // lost its data, until it has formed the group or caught up with it.
  // REQUIRES: the engine has just been opened.
  DataPresence(const engine::Engine& engine, const Options& options)
      : engine_(engine),
        frees_data_(!options.serve_during_full_sync),
        began_empty_(engine.last_index() == 0),
        awaits_data_(began_empty_) {}

  void OnStatus(const replication::ReplicatorStatus& status) {
    awaits_data_ = began_empty_ && !status.view.formed;
  }

  // Every Get asks this, so it calls the engine only if that can have freed its
  // data.
  bool HasData() const {
    return !awaits_data_ && !(frees_data_ && engine_.loading());
  }

  // Whether a lookup has seen all keys. `had_data` is what HasData() said before
  // it: the data may have arrived since then.
  bool SawAll(bool had_data) const { return had_data && HasData(); }
  // The answer to a miss.
  absl::Status NotFound(bool had_data) const {
    // A miss is normal, so its status has no message: that costs nothing.
    if (SawAll(had_data)) return absl::Status(absl::StatusCode::kNotFound, "");
    return NoData();
  }
  absl::Status NoData() const {
    if (!awaits_data_) return DataNotLoaded();
    return WithReason(engine::Reason::kLoading,
                      absl::UnavailableError(
                          "this node does not have the data of its group yet"));
  }

 private:
  const engine::Engine& engine_;
  const bool frees_data_;  // for a full sync
  const bool began_empty_;
  // The group may have data that this node has not received yet.
  std::atomic<bool> awaits_data_;
};

}  // namespace vigil

#endif  // VIGIL_READ_DATA_PRESENCE_H_
