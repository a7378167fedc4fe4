// ConsistencyCheck: lets a master compare the data of all nodes in its group (protocol.md,
// "Checks").
//
//   From       Event                                                           To
//   idle       A check is due, or a caller asks for one.                       comparing
//   comparing  All digests are equal. The result is reported.                  idle
//   comparing  Some digests differ.                                            locating
//   locating   A round narrows the difference to longer hash prefixes.         locating
//   locating   The differing keys are found. The result is reported.           idle
//
// A check consists of rounds. In each round, all nodes answer one DigestRequest. The first round
// decides which nodes differ. Later rounds only narrow down the differing keys.
//
// Pure. Thread-compatible.
#ifndef VIGIL_REPLICATION_CORE_CONSISTENCY_CHECK_H_
#define VIGIL_REPLICATION_CORE_CONSISTENCY_CHECK_H_

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "engine/concurrency/clock.h"
#include "engine/record/digest.h"
#include "replication/core/master_core.h"
#include "replication/protocol/action.h"
#include "replication/protocol/check_report.h"
#include "replication/protocol/member_state.h"
#include "replication/protocol/options.h"

namespace vigil::replication {

class ConsistencyCheck {
 public:
  // The references must outlive this object.
  ConsistencyCheck(const Options& options, const MemberState& state, const MasterCore& master,
                   MonoTime now)
      : options_(options), state_(state), master_(master), ended_(now) {}

  // Requests a check. The caller gets the report of a check that begins after this call.
  void Request(Token token) { waiting_.push_back(token); }
  // Schedules an early check, because the replica `id` has or is getting data from a resync that
  // have not been compared with the other nodes' yet (MemberState::unverified).
  void OnUnverified(NodeId id) { to_verify_.insert(id); }
  void OnOwnDigest(engine::TakenDigest taken, MonoTime now);
  // `sender` is the directly connected replica, which may have forwarded `report` for another node.
  void OnReport(NodeId sender, const DigestReport& report);
  // Call this at each tick while writes are not paused. `last` is the end of the log, and
  // `previous` is the newest check result in the log. Returns the new result if a check has just
  // finished.
  std::optional<CheckReport> Advance(uint64_t last, const CheckReport& previous, MonoTime now,
                                     Actions& actions);
  // Fails all pending requests. No method may be called afterwards.
  void Abandon(Actions& actions);

 private:
  struct Round {
    engine::DigestRequest request;
    MonoTime began;
    Digests digests = {};
    std::set<NodeId> unverified = {};
    // How long to wait for slower nodes. Set when this node's own digest is done.
    std::optional<MonoTime> deadline = {};
    // The log index at which this node took its own digest, or 0 if it took none.
    uint64_t index = 0;
  };

  const Configuration& group() const { return state_.configurations.newest(); }
  bool IsReady(NodeId id) const;
  bool AwaitsRepair(const CheckReport& previous) const;
  bool IsDue(uint64_t last, const CheckReport& previous, MonoTime now) const;
  void BeginRound(engine::DigestRequest request, MonoTime now, Actions& actions);
  bool HasEnded(MonoTime now) const;
  bool Locate(MonoTime now, Actions& actions);
  void End(const absl::StatusOr<CheckReport>& result, MonoTime now, Actions& actions);

  const Options& options_;
  const MemberState& state_;
  const MasterCore& master_;
  std::vector<Token> waiting_;  // The callers that wait for the next check.
  std::vector<Token> served_;   // The callers that wait for the current check.
  std::set<NodeId> to_verify_;
  uint64_t rounds_ = 0;
  std::optional<Round> round_;
  std::optional<CheckReport> report_;  // Set once the current check's first round has ended.
  MonoTime ended_;                     // When the last check ended.
  // The log index of the last record that the last check appends itself. If the log ends there, the
  // group has been idle since, and periodic checks run less often.
  uint64_t quiet_upto_ = 0;
  bool repeated_ = false;  // True if the last two checks found the same nodes to differ.
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_CONSISTENCY_CHECK_H_
