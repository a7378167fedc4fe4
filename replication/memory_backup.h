// MemoryBackup: a copy of a stopped node's data that stays in memory. A node without a directory can
// start from it, as other nodes start from a restored backup.
//
// The copy consists of the entries of a full sync, so it includes queues, locks and caches.
//
// Thread-safety: immutable.
// Errors: kResourceExhausted if memory runs out.
#ifndef VIGIL_REPLICATION_MEMORY_BACKUP_H_
#define VIGIL_REPLICATION_MEMORY_BACKUP_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/engine.h"
#include "replication/identity.h"
#include "replication/protocol/member_state.h"

namespace vigil::replication {

class MemoryBackup {
 public:
  // REQUIRES: `engine` gets no more records.
  static absl::StatusOr<std::shared_ptr<const MemoryBackup>> Of(const engine::Engine& engine);

  // Gives `engine` the data, and the state of a restored node with `identity` and `id`.
  // REQUIRES: `engine` is empty, and OpenMemberState has not been called for it.
  absl::Status Restore(engine::Engine& engine, const Identity& identity, NodeId id) const;

 private:
  MemberState state_;
  uint64_t last_index_ = 0;
  uint64_t hash_seed_ = 0;
  std::vector<std::string> entries_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_MEMORY_BACKUP_H_
