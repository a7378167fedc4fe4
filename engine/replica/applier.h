// Applier: applies the master's records on a replica.
//
//   records ─▶ storage (persisted) ─▶ shards (visible) ─▶ log in memory
//
// Thread-safety: one caller at a time.
// Lifetime: what the constructor gets outlives it.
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

  // Appends and applies whole, consecutive records, of which the first follows
  // the last one of the log. When it returns OK they are persisted, too.
  // Nothing was applied on kDataLoss (not valid records), kOutOfRange (a gap)
  // and kFailedPrecondition (the data set is unloaded).
  // REQUIRES: the gate is closed.
  absl::Status Apply(std::string_view records);

 private:
  // As DataSet::ApplyAll, and moves the visible index.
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
