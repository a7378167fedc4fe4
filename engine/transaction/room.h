// Room: what a write needs in order to fit: capacity in the log, memory below max_memory, and
// copies of its large values.
//
// The need is measured while the write holds its locks. Room is made after the locks are released,
// because making room waits for the disk and evicts from any shard.
//
// Thread-safety: for one thread.
// Lifetime: a Room may outlive the workspace. The large values must outlive the Room.
#ifndef VIGIL_ENGINE_TRANSACTION_ROOM_H_
#define VIGIL_ENGINE_TRANSACTION_ROOM_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "engine/concurrency/clock.h"
#include "engine/draft/memory_need.h"
#include "engine/draft/workspace.h"
#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"
#include "engine/transaction/memory_limit.h"
#include "engine/transaction/value_copies.h"

namespace vigil::engine {

class Room {
 public:
  // Measures the draft (the pending changes) of `workspace`. `large` lists the values to copy.
  Room(Workspace& workspace, LargeValues large);

  // Waits for capacity in the log, and evicts keys. Spares the `declared` keys and the keys that
  // the write changes, except for a growing collection when nothing else frees enough. Returns the
  // errors of MemoryLimit::Admit, FreeFor and EvictFor.
  absl::Status Make(MemoryLimit& memory, absl::Span<const KeyName> declared,
                    MonoTime deadline) const;

  bool has_large_values() const { return !large_.values.empty(); }
  // Copies the large values. Call it after Make(), so that it can reuse the memory of evicted keys.
  std::unique_ptr<ValueCopies> CopyLargeValues(Log& log, DataSet& data) const;

 private:
  struct ChangedKey {
    uint8_t database;  // The logical database number.
    std::string name;
    bool grows;  // True if the write enlarges an existing collection.
  };

  const bool adds_;  // True if the write adds data. Passed to Log::Admit.
  const MemoryNeed need_;
  const QueueNeed queue_need_;
  std::vector<ChangedKey> changed_;
  const LargeValues large_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TRANSACTION_ROOM_H_
