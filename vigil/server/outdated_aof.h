// Retires the append-only folder that Redis leaves behind after a migration to vigil-server.
//
// vigil-server never writes that folder, so a backup job that copies it would keep succeeding with
// stale data. The server therefore renames the folder. But if the operator then went back to Redis
// with `appendonly yes`, Redis would find no append-only file and start empty. So the server first
// writes a *guard*: a file appendonly.aof with a command that Redis does not know. Redis ignores
// the guard while the folder is there, and otherwise refuses to start.
//
//   appendonlydir ─▶ appendonlydir and the guard ─▶ appendonlydir.before-vigil and the guard
//
// Each step is atomic, and after a crash the next start continues.
#ifndef VIGIL_SERVER_OUTDATED_AOF_H_
#define VIGIL_SERVER_OUTDATED_AOF_H_

#include <string>

#include "vigil/node.h"
#include "vigil/redis/config/config.h"
#include "vigil/server/process/process.h"

namespace vigil::redis {

bool IsAofGuard(const std::string& file);

// Writes the guard if Redis would load the append-only folder, and no file has the guard's name
// yet. An error is only logged. Without a guard, RenameOutdatedAof() does not rename the folder.
void WriteAofGuard(const Config& config, const Process& process);

// Renames the folder once `node` has data on its own disk. Until then the server may need the
// folder. Returns false if the call is to be repeated later. Errors are logged.
bool RenameOutdatedAof(Node& node, const Config& config, const Process& process);

// Cleans up after an attempt to start Redis 7 in `dir`. Before Redis refuses to start, it moves the
// guard into a new append-only folder. This function moves the guard back, and removes that folder.
absl::Status RestoreAofGuard(const Config& config);

// Call this before a server without data of its own starts as master. Returns kFailedPrecondition
// if the append-only folder has been renamed, which shows that Vigil once had data here. The server
// would otherwise start empty, or with an RDB file from before the migration to Vigil.
absl::Status CheckAofIsNotMissing(const Config& config);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_OUTDATED_AOF_H_
