#include "engine/stats/operation_timer.h"

namespace vigil::engine {

void OperationTimer::Finish() {
  // A forked child may go on reading in its transaction. These locks may be held there for ever.
  if (stats_.process.forked()) return;
  const int64_t took_ns = clock_.Mono().ns - began_.ns;
  // The other short reads are timed because they may be slow. With them, the
  // sample would make all reads look slower.
  if (sampled_ || !IsShortRead(kind_))
    stats_.operations.RecordTime(kind_, took_ns);
  stats_.slow.Record(kind_, took_ns, key_, value_bytes_);
  if (sampled_ && !key_.empty()) stats_.hot.Sample(database_, key_);
}

}  // namespace vigil::engine
