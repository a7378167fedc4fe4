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

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_DRAFT_MEMORY_NEED_H_
