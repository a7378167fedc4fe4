// StalenessLimit: decides whether a plain read may use this node's data (Options::max_staleness).
//
// A quorum confirms a node's data about once a second. A confirmation that was asked for at the time
// t proves that the node has every quorum write that had returned by t. So a read before
// t + max_staleness misses no write that is older than max_staleness.
//
// A caller whose write has waited for a quorum in vain often reads the key to learn the outcome. On
// a node that is cut off, that read would show a write which a failover is about to undo. So until
// its next confirmation, such a node refuses reads as soon as it knows that it is cut off.
//
// Each read looks at the clock. A timer would not do, because a process that wakes from a pause may
// read before its timer fires.
//
// Thread-safe, and takes no lock while the data are fresh.
// Lifetime: `clock`, and what the functions of `Ports` use, must outlive it.
#ifndef VIGIL_INTERNAL_READ_STALENESS_LIMIT_H_
#define VIGIL_INTERNAL_READ_STALENESS_LIMIT_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "vigil/internal/any_age.h"
#include "vigil/options.h"

namespace vigil {

// Returns Options::max_staleness, or its default. A private store has no limit.
absl::Duration MaxStalenessOf(const Options& options);

class StalenessLimit {
 public:
  struct Ports {
    const Clock& clock;
    std::function<MonoTime()> confirmed_at = {};  // Replicator::confirmed_at().
    // Returns false in a group that has chosen to go on without a majority. No limit applies there.
    std::function<bool()> needs_quorum = {};
    std::function<bool()> isolated = {};  // Replicator::isolated().
    const Store* store = nullptr;         // Identifies the node for AnyAge.
  };
  StalenessLimit(Ports ports, absl::Duration max_staleness) : ports_(std::move(ports)) {
    Set(max_staleness);
  }

  void Set(absl::Duration max_staleness);
  // Call this before the caller of a write learns that the write has missed its quorum.
  void OnMissedQuorum();

  // Returns true if the calling thread may read. Call this before reading the data.
  bool Allows() const {
    const int64_t until = fresh_until_ns_.load(std::memory_order_acquire);
    return until == INT64_MAX || ports_.clock.Mono().ns < until || AllowsAfterRenewal();
  }
  // Returns the error for a read that Allows() has refused.
  absl::Status Refusal() const;
  const Store* store() const { return ports_.store; }

 private:
  bool AllowsAfterRenewal() const;
  // Returns the time of the last confirmation, or `now` if this node needs none.
  MonoTime ConfirmedAt(MonoTime now) const;
  bool IsCutOff(MonoTime confirmed, MonoTime now) const;

  const Ports ports_;
  std::atomic<int64_t> max_staleness_ns_;
  std::atomic<int64_t> missed_quorum_at_ns_{INT64_MIN};
  // Reads before this time need not ask the replicator, whose cache lines every write invalidates.
  mutable std::atomic<int64_t> fresh_until_ns_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_READ_STALENESS_LIMIT_H_
