// ReadSet: the stored keys that a client's transaction has read in its steps so far (dry_run.h).
//
// A step sees the same snapshot as the earlier steps if none of those keys has changed. Looking up
// each key at each step would take quadratic time. So a step instead reads the records that the log
// has gained since the previous step ("backward validation": Härder, "Observations on optimistic
// concurrency control schemes", 1984).
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_INTERNAL_RPC_READ_SET_H_
#define VIGIL_INTERNAL_RPC_READ_SET_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "engine/concurrency/clock.h"
#include "engine/draft/workspace.h"
#include "engine/engine.h"
#include "engine/record/record.h"

namespace vigil::admin {

class ReadSet {
 public:
  // `index` is the end of the log at a time when the first keys were locked.
  explicit ReadSet(uint64_t index) : valid_at_(index) {}

  // Adds the keys that `workspace` has read. REQUIRES: they have been locked since the constructor
  // or the last Validate().
  void Add(const engine::Workspace& workspace);
  // Returns true if no key has changed or expired. Returns false also if that is unknown, because
  // the log has grown by more than `bytes_max`. Call it while the keys of the next step are locked.
  [[nodiscard]] bool Validate(const engine::Engine& engine, WallTime now, size_t bytes_max);

  size_t bytes() const { return bytes_; }  // Estimates the memory of the keys.

 private:
  bool IsChangedBy(const engine::RecordView& effect) const;

  std::map<uint8_t, std::set<std::string, std::less<>>> keys_;  // By their physical database.
  uint64_t valid_at_;  // No record up to this index has changed a key since its read.
  std::optional<WallTime>
      expires_at_;  // The earliest expiry of the keys. It need not be logged yet.
  size_t bytes_ = 0;
};

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_READ_SET_H_
