// Writes an RDB file of a node that goes on serving, in the way of Redis: by a child process,
// whose memory is a copy-on-write snapshot.
//
//   server  ── transaction over all keys: fork ──┬── serves on ──────────── reads the verdict
//   child                                        └── still in that body: writes the file ─┘
//
// The child has only the forking thread, and a lock that another thread held stays locked.
// So it uses nothing but the transaction, which already holds all the locks that it needs.
#ifndef VIGIL_SERVER_SNAPSHOT_H_
#define VIGIL_SERVER_SNAPSHOT_H_

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "vigil/node.h"

namespace vigil::redis {

// Blocks until the file is synced. It has the data of a moment before the call of `on_taken`.
// From then on the node may be closed. `cancelled` is asked ten times a second.
absl::Status WriteSnapshot(Node& node, const std::string& path, absl::FunctionRef<void()> on_taken,
                           absl::FunctionRef<bool()> cancelled);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_SNAPSHOT_H_
