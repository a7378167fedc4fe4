// Loads Redis' RDB and append-only files from `dir` when a server starts. The contents of the files
// are never modified.
//
//   dump.rdb ─▶ a private store, in a scratch folder ─▶ its backup ─ rename ─▶ the data_dir
//
// The data_dir appears atomically, before the node opens. Clients and replicas therefore never see
// a partial data set, and the load starts over after a crash. A server without persistence loads
// the file directly into its node, before the node accepts connections.
//
// Errors: kCancelled if the process is stopping, and the errors of ImportRdb.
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

// Sets settings.dump and settings.backup_ms. `data_dir` is empty if the server stores nothing.
void DescribeRedisFiles(const Config& config, const std::string& data_dir,
                        PlacementSettings& settings);

// Call this before opening a node with the options `node`, which must have a data_dir. Loads Redis'
// files if the node is about to found a group. If a standalone server's RDB file has been replaced,
// moves the data_dir away and loads that file. Returns kFailedPrecondition if the files have
// changed but the server cannot use them.
absl::Status AdoptRedisFiles(const Options& node, const PlacementState& placement_state,
                             const LoadContext& context);

// Call this if opening the node has failed with the error `damage`. If the server is standalone and
// Redis would load its RDB file, moves the data_dir away and loads that file. Otherwise returns
// `damage`, with advice for the operator.
absl::Status ReplaceDamagedData(const Options& node, const PlacementState& placement_state,
                                const absl::Status& damage, const LoadContext& context);

// Loads an RDB file into a node that has no data_dir and has just founded a group. A missing file
// is not an error.
absl::Status LoadIntoMemory(Node& node, const std::string& file, const LoadContext& context);

// Warns at shutdown if the file that Redis would load from `dir` may lack recent writes.
void WarnOfOutdatedFiles(const Config& config, bool dump_is_current, const Process& process);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_REDIS_FILES_H_
