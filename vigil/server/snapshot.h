// Writes an RDB file while the node keeps serving. As in Redis, a child process writes the file
// from a copy-on-write snapshot of the memory.
//
//   server  ── transaction over all keys: fork ──┬── keeps serving ────────── reads the result
//   child                                        └── writes the file in that transaction ─┘
//
// The child has only the forking thread, so any lock that another thread held stays locked there.
// The child therefore uses only the transaction, which already holds all the necessary locks.
#ifndef VIGIL_SERVER_SNAPSHOT_H_
#define VIGIL_SERVER_SNAPSHOT_H_

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "vigil/node.h"

namespace vigil::redis {

// Writes the file, and blocks until it is synced. Calls `on_taken` once the snapshot has been
// taken. From then on, the node may be closed. Polls `cancelled` ten times a second.
absl::Status WriteSnapshot(Node& node, const std::string& path, absl::FunctionRef<void()> on_taken,
                           absl::FunctionRef<bool()> cancelled);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_SNAPSHOT_H_
