// WitnessCore: a sentinel without data and without a listening port. It pings the nodes of a group.
// Each ping names the node that the witness supports: the master that it reaches, or else the node
// with the newest data. arbitration.h and takeover.h say how the nodes react.
//
// A witness never leads a failover, and keeps no state across a restart.
//
// Pure. Time: an argument of Step; the caller steps at wake() at the latest.
// Thread-safety: thread-compatible.
#ifndef VIGIL_SENTINEL_WITNESS_WITNESS_CORE_H_
#define VIGIL_SENTINEL_WITNESS_WITNESS_CORE_H_

#include <string>
#include <vector>

#include "sentinel/protocol/options.h"
#include "sentinel/protocol/step.h"
#include "sentinel/witness/watch_list.h"
#include "vigil/status.h"

namespace vigil::sentinel {

class WitnessCore {
 public:
  // Uses only the options group, name, id, join, down_after, failover_timeout, fast_fail and
  // quorum. Here `quorum` is how many witnesses must agree. `outage` is how long the caller has
  // already tried in vain to reach any node. It counts as time without a master.
  // REQUIRES: join is not empty.
  WitnessCore(const Options& options, MonoTime now, absl::Duration outage = absl::ZeroDuration());
  WitnessCore(const WitnessCore&) = delete;
  WitnessCore& operator=(const WitnessCore&) = delete;

  // Handles Answered, AskFailed, TimePassed, OptionsChanged, PingsAsked and FailoverAsked, and
  // returns the pings to send.
  std::vector<Ask> Step(const Event& event, MonoTime now);
  MonoTime wake() const { return wake_; }

  WitnessReport report() const;  // Describes the group as of the last step.
  // Returns why no node answers, or an empty string if some node does.
  std::string Trouble(MonoTime now) const;

 private:
  void Handle(const Answered& answered);
  void Handle(const AskFailed& failed);
  void Handle(const OptionsChanged& changed);
  void Handle(const FailoverAsked& asked);
  void Handle(const PingsAsked&);
  void Handle(const auto&) {}

  bool IsMaster(const Watched& node) const;
  bool IsPromotable(const Watched& node) const;
  const Watched* ChooseMaster() const;
  NodeId AbsentMaster() const;
  MonoTime FirstAttemptWith(const Watched& node) const;
  NodeId ChooseSuccessor() const;
  void ReportRefusals();
  void Judge();
  void PingSoon(Watched& node);
  std::vector<Ask> SendPings();

  Options options_;
  WatchList list_{options_};
  WitnessVote witness_vote_;
  replication::MemberView last_master_;
  MonoTime master_since_;
  MonoTime master_seen_at_;
  MonoTime fast_pings_until_;  // Until then pings are faster, because a failover is likely to end.
  MonoTime ousted_until_;
  uint64_t round_ = 0;
  uint64_t epoch_ = 0;  // The highest epoch number seen.
  MonoTime now_;        // The time of the last step.
  MonoTime wake_;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_WITNESS_WITNESS_CORE_H_
