// EngineStatus: the sizes, watermarks and counters of an engine. Writers go on
// meanwhile, so a sum over the shards has each of them from another moment.
#ifndef VIGIL_ENGINE_STATUS_H_
#define VIGIL_ENGINE_STATUS_H_

#include <cstddef>

#include "engine/keyspace/shard.h"
#include "vigil/status.h"

namespace vigil::engine {

// The node adds what the engine does not know: in `memory` the policy, the
// warning and forwarded writes, and in `back_pressure` what its group causes.
struct EngineStatus : StoreStatus {
  // What `memory` was computed from.
  ShardBytes bytes;
  size_t idle_page_bytes = 0;  // free pages, kept for reuse
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_STATUS_H_
