#include "engine/keyspace/wait_queues.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace vigil::engine {
namespace {

class WaitQueue : public testing::Test {
 protected:
  WaitQueues::Ticket Join(char name, absl::Span<const KeyName> keys,
                          std::string_view queue = "list", MonoTime since = {1}) {
    return queues_.Join(keys, queue, since, [this, name] { woken_ += name; });
  }
  void Leave(const WaitQueues::Ticket& ticket) {
    queues_.Leave(ticket, [](std::string_view) {});
  }
  std::string Woken() { return std::exchange(woken_, ""); }

  WaitQueues queues_;
  std::string woken_;
};

TEST_F(WaitQueue, OnlyTheFirstWaiterIsWokenAndPassesItsTurnOn) {
  const auto a = Join('a', {{"k"}}), b = Join('b', {{"k"}, {"k"}}), c = Join('c', {{"k"}});
  EXPECT_EQ(Woken(), "a");
  queues_.OnChange("k");
  queues_.OnChange("other");
  EXPECT_EQ(Woken(), "a");
  Leave(b);
  EXPECT_EQ(Woken(), "");
  Leave(a);
  EXPECT_EQ(Woken(), "c");
  Leave(c);
  EXPECT_TRUE(queues_.empty());
}

TEST_F(WaitQueue, NonCompetingWaitersAreAllWoken) {
  Join('a', {{"k"}});
  Join('a', {{"k", {.database = 1}}});
  Join('a', {{"k"}}, "zset");
  Join('a', {{"k"}}, "");
  Join('a', {{"k"}}, "");
  EXPECT_EQ(Woken(), "aaaaa");
  queues_.OnAnyChange();
  EXPECT_EQ(Woken(), "aaaaa");
}

TEST_F(WaitQueue, AWaiterThatFindsNothingKeepsItsPlace) {
  Join('b', {{"k"}}, "list", {2});
  Join('a', {{"k"}}, "list", {1});
  queues_.OnChange("k");
  EXPECT_EQ(Woken(), "baa");
}

}  // namespace
}  // namespace vigil::engine
