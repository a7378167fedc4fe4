// PopOptions::wait, which is the same for all types.
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "tests/vigil/collections/private_store.h"
#include "vigil/types/list.h"
#include "vigil/types/stream.h"

namespace vigil {
namespace {

using Waiting = PrivateStoreTest;
constexpr PopOptions kWaitForever{.wait = absl::InfiniteDuration()};

// An asynchronous pop of "jobs". The answer is its value, or the code of its error.
struct WaitingPop {
  explicit WaitingPop(Node& node, const PopOptions& options = kWaitForever) {
    const auto promise = std::make_shared<std::promise<std::string>>();
    answer = promise->get_future();
    call = node.async().List("jobs").PopFront(options).Then([promise](auto popped) {
      promise->set_value(popped.ok() ? popped->value
                                     : absl::StatusCodeToString(popped.status().code()));
    });
  }
  std::future<std::string> answer;
  AsyncOperation call;
};

// When a later wait has timed out, the earlier ones stand in their queues.
void LetWaitsBegin(Node& node) {
  EXPECT_EQ(WaitingPop(node, {.wait = absl::Milliseconds(2)}).answer.get(), "NOT_FOUND");
}

TEST_F(Waiting, ATimeOutReturnsNotFoundForOneValueAndEmptyForSeveral) {
  const auto jobs = node_->List("jobs");
  const PopOptions briefly{.wait = absl::Milliseconds(1)};
  EXPECT_TRUE(absl::IsNotFound(jobs.PopFront(briefly).status()));
  EXPECT_TRUE(jobs.PopMany(ListEnd::kFront, 1, briefly).value().value.empty());
}

TEST_F(Waiting, TheOldestUncancelledWaiterIsServed) {
  WaitingPop first(*node_), second(*node_), third(*node_);
  LetWaitsBegin(*node_);
  first.call.Cancel();
  EXPECT_EQ(first.answer.get(), "CANCELLED");
  ASSERT_TRUE(node_->List("jobs").PushMany(ListEnd::kBack, {"a", "b"}).ok());
  EXPECT_EQ(second.answer.get(), "a");
  EXPECT_EQ(third.answer.get(), "b");
}

TEST_F(Waiting, AnEntryOfAStreamReachesAReaderAndEachGroup) {
  const auto stream = node_->Stream("events");
  std::vector<std::future<std::vector<StreamEntry>>> reads;
  for (const char* name : {"a", "b"}) {
    EXPECT_TRUE(stream.Group(name).Create().ok());
    reads.push_back(std::async(std::launch::async, [&, name] {
      return stream.Group(name).Read("ann", {.wait = kWaitForever.wait})->value;
    }));
  }
  reads.push_back(std::async(std::launch::async,
                             [&] { return *stream.Read({}, {.wait = kWaitForever.wait}); }));
  LetWaitsBegin(*node_);
  EXPECT_TRUE(stream.Add({{"job", "x"}}).ok());
  for (auto& read : reads) EXPECT_EQ(read.get().at(0).Find("job"), "x");
}

TEST_F(Waiting, AKeyOfAnotherTypeEndsTheWait) {
  WaitingPop pop(*node_);
  LetWaitsBegin(*node_);
  ASSERT_TRUE(node_->Set("jobs", "").ok());
  EXPECT_EQ(pop.answer.get(), "INVALID_ARGUMENT");
}

TEST_F(Waiting, ClosingTheNodeEndsTheWait) {
  auto node = Node::Open({}).value();
  WaitingPop pop(*node);
  LetWaitsBegin(*node);
  node.reset();
  EXPECT_EQ(pop.answer.get(), "CANCELLED");
  pop.call.Cancel();
}

TEST_F(Waiting, ACallbackMayWaitBehindAnAsynchronousPop) {
  WaitingPop pop(*node_);
  const auto got = std::make_shared<std::promise<bool>>();
  auto answer = got->get_future();
  const auto block = [&, got](auto) {
    const std::jthread producer([&] {
      node_->List("jobs").PushMany(ListEnd::kBack, {"a", "b"}).IgnoreError();
    });
    got->set_value(node_->List("jobs").PopFront(kWaitForever).ok());
  };
  ASSERT_TRUE(node_->async().List("jobs").Size().Then(block).accepted());
  EXPECT_TRUE(answer.get());
  EXPECT_EQ(pop.answer.get(), "b");
}

TEST_F(Waiting, EachJobIsDeliveredOnceDespiteTimeOutsAndCancellations) {
  constexpr int kJobsEach = 100;
  const auto jobs = node_->List("jobs");
  const std::vector<std::function<std::string()>> consumers = {
      [&] { return jobs.PopFront(kWaitForever).value().value; },
      [&] {
        return jobs.MoveFrontTo("active", {.wait = absl::Microseconds(200)})
            .value_or(WriteResult<std::string>{})
            .value;
      },
      [&] { return WaitingPop(*node_).answer.get(); },
      [&] {
        WaitingPop pop(*node_);
        std::this_thread::yield();
        pop.call.Cancel();
        return pop.answer.get();
      }};
  std::vector<std::jthread> threads;
  for (const auto& consume : consumers) {
    threads.emplace_back([&] {
      for (int got = 0; got < kJobsEach;) {
        if (consume() != "job") continue;
        ++got;
        EXPECT_TRUE(node_->List("done").PushBack("").ok());
      }
    });
  }
  // One at a time, so that no later push makes up for a lost wake-up.
  for (size_t i = 0; i < kJobsEach * consumers.size(); ++i) {
    EXPECT_EQ(jobs.PushBack("job").value().value, 1u);
    EXPECT_TRUE(node_->List("done").PopFront(kWaitForever).ok());
  }
}

}  // namespace
}  // namespace vigil
