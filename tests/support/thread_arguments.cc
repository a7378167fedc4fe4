// Linked into the programs that run under LeakSanitizer, so that it needs no suppressions.
//
// gRPC may start a thread while the process exits. LeakSanitizer of clang 14 does not see the
// argument of a thread that has not run yet, and reports all that it points to. A suppression
// cannot single that out: Debian's gRPC has no frame pointers, so the stack of every leak in its
// core ends in gpr_malloc. (ASAN_OPTIONS=fast_unwind_on_malloc=0 shows the rest of a stack.)
//
// A thread of gRPC frees that argument at once, and keeps its pointers on its stack. The sanitizer
// has been seen to miss those stacks, for an unknown reason. So what they point to is marked, too.
#include <pthread.h>
#include <sanitizer/allocator_interface.h>
#include <sanitizer/lsan_interface.h>

#include <cstddef>

extern "C" {

int __interceptor_pthread_create(pthread_t*, const pthread_attr_t*, void* (*)(void*), void*);

// Hidden, it would not take gRPC's calls, and would hide the sanitizer's own from them too.
__attribute__((visibility("default"))) int pthread_create(pthread_t* thread,
                                                          const pthread_attr_t* attributes,
                                                          void* (*run)(void*),
                                                          void* argument) noexcept {
  constexpr size_t kGrpcArgumentBytes = 40;
  __lsan_ignore_object(argument);
  if (__sanitizer_get_ownership(argument) &&
      __sanitizer_get_allocated_size(argument) == kGrpcArgumentBytes) {
    for (size_t i = 0; i < kGrpcArgumentBytes / sizeof(void*); ++i)
      __lsan_ignore_object(static_cast<void**>(argument)[i]);
  }
  return __interceptor_pthread_create(thread, attributes, run, argument);
}
}
