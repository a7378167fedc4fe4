// Tools that keep a forked child from using, destroying or holding on to its parent's resources.
//
// fork() copies the memory and the descriptors, but only the thread that calls it. A lock that
// another thread held stays locked in the child for ever, and a wait for that thread never ends.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_ENGINE_CONCURRENCY_FORK_H_
#define VIGIL_ENGINE_CONCURRENCY_FORK_H_

#include <atomic>
#include <cstdint>
#include <utility>

#include "absl/status/status.h"

namespace vigil {

// Detects whether this object was constructed in a parent process and copied by fork().
class ForkDetector {
 public:
  ForkDetector();
  // Takes no lock and makes no system call.
  bool forked() const { return generation_.load(std::memory_order_relaxed) != constructed_in_; }

 private:
  // Counts forks: a child's value is its parent's value plus one.
  static inline constinit std::atomic<uint32_t> generation_{0};
  uint32_t constructed_in_;
};

// Holds a T, which a forked child does not destroy.
template <typename T>
class ProcessLocal {
 public:
  explicit ProcessLocal(T value) : value_(std::move(value)) {}
  ~ProcessLocal() {
    if (!fork_.forked()) value_.~T();
  }
  ProcessLocal(const ProcessLocal&) = delete;
  ProcessLocal& operator=(const ProcessLocal&) = delete;

  const T* operator->() const { return &value_; }

 private:
  const ForkDetector fork_;
  union {
    T value_;
  };
};

// Returns the kFailedPrecondition error that a node reports when it is used in a forked child.
absl::Status OpenedBeforeFork();

// Makes every forked child close its copy of `descriptor`, as O_CLOEXEC does at an exec. Otherwise
// a child would keep a lock, a port or a connection alive after its parent has died. If
// `descriptor` is closed and its number is reused for another file, a child does not close that
// file.
void CloseOnFork(int descriptor);
// Undoes CloseOnFork(). Call it before closing a file that may be opened again. A socket does not
// need this call.
void CancelCloseOnFork(int descriptor);

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_FORK_H_
