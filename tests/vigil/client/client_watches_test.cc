#include "vigil/internal/client/client_watches.h"

#include <gtest/gtest.h>

#include <atomic>
#include <deque>
#include <functional>
#include <future>
#include <string>
#include <utility>

#include "tests/vigil/watch/collected_changes.h"

namespace vigil {
namespace {

// The test is the master.
class ClientWatchesTest : public ::testing::Test, admin::AdminTransport {
 protected:
  struct Poll {
    void Answer(absl::StatusOr<admin::Reply> reply) const {
      done({admin::RpcResult::Fate::kAnswered, std::move(reply)});
    }
    std::string address;
    admin::ChangesRequest request;
    std::function<void(admin::RpcResult)> done;
  };

  void SetUp() override { watches_.SetMaster("a"); }
  void TearDown() override { callbacks_.Stop(); }
  Poll NextPoll() {
    MutexLock lock(mu_);
    while (polls_.empty()) called_.Wait(mu_);
    Poll poll = std::move(polls_.front());
    polls_.pop_front();
    return poll;
  }

  std::atomic<int> cancelled_{0};
  ClientCallbacks callbacks_{ClientOptions{.logger = [](auto...) {}}};
  ClientWatches watches_{*this, callbacks_};

 private:
  uint64_t Call(const std::string& address, admin::Request request, absl::Duration,
                std::function<void(admin::RpcResult)> done) override {
    MutexLock lock(mu_);
    polls_.push_back({address, std::get<admin::ChangesRequest>(request), std::move(done)});
    called_.NotifyAll();
    return 1;
  }
  void Cancel(uint64_t call) override { cancelled_ += call != 0; }
  void Disconnect(const std::string&) override {}
  void Close() override {}

  Mutex mu_;
  CondVar called_;
  std::deque<Poll> polls_ ABSL_GUARDED_BY(mu_);
};

TEST_F(ClientWatchesTest, AWatchResumesOnTheNextMaster) {
  CollectedChanges received;
  const auto watch = watches_.Add({}, {1, 9, 5}, std::ref(received));
  NextPoll().Answer(admin::ChangesReply{{{.gap = ChangeGap{6, 7}, .position = {1, 9, 7}}}});
  EXPECT_EQ(received.Lines(1), Lines{"gap 6-7"});
  const Poll frozen = NextPoll();
  watches_.SetMaster("b");
  EXPECT_EQ(cancelled_, 1);
  frozen.Answer(absl::CancelledError());
  const Poll next = NextPoll();
  EXPECT_EQ(next.address, "b");
  EXPECT_EQ(next.request.watches.at(0).after, (LogPosition{1, 9, 7}));
}

TEST_F(ClientWatchesTest, NewWatchesDoNotCancelTwoPollsInARow) {
  const auto first = watches_.Add({}, {}, {});
  const auto second = watches_.Add({}, {}, {});
  NextPoll().Answer(absl::CancelledError());
  EXPECT_LT(NextPoll().request.wait, absl::Seconds(1));
  const auto third = watches_.Add({}, {}, {});
  EXPECT_EQ(cancelled_, 1);
}

TEST_F(ClientWatchesTest, OnlyALastingRefusalEndsAWatch) {
  std::promise<absl::Status> end;
  auto ended = end.get_future();
  const auto watch =
      watches_.Add({}, {}, [&](const ChangeBatch& batch) { end.set_value(batch.status); });
  for (int i = 0; i < ClientWatches::kRefusalsMax; ++i)
    NextPoll().Answer(absl::UnauthenticatedError("no"));
  EXPECT_TRUE(absl::IsUnauthenticated(ended.get()));
}

}  // namespace
}  // namespace vigil
