#include <gtest/gtest.h>

#include <atomic>
#include <thread>

#include "vigil/internal/watch/feeds.h"
#include "vigil/internal/watch/reporter.h"

namespace vigil {
namespace {

TEST(CloseFeed, AListenerIsCalledOnceWhetherItComesBeforeOrAfter) {
  CloseFeed feed(ExceptionsWithoutNode());
  std::atomic<int> calls = 0;
  feed.Subscribe([] { ADD_FAILURE(); }).Cancel();
  std::thread closer([&] { feed.Publish(); });
  const Subscription racing = feed.Subscribe([&] { ++calls; });
  closer.join();
  const Subscription late = feed.Subscribe([&] { ++calls; });
  feed.Publish();
  EXPECT_EQ(calls, 2);
}

}  // namespace
}  // namespace vigil
