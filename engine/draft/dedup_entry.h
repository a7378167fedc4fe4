// A DedupEntry lets the master recognise a write that arrives a second time. It is an internal
// entry that is stored in the same record as the write. So memory, the log, the disk and every
// replica have either both the write and its entry, or neither.
//
// A write with a DedupEntry takes these steps:
//
//   1. The writer locks the shards of the write's keys and of the entry.
//   2. The callback `check` examines the stored entry, and may reject the write.
//   3. The write computes its changes and its status.
//   4. The callback `value` builds the new entry from that status.
//   5. The changes and the new entry are logged as one record.
//
// Writing a dedup entry is never refused for max_memory and evicts no key: a write that frees
// memory must not need memory first. Dedup entries count towards max_memory and cannot be evicted,
// so the code that writes them must bound their number and size.
//
// Thread-safety: used by one writer. The callbacks run while shards are locked, so they must only
// examine their arguments and return.
#ifndef VIGIL_ENGINE_DRAFT_DEDUP_ENTRY_H_
#define VIGIL_ENGINE_DRAFT_DEDUP_ENTRY_H_

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "engine/command/command.h"
#include "engine/concurrency/clock.h"
#include "engine/record/entry.h"

namespace vigil::engine {

struct DedupEntry {
  std::string key;      // A key in kOwnDatabase. REQUIRES: !ConcernsDatabases(key).
  WallTime expires_at;  // Zero if the entry never expires.
  // If true, the entry is written even if the write changes nothing or its own logic fails.
  bool always = false;
  // Gets the present state of `key`. If it returns an error, the write
  // fails with that error, and nothing is applied.
  std::function<absl::Status(const KeyState& present)> check;
  // Returns the value of the entry, given the write's own status and whether it changes anything.
  // Also called if the entry is not written in the end.
  std::function<std::string(const absl::Status& status, bool changed)> value;
  // The write's result, or null. If the write removed data that must reach the caller
  // (Outcome::popped), the entry stores this result, which counts towards the size of the record.
  const internal::Outcome* outcome = nullptr;
  // Output: the index of the record with the entry; 0 if there is none.
  uint64_t index = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_DRAFT_DEDUP_ENTRY_H_
