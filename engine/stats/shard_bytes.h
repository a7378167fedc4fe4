// ShardBytes breaks down the memory of one or more shards by purpose.
#ifndef VIGIL_ENGINE_STATS_SHARD_BYTES_H_
#define VIGIL_ENGINE_STATS_SHARD_BYTES_H_

#include <cstddef>

namespace vigil::engine {

struct ShardBytes {
  size_t cells = 0;
  size_t table = 0;        // The segments of the hash table.
  size_t directory = 0;    // The hash table's directory of segments.
  size_t policy = 0;       // The data structures of the eviction policy.
  size_t pages = 0;        // The slab pages that hold small cells (stored keys) and the table.
  size_t small_cells = 0;  // The part of `pages` that small cells use.

  ShardBytes& operator+=(const ShardBytes& more) {
    cells += more.cells;
    table += more.table;
    directory += more.directory;
    policy += more.policy;
    pages += more.pages;
    small_cells += more.small_cells;
    return *this;
  }
  size_t empty_pages() const { return pages - small_cells - table; }
  // Returns the bytes that count towards max_memory.
  size_t used() const { return cells + table + directory + policy; }
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_STATS_SHARD_BYTES_H_
