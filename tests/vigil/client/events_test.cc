// Events on their way from a node's LongPolls to a client's callback.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "vigil/internal/client/client_callbacks.h"
#include "vigil/internal/rpc/long_polls.h"

namespace vigil {
namespace {

class ClientEvents : public testing::Test {
 protected:
  // As Discovery does. The poll must not have to wait.
  admin::PollReply Poll(admin::LongPolls& node) {
    const auto reply = std::make_shared<std::promise<admin::PollReply>>();
    EXPECT_TRUE(node.Add(request_, [reply](admin::PollReply got) { reply->set_value(got); }));
    const admin::PollReply got = reply->get_future().get();
    request_ = {got.run, got.version, got.next_event};
    callbacks_.OnEvents(got);
    return got;
  }
  // Up to the event "last".
  std::vector<std::string> Delivered() {
    last_.get_future().wait();
    return delivered_;
  }
  static admin::NodeReport Report() { return {.name = "a"}; }

  admin::LongPolls node_{1, Report};
  admin::PollRequest request_;
  std::vector<std::string> delivered_;
  std::promise<void> last_;
  ClientCallbacks callbacks_{{.on_event = [this](const std::string&, const Event& event) {
    delivered_.push_back(absl::StrCat(event.name, " ", event.missed));
    if (event.name == "last") last_.set_value();
  }}};
};

TEST_F(ClientEvents, EachComesOnceFromTheFirstAnswerOnAndAcrossARestart) {
  node_.OnEvent({.name = "history"});
  EXPECT_EQ(Poll(node_).events.size(), 1u);
  node_.OnEvent({.name = "one"});
  EXPECT_EQ(Poll(node_).events.size(), 1u);
  request_ = {};  // a new connection, or the same node at a second address
  Poll(node_);
  admin::LongPolls restarted(2, Report);
  restarted.OnEvent({.name = "last"});
  Poll(restarted);
  EXPECT_THAT(Delivered(), testing::ElementsAre("one 0", "last 0"));
}

TEST_F(ClientEvents, ASlowClientLearnsHowManyItMissed) {
  Poll(node_);
  for (size_t i = 0; i < admin::LongPolls::kEventsMax + 2; ++i) node_.OnEvent({.name = "e"});
  node_.OnEvent({.name = "last"});
  Poll(node_);
  const std::vector<std::string> delivered = Delivered();
  EXPECT_EQ(delivered.size(), admin::LongPolls::kEventsMax);
  EXPECT_EQ(delivered.front(), "e 3");
}

}  // namespace
}  // namespace vigil
