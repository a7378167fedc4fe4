// TestMember: a ReplicationCore with as much of a shell as its tests need: a clock, the end of the
// log, and the state on disk. Its methods play the sentinel and the other members.
#ifndef VIGIL_TESTS_REPLICATION_CORE_TEST_MEMBER_H_
#define VIGIL_TESTS_REPLICATION_CORE_TEST_MEMBER_H_

#include <cstdint>
#include <string>
#include <utility>
#include <variant>

#include "gtest/gtest.h"
#include "replication/core/replication_core.h"
#include "tests/replication/core/core_test_values.h"

namespace vigil::replication {

// From a replica whose log ends at (1, 10).
inline Hello HelloOf(const std::string& name, const Epoch& epoch = E(2)) {
  return {.group = "g",
          .name = name,
          .address = name + ":1",
          .id = IdOf(name),
          .lineage = kLineage,
          .epoch = epoch,
          .position = {E(1), 10},
          .history = H({{1, 1}}),
          .nonce = 5};
}

class TestMember {
 public:
  TestMember(const MemberState& state, uint64_t end, const Options& options = {.address = "here:1"})
      : last(end), on_disk(state), core_(options, state, end, kNonce, 1) {}
  // A formed member whose log ends at (1, 10).
  explicit TestMember(const std::string& name, const Options& options = {.address = "here:1"})
      : TestMember(Formed(name, H({{1, 1}}), E(1)), 10, options) {}

  const Actions& Step(Event event) {
    actions = core_.Step(std::move(event), now);
    if (Find<OpenGate>(actions) != nullptr)
      last += Find<OpenGate>(actions)->configuration_record.empty() ? 1 : 2;
    for (const Action& action : actions) {
      if (const auto* persist = std::get_if<Persist>(&action)) on_disk = persist->state;
    }
    return actions;
  }
  const Actions& TickAt(int64_t ms) {
    now = At(ms);
    return Step(Ticked{});
  }
  const Actions& Progress(uint64_t end) {
    last = end;
    return Step(LogProgressed{end, end, end});
  }
  const Actions& Receive(LinkId link, Message message) {
    return Step(MessageReceived{link, std::move(message), 1});
  }
  const Actions& FromUpstream(Message message) { return Receive(upstream(), std::move(message)); }

  bool Fence(const Epoch& epoch) {
    return Find<AnswerFence>(Step(FenceAsked{1, {epoch}}))->promised;
  }
  // Returns a leader's request, with the member's answer to Fence.
  PromoteRequest RequestFor(const Epoch& epoch) const {
    return {.epoch = epoch,
            .position = view().position,
            .nonce = view().nonce,
            .configuration = Group(3)};
  }
  std::string Promote(const PromoteRequest& request) {
    return Find<AnswerPromote>(Step(PromoteAsked{2, request}))->refusal;
  }
  bool ReplicaOf(const Epoch& epoch, const std::string& master) {
    Step(ReplicaOfAsked{3, {epoch, master, master + ":1", IdOf(master)}});
    return Find<AnswerReplicaOf>(actions)->accepted;
  }

  // Makes it the master of epoch 2, with the epoch record in its log.
  void BecomeMaster() {
    EXPECT_TRUE(Fence(E(2)));
    EXPECT_EQ(Promote(RequestFor(E(2))), "");
    Progress(last);
  }
  // Makes it follow `master`, which answers with `welcome`.
  void Follow(const std::string& master, const Welcome& welcome) {
    EXPECT_TRUE(ReplicaOf(welcome.epoch, master));
    FromUpstream(welcome);
  }

  MemberView view() const { return core_.ViewAt(last); }
  LinkId upstream() const { return core_.replica().link(); }
  const ReplicationCore* operator->() const { return &core_; }

  MonoTime now = At(0);
  uint64_t last;
  MemberState on_disk;
  Actions actions;  // of the last step

 private:
  ReplicationCore core_;
};

}  // namespace vigil::replication

#endif  // VIGIL_TESTS_REPLICATION_CORE_TEST_MEMBER_H_
