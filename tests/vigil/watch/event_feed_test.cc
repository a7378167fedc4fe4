#include <gtest/gtest.h>

#include <functional>
#include <future>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "vigil/internal/watch/feeds.h"

namespace vigil {
namespace {

Event Named(const std::string& name) { return {.name = name}; }

// A listener that blocks in its first call until the test releases it, and reports when it gets the
// event "last".
class Slow {
 public:
  void operator()(const Event& event) {
    received_.push_back(event);
    if (received_.size() == 1) {
      entered_.set_value();
      release_.get_future().wait();
    }
    if (event.name == "last") last_.set_value();
  }
  void AwaitEntered() { entered_.get_future().wait(); }
  std::vector<Event> Release() {
    release_.set_value();
    last_.get_future().wait();
    return received_;
  }

 private:
  std::vector<Event> received_;
  std::promise<void> entered_;
  std::promise<void> release_;
  std::promise<void> last_;
};

TEST(EventFeed, EachSubscriberGetsTheEventsUntilItCancels) {
  std::string heard;
  std::promise<void> last;
  Executor executor;
  EventFeed feed(executor, {});
  Subscription once;
  once = feed.Subscribe([&](const Event& event) {
    heard += "once:" + event.name + " ";
    once.Cancel();
  });
  const Subscription always = feed.Subscribe([&](const Event& event) {
    heard += "always:" + event.name + " ";
    if (event.name == "b") last.set_value();
  });
  feed.Publish(Named("a"));
  feed.Publish(Named("b"));
  last.get_future().wait();
  executor.Stop();
  EXPECT_EQ(heard, "once:a always:a always:b ");
}

TEST(EventFeed, DeliversEachInOrderAndPostsOneTask) {
  Slow slow;
  Executor executor;
  EventFeed feed(executor, std::ref(slow));
  feed.Publish(Named("first"));
  slow.AwaitEntered();
  for (int i = 0; i < 100; ++i) feed.Publish(Named(absl::StrCat(i)));
  feed.Publish(Named("last"));
  EXPECT_EQ(executor.waiting(), 1u);
  const std::vector<Event> received = slow.Release();
  ASSERT_EQ(received.size(), 102u);
  for (size_t i = 0; i < 100; ++i) EXPECT_EQ(received[i + 1].name, absl::StrCat(i));
  for (const Event& event : received) EXPECT_EQ(event.missed, 0u);
  executor.Stop();
}

TEST(EventFeed, SaysHowManyAreMissingWhenTheApplicationIsTooSlow) {
  Slow slow;
  Executor executor;
  EventFeed feed(executor, std::ref(slow));
  feed.Publish(Named("first"));
  slow.AwaitEntered();
  for (size_t i = 0; i < EventFeed::kEventsMax + 4; ++i) feed.Publish(Named(absl::StrCat(i)));
  feed.Publish(Named("last"));
  const std::vector<Event> received = slow.Release();
  ASSERT_EQ(received.size(), EventFeed::kEventsMax + 1);
  EXPECT_EQ(received[1].name, "5");
  EXPECT_EQ(received[1].missed, 5u);
  EXPECT_EQ(received[2].missed, 0u);
  executor.Stop();
}

TEST(EventFeed, WithoutAListenerNothingWaits) {
  Executor executor;
  EventFeed feed(executor, nullptr);
  feed.Publish(Named("e"));
  EXPECT_EQ(executor.waiting(), 0u);
}

}  // namespace
}  // namespace vigil
