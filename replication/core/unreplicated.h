// Unreplicated: the records of a master's epoch that are not committed yet;
// that is, what a failover could lose at this moment.
//
//   log     ... 40 | 41 42 43 | 44 45 46 47 | 48
//                  └ commit   └ pieces: where the log ended when it was sampled,
//                               how many bytes it had then, and since when
//
// The number of records is exact. Bytes and age are never too low, and too high
// by one piece at most: by what was appended between two samples. If nothing is
// committed for long, pieces are merged, so that there are never many of them.
//
// Pure. Time: as an argument. Thread-compatible.
#ifndef VIGIL_REPLICATION_CORE_UNREPLICATED_H_
#define VIGIL_REPLICATION_CORE_UNREPLICATED_H_

#include <cstddef>
#include <cstdint>
#include <deque>

#include "engine/concurrency/clock.h"

namespace vigil::replication {

// Where the unreplicated part of the log begins.
struct UnreplicatedFrom {
  uint64_t index = 0;  // of the last record before it
  uint64_t bytes = 0;  // appended by writers up to `index`, or fewer
  // When the first unreplicated record was seen; infinite future: there is
  // none.
  MonoTime since = MonoTime::InfiniteFuture();
  friend bool operator==(const UnreplicatedFrom&, const UnreplicatedFrom&) = default;
};

class Unreplicated {
 public:
  // For an epoch that begins after `index`.
  Unreplicated(uint64_t index, uint64_t bytes);

  // The log ends at `last` now. `bytes` as in UnreplicatedFrom.
  void OnAppended(uint64_t last, uint64_t bytes, MonoTime now);
  void OnCommitted(uint64_t commit);

  const UnreplicatedFrom& from() const { return from_; }
  size_t pieces() const { return pieces_.size(); }

 private:
  struct Piece {
    uint64_t last = 0;
    uint64_t bytes = 0;  // up to there
    MonoTime since;
  };
  void Halve();

  UnreplicatedFrom from_;
  uint64_t samples_max_ = 1;  // for one piece
  uint64_t samples_in_last_ = 0;
  std::deque<Piece> pieces_;  // in the order of the log
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_UNREPLICATED_H_
