// Loads the append-only files of Redis 6.2 to 8, or of Valkey.
//
//   auto loaded = vigil::LoadAof(*node, "appendonlydir/appendonly.aof.manifest");
//
// It is part of the library vigil::redis.
#ifndef VIGIL_REDIS_AOF_H_
#define VIGIL_REDIS_AOF_H_

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "vigil/redis/rdb.h"

#pragma GCC visibility push(default)
namespace vigil {

struct AofOptions {
  // If true, the last file may end in the middle of a command or a transaction, as after a crash.
  // The incomplete part is skipped. (aof-load-truncated)
  bool allow_torn_tail = true;
  // These callbacks work as in ImportOptions. Progress refers to the current file, and replayed
  // commands do not add to the count of keys.
  std::function<void(const RdbUnsupported&)> on_unsupported = {};
  OnRdbProgress on_progress = {};
};

struct AofReport {
  uint64_t commands = 0;
  uint64_t torn_bytes = 0;  // The size of the incomplete tail that was skipped.
};

// Loads append-only files into an empty store. `node` must be the master. `path` is a single file,
// or a manifest whose name ends with ".manifest". The files are not modified.
//
// The store refuses reads and writes during the load. After an error the store is empty. After a
// crash or a failover it keeps refusing reads and writes until LoadAof is called again. OK means
// that a quorum has the data.
//   kNotFound            a file cannot be opened
//   kDataLoss            a file is damaged; the message has its name, and the offset
//   kUnimplemented       Vigil lacks a command, or cannot determine its result; the message
//                        has the file's name and the offset
//   kInvalidArgument     the effects of one command do not fit into a record
//   kFailedPrecondition  the store has keys or follows a Redis, or a key is unsupported
//   others               the errors common to all writes
absl::StatusOr<AofReport> LoadAof(Node& node, const std::string& path,
                                  const AofOptions& options = {});

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_REDIS_AOF_H_
