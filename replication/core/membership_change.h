// MembershipChange: how a master changes the members, by joint consensus
// (Raft, section 6). One change at a time:
//
//   requested ─▶ joint appended ─▶ committed ─▶ final appended ─▶ committed
//     │            └ in force at once             └ in force at once  └ answered
//     └ waits until the newcomer has caught up, and a quorum is in reach
//
// A new master that finds a joint configuration in its log completes it in the
// same way, whoever requested it. A new request waits until that is done.
//
// Pure. Thread-compatible.
#ifndef VIGIL_REPLICATION_CORE_MEMBERSHIP_CHANGE_H_
#define VIGIL_REPLICATION_CORE_MEMBERSHIP_CHANGE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "engine/concurrency/clock.h"
#include "replication/core/autopilot.h"
#include "replication/core/master_core.h"
#include "replication/protocol/action.h"
#include "replication/protocol/options.h"
#include "vigil/status.h"

namespace vigil::replication {

// `last` is always the end of the master's log.
class MembershipChange {
 public:
  // `links` has the replica on each stream. All must outlive this object.
  MembershipChange(const Options& options, MemberState& state, MasterCore& master,
                   const std::map<LinkId, Follower>& links)
      : options_(options), state_(state), master_(master), links_(links) {}

  void Request(const ChangeAsked& event, uint64_t last, Actions& actions);
  // The outcome of AppendConfiguration; 0: it was not appended.
  void OnAppended(uint64_t index, MonoTime now, Actions& actions);
  // Takes the next step of the change, if one is possible.
  void Advance(uint64_t last, MonoTime now, Actions& actions);
  // Begins an upgrade, or a change of the policy or by the autopilot, unless one is under way.
  void OnTick(uint64_t last, MonoTime now, Actions& actions);
  // The next Advance makes the master the only member, whatever change is under way.
  void TakeOver(const Epoch& recovery) { recovery_ = recovery; }
  bool takes_over() const {
    return !state_.appending && recovery_ > current().recovery && current().Is(Mode::kAvailable);
  }
  Autopilot& autopilot() { return autopilot_; }
  // The record of a new mode is not committed yet.
  bool changes_mode() const { return master_.commit() < mode_index_; }
  // The master steps down.
  void Abandon(Actions& actions);

  // A configuration without the master is committed: it must step down.
  bool MasterIsRemoved() const;
  // Why the requested change has not begun; empty: there is none, or it is on
  // its way through the log.
  std::string waits_for() const { return pending_ ? pending_->waits_for : ""; }
  // As of the last tick.
  const std::vector<UpgradeHold>& upgrade_holds() const { return holds_; }

 private:
  struct Pending {
    ChangeAsked asked;
    uint64_t asked_at = 0;  // the end of the log then
    bool begun = false;     // its first record is in the log, or on its way
    std::string waits_for;  // why it has not begun
  };

  const Configuration& current() const { return state_.configurations.newest(); }
  bool IsCommitted() const;
  bool IsStable() const;
  Policy DuePolicy() const;
  absl::Status CheckRequest(const ChangeRequest& request) const;
  void Begin(uint64_t last, Actions& actions);
  void FinishUpgrade(uint64_t last, MonoTime now, Actions& actions);
  void Upgrade(uint32_t protocol, uint64_t last, Actions& actions);
  // The master, and then the replicas on its streams.
  std::vector<Follower> Nodes() const;
  std::string WaitsFor(const ConfigurationChange& change, uint64_t catch_up_to,
                       uint64_t last) const;
  std::string Uninformed(const Configuration& joint, uint64_t index) const;
  void Append(Configuration configuration, uint64_t last, Actions& actions);
  void Answer(absl::Status status, Actions& actions);

  const Options& options_;
  MemberState& state_;
  MasterCore& master_;
  const std::map<LinkId, Follower>& links_;
  Autopilot autopilot_{options_, state_.id, master_, links_};
  std::optional<Pending> pending_;
  std::vector<UpgradeHold> holds_;
  Epoch recovery_;           // of the last TakeOver
  uint64_t mode_index_ = 0;  // of the last record that has changed the mode
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_MEMBERSHIP_CHANGE_H_
