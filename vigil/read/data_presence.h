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
  // REQUIRES: the engine has just been opened.
  DataPresence(const engine::Engine& engine, const Options& options)
      : engine_(engine),
        frees_data_(!options.serve_during_full_sync),
        joins_(!options.join.empty()),
        began_empty_(engine.last_index() == 0) {}

  void OnStatus(const replication::ReplicatorStatus& status) {
    // After an interruption, the first sync is still the first.
    awaits_data_ =
        began_empty_ && !status.view.formed &&
        (awaits_data_ || status.view.lineage || status.syncing || joins_);
  }

  // Every Get asks this, so it calls the engine only if that can have freed its
  // data.
  bool HasData() const {
    return !awaits_data_ && !(frees_data_ && engine_.loading());
  }

  // The answer to a miss. `had_data` is what HasData() said before the lookup:
  // the data may have arrived since then.
  absl::Status NotFound(bool had_data) const {
    // A miss is normal, so its status has no message: that costs nothing.
    if (had_data && HasData())
      return absl::Status(absl::StatusCode::kNotFound, "");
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
  const bool joins_;
  const bool began_empty_;
  // The group has data, but this node has not received them yet.
  std::atomic<bool> awaits_data_{false};
};

}  // namespace vigil

#endif  // VIGIL_READ_DATA_PRESENCE_H_
