// FillWindow: how many uncommitted bytes a master may have, and still store the values that caches
// have loaded ("fills"). Every write waits behind these bytes, and a fill is optional.
//
// A fixed window would starve a fast link with a long round trip, and would be too large for a
// narrow link that many replicas share. So the window follows the queueing delay, as in LEDBAT
// (RFC 6817). The shortest time that a commit has taken stands for the round trip. The window is
// the backlog that the quorum commits within the round trip and kDelayMax. Only the quorum counts,
// so a slow replica does not hold back the others.
//
// The round trip expires, because a route can change, and a commit can seem instant if its record was
// noticed late. The commits of a full window include the delay that the window itself causes, so they
// cannot replace the round trip. The window starts over instead, and its queue drains, as in the
// slowdown of LEDBAT++.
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
  // A tenth of the time after which a replica that delays an invalidation is out of sync.
  static constexpr absl::Duration kDelayMax = absl::Milliseconds(25);
  // The round trip expires if no commit has come close to it for this long.
  static constexpr absl::Duration kRoundTripLifetime = absl::Seconds(30);
  // Small, because the master sends these bytes to every replica before it knows its bandwidth.
  static constexpr uint64_t kInitialBytes = 16 << 10;

  // Ignores the records that were appended before `now`. Start a new window whenever the quorum may
  // consist of other members, because these may be farther away.
  explicit FillWindow(MonoTime now) : began_at_(now) {}

  // Notes the commit of a record. `backlog` is the number of uncommitted bytes just after the record
  // was appended.
  void OnCommitted(uint64_t backlog, MonoTime appended_at, MonoTime now);
  uint64_t bytes() const { return bytes_; }
  // Returns how many bytes of fills the master may gather before it sends them.
  uint64_t held_bytes_max() const;

 private:
  MonoTime began_at_;
  absl::Duration round_trip_ = absl::InfiniteDuration();
  MonoTime round_trip_seen_at_;
  uint64_t bytes_ = kInitialBytes;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_FILL_WINDOW_H_
