// MemoryNeed: an estimate of the memory that the keys of a write take, before and after it.
//
// Pure.
#ifndef VIGIL_ENGINE_DRAFT_MEMORY_NEED_H_
#define VIGIL_ENGINE_DRAFT_MEMORY_NEED_H_

#include <cstddef>
#include <string_view>

namespace vigil::engine {

struct MemoryNeed {
  // The bytes that the changed keys take before and after the write.
  size_t before = 0;
  size_t after = 0;

  size_t growth() const { return after > before ? after - before : 0; }

  // Estimates the memory of one key: its name, its value, and a fixed overhead for the header, the
  // hash table slot and rounding.
  static size_t Of(std::string_view key, size_t value_bytes) {
    constexpr size_t kKeyOverhead = 64;
    return key.size() + value_bytes + kKeyOverhead;
  }
};

// What a write adds to the job queues, which together take at most half of max_memory. So a backlog
// leaves room for keys and caches. A CacheNode has no queues, and bounds its tables in the same way.
struct QueueNeed {
  // Returns the memory that the queues may take after the write. Producers stop an eighth short of
  // the half. The rest is for workers, which store errors and push the jobs that follow theirs.
  size_t Share(size_t max_memory) const {
    return max_memory / 16 * (of_tables ? 4 : by_worker ? 8 : 7);
  }

  size_t growth = 0;       // In bytes. Zero unless the write pushes a job, or enlarges a table.
  bool by_worker = false;  // True if the write also ends an attempt at a job.
  bool of_tables = false;  // True on a CacheNode.
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_DRAFT_MEMORY_NEED_H_
