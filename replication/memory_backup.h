// Starts a node without a directory from the engine of a stopped node, as other nodes start from a
// restored backup. The data travel as the entries of a full sync, so they include queues, locks and
// caches.
#ifndef VIGIL_REPLICATION_MEMORY_BACKUP_H_
#define VIGIL_REPLICATION_MEMORY_BACKUP_H_

#include "absl/status/status.h"
#include "engine/engine.h"
#include "replication/identity.h"

namespace vigil::replication {

// Gives `engine` the data of `backup`, and the state of a restored node with `identity` and `id`.
// Returns kResourceExhausted if memory runs out.
// REQUIRES: `backup` gets no more records. `engine` is empty, and OpenMemberState has not been
// called for it.
absl::Status RestoreFromMemory(const engine::Engine& backup, engine::Engine& engine,
                               const Identity& identity, NodeId id);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_MEMORY_BACKUP_H_
