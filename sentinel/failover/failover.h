// Failover: the steps by which an elected leader promotes a new master.
//
//                                none
//                                  │ Begin: elected
//   select_replica                 ▼
//        fresh views of the members: enough formed ones, or all?
//                                  │ Fence(e)
//   wait_fences                    ▼
//        their promises and positions: who has the most?
//                                  │ Promote(e), to one member only, ever
//   wait_promotion                 ▼
//        it is master
//                                  │ ReplicaOf(e) to the others
//   reconf_replicas                ▼
//        they follow ───────────▶ none
//
// Every step but the last can abort: it takes longer than failover_timeout, a
// member refuses, or too few members are left.
//
// An abort ends the epoch. Promote is sent to only one member per epoch, and
// after any doubt (a time-out, a refusal) the next attempt has a new epoch. So
// a lost answer costs time, but never makes two masters.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_SENTINEL_FAILOVER_FAILOVER_H_
#define VIGIL_SENTINEL_FAILOVER_FAILOVER_H_

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "engine/concurrency/clock.h"
#include "sentinel/detection/topology.h"
#include "sentinel/failover/outbox.h"
#include "sentinel/failover/replica_selection.h"
#include "sentinel/failover/unclean_plan.h"
#include "sentinel/protocol/options.h"

namespace vigil::sentinel {

class Failover {
 public:
  enum class State {
    kNone,
    kSelectReplica,
    kWaitFences,
    kWaitPromotion,
    kReconfReplicas,
  };
  enum class Outcome { kDone, kAborted };

  // The references outlive it.
  Failover(const Options& options, Topology& topology, Outbox& outbox)
      : options_(options), topology_(topology), outbox_(outbox) {}

  // Begins the failover of `epoch`. Only views that answer ping number
  // `fresh_from` or a later one count. explanation() starts with `reasons`: who
  // saw the master down, and who voted.
  // REQUIRES: state() == kNone; this sentinel's vote for `epoch` is saved;
  // `epoch` was never begun before.
  // With a `successor` it is a handover: the own member is a drained master, and
  // the successor is promoted unless another member has more.
  void Begin(const Epoch& epoch, uint64_t fresh_from, std::string reasons, MonoTime now,
             std::string successor = {});

  // The same for an unclean plan, which says whom to fence.
  void BeginUnclean(const Epoch& epoch, UncleanPlan plan, const std::string& votes, MonoTime now);

  void OnReply(const Answered& answered, MonoTime now);
  void OnFailure(const AskFailed& failed);

  // Takes every step that the answers so far allow.
  void Advance(MonoTime now);

  // Returns how the attempt ended, once.
  std::optional<Outcome> TakeOutcome();
  // Returns the report of the attempt when it has ended, once.
  std::optional<FailoverReport> TakeReport(MonoTime now);

  // Ends the attempt without an event. For when the state cannot be saved.
  void Cancel();

  State state() const { return state_; }
  bool running() const { return state_ != State::kNone; }
  // Of the current attempt, or of the last one.
  std::string explanation() const;
  MonoTime deadline() const { return deadline_; }
  // After a stall: gives the current step its full time again.
  void RestartTimeouts(MonoTime now) { entered_ = now; }

 private:
  void Enter(State state, const char* event, MonoTime now);
  void AdvanceSelection(MonoTime now);
  void AdvanceFences(MonoTime now);
  void AdvancePromotion(MonoTime now);
  void AdvanceReconfiguration(MonoTime now);
  void Fence(const FencePlan& plan, MonoTime now);
  void Promote(MonoTime now);
  void Reconfigure(MonoTime now);
  void Abort(const char* event, const std::string& why);
  void End(bool timed_out);
  bool Waiting(const std::set<std::string>& asked) const;
  std::vector<replication::MemberView> Promised() const;
  replication::Configuration ConfigurationAmong(std::vector<replication::MemberView> views) const;
  replication::Configuration CountedAmong(
      const std::vector<replication::MemberView>& promised) const;
  void Explain(const std::string& line);

  const Options& options_;
  Topology& topology_;
  Outbox& outbox_;

  State state_ = State::kNone;
  Epoch epoch_;
  uint64_t fresh_from_ = 0;
  MonoTime entered_;
  PromotionRule rule_ = PromotionRule::kFenceQuorum;
  std::optional<UncleanPlan> unclean_;
  // Members asked in this state that have neither answered nor failed yet.
  std::set<std::string> waiting_;
  std::map<std::string, replication::MemberView> promised_;
  std::optional<MonoTime> enough_since_;
  std::string chosen_;
  std::string successor_;  // empty: this is no handover
  FailoverReport report_;
  std::optional<MonoTime> begun_;  // until the report is taken
  std::optional<Outcome> outcome_;
  MonoTime deadline_ = MonoTime::InfiniteFuture();
};

// As status shows it: "none", "select_replica", ...
std::string_view ToString(Failover::State state);

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_FAILOVER_FAILOVER_H_
