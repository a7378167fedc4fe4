// What ThreadSanitizer must be told, so that it checks the order of locks. In other
// builds this compiles to nothing.
#ifndef VIGIL_ENGINE_BASE_THREAD_SANITIZER_H_
#define VIGIL_ENGINE_BASE_THREAD_SANITIZER_H_

#include "absl/base/config.h"

#ifdef ABSL_HAVE_THREAD_SANITIZER
#include <sanitizer/tsan_interface.h>
#endif

namespace vigil {

#ifdef ABSL_HAVE_THREAD_SANITIZER
inline constexpr bool kThreadSanitizer = true;

// Before a pthread mutex is locked. Its interceptor learns the order, but the tests silence
// all reports of interceptors (tests/CMakeLists.txt).
inline void CheckLockOrder(void* lock) {
  __tsan_mutex_pre_lock(lock, 0);
  __tsan_mutex_post_lock(lock, __tsan_mutex_try_lock_failed, 0);
}

// For a lock that is made of atomics: after it was taken, and before it is released.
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
