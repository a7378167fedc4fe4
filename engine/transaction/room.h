// Room: what a write needs in order to fit: capacity in the log, memory below max_memory, and
// copies of its value if that is large.
//
// It is measured while the write has its locks, and made after it has released them: making
// room waits for the disk, and evicts from any shard.
//
// Thread-safety: for one thread. Lifetime: it outlives the workspace, but not a large value.
#ifndef VIGIL_ENGINE_TRANSACTION_ROOM_H_
#define VIGIL_ENGINE_TRANSACTION_ROOM_H_

#include <cstdint>
#include <memory>
#include <optional>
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

namespace vigil::engine {

// A large value, as the log and the shard are going to store it. The first use of much memory
// takes the system long, so these copies are made while no shard is locked.
struct ValueCopies {
  const char* original;
  LogRing::Draft
      record;  // empty if the log copies a record of this size itself
  CellDraft cell;
};

class Room {
 public:
  // For the draft of `workspace`. `large`: its record, if the value is to be copied; or null.
  Room(Workspace& workspace, const RecordView* large);

  // Waits for the log, and evicts; but neither `declared` keys, nor those that the write
  // changes. Errors: as MemoryLimit::Admit and EvictFor.
  absl::Status Make(MemoryLimit& memory, absl::Span<const KeyName> declared,
                    MonoTime deadline) const;

  bool has_large_value() const { return large_.has_value(); }
  // Call it after Make(), so that it can use the memory of the evicted keys.
  std::unique_ptr<ValueCopies> CopyLargeValue(Log& log, DataSet& data) const;

 private:
  struct ChangedKey {
    uint8_t database;  // logical
    std::string name;
    bool grows;  // a collection that stays, and gets larger
  };

  const bool adds_;  // as for Log::Admit
  const MemoryNeed need_;
  std::vector<ChangedKey> changed_;
  std::optional<RecordView> large_;  // its key has ended with the draft
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TRANSACTION_ROOM_H_
