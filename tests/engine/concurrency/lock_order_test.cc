// ThreadSanitizer can find a lock-order inversion only among locks that it sees.
#include <gtest/gtest.h>

#include <cstdlib>

#include "engine/base/thread_sanitizer.h"
#include "engine/concurrency/fair_mutex.h"
#include "engine/concurrency/mutex.h"

#ifdef ABSL_HAVE_THREAD_SANITIZER
namespace vigil {
namespace {

template <typename Lockable, typename Guard>
void LockInBothOrdersAndExit() {
  Lockable a, b;
  {
    const Guard first(a);
    const Guard second(b);
  }
  {
    const Guard first(b);
    const Guard second(a);
  }
  std::exit(0);
}

TEST(LockOrderDeathTest, AnInversionOfMutexesIsReported) {
  EXPECT_DEATH((LockInBothOrdersAndExit<Mutex, MutexLock>()), "lock-order-inversion");
}

TEST(LockOrderDeathTest, AnInversionOfFairMutexesIsReported) {
  EXPECT_DEATH((LockInBothOrdersAndExit<FairMutex, FairLock>()), "lock-order-inversion");
}

}  // namespace
}  // namespace vigil
#endif
