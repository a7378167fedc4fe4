// What a starting server does with the files of Redis in `dir`. It changes none of them.
//
//   dump.rdb ─▶ a private store, in a scratch folder ─▶ its backup ─ rename ─▶ the data_dir
//
// The data_dir appears whole or not at all, before the node opens. So neither a client nor a
// replica ever sees a part of the keys, and after a crash the load begins again. A server that
// stores nothing loads the file into its node, before anybody can reach that.
//
// Errors: kCancelled if the process is stopping, and those of ImportRdb.
#ifndef VIGIL_SERVER_REDIS_FILES_H_
#define VIGIL_SERVER_REDIS_FILES_H_

#include <string>

#include "absl/status/status.h"
#include "vigil/node.h"
#include "vigil/options.h"
#include "vigil/redis/config/config.h"
#include "vigil/server/loading_port.h"
#include "vigil/server/placement/placement_state.h"
#include "vigil/server/process/process.h"

namespace vigil::redis {

struct LoadContext {
  const Config& config;
  const Process& process;
  LoadingPort& port;
};

// Sets `dump` and `backup_ms`. `data_dir` is empty if the server stores nothing.
void DescribeRedisFiles(const Config& config, const std::string& data_dir,
                        PlacementSettings& settings);

// Call it before a node is opened with `node`, which has a data_dir. If the node is to found a
// group, it loads the files. If somebody has
// replaced the RDB file of a server that is alone, it sets the data_dir aside for that file.
// kFailedPrecondition: the files have changed, and the server cannot take them.
absl::Status AdoptRedisFiles(const Options& node, const PlacementState& placement_state,
                             const LoadContext& context);

// Call it if that node could not be opened, with the error `damage`. A server that is alone, and for
// which Redis would load the RDB file, sets the data_dir aside for that file. Otherwise it returns
// `damage`, with advice.
absl::Status ReplaceDamagedData(const Options& node, const PlacementState& placement_state,
                                const absl::Status& damage, const LoadContext& context);

// For a node without a data_dir that has just founded a group. A missing RDB file is no error.
absl::Status LoadIntoMemory(Node& node, const std::string& file, const LoadContext& context);

// For a server that ends: tells which files Redis would load, although they may lack writes.
void WarnOfOutdatedFiles(const Config& config, bool dump_is_current, const Process& process);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_REDIS_FILES_H_
