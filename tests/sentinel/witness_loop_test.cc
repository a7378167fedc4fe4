// The shell of a witness, with a real thread. What its word leads to is in the simulation.
#include "sentinel/witness_loop.h"

#include <future>
#include <string>
#include <thread>
#include <utility>

#include "gtest/gtest.h"
#include "tests/sentinel/fixtures.h"
#include "tests/sentinel/local_network.h"

namespace vigil::sentinel {
namespace {

// A member of the group of "a:1" and "b:1".
class MemberThatListens final : public Answerer {
 public:
  void Answer(Question question,
              std::function<void(absl::StatusOr<sentinel::Answer>)> reply) override {
    const auto& witness_vote = std::get<Ping>(question.body).witness_vote;
    if (witness_vote && witness_vote->supported == NodeId{1} && !std::exchange(was_told_, true))
      told.set_value(*witness_vote);
    Pong pong;
    pong.view = {
        .name = "a",
        .address = "a:1",
        .id = {1},
        .lineage = {1},
        .exact = true,
        .configuration = {.version = 1, .members = {{"a", "a:1", {1}}, {"b", "b:1", {2}}}}};
    reply(pong);
  }

  std::promise<WitnessVote> told;

 private:
  bool was_told_ = false;
};

TEST(WitnessLoop, FindsThatTheOtherMemberIsDownAndSupportsTheSurvivor) {
  const SystemClock clock;
  LocalNetwork network;
  MemberThatListens a;
  network.Attach("a:1", &a);
  WitnessReport last;
  Scheduler scheduler("vigil-client", 1);
  WitnessLoop witness({.group = "g",
                       .name = "w",
                       .join = {"a:1"},
                       .quorum = 2,
                       .down_after = absl::Milliseconds(200)},
                      network, scheduler, clock,
                      [&](const WitnessReport& report) { last = report; });
  EXPECT_EQ(witness.Trouble(), "a:1: no answer yet");
  std::future<WitnessVote> told = a.told.get_future();
  ASSERT_TRUE(witness.Start().ok());
  EXPECT_EQ(told.get().quorum, 2);
  network.Detach("a:1");
  while (!witness.Trouble().starts_with("a:1: refused")) std::this_thread::yield();
  witness.Stop();
  EXPECT_TRUE(NodeIn(last, "b").down);
}

}  // namespace
}  // namespace vigil::sentinel
