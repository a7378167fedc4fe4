// A ReadSet holds the stored keys that a transaction has read, while the transaction holds no lock.
// A client's transaction uses it between two steps, together with a SuspendedDraft.
//
// A step sees the same snapshot as the earlier steps if none of those keys has changed. Looking up
// each key at each step would take quadratic time. So the keys are watched (keyspace/key_watches.h),
// and a step checks one token for each shard.
//
// Time: IsValid() takes time in the number of shards, whatever was read, and whatever others write.
// Pure, except that it accesses the shards. Thread-compatible.
#ifndef VIGIL_ENGINE_DRAFT_READ_SET_H_
#define VIGIL_ENGINE_DRAFT_READ_SET_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/types/span.h"
#include "engine/concurrency/clock.h"
#include "engine/draft/workspace.h"
#include "engine/keyspace/key_watches.h"

namespace vigil::engine {

class ReadSet {
 public:
  // Adds the keys that `workspace` has read.
  // REQUIRES: this object is new, or IsValid() has returned true under the same locks.
  void Add(const Workspace& workspace);
  // Returns true if no key has changed, or has expired at `now`.
  // REQUIRES: Add() has been called, and shards() are locked.
  [[nodiscard]] bool IsValid(const LockPlan& locks, WallTime now) const;

  // Returns the shards that the earlier steps have locked. The next step must lock them, too.
  // Otherwise it could overtake a write that is already logged, but has revoked no token yet.
  absl::Span<const size_t> shards() const { return shards_; }
  size_t bytes() const;  // Estimates the memory of the watches.

 private:
  std::vector<size_t> shards_;
  std::map<size_t, KeyWatches::Token> tokens_;  // By shard.
  std::set<uint64_t> hashes_;                   // Of the keys that are watched.
  // The earliest expiry of the keys. It revokes no token until it is logged.
  std::optional<WallTime> expires_at_;
  std::string databases_;  // The mapping of the databases.
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_DRAFT_READ_SET_H_
