// Cancellable: the interface through which an AsyncOperation is cancelled, by
// its number.
#ifndef VIGIL_INTERNAL_TASKS_CANCELLABLE_H_
#define VIGIL_INTERNAL_TASKS_CANCELLABLE_H_

#include <cstdint>

#include "engine/base/fork.h"

namespace vigil {

// Thread-safe.
class Cancellable {
 public:
  virtual ~Cancellable() = default;
  // Does nothing if the operation has ended already.
  virtual void Cancel(uint64_t number) = 0;
  // Whether this is a copy in a forked child, which must not take its locks.
  bool forked() const { return origin_.forked(); }

 private:
  const ForkDetector origin_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_TASKS_CANCELLABLE_H_
