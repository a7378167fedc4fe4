// StalenessLimit: decides whether a plain read may use this node's data (Options::max_staleness).
//
// A quorum confirms a node's data about once a second. A confirmation that was asked for at the time
// t proves that the node has every quorum write that had returned by t. So a read before
// t + max_staleness misses no write that is older than max_staleness.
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
    const Store* store = nullptr;  // Identifies the node for AnyAge.
  };
  StalenessLimit(Ports ports, absl::Duration max_staleness) : ports_(std::move(ports)) {
    Set(max_staleness);
  }

  void Set(absl::Duration max_staleness);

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

  const Ports ports_;
  std::atomic<int64_t> max_staleness_ns_;
  // Reads before this time need not ask the replicator, whose cache lines every write invalidates.
  mutable std::atomic<int64_t> fresh_until_ns_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_READ_STALENESS_LIMIT_H_
