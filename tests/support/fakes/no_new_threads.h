// NoNewThreads: while it exists, the system refuses every new thread of this process, as it does at
// a limit of threads or of memory. Needs no privilege.
#ifndef VIGIL_TESTS_SUPPORT_FAKES_NO_NEW_THREADS_H_
#define VIGIL_TESTS_SUPPORT_FAKES_NO_NEW_THREADS_H_

#include <pthread.h>

#include <cstddef>

namespace vigil {

class NoNewThreads {
 public:
  NoNewThreads() {
    pthread_getattr_default_np(&before_);
    pthread_attr_t too_large;
    pthread_attr_init(&too_large);
    pthread_attr_setstacksize(&too_large, size_t{1} << 60);
    pthread_setattr_default_np(&too_large);
    pthread_attr_destroy(&too_large);
  }
  ~NoNewThreads() {
    pthread_setattr_default_np(&before_);
    pthread_attr_destroy(&before_);
  }
  NoNewThreads(const NoNewThreads&) = delete;
  NoNewThreads& operator=(const NoNewThreads&) = delete;

 private:
  pthread_attr_t before_;
};

}  // namespace vigil

#endif  // VIGIL_TESTS_SUPPORT_FAKES_NO_NEW_THREADS_H_
