#include "replication/core/replica_core.h"

#include <algorithm>
#include <cassert>
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "replication/core/in_sync_replicas.h"
#include "replication/protocol/send_window.h"

namespace vigil::replication {
namespace {

// The replica answers a heartbeat if its last acknowledgement is at least this old. The value is
// below the default heartbeat interval of every version.
constexpr absl::Duration kAnswerAfter = absl::Milliseconds(50);
// A stream that has delivered this much carries large packets, because no MTU is higher.
constexpr size_t kStarvedBelowBytes = 64 << 10;

// Until the first membership change, the members in this node's options must match the group's.
// Returns a description of a mismatch, or "".
std::string MembersMismatch(const Configuration& mine, const Configuration& theirs) {
  if (mine.version != 0 || mine.size() == 0 || theirs.version != 1 || SameMembers(mine, theirs)) {
    return {};
  }
  return absl::StrCat("the group's members are ", ToString(theirs),
                      "; the options of this node say ", ToString(mine));
}

}  // namespace

ReplicaCore::ReplicaCore(const Options& options, uint64_t nonce, MemberState& state)
    : options_(options),
      nonce_(nonce),
      state_(state),
      upstream_(options_, nonce),
      refusal_(state.expelled ? OldCopyAdvice(true) : "") {}

// Compares `last` with the end of the master's log when the stream began. A node that follows
// another replica takes that end from the first Records message, because the Welcome only gives the
// other replica's own end.
bool ReplicaCore::HasCaughtUp(uint64_t last) const {
  if (!linked() || stream_.switched) return false;
  return last >= (chained() ? stream_.first_end.value_or(UINT64_MAX) : stream_.formed_at);
}

// --- The connection

void ReplicaCore::Follow(const ReplicaOfRequest& master, uint64_t last, MonoTime now,
                         Actions& actions, bool handed_over) {
  if (master == upstream_.master()) {
    // The master is unchanged, so keep rewind_failed_ and the staged data.
    if (phase_ == Phase::kIdle) Connect(last, now, actions);
    return;
  }
  Stop("told to follow another", actions);
  upstream_.SetMaster(master);
  rewind_failed_ = false;
  refusal_.clear();
  actions.push_back(Report{
      .about_role = true,
      .step = handed_over,
      .line = absl::StrCat("replica of '", master.master_name, "' at ", master.master_address,
                           ", master of epoch ", master.epoch.number)});
  Connect(last, now, actions);
}

void ReplicaCore::Stop(std::string_view why, Actions& actions) {
  DropResync(actions);
  CloseStream(why, actions);
  upstream_.SetMaster({});
}

// True if this node may follow another replica instead of the master. A node that may have lost
// records (is not formed) must follow the master: it may have been a member, and only the master
// knows how much it must recover. An upgraded node also follows the master until the group is
// upgraded, so that the master sees its version.
bool ReplicaCore::MayChain(uint64_t last, MonoTime now) const {
  if (!master().relay.empty()) return true;
  const Configuration& group = state_.configurations.At(last);
  return upstream_.MayChain(now) && state_.formed && !needs_repair() && group.IsReader(state_.id) &&
         group.protocol == options_.protocol;
}

void ReplicaCore::Connect(uint64_t last, MonoTime now, Actions& actions) {
  Hello hello{.protocol = options_.protocol,
              .group = state_.group,
              .name = state_.name,
              .address = options_.address,
              .id = observer() ? NodeId{nonce_} : state_.id,
              .lineage = state_.lineage,
              .epoch = epoch(),
              .position = state_.history.PositionAt(last),
              .history = state_.history,
              .nonce = nonce_,
              // `formed` says that no acknowledged record was lost. This always holds for an
              // observer, which follows under a temporary ID and has acknowledged nothing.
              .formed = state_.formed || observer(),
              .no_rewind = rewind_failed_ || !master().relay.empty(),
              // An interrupted full sync can be resumed only by the master.
              .chained = !resync_ && MayChain(last, now),
              .opened = options_.opened_with(),
              .damaged = needs_repair(),
              .unverified = state_.unverified};
  if (now < options_.rollback_until)
    hello.rollback_ms = absl::ToInt64Milliseconds(options_.rollback_until - now);
  stream_.asked_for_repair = hello.damaged;
  if (resync_) hello.staged = resync_->ResumePoint();
  phase_ = Phase::kDialled;
  upstream_.Connect(std::move(hello), now, actions);
}

void ReplicaCore::CloseStream(std::string_view why, Actions& actions) {
  upstream_.Close(why, actions);
  phase_ = Phase::kIdle;
  stream_ = {};
}

void ReplicaCore::OnLinkClosed(std::string_view why, MonoTime now, Actions& actions) {
  actions.push_back(Report{
      .about_role = true,
      .line = absl::StrCat("stream from ", upstream_.Describe(), " ended: ", std::string(why))});
  // Keep the partly received data only for a full sync from the master, which the next stream can
  // resume. A rewind (refetching the keys of conflicting records) is cheap to repeat, and another
  // replica's snapshot cannot be resumed elsewhere.
  if (resync_ && (resync_->is_rewind() || upstream_.chained())) DropResync(actions);
  dial_failed_ = phase_ == Phase::kDialled;
  CloseStream(why, actions);
  upstream_.BackOff(now);
}

void ReplicaCore::Abort(std::string_view why, MonoTime now, Actions& actions) {
  DropResync(actions);
  OnLinkClosed(why, now, actions);
}

void ReplicaCore::OnTick(const LogProgressed& progress, MonoTime now, Actions& actions) {
  if (!following()) return;
  // A joining node has no vote either. Until it has the group's configuration, it cannot tell.
  const Configuration& group = state_.configurations.At(progress.last);
  const bool lacks_vote = group.version > 0 && group.Find(state_.id) == nullptr;
  const absl::Duration heartbeat = (lacks_vote ? kReaderHeartbeats : 1) * options_.heartbeat;
  // An overdue heartbeat suggests that records are stuck in the network ahead of it. Stop assuming
  // so after link_timeout, when the master has had enough time to deliver them.
  const absl::Duration silence = now - upstream_.heard();
  if (silence > options_.link_timeout)
    congested_ = false;
  else if (linked() && silence > heartbeat + 2 * options_.tick() + kLateRecords)
    congested_ = true;
  // The master may have stopped waiting for this node, in a message that is still on its way.
  if (now - stream_.records_at > heartbeat + InSyncReplicas::kPatience) stream_.in_sync = false;
  if (phase_ == Phase::kIdle) {
    if (resync_ && dial_failed_ && progress.loading && !needs_repair()) {
      DropResync(actions);
      actions.push_back(
          Report{.warning = true,
                 .line = "the master was lost during the full sync; this node loads its own data"});
    }
    if (upstream_.RedialIsDue(now)) Connect(progress.last, now, actions);
    return;
  }
  const bool welcomed = phase_ != Phase::kDialled;
  if (upstream_.IsSilent(welcomed, now)) {
    if (welcomed) upstream_.ExtendTimeout();
    return OnLinkClosed("the master is silent", now, actions);
  }
  // Switch to the resynced data at a tick, instead of when the last message arrives. CommitResync()
  // updates `state_` at once, but the actions that store a message run later and may fail. By the
  // next tick, such a failure would have aborted the resync.
  if (replacing() && resync_->IsExact()) return CommitResync(actions);
  if (linked() && needs_repair() && !stream_.asked_for_repair)
    return OnLinkClosed("this node repairs its data", now, actions);
  // Close the stream if this node should switch between the master and a relaying replica. The next
  // dial waits for the back-off, which gives a relaying replica time to receive all the records
  // that this node already has.
  if (linked() && chained() != MayChain(progress.last, now)) {
    return OnLinkClosed(chained() ? "this node is no longer a read replica"
                                  : "this node now follows another replica",
                        now, actions);
  }
  // Acknowledge a finished resync here, because no LogProgressed arrives if the new log ends at the
  // same index as the old one.
  const bool switched = std::exchange(stream_.switched, false);
  // The answer to the master's heartbeat serves as this node's heartbeat, and that may come half a tick
  // late.
  const bool is_due = now - acked_ >= heartbeat + options_.tick() / 2 ||
                      (stream_.has_unsent_read && now - acked_ >= kRoutineDelayMax);
  if (welcomed && (switched || is_due)) Acknowledge(progress, now, actions);
}

// --- Messages

void ReplicaCore::OnMessage(MessageReceived& event, const LogProgressed& progress, MonoTime now,
                            Actions& actions) {
  upstream_.OnHeard(now);
  Message* const message = &event.message;
  const bool awaits_entries = replacing() && resync_->AwaitsEntries();
  // During a resync, acknowledge by the number of bytes received. The log makes no progress then,
  // but the master needs acknowledgements to free its send window.
  constexpr size_t kHalfStep = SendWindow::kBytesMin / SendWindow::kSteps / 2;
  if (replacing() && stream_.bytes_since_ack >= kHalfStep) Acknowledge(progress, now, actions);
  stream_.bytes_since_ack += RecordBytes(*message);
  // Arriving stands for a large part of a still larger message.
  stream_.bytes +=
      std::holds_alternative<Arriving>(*message) ? kStarvedBelowBytes : RecordBytes(*message);
  if (auto* records = std::get_if<Records>(message)) {
    OnRecords(std::move(*records), event.configurations, progress, now, actions);
  } else if (const auto* welcome = std::get_if<Welcome>(message)) {
    OnWelcome(*welcome, progress, now, actions);
  } else if (auto* refused = std::get_if<Refused>(message)) {
    OnLinkClosed(absl::StrCat("refused: ", refused->why), now, actions);
    if (refused->old_copy) Retire(/*expelled=*/false, actions);
    refusal_ = std::move(refused->why);
  } else if (auto* entries = std::get_if<Entries>(message)) {
    if (!awaits_entries) return Abort("entries out of order", now, actions);
    resync_->OnEntries(std::move(*entries), actions);
  } else if (const auto* end = std::get_if<EntriesEnd>(message)) {
    if (!awaits_entries || end->last == 0)
      return Abort("end of entries out of order", now, actions);
    resync_->OnEntriesEnd(*end, actions);
  } else if (const auto* part = std::get_if<Arriving>(message)) {
    OnPart(*part, progress, now, actions);
  } else {
    Abort("a message that only a replica sends", now, actions);
  }
}

// Marks this member's data as outdated, and persists that. The next master has not seen this
// member's acknowledgements, so it could not detect the outdated data by itself.
void ReplicaCore::Retire(bool expelled, Actions& actions) {
  if (expelled) Stop("expelled", actions);
  refusal_ = OldCopyAdvice(expelled);
  state_.expelled = expelled;
  state_.old_copy = true;
  state_.formed = false;
  actions.push_back(Persist{state_});
  actions.push_back(Report{.warning = true, .about_role = true, .line = refusal_});
}

bool ReplicaCore::Fits(const Welcome& welcome, uint64_t last) const {
  if (phase_ != Phase::kDialled || welcome.epoch != epoch() || welcome.nonce != nonce_ ||
      !welcome.lineage || welcome.history.last_epoch() != welcome.epoch) {
    return false;
  }
  if (state_.lineage && last > 0 && state_.lineage != welcome.lineage) return false;
  // Reject a full sync whose log starts beyond the end of the master's log (`target`). Records
  // would be skipped, possibly including a configuration.
  if (welcome.full && welcome.from > welcome.target) return false;
  if (welcome.resumed) return resync_ && resync_->IsResumedBy(welcome);
  if (welcome.full) return true;
  if (!welcome.rewind) return welcome.from == last;
  return welcome.from > 0 && welcome.from < last &&
         welcome.from == CommonIndex(state_.history, last, welcome.history, welcome.target);
}

void ReplicaCore::OnWelcome(const Welcome& welcome, const LogProgressed& progress, MonoTime now,
                            Actions& actions) {
  if (!Fits(welcome, progress.last)) return Abort("an invalid handshake reply", now, actions);
  refusal_ = UnfinishedUpgrade(welcome.configurations.newest().protocol);
  if (!refusal_.empty()) return Abort(refusal_, now, actions);
  refusal_ =
      MembersMismatch(state_.configurations.At(progress.last), welcome.configurations.newest());
  // With the autopilot, ignore a mismatch, because the members in the options are only hints.
  if (options_.autopilot) refusal_.clear();
  if (!refusal_.empty()) return Abort(refusal_, now, actions);
  // While this node's own data are not in memory, accept only a full sync. If the data were
  // unloaded to make room for an earlier full sync, Abort() makes the engine reload them.
  if (progress.loading && !welcome.full)
    return Abort("this node is still loading its own data", now, actions);
  if (!welcome.resumed) DropResync(actions);
  if (!welcome.full && !welcome.rewind) return BeginStreaming(welcome, actions);

  phase_ = Phase::kResyncing;
  // A quorum may need a voter, so a voter never backs off for long.
  if (welcome.full && !welcome.resumed &&
      welcome.configurations.newest().Find(state_.id) == nullptr)
    upstream_.OnFullSync(now);
  // The next actions may take long, so send a heartbeat now. AckSender keeps repeating it.
  Acknowledge(progress, now, actions);
  if (!welcome.resumed) return BeginResync(welcome, progress.last, actions);
  ++counters_.resumed_full_syncs;
  resync_->Resume(welcome, link());
  actions.push_back(Report{.line = absl::StrCat("full sync from '", master().master_name,
                                                "' goes on at index ", resync_->last())});
}

void ReplicaCore::BeginStreaming(const Welcome& welcome, Actions& actions) {
  upstream_.ResetBackOff();
  if (upstream_.chained()) upstream_.ResetChainBackOff();
  phase_ = Phase::kStreaming;
  stream_.formed_at = welcome.target;
  stream_.master_last = welcome.target;
  MemberState next = state_;
  next.lineage = welcome.lineage;
  next.history = welcome.history;
  next.configurations.Continue(welcome.configurations, welcome.from);
  if (next == state_) return;
  state_ = std::move(next);
  actions.push_back(Persist{state_});
}

// --- Resyncs

void ReplicaCore::BeginResync(const Welcome& welcome, uint64_t last, Actions& actions) {
  resync_.emplace(welcome, link());
  ++(resync_->is_rewind() ? counters_.rewinds : counters_.full_syncs);
  actions.push_back(Report{.line = absl::StrCat(resync_->kind(), " from '", master().master_name,
                                                "' at index ", welcome.from, " begins")});
  resync_->KeepTail(state_.history, last, actions);
  resync_->Begin(/*repairs=*/welcome.full && needs_repair(), actions);
}

void ReplicaCore::SendDigest(DigestReport report, Actions& actions) const {
  if (linked()) actions.push_back(SendToMaster{link(), std::move(report)});
}

void ReplicaCore::OnTailRead(std::vector<std::string> keys, MonoTime now, Actions& actions) {
  if (!resync_ || !resync_->is_rewind() || keys.empty())
    return Abort("unexpected keys for a rewind", now, actions);
  resync_->RequestKeys(std::move(keys), actions);
}

void ReplicaCore::OnApplyFailed(std::string_view why, MonoTime now, Actions& actions) {
  if (resync_ && resync_->is_rewind()) rewind_failed_ = true;
  Abort(why, now, actions);
}

void ReplicaCore::CommitResync(Actions& actions) {
  state_.formed |= !observer();
  state_.unverified = true;
  resync_->Commit(state_, actions);
  actions.push_back(Report{.line = absl::StrCat(resync_->kind(), " from '", master().master_name,
                                                "' is exact at index ", resync_->last())});
  const bool is_full = !resync_->is_rewind();
  counters_.repairs += is_full && needs_repair();
  self_check_.OnResync(is_full);
  resync_.reset();
  stream_.asked_for_repair = false;
  phase_ = Phase::kStreaming;
  stream_.switched = true;
  rewind_failed_ = false;
  upstream_.ResetBackOff();
}

void ReplicaCore::DropResync(Actions& actions) {
  if (!resync_) return;
  resync_.reset();
  actions.push_back(DropStaging{});
}

// --- The log

void ReplicaCore::OnRecords(Records records,
                            const std::vector<ConfigurationLog::Entry>& configurations,
                            const LogProgressed& progress, MonoTime now, Actions& actions) {
  if (records.epoch != epoch() || (!linked() && !replacing()))
    return Abort("records out of order, or of another epoch", now, actions);
  const bool new_round = records.round > stream_.round;
  stream_.seen += !records.ack_later;
  stream_.ack_later = records.ack_later && !new_round;
  const absl::Duration delay =
      records.sent_ns == 0 ? absl::ZeroDuration() : stream_.delay.OnMessage({records.sent_ns}, now);
  congested_ = delay > kLateRecords && !records.records.empty();
  stream_.in_sync = records.in_sync && delay < InSyncReplicas::kPatience;
  stream_.records_at = now;
  stream_.commit = std::max(stream_.commit, records.commit);
  stream_.master_last = std::max(stream_.master_last, records.end);
  if (!stream_.first_end) stream_.first_end = records.end;
  stream_.master_held = std::max(stream_.master_held, records.held);
  stream_.round = std::max(stream_.round, records.round);
  stream_.read_index = std::max(stream_.read_index, std::pair(records.read, records.read_index));
  if (linked() && std::max(progress.last, records.last) >= records.end) upstream_.ResetTimeout();
  if (records.records.empty()) {  // a heartbeat
    if (!linked()) return;
    // Send this replica's heartbeat now instead of at a tick, because both nodes are awake anyway.
    // The master's heartbeat interval may also be shorter than this node's.
    const bool due =
        !stream_.switched && now - acked_ >= std::min(options_.heartbeat / 2, kAnswerAfter);
    if (new_round || due || (stream_.owes_ack && !stream_.ack_later))
      Acknowledge(progress, now, actions);
    CommitWhatBothHold(progress);
    return Sync(std::min(records.sync, progress.last), actions);
  }
  if (replacing() && !resync_->AcceptsRecords())
    return Abort("records before the entries", now, actions);
  const uint64_t end = replacing() ? resync_->last() : progress.last;
  if (records.first != end + 1 || records.last < records.first)
    return Abort("a gap in the records", now, actions);
  if (replacing()) return resync_->OnRecords(std::move(records), configurations, actions);
  if (state_.configurations.AppendMissing(configurations)) {
    state_.configurations.Compact(options_.memory_only ? progress.last : progress.durable);
    actions.push_back(Persist{state_});
  }
  actions.push_back(Apply{link(), std::move(records.records).ToString()});
  Sync(std::min(records.sync, records.last), actions);
}

// Echoes a ReadIndex round without waiting for the rest of a large message. The echo states only that
// this node has promised no later epoch, so it needs none of the records.
void ReplicaCore::OnPart(const Arriving& part, const LogProgressed& progress, MonoTime now,
                         Actions& actions) {
  if (!linked()) return;
  stream_.master_last = std::max(stream_.master_last, part.end);
  if (part.round <= stream_.round) return;
  stream_.round = part.round;
  if (stream_.switched) return;  // `progress` may still describe the old log.
  Acknowledge(progress, now, actions);
}

void ReplicaCore::Sync(uint64_t index, Actions& actions) {
  if (index <= stream_.sync_requested) return;
  stream_.sync_requested = index;
  actions.push_back(RequestSync{index});
}

void ReplicaCore::OnProgress(const LogProgressed& progress, MonoTime now, Actions& actions) {
  stream_.switched = false;
  if (!linked()) return;
  stream_.owes_ack = true;
  if (!stream_.ack_later || !state_.formed || progress.durable != stream_.acked_durable)
    Acknowledge(progress, now, actions);
  CommitWhatBothHold(progress);
}

// True if this node and the master together form a commit quorum. The master must have reported a
// commit, because only then is every later record known to be from its own epoch.
bool ReplicaCore::CompletesQuorum(uint64_t last) const {
  if (!linked() || chained() || observer() || !state_.formed || stream_.switched ||
      stream_.commit == 0)
    return false;
  const Configuration& group = state_.configurations.At(last);
  return group.commit_quorum() == 2 && !group.joint() && group.Find(state_.id) != nullptr &&
         group.Find(master().master_id) != nullptr;
}

void ReplicaCore::CommitWhatBothHold(const LogProgressed& progress) {
  const uint64_t both = std::min(stream_.master_held, progress.held);
  if (both > stream_.commit && CompletesQuorum(progress.last)) stream_.commit = both;
}

FollowedLog ReplicaCore::Followed(uint64_t last) const {
  if (!linked() || stream_.switched) return {};
  return {epoch(), last, stream_.commit, CompletesQuorum(last)};
}

void ReplicaCore::RequestReadIndex(uint64_t read, bool is_routine, const LogProgressed& progress,
                                   MonoTime now, Actions& actions) {
  assert(linked());
  stream_.read = read;
  stream_.has_unsent_read = true;
  if (is_routine) return;
  stream_.awaited_read = read;
  // The request for a read index travels in an acknowledgement. Right after a resync, wait for the
  // next regular acknowledgement, because `progress` may still describe the old log.
  if (!stream_.switched) Acknowledge(progress, now, actions);
}

void ReplicaCore::Acknowledge(const LogProgressed& progress, MonoTime now, Actions& actions) {
  const bool counts = linked() && !observer();
  if (counts && !state_.formed && progress.held >= stream_.formed_at) {
    state_.formed = true;
    actions.push_back(Persist{state_});
  }
  acked_ = now;
  stream_.owes_ack = false;
  stream_.has_unsent_read = false;
  stream_.bytes_since_ack = 0;
  stream_.acked_durable = progress.durable;
  const bool starved = stream_.bytes < kStarvedBelowBytes && !HasCaughtUp(progress.last);
  actions.push_back(SendAck{link(),
                            {.epoch = epoch(),
                             .held = progress.held,
                             .durable = progress.durable,
                             .formed = state_.formed && counts,
                             .round = stream_.round,
                             .read = stream_.read,
                             .seen = stream_.seen,
                             .leaving = options_.leaving,
                             .starved = starved,
                             .routine_reads = stream_.read - stream_.awaited_read}});
}

}  // namespace vigil::replication
