// Unreplicated: the records of a master's epoch that are not committed yet; that is, what a
// failover could lose at this moment.
//
//   log     ... 40 | 41 42 43 | 44 45 46 47 | 48
//                  └ commit   └ segment boundary
//
// The log is sampled periodically. Each sample ends a segment, which stores the last index, the
// byte count and the time. The number of records is exact. The bytes and the age are never too low,
// and are too high by at most one segment. If nothing is committed for a long time, segments are
// merged to bound their number.
//
// Pure. Time is passed in as an argument. Thread-compatible.
#ifndef VIGIL_REPLICATION_CORE_UNREPLICATED_H_
#define VIGIL_REPLICATION_CORE_UNREPLICATED_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "engine/concurrency/clock.h"

namespace vigil::replication {

// Where the unreplicated part of the log begins.
struct UnreplicatedFrom {
  uint64_t index = 0;  // The index of the last record before the unreplicated part.
  uint64_t bytes = 0;  // A lower bound on the bytes that writers appended up to `index`.
  // When the first unreplicated record was seen, or the infinite future if there is none.
  MonoTime since = MonoTime::InfiniteFuture();
  friend bool operator==(const UnreplicatedFrom&, const UnreplicatedFrom&) = default;
};

class Unreplicated {
 public:
  struct Segment {
    uint64_t last = 0;
    uint64_t bytes = 0;  // The total bytes appended up to `last`.
    MonoTime since;
    uint64_t backlog = 0;  // The unreplicated bytes at the time `since`.
  };

  // Starts tracking after `index`, up to which writers have appended `bytes`.
  Unreplicated(uint64_t index, uint64_t bytes);

  // Records a sample: the log ends at `last`, and writers have appended `bytes` in total.
  void OnAppended(uint64_t last, uint64_t bytes, MonoTime now);
  // Returns the newest segment that this commit completes.
  std::optional<Segment> OnCommitted(uint64_t commit);

  const UnreplicatedFrom& from() const { return from_; }
  size_t segments() const { return segments_.size(); }

 private:
  void Halve();

  UnreplicatedFrom from_;
  uint64_t samples_max_ = 1;  // The number of samples that one segment covers.
  uint64_t samples_in_last_ = 0;
  std::deque<Segment> segments_;  // in the order of the log
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_UNREPLICATED_H_
