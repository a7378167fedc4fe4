#include "replication/action_executor.h"

#include <string>
#include <utility>
#include <variant>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "replication/identity.h"

namespace vigil::replication {
namespace {

// Executes the actions of a single step of the core.
class ActionExecutor {
 public:
  ActionExecutor(const ActionPorts& ports, ReplicationCore& core, DroppedFiles& dropped,
                 LogRateLimiter& log_limiter)
      : ports_(ports), core_(core), dropped_(dropped), log_limiter_(log_limiter) {}

  std::vector<Event> Run(Actions& actions) {
    ActionObserver* const observer = ports_.observer;
    for (Action& action : actions) {
      if (!failed_ && observer != nullptr) observer->BeforeAction(action);
      if (ports_.crashed()) break;
      if (failed_) {
        Skip(action);
        continue;
      }
      std::visit([this](auto& a) { this->Execute(a); }, action);
      if (observer != nullptr) observer->AfterAction(action, !failed_);
    }
    return std::move(outcomes_);
  }

 private:
  // Skips an action that follows a failed one. Membership changes and consistency checks are still
  // answered, and a read is answered with kNoMaster, so that their callers do not hang.
  void Skip(Action& action) {
    if (auto* change = std::get_if<AnswerChange>(&action)) Execute(*change);
    if (auto* check = std::get_if<AnswerCheck>(&action)) Execute(*check);
    if (auto* read = std::get_if<AnswerRead>(&action)) {
      read->outcome = ReadOutcome::kNoMaster;
      Execute(*read);
    }
  }

  // Returns true if `status` is OK. Otherwise skips the rest of the step and reports the failure to
  // the core. A storage failure takes this member out of service, whereas bad data from the peer
  // only closes the link.
  bool Check(const absl::Status& status, LinkId link) {
    if (status.ok()) return true;
    failed_ = true;
    if (engine_.storage_health().ok()) {
      outcomes_.push_back(ApplyFailed{link, std::string(status.message())});
    } else {
      outcomes_.push_back(StorageFailed{});
    }
    return false;
  }

  bool CheckBarrier(const absl::Status& status, StorageFailed failure = {}) {
    if (status.ok()) return true;
    failed_ = true;
    LogMessage(ports_.logger, LogSeverity::kWarning, std::string(status.message()));
    outcomes_.push_back(failure);
    return false;
  }

  // --- The log and the member state

  void Execute(Persist& action) {
    if (!CheckBarrier(SaveMemberState(engine_, action.state))) return;
    if (action.state.formed) publisher_.snapshot().NoteCaughtUp();
  }

  void Execute(CloseGate&) { core_.Step(GateClosed{engine_.CloseGate()}, ports_.clock.Mono()); }

  void Execute(OpenGate& action) {
    std::vector<engine::Engine::Marker> markers = {
        {engine::RecordType::kEpoch, action.epoch_record}};
    if (!action.configuration_record.empty()) {
      markers.push_back({engine::RecordType::kConfiguration, action.configuration_record});
    }
    // Publish the history first, so that a reader of the epoch's first record can look up its
    // epoch.
    publisher_.snapshot().SetHistory(core_.state().history);
    engine_.WakeOnPersisted(engine_.OpenGate(markers));
  }

  void Execute(ReopenGate&) { engine_.OpenGate({}); }

  void Execute(ReplicateDurably&) {
    const uint64_t last = engine_.last_index();
    publisher_.waiters().Want({.index = last, .durable = true});
    ports_.links.SendLogNow();
    outcomes_.push_back(ReplicationBegun{last});
  }

  void Execute(AppendConfiguration& action) {
    const uint64_t index =
        engine_.AppendMarker({engine::RecordType::kConfiguration, std::move(action.record)});
    engine_.WakeOnPersisted(index);
    outcomes_.push_back(ConfigurationAppended{index});
  }

  void Execute(TakeDigest& action) { engine_.RequestDigest(std::move(action.request)); }

  void Execute(AppendCheckResult& action) { engine_.AppendCheckResult(action.check_result); }

  void Execute(RequestSync& action) { engine_.RequestSync(action.index); }

  void Execute(SyncLog&) { CheckBarrier(engine_.Sync()); }

  void Execute(Apply& action) {
    if (!Check(engine_.Apply(action.records), action.link)) return;
    // Wake the log's readers. The commit index may have been ahead of this log, so the new records
    // may already be committed.
    publisher_.NotifyLog();
  }

  // --- Full sync and rewind

  void Execute(KeepDropped& action) {
    Check(dropped_.Keep(action.after, action.history), action.link);
  }

