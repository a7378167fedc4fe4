// Applier: applies the master's records on a replica.
//
//   records ─▶ storage (persisted) ─▶ shards (visible) ─▶ log in memory
//
// Thread-safety: one caller at a time.
// Lifetime: the constructor's arguments must outlive this object.
#ifndef VIGIL_ENGINE_REPLICA_APPLIER_H_
#define VIGIL_ENGINE_REPLICA_APPLIER_H_

#include <string_view>

#include "absl/status/status.h"
#include "engine/concurrency/clock.h"
#include "engine/housekeeping/digester.h"
#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"
#include "engine/memory/reclaimer.h"
#include "engine/snapshot/persistence.h"

namespace vigil::engine {

class Applier {
 public:
  Applier(DataSet& data, Log& log, Persistence& persistence, Reclaimer& reclaimer,
          Digester& digester, const Clock& clock)
      : data_(data),
        log_(log),
        persistence_(persistence),
        reclaimer_(reclaimer),
        digester_(digester),
        clock_(clock) {}

  // Persists, applies and appends `records`, which must be whole records that continue the log
  // without a gap. Applies nothing and returns kDataLoss if the records are invalid, kOutOfRange if
  // there is a gap, and kFailedPrecondition if the data set is unloaded.
  // REQUIRES: this node accepts no writes of its own (Log::CloseGate).
  absl::Status Apply(std::string_view records);

 private:
  // Like DataSet::ApplyAll, but also raises Log::visible_index(), the highest index that a read may
  // have seen.
  bool ApplyVisibly(absl::Span<const EncodedRecord> records);

  DataSet& data_;
  Log& log_;
  Persistence& persistence_;
  Reclaimer& reclaimer_;
  Digester& digester_;
  const Clock& clock_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_REPLICA_APPLIER_H_
