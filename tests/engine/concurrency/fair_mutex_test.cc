#include "engine/concurrency/fair_mutex.h"

#include <thread>

#include "gtest/gtest.h"

namespace vigil {
namespace {

TEST(FairMutex, AStarvingThreadIsNotOvertaken) {
  FairMutex mu;
  bool had_its_turn = false;
  mu.Lock();
  const std::jthread waiter([&] {
    const FairLock lock(mu);
    had_its_turn = true;
  });
  while (!mu.Starving()) std::this_thread::yield();
  mu.Unlock();

  const FairLock again(mu);
  EXPECT_TRUE(had_its_turn);
  EXPECT_FALSE(mu.Starving());
}

}  // namespace
}  // namespace vigil
