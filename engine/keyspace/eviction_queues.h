// S3-FIFO and SIEVE: the policies that keep keys in order of insertion.
//
//   S3-FIFO   new ─▶ small (5 %) ─▶ read? ─ yes ─▶ main ─▶ read? again
//               ▲                     │ no                   │ no
//               └── ghost remembers ◀─┴───── evicted ◀───────┘
//                   (a key that returns goes to main)
//   Yang et al., "FIFO queues are all you need for cache eviction", SOSP 2023.
//
//   SIEVE     new ─▶ one queue; a hand passes over it, from the oldest key on,
//             gives a second chance to keys that were read since it last
//             passed, and evicts the first that was not.
//   Zhang et al., "SIEVE is simpler than LRU", NSDI 2024.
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

// `pool` outlives them.
std::unique_ptr<Evictor> MakeS3Fifo(PageSource& pool);
std::unique_ptr<Evictor> MakeSieve(PageSource& pool);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_EVICTION_QUEUES_H_
