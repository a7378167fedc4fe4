// MemberProbe: shows the checks and the trace what one member does.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_NODE_MEMBER_PROBE_H_
#define VIGIL_TESTS_SIMULATION_NODE_MEMBER_PROBE_H_

#include "engine/engine.h"
#include "replication/core/replication_core.h"
#include "replication/protocol/commit_point.h"
#include "tests/simulation/node/host.h"
#include "tests/simulation/world/world.h"

namespace vigil::simulation {

class MemberProbe {
 public:
  MemberProbe(World& world, Host& host, const engine::Engine& engine,
              const replication::ReplicationCore& core);

  void BeforeEvent(const replication::Event& event);
  void BeforeAction(const replication::Action& action);
  void AfterAction(const replication::Action& action, bool succeeded);
  // The member has published its status, or a new commit point.
  void OnStatus();
  void OnCommit(const replication::CommitPoint& commit);
  void OnFollowed(const replication::FollowedLog& log);

  Branch branch() const { return {lineage_, history_, engine_.last_index()}; }

 private:
  // The recorded configuration names this member with its identity, or none is recorded.
  bool counts() const;
  void Before(const replication::OpenGate& action);
  void Before(const replication::AppendConfiguration& action);
  void Before(const replication::AppendCheckResult& action);
  void Before(const replication::Dial& action);
  void Before(const replication::Feed& action);
  void Before(const replication::SendAck& action);
  void Before(const replication::BeginRewind& action);
  void Before(const replication::BeginStaging& action);
  void Before(const replication::DropStaging& action);
  void Before(const replication::SettleDropped& action);
  void Before(const replication::AnswerFence& action);
  void Before(const replication::AnswerPromote& action);
  void Before(const replication::AnswerReplicaOf& action);
  void Before(const replication::AnswerRead& action);
  void Before(const replication::Report& action);
  void Before(const auto&) {}
  void AfterPersist(const replication::MemberState& state);
  void AdoptHistory();
  void CheckPersisted();

  World& world_;
  Host& host_;
  const engine::Engine& engine_;
  const replication::ReplicationCore& core_;
  replication::PromoteRequest request_;  // the last one
  Checks::Promotion promotion_;          // what the last Promote asked for
  uint64_t recovery_at_ = 0;             // the index of this master's own, if any
  // Of the engine's log. During a switch to another log the core is ahead.
  Lineage lineage_;
  History history_;
  Position followed_commit_;  // the last one that was checked
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_NODE_MEMBER_PROBE_H_
