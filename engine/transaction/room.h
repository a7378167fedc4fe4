// Room: what a write needs in order to fit: capacity in the log, memory below max_memory, and
// copies of its large values.
//
// It is measured while the write has its locks, and made after it has released them: making
// room waits for the disk, and evicts from any shard.
//
// Thread-safety: for one thread. Lifetime: it outlives the workspace, but not the large values.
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
  // For the draft of `workspace`. `large`: the values that are to be copied.
  Room(Workspace& workspace, LargeValues large);

  // Waits for the log, and evicts; but neither `declared` keys, nor those that the write
  // changes. Errors: as MemoryLimit::Admit and EvictFor.
  absl::Status Make(MemoryLimit& memory, absl::Span<const KeyName> declared,
                    MonoTime deadline) const;

  bool has_large_values() const { return !large_.values.empty(); }
  // Call it after Make(), so that it can use the memory of the evicted keys.
  std::unique_ptr<ValueCopies> CopyLargeValues(Log& log, DataSet& data) const;

 private:
  struct ChangedKey {
    uint8_t database;  // logical
    std::string name;
    bool grows;  // a collection that stays, and gets larger
  };

  const bool adds_;  // as for Log::Admit
  const MemoryNeed need_;
  std::vector<ChangedKey> changed_;
  const LargeValues large_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TRANSACTION_ROOM_H_
