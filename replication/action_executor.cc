#include "replication/action_executor.h"

#include <string>
#include <utility>
#include <variant>

#include "replication/identity.h"

namespace vigil::replication {

ActionExecutor::ActionExecutor(const Ports& ports, ReplicationCore& core,
                               DroppedFiles& dropped, size_t message_bytes)
    : engine_(ports.engine),
      clock_(ports.clock),
      logger_(ports.logger),
      links_(ports.links),
      requests_(ports.requests),
      publisher_(ports.publisher),
      observer_(ports.observer),
      core_(core),
      dropped_(dropped),
      message_bytes_(message_bytes) {}

std::vector<Event> ActionExecutor::Run(Actions& actions) {
  failed_ = false;
  for (Action& action : actions) {
    if (!failed_ && observer_ != nullptr) observer_->BeforeAction(action);
    if (crashed()) break;
    if (failed_) {
      Skip(action);
      continue;
    }
    std::visit([&](auto& a) { Execute(a); }, action);
    if (observer_ != nullptr) observer_->AfterAction(action, !failed_);
  }
  return std::exchange(outcomes_, {});
}

// After a failed action, readers and operators still get their answers.
void ActionExecutor::Skip(Action& action) {
  if (auto* change = std::get_if<AnswerChange>(&action)) Execute(*change);
  if (auto* read = std::get_if<AnswerRead>(&action)) {
    read->outcome = ReadOutcome::kNoMaster;
    Execute(*read);
  }
}

// Tells failures apart: one of the storage ends this member's part; bad data
// from the peer end only the link.
bool ActionExecutor::Check(const absl::Status& status, LinkId link) {
  if (status.ok()) return true;
  failed_ = true;
  if (engine_.storage_health().ok()) {
    outcomes_.push_back(ApplyFailed{link, std::string(status.message())});
  } else {
    outcomes_.push_back(StorageFailed{});
  }
  return false;
}

bool ActionExecutor::CheckBarrier(const absl::Status& status) {
  if (status.ok()) return true;
  failed_ = true;
  LogMessage(logger_, LogSeverity::kWarning, std::string(status.message()));
  outcomes_.push_back(StorageFailed{});
  return false;
}

// --- The log and the member state

void ActionExecutor::Execute(Persist& action) {
  if (!CheckBarrier(SaveMemberState(engine_, action.state))) return;
  if (action.state.formed) publisher_.snapshot().NoteCaughtUp();
}

void ActionExecutor::Execute(CloseGate&) {
  core_.Step(GateClosed{engine_.CloseGate()}, clock_.Mono());
}

void ActionExecutor::Execute(OpenGate& action) {
  std::vector<engine::Engine::Marker> markers = {
      {engine::RecordType::kEpoch, action.epoch_record}};
  if (!action.configuration_record.empty()) {
    markers.push_back(
        {engine::RecordType::kConfiguration, action.configuration_record});
  }
  // Before the epoch's first record can be read: its reader must know the
  // epoch.
  publisher_.snapshot().SetHistory(core_.state().history);
  engine_.WakeOnPersisted(engine_.OpenGate(markers));
}

void ActionExecutor::Execute(ReopenGate&) { engine_.OpenGate({}); }

void ActionExecutor::Execute(ReplicateDurably&) {
  const uint64_t last = engine_.last_index();
  publisher_.waiters().WantDurable(last);
  links_.SendLogNow();
  outcomes_.push_back(ReplicationBegun{last});
}

void ActionExecutor::Execute(AppendConfiguration& action) {
  const uint64_t index = engine_.AppendMarker(
      {engine::RecordType::kConfiguration, std::move(action.record)});
  engine_.WakeOnPersisted(index);
  outcomes_.push_back(ConfigurationAppended{index});
}

void ActionExecutor::Execute(RequestSync& action) {
  engine_.RequestSync(action.index);
}

void ActionExecutor::Execute(SyncLog&) { CheckBarrier(engine_.Sync()); }

void ActionExecutor::Execute(Apply& action) {
  if (!Check(engine_.Apply(action.records), action.link)) return;
  // The master's commit index may have been ahead of this log.
  publisher_.NotifyLog();
}

// --- Full sync and rewind

void ActionExecutor::Execute(KeepDropped& action) {
  Check(dropped_.Keep(action.after, action.history), action.link);
}

void ActionExecutor::Execute(BeginRewind& action) {
  auto keys = engine_.BeginRewind(action.common, message_bytes_);
  if (!Check(keys.status(), action.link)) return;
  outcomes_.push_back(TailRead{action.link, *std::move(keys)});
}

void ActionExecutor::Execute(BeginStaging& action) {
  Check(engine_.BeginStaging(action.begin_index, action.keys_estimate,
                             action.hash_seed),
        action.link);
}

void ActionExecutor::Execute(StageEntries& action) {
  Check(engine_.StageEntries(std::move(action.records), action.floor),
        action.link);
}

void ActionExecutor::Execute(StageLog& action) {
  Check(engine_.StageLog(action.records), action.link);
}

void ActionExecutor::Execute(CommitStaging& action) {
  engine::MetaMap meta = dropped_.MetaOfSwitch();
  meta.merge(MemberMeta(action.state));
  publisher_.snapshot().CountSwitch();
  const absl::Status switched = engine_.CommitStaging(meta);
  if (switched.ok()) {
    publisher_.snapshot().SetHistory(action.state.history);
    publisher_.snapshot().NoteCaughtUp();
  }
  publisher_.snapshot().CountSwitch();
  if (!CheckBarrier(switched)) return;
  dropped_.Switched();
}

void ActionExecutor::Execute(DropStaging&) {
  engine_.DropStaging();
  dropped_.Abandon();
}

void ActionExecutor::Execute(SettleDropped& action) {
  dropped_.Settle(action.history);
}

// --- Links

void ActionExecutor::Execute(Dial& action) {
  links_.Dial(action.link, action.address, std::move(action.hello));
}

void ActionExecutor::Execute(CloseLink& action) { links_.Close(action.link); }

void ActionExecutor::Execute(Feed& action) { links_.Feed(std::move(action)); }

void ActionExecutor::Execute(FeedKeys& action) {
  links_.FeedKeys(action.link, std::move(action.keys));
}

void ActionExecutor::Execute(SendKeys& action) {
  links_.SendKeys(action.link, std::move(action.keys));
}

void ActionExecutor::Execute(SendAck& action) {
  links_.SendAck(action.link, action.ack);
}

void ActionExecutor::Execute(AskRound& action) {
  publisher_.PublishRound(action.round);
}

void ActionExecutor::Execute(TellRead& action) {
  links_.TellRead(action.link, action.read, action.index);
}

// --- Answers

MemberView ActionExecutor::view() const {
  MemberView view = core_.ViewAt(engine_.last_index());
  view.application_healthy = publisher_.snapshot().application_healthy();
  return view;
}

void ActionExecutor::Execute(AnswerFence& action) {
  if (auto answer = requests_.Take(action.token).fence) {
    answer({.promised = action.promised, .view = view()});
  }
}

void ActionExecutor::Execute(AnswerPromote& action) {
  // A caller who learns of the promotion may write at once.
  publisher_.PublishCommit(core_);
  publisher_.PublishStatus(core_, dropped_.counters());
  if (auto answer = requests_.Take(action.token).promote) {
    answer({.promoted = action.promoted,
            .refusal = std::move(action.refusal),
            .view = view()});
  }
}

void ActionExecutor::Execute(AnswerReplicaOf& action) {
  if (auto answer = requests_.Take(action.token).replica_of) {
    answer({.accepted = action.accepted, .view = view()});
  }
}

void ActionExecutor::Execute(AnswerRead& action) {
  if (action.outcome == ReadOutcome::kConfirmed)
    publisher_.snapshot().RaiseFreshness(action.asked);
  if (auto answer = requests_.Take(action.token).read)
    answer({action.outcome, action.epoch});
}

void ActionExecutor::Execute(AnswerChange& action) {
  if (auto answer = requests_.Take(action.token).change) answer(action.status);
}

void ActionExecutor::Execute(Report& action) {
  if (log_limiter_.ShouldLog(action.line, clock_.Mono())) {
    LogMessage(logger_,
               action.step      ? LogSeverity::kDebug
               : action.warning ? LogSeverity::kWarning
                                : LogSeverity::kNotice,
               action.line);
  }
  if (action.about_role) publisher_.set_role_reason(std::move(action.line));
}

}  // namespace vigil::replication
