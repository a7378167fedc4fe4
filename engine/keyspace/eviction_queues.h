// S3-FIFO is an eviction policy that keeps keys in order of insertion.
//
//   S3-FIFO   new ─▶ small (5 %) ─▶ read? ─ yes ─▶ main ─▶ read? again
//               ▲                     │ no                   │ no
//               └── ghost remembers ◀─┴───── evicted ◀───────┘
//                   (a key that returns goes to main)
//   Yang et al., "FIFO queues are all you need for cache eviction", SOSP 2023.
//
// A read changes a bit or two in the key's cell, and touches no queue. A queue entry holds the hash
// of a key, and the cell stores the entry's sequence number. If no cell has an entry's sequence
// number, the key was deleted, and the entry is skipped.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_ENGINE_KEYSPACE_EVICTION_QUEUES_H_
#define VIGIL_ENGINE_KEYSPACE_EVICTION_QUEUES_H_

#include <cstddef>
#include <memory>

#include "engine/keyspace/eviction.h"

namespace vigil::engine {

// How many queue entries of deleted keys one search may skip. Each costs a lookup. If keys expire
// in the order of their insertion, any number of such entries may follow each other.
inline constexpr size_t kSkippedMax = 256;

// Returns an S3-FIFO evictor for the keys that `policy` may evict. `pool` must outlive it.
std::unique_ptr<Evictor> MakeS3Fifo(Eviction policy, PageSource& pool);

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_EVICTION_QUEUES_H_
