// S3-FIFO: the eviction policy that keeps keys in order of insertion.
//
//   S3-FIFO   new ─▶ small (5 %) ─▶ read? ─ yes ─▶ main ─▶ read? again
//               ▲                     │ no                   │ no
//               └── ghost remembers ◀─┴───── evicted ◀───────┘
//                   (a key that returns goes to main)
//   Yang et al., "FIFO queues are all you need for cache eviction", SOSP 2023.
//
// A read changes a bit or two in the cell and touches no queue. Queues hold
// hashes. A cell and its position in a queue share a number; where no cell has
// the number of a position, the key was deleted, and the position is skipped.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_ENGINE_KEYSPACE_EVICTION_QUEUES_H_
#define VIGIL_ENGINE_KEYSPACE_EVICTION_QUEUES_H_

#include <cstddef>
#include <memory>

#include "engine/keyspace/eviction.h"

namespace vigil::engine {

// How many positions of deleted keys one search may skip: each takes a lookup.
// If keys expire in the order of their insertion, any number of such positions
// may be in a row.
inline constexpr size_t kSkippedMax = 256;

// The queues hold the cells that `policy` Covers(). `pool` outlives the result.
std::unique_ptr<Evictor> MakeS3Fifo(Eviction policy, PageSource& pool);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_EVICTION_QUEUES_H_
