// Freshness specifies how stale the data that a read sees may be. ReadPoint reports how stale the
// data actually were. Both are plain values.
#ifndef VIGIL_FRESHNESS_H_
#define VIGIL_FRESHNESS_H_

#include <cstdint>

#include "absl/time/time.h"
#include "vigil/operation.h"

#pragma GCC visibility push(default)
namespace vigil {

// What a read, or several reads together, have seen: the log up to `index`.
struct ReadPoint : LogPosition {
  ReadPoint() = default;
  explicit ReadPoint(const LogPosition& at, Duration of_age = absl::InfiniteDuration())
      : LogPosition(at), age(of_age) {}

  // The read saw every write that was acknowledged at least this long ago. While the master is
  // reachable, the age is this node's replication lag plus about a second. The age is infinite if
  // this node has not caught up with a master since it started.
  absl::Duration age = absl::InfiniteDuration();
};

// A value, and how fresh it is.
struct FreshValue : Value {
  ReadPoint point;
};

struct Freshness {
  enum class Level {
    // The data of this node as they are, however old: unlike a plain read, this one ignores
    // Options::max_staleness. Like a plain read, it may for a moment see a write that no quorum
    // holds yet (whatever its Ack is), and that a failover takes back.
    kLocal = 0,
    // Like kLocal, but the data are no older than `max_staleness` when the read begins. The node
    // confirms its freshness with the master, which asks a quorum, only if the last confirmation is
    // older than that. (The node also confirms once a second by itself.)
    kMaxStaleness = 1,
    // Like kLocal, but the data include everything up to a receipt, or up to what another read has
    // seen. This gives read-your-writes and monotonic reads on any node. The read also waits
    // until the data are within Options::max_staleness.
    kAtLeast = 2,
    // The read sees every write that was acknowledged before it began, anywhere in the group,
    // except those below kQuorum that a failover loses. It sees nothing that a failover could take
    // back. Works on the master and on every replica. Costs a round trip to a quorum, which all
    // waiting reads share.
    kLinearizable = 3,
  };
  // These constants allow writing Freshness::kLocal, while Level remains a scoped enum.
  static constexpr Level kLocal = Level::kLocal;
  static constexpr Level kMaxStaleness = Level::kMaxStaleness;
  static constexpr Level kAtLeast = Level::kAtLeast;
  static constexpr Level kLinearizable = Level::kLinearizable;

  static Freshness Local() { return {}; }
  static Freshness MaxStaleness(Duration age) {
    Freshness freshness{.level = kMaxStaleness};
    freshness.max_staleness = age;
    return freshness;
  }
  static Freshness AtLeast(const LogPosition& seen) {
    return {.level = kAtLeast, .epoch = seen.epoch, .index = seen.index, .leader = seen.leader};
  }
  static Freshness Linearizable() { return {.level = kLinearizable}; }

  Level level = kLocal;
  Duration max_staleness = absl::ZeroDuration();  // Used only by kMaxStaleness.
  // `epoch`, `index` and `leader` are the log position that kAtLeast waits for.
  uint64_t epoch = 0;
  uint64_t index = 0;
  uint64_t leader = 0;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_FRESHNESS_H_
