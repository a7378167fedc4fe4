// Annotations that let ThreadSanitizer check the lock order. In other builds they compile to
// nothing.
#ifndef VIGIL_ENGINE_BASE_THREAD_SANITIZER_H_
#define VIGIL_ENGINE_BASE_THREAD_SANITIZER_H_

#include "absl/base/config.h"

#ifdef ABSL_HAVE_THREAD_SANITIZER
#include <sanitizer/tsan_interface.h>
#endif

namespace vigil {

#ifdef ABSL_HAVE_THREAD_SANITIZER
inline constexpr bool kThreadSanitizer = true;

// Makes ThreadSanitizer check the lock order. Call it before locking a pthread mutex.
// ThreadSanitizer's own interceptor of pthread_mutex_lock makes the same check, but the tests
// suppress all reports from interceptors (tests/CMakeLists.txt).
inline void CheckLockOrder(void* lock) {
  __tsan_mutex_pre_lock(lock, 0);
  __tsan_mutex_post_lock(lock, __tsan_mutex_try_lock_failed, 0);
}

// A lock that is built from atomics calls AnnotateLocked() after acquiring, and AnnotateUnlocking()
// before releasing.
inline void AnnotateLocked(void* lock) {
  __tsan_mutex_pre_lock(lock, 0);
  __tsan_mutex_post_lock(lock, 0, 0);
}
inline void AnnotateUnlocking(void* lock) {
  __tsan_mutex_pre_unlock(lock, 0);
  __tsan_mutex_post_unlock(lock, 0);
}
#else
inline constexpr bool kThreadSanitizer = false;

inline void CheckLockOrder(void*) {}
inline void AnnotateLocked(void*) {}
inline void AnnotateUnlocking(void*) {}
#endif

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_THREAD_SANITIZER_H_
