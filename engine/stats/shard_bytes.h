// ShardBytes: the memory of one shard or of several, by what it is used for.
#ifndef VIGIL_ENGINE_STATS_SHARD_BYTES_H_
#define VIGIL_ENGINE_STATS_SHARD_BYTES_H_

#include <cstddef>

namespace vigil::engine {

struct ShardBytes {
  size_t cells = 0;
  size_t table = 0;        // slots
  size_t directory = 0;    // of the table's segments
  size_t policy = 0;       // of the eviction policy
  size_t pages = 0;        // taken from the system for small cells and the table
  size_t small_cells = 0;  // the part of `pages` that small cells use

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
  // What max_memory limits.
  size_t used() const { return cells + table + directory + policy; }
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_STATS_SHARD_BYTES_H_
