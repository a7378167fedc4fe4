// ConsistencyCheck: a master compares the copies of its group (protocol.md, "Checks").
//
//   idle ── due, or asked ──▶ comparing ── all are equal ───────────▶ the verdict ─▶ idle
//                                 └── some differ ──▶ locating ──────▶
//                                                     └──◀── longer prefixes
//
// Each step is a round: one DigestRequest, and the digests of all nodes. Only the first decides
// who differs. The others find the keys.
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
#include "replication/protocol/member_state.h"
#include "replication/protocol/options.h"
#include "replication/protocol/verdict.h"

namespace vigil::replication {

class ConsistencyCheck {
 public:
  // The references must outlive this object.
  ConsistencyCheck(const Options& options, const MemberState& state, const MasterCore& master,
                   MonoTime now)
      : options_(options), state_(state), master_(master), ended_(now) {}

  // The caller gets the report of a check that begins after this call.
  void Request(Token token) { waiting_.push_back(token); }
  // That replica is unverified (MemberState), or will be. A check follows soon.
  void OnUnverified(NodeId id) { to_verify_.insert(id); }
  void OnOwnDigest(engine::TakenDigest taken, MonoTime now);
  // `sender` is the node on the stream that has brought it.
  void OnReport(NodeId sender, const DigestReport& report);
  // With each tick while the gate is open. `last` is the end of the log, and `previous` the newest
  // verdict in it. Returns a new verdict.
  std::optional<CheckReport> Advance(uint64_t last, const CheckReport& previous, MonoTime now,
                                     Actions& actions);
  // The last call.
  void Abandon(Actions& actions);

 private:
  struct Round {
    engine::DigestRequest request;
    MonoTime began;
    Digests digests = {};
    std::set<NodeId> unverified = {};
    // Set when this node's own digest has ended. Slower nodes are waited for until then.
    std::optional<MonoTime> deadline = {};
    uint64_t index = 0;  // as in TakenDigest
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
  std::vector<Token> waiting_;  // for the next check
  std::vector<Token> served_;   // by this one
  std::set<NodeId> to_verify_;
  uint64_t rounds_ = 0;
  std::optional<Round> round_;
  std::optional<CheckReport> report_;  // once its first round has ended
  MonoTime ended_;                     // the last check
  uint64_t quiet_upto_ = 0;            // where the log ends if there was no write since it began
  bool repeated_ = false;              // it has found what the one before had
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_CONSISTENCY_CHECK_H_
