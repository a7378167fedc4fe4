// Miss: a kNotFound with a fixed message. A miss is normal, so it must not allocate.
#ifndef VIGIL_INTERNAL_READ_MISS_H_
#define VIGIL_INTERNAL_READ_MISS_H_

#include <array>
#include <atomic>
#include <cstddef>

#include "absl/status/status.h"

namespace vigil {

// Copies of a status share a reference count, so threads copy different ones. They are never
// freed: a node may be read during exit().
template <const char* kMessage>
const absl::Status& Miss() {
  struct Copy {
    absl::Status status = absl::NotFoundError(kMessage);
  };
  static const auto* const copies = new std::array<Copy, 256>;
  static constinit std::atomic<size_t> threads{0};
  thread_local const Copy* const own = &(*copies)[threads++ % copies->size()];
  return own->status;
}

}  // namespace vigil

#endif  // VIGIL_INTERNAL_READ_MISS_H_
