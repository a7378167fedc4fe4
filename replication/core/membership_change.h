// MembershipChange: how a master changes the members, by joint consensus (Raft, section 6). One
// change at a time:
//
//   requested ─▶ joint appended ─▶ committed ─▶ final appended ─▶ committed
//     │            └ in force at once             └ in force at once  └ answered
//     └ waits until the joining node has caught up, and a quorum is reachable
//
// A new master that finds a joint configuration in its log completes it in the same way, whoever
// requested it. A new request waits until that is done.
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

// In all methods, `last` is the end of the master's log.
class MembershipChange {
 public:
  // `links` maps each stream to its replica. All arguments must outlive this object.
  MembershipChange(const Options& options, MemberState& state, MasterCore& master,
                   const std::map<LinkId, Follower>& links)
      : options_(options), state_(state), master_(master), links_(links) {}

  void Request(const ChangeAsked& event, uint64_t last, Actions& actions);
  // Reports the outcome of AppendConfiguration. `index` is 0 if the record was not appended.
  void OnAppended(uint64_t index, MonoTime now, Actions& actions);
  // Takes the next step of the change, if one is possible.
  void Advance(uint64_t last, MonoTime now, Actions& actions);
  // Starts a due protocol upgrade, policy change or autopilot change, unless another change is in
  // progress.
  void OnTick(uint64_t last, MonoTime now, Actions& actions);
  // Makes the next Advance() record the master as the only member, overriding any change in
  // progress.
  void TakeOver(const Epoch& recovery) { recovery_ = recovery; }
  bool takes_over() const {
    return !state_.appending && recovery_ > current().recovery && current().Is(Mode::kAvailable);
  }
  Autopilot& autopilot() { return autopilot_; }
  // True while a record that switches the group between Mode::kStrict and Mode::kAvailable is not
  // yet committed.
  bool changes_mode() const { return master_.commit() < mode_index_; }
  // Fails the pending request. Called when the master steps down.
  void Abandon(Actions& actions);

  // True if a configuration without the master is committed. The master must then step down.
  bool MasterIsRemoved() const;
  // Describes what blocks the requested change. Empty if there is no request, or if the change is
  // only waiting to be committed.
  std::string waits_for() const { return pending_ ? pending_->waits_for : ""; }
  // Returns what prevented a protocol upgrade at the last tick.
  const std::vector<UpgradeHold>& upgrade_holds() const { return holds_; }

 private:
  struct Pending {
    ChangeAsked asked;
    uint64_t asked_at = 0;  // The end of the log when the request arrived.
    bool begun = false;     // True once the change's first record is being appended.
    std::string waits_for;  // Describes what blocks the change.
  };

  const Configuration& current() const { return state_.configurations.newest(); }
  bool IsCommitted() const;
  bool IsStable() const;
  Policy DuePolicy() const;
  // Returns why this master gives no other node a vote, or "" if it may.
  std::string RefusalToGrow() const;
  absl::Status CheckRequest(const ChangeRequest& request) const;
  void Begin(uint64_t last, Actions& actions);
  void FinishUpgrade(uint64_t last, MonoTime now, Actions& actions);
  void Upgrade(uint32_t protocol, uint64_t last, Actions& actions);
  // Returns the master, followed by the connected replicas.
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
  Epoch recovery_;  // The argument of a TakeOver() that Advance() has not handled yet.
  bool has_warned_of_refusal_ = false;
  uint64_t mode_index_ = 0;  // The index of the last record that changed the mode.
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_MEMBERSHIP_CHANGE_H_