  void Execute(BeginRewind& action) {
    auto keys = engine_.BeginRewind(action.common, core_.options().message_bytes);
    if (!Check(keys.status(), action.link)) return;
    outcomes_.push_back(TailRead{action.link, *std::move(keys)});
  }

  void Execute(BeginStaging& action) {
    const absl::Status begun =
        engine_.BeginStaging(action.begin_index, action.keys_estimate, action.hash_seed);
    if (!Check(begun, action.link) || !action.repairs) return;
    if (const absl::Status kept = engine_.QuarantineDamagedData(); !kept.ok()) {
      LogMessage(ports_.logger, LogSeverity::kWarning,
                 absl::StrCat("the damaged data are not kept: ", kept.message()));
    }
  }

  void Execute(StageEntries& action) {
    Check(engine_.StageEntries(std::move(action.records), action.floor), action.link);
  }

  void Execute(StageLog& action) { Check(engine_.StageLog(action.records), action.link); }

  void Execute(CommitStaging& action) {
    engine::MetaMap meta = dropped_.MetaOfSwitch();
    meta.merge(MemberMeta(action.state));
    publisher_.snapshot().CountSwitch();
    absl::Status switched;
    {
      const absl::Cleanup count_end = [&] { publisher_.snapshot().CountSwitch(); };
      switched = engine_.CommitStaging(meta);
      if (switched.ok()) {
        publisher_.snapshot().NoteCaughtUp();
        publisher_.snapshot().SetHistory(action.state.history);
      }
    }
    if (CheckBarrier(switched, {.in_commit_staging = true})) dropped_.Switched();
  }

  void Execute(DropStaging&) {
    engine_.DropStaging();
    dropped_.Abandon();
  }

  void Execute(SettleDropped& action) { dropped_.Settle(action.history); }

  // --- Links

  void Execute(CloseLink& action) { ports_.links.Close(action.link); }

  void Execute(AskRound& action) { publisher_.PublishRound(action.round); }

  // All actions without their own overload are forwarded to Links.
  void Execute(auto& action) { ports_.links.Execute(std::move(action)); }

  // --- Answers

  MemberView view() const {
    MemberView view = core_.ViewAt(engine_.last_index());
    view.application_healthy &=
        publisher_.snapshot().application_healthy() && engine_.shortage().ok();
    return view;
  }

  void Execute(AnswerFence& action) {
    if (auto answer = ports_.requests.Take(action.token).fence) {
      answer({.promised = action.promised, .view = view()});
    }
  }

  void Execute(AnswerPromote& action) {
    // Publish before replying, because a caller that learns of the promotion may write immediately.
    publisher_.PublishCommit(core_);
    publisher_.PublishStatus(core_, dropped_.counters());
    if (auto answer = ports_.requests.Take(action.token).promote) {
      answer({.promoted = action.promoted, .refusal = std::move(action.refusal), .view = view()});
    }
  }

  void Execute(AnswerReplicaOf& action) {
    if (auto answer = ports_.requests.Take(action.token).replica_of) {
      answer({.accepted = action.accepted, .view = view()});
    }
  }

  void Execute(AnswerRead& action) {
    if (action.outcome == ReadOutcome::kConfirmed)
      publisher_.snapshot().RaiseFreshness(action.asked);
    if (auto answer = ports_.requests.Take(action.token).read)
      answer({action.outcome, action.epoch});
  }

  void Execute(AnswerChange& action) {
    if (auto answer = ports_.requests.Take(action.token).change) answer(action.status);
  }

  void Execute(AnswerCheck& action) {
    publisher_.PublishStatus(core_, dropped_.counters());
    if (auto answer = ports_.requests.Take(action.token).check) answer(action.report);
  }

  void Execute(Report& action) {
    if (log_limiter_.ShouldLog(action.line, ports_.clock.Mono())) {
      LogMessage(ports_.logger,
                 action.step      ? LogSeverity::kDebug
                 : action.warning ? LogSeverity::kWarning
                                  : LogSeverity::kNotice,
                 action.line);
    }
    if (action.about_role) publisher_.set_role_reason(std::move(action.line));
  }

  const ActionPorts& ports_;
  engine::Engine& engine_ = ports_.engine;
  StatusPublisher& publisher_ = ports_.publisher;
  ReplicationCore& core_;
  DroppedFiles& dropped_;
  LogRateLimiter& log_limiter_;
  std::vector<Event> outcomes_;
  bool failed_ = false;
};

}  // namespace

std::vector<Event> ExecuteActions(Actions& actions, const ActionPorts& ports, ReplicationCore& core,
                                  DroppedFiles& dropped, LogRateLimiter& log_limiter) {
  return ActionExecutor(ports, core, dropped, log_limiter).Run(actions);
}

}  // namespace vigil::replication
