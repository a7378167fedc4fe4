// Miss: a kNotFound with a fixed message. A miss is normal, so it must not allocate.
#ifndef VIGIL_INTERNAL_READ_MISS_H_
#define VIGIL_INTERNAL_READ_MISS_H_

#include <array>
#include <atomic>
#include <cstddef>

#include "absl/status/status.h"

namespace vigil {

// Returns a preallocated kNotFound status with the message `kMessage`. Threads are spread over 256
// status objects, because copies of one status would contend on its reference count. The objects
// are never freed, because a node may be read during exit().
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
