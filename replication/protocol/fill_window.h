// FillWindow: how many uncommitted bytes a master may have, and still store the values that caches
// have loaded ("fills"). Every write waits behind these bytes, and a fill is optional.
//
//   window = kBytesMin + the largest backlog that the quorum has committed without delay
//
// A fixed window would starve a fast link with a long round trip. So the window follows the
// queueing delay, as in LEDBAT (RFC 6817). The shortest time that a commit has taken stands for the
// round trip, and a commit is delayed if it takes kDelayMax longer. Only the quorum counts, so a
// slow replica does not hold back the others.
//
// Pure. Thread-safety: thread-compatible.
#ifndef VIGIL_REPLICATION_PROTOCOL_FILL_WINDOW_H_
#define VIGIL_REPLICATION_PROTOCOL_FILL_WINDOW_H_

#include <cstdint>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"

namespace vigil::replication {

class FillWindow {
 public:
  static constexpr uint64_t kBytesMin = 128 << 10;

  // Ignores the records that were appended before `now`. Start a new window whenever the quorum may
  // consist of other members, because these may be farther away.
  explicit FillWindow(MonoTime now) : began_at_(now) {}

  // Notes the commit of a record. `backlog` is the number of uncommitted bytes just after the record
  // was appended.
  void OnCommitted(uint64_t backlog, MonoTime appended_at, MonoTime now);
  uint64_t bytes() const { return kBytesMin + undelayed_bytes_; }

 private:
  MonoTime began_at_;
  absl::Duration round_trip_ = absl::InfiniteDuration();
  uint64_t undelayed_bytes_ = 0;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_FILL_WINDOW_H_
