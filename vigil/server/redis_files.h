// What a starting server does with the files that Redis has left in `dir`. It only reads them.
//
//   dump.rdb ─▶ a private store, in a scratch folder ─▶ its backup ─ rename ─▶ the data_dir
//
// The data_dir appears whole or not at all, before the node opens. So neither a client nor a
// replica ever sees a part of the keys, and after a crash the load begins again.
#ifndef VIGIL_SERVER_REDIS_FILES_H_
#define VIGIL_SERVER_REDIS_FILES_H_

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "vigil/options.h"
#include "vigil/redis/config/config.h"
#include "vigil/server/process/process.h"

namespace vigil::redis {

// Call it once, before the first node is opened with `node`. It loads the files if there is no
// data_dir yet, unless `gets_data_elsewhere` says that the server will sync with a master.
//   kFailedPrecondition  the server has data, and Redis has written files since
//   kCancelled           the process is stopping
//   others               those of ImportRdb
absl::Status AdoptRedisFiles(const Config& config, const Options& node,
                             absl::FunctionRef<bool()> gets_data_elsewhere,
                             const Process& process);

// For a server that ends: tells which files Redis would load, although they may lack writes.
void WarnOfOutdatedFiles(const Config& config, bool dump_is_current,
                         const Process& process);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_REDIS_FILES_H_
