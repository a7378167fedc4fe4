// FlushHold decides how long the snapshot from before a flush (FLUSHDB or FLUSHALL) is kept. That
// period is called the *hold*.
//
// A flush shrinks the data, which would make a new snapshot due at once. But an operator needs the
// old snapshot and the log after it to undo the flush (rocksdb/log_history.h).
//
// Records carry no time, so a hold begins when the flush is noticed. The caller saves the hold in
// the storage's metadata. Otherwise each restart would begin a new hold, and the log could grow
// without end.
//
// Pure. Thread-compatible.
#ifndef VIGIL_ENGINE_SNAPSHOT_FLUSH_HOLD_H_
#define VIGIL_ENGINE_SNAPSHOT_FLUSH_HOLD_H_

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "engine/base/tuple.h"

namespace vigil::engine {

struct FlushHold {
  static constexpr char kMetaName[] = "flush_hold";
  static constexpr absl::Duration kDuration = absl::Hours(1);

  // Decodes the result of Encode(). If `bytes` is empty, the result has no flush (`flush_index` is
  // 0).
  static FlushHold Decode(std::string_view bytes) {
    vigil::internal::TupleReader in(bytes);
    return {in.Unsigned(), in.Unsigned(), in.Read<int64_t>(), in.Read<int64_t>()};
  }
  std::string Encode() const {
    std::string bytes;
    vigil::internal::TupleWriter(bytes).Add(snapshot_index, flush_index, noticed_ms, peak_bytes);
    return bytes;
  }

  // `last_flush` is the index of the newest flush that the data have seen.
  void Update(uint64_t last_flush, int64_t data_bytes, absl::Time now) {
    peak_bytes = std::max(peak_bytes, data_bytes);
    if (last_flush <= snapshot_index || last_flush == flush_index) return;
    flush_index = last_flush;
    noticed_ms = absl::ToUnixMillis(now);
  }

  // Returns true if the flush was noticed less than `age` ago. The time difference is taken as an
  // absolute value, so that setting the clock far back ends the hold instead of prolonging it.
  bool IsYoungerThan(absl::Duration age, absl::Time now) const {
    return absl::AbsDuration(now - absl::FromUnixMillis(noticed_ms)) < age;
  }

  friend bool operator==(const FlushHold&, const FlushHold&) = default;

  uint64_t snapshot_index = 0;  // The index at which the present snapshot ends.
  uint64_t flush_index = 0;     // The newest flush after that snapshot, or 0 if there is none.
  int64_t noticed_ms = 0;       // The Unix time at which that flush was noticed.
  int64_t peak_bytes = 0;       // The largest size of the data since that snapshot.
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_SNAPSHOT_FLUSH_HOLD_H_
