#include "replication/core/replication_core.h"

#include <algorithm>
#include <cassert>
#include <functional>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "replication/core/handshake.h"

namespace vigil::replication {
namespace {

// Returns the configuration that a promotion appends after its epoch record, if any. A new group
// gets the protocol and the policy of its first master, which may request an older protocol. An
// existing group keeps the values in this node's log, which the leader of the failover may not
// know. `is_unchanged` is true if the log has not changed since the node was opened.
std::optional<Configuration> ToRecord(NodeId id, const Options& options,
                                      const Configuration& recorded, const PromoteRequest& request,
                                      bool is_unchanged) {
  const auto is_alone_in = [id](const Configuration& configuration) {
    return configuration.everybody().size() == 1 && configuration.Find(id) != nullptr;
  };
  const bool is_new = recorded.version == 0;
  Configuration next = request.next_configuration.value_or(recorded);
  // Raise an existing group's protocol to at least kOldestProtocol. The recorded one can be lower
  // if this node was still replaying old records.
  next.protocol = is_new ? std::min(options.protocol, recorded.protocol)
                         : std::max(recorded.protocol, kOldestProtocol);
  next.policy = recorded.policy.value_or(options.policy);
  // For a new group or a group of one, take the members from the request and the policy from the
  // options, because a lone node may have a new name, address or policy. An existing configuration
  // keeps its version, since no quorum changes.
  if (!request.next_configuration &&
      (is_new || (is_alone_in(recorded) && is_alone_in(request.configuration)))) {
    next.version = std::max<uint64_t>(recorded.version, 1);
    next.members = request.configuration.members;
    next.policy = NextPolicy(*next.policy, options.policy, {}, true, options.inherits_spared);
    // NextPolicy() never lowers the number of databases, because the highest ones may have keys.
    // But when the node was opened, the number in `options` was raised to cover every database with
    // keys. So if nothing was written since, adopt the limits in `options` even if they are lower.
    if (is_unchanged) next.policy->limits = options.policy.limits;
  }
  if (next == recorded) return std::nullopt;
  return next;
}

bool ChangesMembersAfter(const ConfigurationLog& log, uint64_t last) {
  return std::ranges::any_of(log.entries(), [&](const auto& entry) {
    return entry.index > last && !SameMembers(entry.configuration, log.At(last));
  });
}

}  // namespace

ReplicationCore::ReplicationCore(const Options& options, MemberState state, uint64_t last,
                                 uint64_t nonce, uint64_t seed)
    : options_(options),
      nonce_(nonce),
      last_at_start_(last),
      random_(seed),
      state_(std::move(state)),
      log_{.last = last, .held = last, .durable = last},
      replica_(options_, nonce, state_),
      reads_(relay_, std::bind_front(&ReplicationCore::RequestReadIndex, this)) {
  // Forget an epoch whose record did not reach the disk.
  state_.history.TrimTo(last);
}

Actions ReplicationCore::Step(Event event, MonoTime now) {
  actions_.clear();
  std::visit([&](auto& e) { On(e, now); }, event);
  // Skip the work below for GateClosed, which reports that the engine has stopped accepting writes.
  // It arrives in the middle of another step's actions, and that step has done this work.
  if (std::holds_alternative<GateClosed>(event)) return {};
  relay_.SetSource(replica_.linked() ? replica_.link() : 0, actions_);
  SettleDroppedRecords();
  AdvanceReads(now);
  if (master_) {
    assert(!replica_.following() && epoch() == state_.promise);
    master_->Advance(log_.last, now, actions_);
    if (master_->membership().MasterIsRemoved()) {
      StepDown("it is no longer a member");
      // Restart the pending reads now. Otherwise a commit by the next master could confirm data
      // that they read in this epoch.
      AdvanceReads(now);
    }
  }
  return std::move(actions_);
}

MemberView ReplicationCore::ViewAt(uint64_t last) const {
  return {.name = state_.name,
          .address = options_.address,
          .id = state_.id,
          .lineage = state_.lineage,
          .role = master_ ? Role::kMaster : Role::kReplica,
          .epoch = epoch(),
          .master = master_ ? state_.name : replica_.master().master_name,
          .linked = replica_.linked(),
          .promise = state_.promise,
          .position = state_.history.PositionAt(last),
          .commit = commit(),
          .formed = state_.formed,
          .exact = !replica_.replacing() && !log_.loading,
          .healthy = healthy_ && !resigns(),
          .old_copy = state_.old_copy,
          .nonce = nonce_,
          .priority = options_.priority,
          .configuration = state_.configurations.At(last),
          .history_epoch = state_.history.last_epoch(),
          .application_healthy = !replica_.needs_repair() && !options_.leaving,
          .interim = is_interim(),
          .drain = master_ ? master_->drain().state() : DrainState::kNone,
          .memory_only = options_.memory_only,
          .lacks_configuration = !state_.formed && ChangesMembersAfter(state_.configurations, last),
          .possible_loss = master_ ? possible_loss_ : "",
          .listed = options_.listed,
          .leap = state_.history.last_leap(),
          .announced = {announced_end_.epoch, announced_end_.index + replica_.is_congested()},
          .preferred = master_ ? master_->preferred() : "",
          .witnessed = master_ && master_->witnessed(),
          .expelled = state_.expelled,
          .damaged = replica_.needs_repair(),
          .caught_up = replica_.HasCaughtUp(last),
          .observer = replica_.master().observer,
          .master_address = replica_.master().master_address,
          .relay = replica_.master().relay};
}

// A master uses its newest configuration even if `log_.last` has not reached it, because that
// record is appended before the master does anything else.
const Configuration& ReplicationCore::configuration() const {
  return master_ ? state_.configurations.newest() : state_.configurations.At(log_.last);
}

bool ReplicationCore::is_strict() const {
  return configuration().policy.value_or(options_.policy).mode == Mode::kStrict &&
         !(master_ && master_->membership().changes_mode());
}

const Epoch& ReplicationCore::epoch() const {
  return master_ ? master_->core().epoch() : replica_.master().epoch;
}

uint64_t ReplicationCore::commit() const {
  return master_ ? master_->core().commit() : replica_.commit();
}

const std::map<LinkId, Follower>& ReplicationCore::replica_links() const {
  static const auto* const kNone = new std::map<LinkId, Follower>;
  return master_ ? master_->links() : *kNone;
}

// --- The log and the clock

void ReplicationCore::On(const LogProgressed& event, MonoTime now) {
  log_ = event;
  if (options_.all_synced) log_.held = log_.durable;
  if (master_) {
    master_->OnProgress(log_, now);
  } else {
    replica_.OnProgress(log_, now, actions_);
  }
  AdvanceReadsByReceipt();
}

void ReplicationCore::On(const GateClosed& event, MonoTime) { log_.last = event.last; }

void ReplicationCore::On(const StorageFailed& event, MonoTime) {
  has_other_data_ |= event.in_commit_staging;
  // This member can no longer persist records or accepted epochs, so it must not be master. It
  // continues to serve reads.
  if (!healthy_ && !master_ && !replica_.following()) return;
  healthy_ = false;
  StepDown("the storage failed");
  replica_.Stop("the storage failed", actions_);
}

void ReplicationCore::On(const Ticked& event, MonoTime now) {
  if (event.stalled) {
    stalled_until_ = now;
    replica_.OnStalled(now);
    stall_.Restart(now);
  }
  DetectStall(now);
  // After this process was paused, give the peers a full timeout to be heard again.
  const bool checks_timeouts = !stalled_until_ || now - *stalled_until_ > options_.link_timeout;
  // Recheck the reads that wait for a record at each tick, because no LogProgressed arrives if a
  // rewound log ends at the same index as before.
  AdvanceReadsByReceipt();
  if (master_) {
    if (!master_->drain().paused()) master_->membership().OnTick(log_.last, now, actions_);
    if (event.pause > absl::ZeroDuration()) master_->OnPaused(event.pause, now);
    master_->OnTick(log_.last, now, actions_);
    AdvanceCheck(now);
    if (checks_timeouts) master_->CloseSilentLinks(now, actions_);
  } else {
    replica_.OnTick(log_, now, actions_);
    if (checks_timeouts) relay_.OnTick(now, options_.link_timeout, actions_);
  }
}

void ReplicationCore::DetectStall(MonoTime now) {
  const bool resigned = resigns();
  stall_.Update(master(), log_, /*may_resign=*/master_ && is_strict(), options_, now);
  if (resigned || !resigns()) return;
  actions_.push_back(Report{
      .warning = true,
      .about_role = true,
      .line = "the other members reach this master, but its records do not reach them, so it asks "
              "them to elect another. Check whether the network drops large packets (MTU)"});
}

void ReplicationCore::On(const OptionsChanged& event, MonoTime now) {
  // If the heartbeat interval shrinks, restart the timeouts. Peers that kept to the old interval
  // must not be judged by the new, shorter timeouts.
  if (event.options.heartbeat < options_.heartbeat) {
    stalled_until_ = now;
    replica_.OnStalled(now);
    if (master_) master_->RefreshRecentHeartbeats(2 * options_.heartbeat, now);
  }
  // Apply a new min_replicas_to_write without waiting for a tick.
  const bool recount =
      master_ && event.options.min_replicas_to_write != options_.min_replicas_to_write;
  options_ = event.options;
  if (recount) master_->CountReplicas(now, actions_);
  replica_.OnOptionsChanged();
}

// --- Changes of role

void ReplicationCore::On(const FenceAsked& event, MonoTime) {
  const Epoch& epoch = event.request.epoch;
  if (!epoch || epoch < state_.promise || !healthy_ || state_.old_copy) {
    actions_.push_back(AnswerFence{event.token, false});
    return;
  }
  // A master that asks to be replaced accepts the new epoch, but replies as if it had refused. It
  // has the longest log, so the failover would otherwise choose it again.
  const bool counts = !resigns();
  RaisePromise(epoch, "fenced");
  if (event.request.wiped && state_.formed && state_.history.last_epoch() < epoch) {
    state_.formed = false;
    actions_.push_back(Persist{state_});
  }
  actions_.push_back(AnswerFence{event.token, counts});
}

void ReplicationCore::On(const PromoteAsked& event, MonoTime now) {
  std::string refusal = RefusalToPromote(event.request);
  const bool promoted = refusal.empty();
  if (promoted) BecomeMaster(event.request, now);
  actions_.push_back(AnswerPromote{event.token, promoted, std::move(refusal)});
}

void ReplicationCore::On(const ReplicaOfAsked& event, MonoTime now) {
  const ReplicaOfRequest& request = event.request;
  if (request.expelled && healthy_ && !state_.expelled) {
    StepDown("the group was recovered without it");
    replica_.Retire(/*expelled=*/true, actions_);
  }
  const bool own_epoch = master_ && epoch() == request.epoch;
  if (!request.epoch || request.epoch < state_.promise || own_epoch || !healthy_ ||
      state_.expelled || request.master_id == state_.id) {
    actions_.push_back(AnswerReplicaOf{event.token, false});
    return;
  }
  RaisePromise(request.epoch, "told of a newer master");
  replica_.Follow(request, log_.last, now, actions_, std::exchange(handed_over_, false));
  actions_.push_back(AnswerReplicaOf{event.token, true});
}

void ReplicationCore::On(const DetachAsked&, MonoTime now) {
  if (!healthy_ || configuration().version == 0) return;
  // Promote this node in its new group now, unless its log or data may still change. That is the
  // case on a master, whose writers have not been stopped yet, and during a resync or a load. The
  // node's sentinel then promotes it later.
  const bool is_promotable = !master_ && !replica_.replacing() && !log_.loading;
  const NodeId id{random_.Next() | 1};
  Configuration alone{.members = {{state_.name, options_.address, id}},
                      .protocol = std::max(configuration().protocol, kOldestProtocol),
                      .policy = configuration().policy.value_or(options_.policy)};
  alone.policy->mode = options_.policy.mode;
  StepDown("it has left its group");
  replica_.Stop("this node has left its group", actions_);
  state_.id = id;
  state_.lineage = DetachedLineage(state_.lineage, id);
  state_.configurations = alone;
  state_.promise = {state_.promise.number + 1, id};
  state_.old_copy = state_.expelled = false;
  announced_end_ = {};
  actions_.push_back(Persist{state_});
  if (!is_promotable) return;
  BecomeMaster({.epoch = state_.promise, .configuration = alone}, now);
}

void ReplicationCore::On(const DrainAsked& event, MonoTime) {
  if (master_) master_->OnDrain(event.request, actions_);
}

void ReplicationCore::On(const ReplicationBegun& event, MonoTime now) {
  if (master_) master_->drain().OnReplicationBegun(event.last, now, actions_);
}

// Raises the promise, which is the highest epoch that this member has accepted (Raft's
// currentTerm), and immediately stops all activity in lower epochs. The promise is persisted before
// the later actions of this step are executed.
void ReplicationCore::RaisePromise(const Epoch& epoch, std::string_view why) {
  if (epoch <= state_.promise) return;
  actions_.push_back(
      Report{.about_role = true,
             .step = true,
             .line = absl::StrCat("promised epoch ", epoch.number, ": ", std::string(why))});
  StepDown(why);
  replica_.Stop(why, actions_);
  relay_.SetSource(0, actions_);
  state_.promise = epoch;
  actions_.push_back(Persist{state_});
}

void ReplicationCore::StepDown(std::string_view why) {
  if (!master_) return;
  handed_over_ = master_->drain().state() == DrainState::kDrained;
  master_->StepDown(why, actions_);
  master_.reset();
}

std::string ReplicationCore::RefusalToPromote(const PromoteRequest& request) const {
  const Position at = state_.history.PositionAt(log_.last);
  if (!healthy_) return "its storage failed";
  if (state_.old_copy) return "its data_dir is an old copy";
  if (request.epoch != state_.promise) {
    return absl::StrCat("its promise is ", ToString(state_.promise), ", not ",
                        ToString(request.epoch));
  }
  if (request.nonce != nonce_) return "it restarted since it answered";
  if (request.position != at) {
    return absl::StrCat("it is at ", ToString(at), ", not at ", ToString(request.position));
  }
  if (master_) return "it is master already";
  if (replica_.replacing()) return "it is in the middle of a full sync or a rewind";
  if (log_.loading) return "it is still loading its data";
  if (!state_.formed && !request.all_members) return "it has not caught up";
  if (state_.history.last_epoch() >= request.epoch) {
    return "its history has that epoch already";
  }
  const Configuration& recorded = configuration();
  const Configuration& members = request.next_configuration ? *request.next_configuration
                                 : recorded.version > 0     ? recorded
                                                            : request.configuration;
  // A node must normally be a voter in its own log's configuration. During a membership change, it
  // is enough that the failover's leader knows a joint configuration that names the node. There are
  // two cases:
  //   - The node is being added, and has not received the joint configuration yet.
  //   - The node is being removed, and already has the final configuration.
  // Such a master only commits its log, and then steps down (Ongaro's dissertation, 4.2.2).
  const Configuration& leaders = request.configuration;
  const bool is_changing =
      !request.next_configuration && leaders.joint() && leaders.Find(state_.id) != nullptr &&
      (recorded.version == leaders.version + 1 || recorded.version + 1 == leaders.version);
  if (members.Find(state_.id) == nullptr && !is_changing)
    return "the configuration does not name it with its identity";
  return {};
}

void ReplicationCore::BecomeMaster(const PromoteRequest& request, MonoTime now) {
  assert(!master_ && request.epoch == state_.promise);
  replica_.Stop("promoted", actions_);
  // Disconnect chained replicas first, because records of the new epoch must not be sent on their
  // old streams.
  relay_.SetSource(0, actions_);
  const uint64_t first = log_.last + 1;
  std::string configuration_record;
  state_.configurations.TrimTo(log_.last);
  if (auto members =
          ToRecord(state_.id, options_, configuration(), request, log_.last == last_at_start_)) {
    configuration_record = EncodeConfiguration(*members);
    state_.configurations.Append(first + 1, *std::move(members));
  }
  possible_loss_ = request.possible_loss;
  missing_records_ =
      announced_end_.epoch >= state_.history.last_epoch() && announced_end_.index > log_.last
          ? announced_end_.index - log_.last
          : 0;
  if (!state_.lineage) state_.lineage = Lineage{random_.Next() | 1};
  state_.formed = true;
  state_.history.Append(request.epoch, first, request.leap);
  // Reset the stall detector, so that it carries nothing over from an earlier term as master.
  DetectStall(now);
  master_ = std::make_unique<MasterRole>(options_, state_, request, log_, now);
  actions_.push_back(Persist{state_});
  // Resets the ReadIndex round of an older epoch.
  actions_.push_back(AskRound{});
  actions_.push_back(OpenGate{ToString(request.epoch), std::move(configuration_record)});
  // Sync a forced recovery before anybody learns of it, so that a power failure cannot undo it.
  if (configuration().recovery == request.epoch) actions_.push_back(SyncLog{});
  actions_.push_back(Report{
      .about_role = true,
      .line = absl::StrCat(
          request.interim ? "interim " : "", "master of epoch ", request.epoch.number,
          " from index ", first,
          missing_records_ == 0
              ? ""
              : absl::StrCat("; the previous master had ", missing_records_, " more records"))});
}

// True if dropped records can no longer come back. Until the current epoch has committed a record,
// a member with more records of an older epoch can still win the next election.
bool ReplicationCore::LossesAreFinal() const {
  return (master_ || replica_.linked()) && commit() > 0;
}

void ReplicationCore::SettleDroppedRecords() {
  if (!LossesAreFinal()) return;
  const ReplicaCounters& syncs = replica_.counters();
  const std::pair current{epoch(), syncs.full_syncs + syncs.resumed_full_syncs + syncs.rewinds};
  if (std::exchange(settled_, current) == current) return;
  actions_.push_back(SettleDropped{state_.history});
}

// --- Changes of members

void ReplicationCore::On(const ChangeAsked& event, MonoTime) {
  if (master_) return master_->membership().Request(event, log_.last, actions_);
  actions_.push_back(
      AnswerChange{event.token, absl::FailedPreconditionError("this node is not the master")});
}

void ReplicationCore::On(const ConfigurationAppended& event, MonoTime now) {
  if (master_) master_->membership().OnAppended(event.index, now, actions_);
}

// --- Checks

void ReplicationCore::On(const CheckAsked& event, MonoTime now) {
  if (!master_) {
    return actions_.push_back(
        AnswerCheck{event.token, absl::FailedPreconditionError("this node is not the master")});
  }
  master_->check().Request(event.token);
  AdvanceCheck(now);
}

void ReplicationCore::On(DigestTaken& event, MonoTime now) {
  engine::TakenDigest& taken = event.taken;
  replica_.self_check().OnDigest(taken);
  NoteIfVerified();
  // Ignore a digest that was requested in another epoch. Round numbers repeat across epochs, and
  // the current master may not support DigestReport.
  const bool is_current = taken.index == 0 || state_.history.EpochAt(taken.index) == epoch();
  if (!is_current) return;
  if (master_) return master_->check().OnOwnDigest(std::move(taken), now);
  if (taken.index == 0 || replica_.observer()) return;
  replica_.SendDigest({epoch(), taken.request.round, state_.id, engine::EncodeDigest(taken.digest),
                       state_.unverified},
                      actions_);
}

void ReplicationCore::OnDigestReport(LinkId link, DigestReport report) {
  if (IsDownstream(link)) return master_->check().OnReport(master_->links().at(link).id, report);
  if (relay_.Has(link) && report.epoch == epoch()) replica_.SendDigest(std::move(report), actions_);
}

void ReplicationCore::AdvanceCheck(MonoTime now) {
  if (master_->drain().paused() || !is_settled_master()) return;
  SelfCheck& own = replica_.self_check();
  if (auto check_result = master_->check().Advance(log_.last, own.report(), now, actions_))
    own.OnCheckResult(*std::move(check_result));
  NoteIfVerified();
}

void ReplicationCore::On(const CheckResultApplied& event, MonoTime) {
  replica_.self_check().OnCheckResult(DecodeCheckReport(event.check_result));
  NoteIfVerified();
}

void ReplicationCore::NoteIfVerified() {
  if (!state_.unverified || !replica_.self_check().confirmed()) return;
  state_.unverified = false;
  actions_.push_back(Persist{state_});
}

// --- Streams

// True if this node receives the log on `link`.
bool ReplicationCore::IsUpstream(LinkId link) const {
  return replica_.following() && link == replica_.link();
}

// True if this node is master and sends the log on `link`.
bool ReplicationCore::IsDownstream(LinkId link) const {
  return master_ && master_->links().contains(link);
}

void ReplicationCore::On(MessageReceived& event, MonoTime now) {
  const LinkId link = event.link;
  if (const Hello* hello = std::get_if<Hello>(&event.message)) return OnHello(event, *hello, now);
  if (RewindKeys* keys = std::get_if<RewindKeys>(&event.message)) {
    if (IsDownstream(link)) actions_.push_back(FeedKeys{link, std::move(*keys)});
    return;
  }
  if (DigestReport* report = std::get_if<DigestReport>(&event.message))
    return OnDigestReport(link, std::move(*report));
  if (const ReplicaAck* ack = std::get_if<ReplicaAck>(&event.message)) {
    if (IsDownstream(link)) return master_->OnAck(link, *ack, log_.last, now, actions_);
    relay_.OnAck(link, *ack, now);
    return reads_.AddChained(link, now);
  }
  if (std::holds_alternative<Reauthenticating>(event.message) && !IsUpstream(link)) {
    if (IsDownstream(link)) master_->AwaitReconnection(link, now);
    return actions_.push_back(CloseLink{link, "credentials have changed"});
  }
  if (!IsUpstream(link)) return;
  if (const Refused* refused = std::get_if<Refused>(&event.message);
      refused != nullptr && !replica_.dialled_replica() && refused->promise > state_.promise) {
    // The dialled node knows of a newer epoch, so adopt that epoch and stop following. The local
    // sentinel will report the new master.
    return RaisePromise(refused->promise, refused->why);
  }
  replica_.OnMessage(event, log_, now, actions_);
  announced_end_ = std::max(announced_end_, {epoch(), replica_.master_last()});
}

void ReplicationCore::OnHello(const MessageReceived& event, const Hello& hello, MonoTime now) {
  const LinkId link = event.link;
  if (IsDownstream(link) || relay_.Has(link)) {
    actions_.push_back(CloseLink{link, "a second hello"});
    return Unlink(link);
  }
  if (IsOfThisGroup(hello, state_) && hello.epoch > state_.promise && healthy_) {
    RaisePromise(hello.epoch,
                 absl::StrCat("'", hello.name, "' follows epoch ", hello.epoch.number));
  }
  auto answer = DecideHandshake(
      hello, {.state = state_,
              .is_master = is_master(),
              .relays = replica_.linked(),
              .epoch = epoch(),
              .last_index = log_.last,
              .log_holds_from = event.log_holds_from,
              .log_follows_staged = event.log_follows_staged,
              .acknowledged = master_ ? master_->core().HeldBy(hello.id) : 0,
              .may_move = master_ && master_->MayHaveMoved(hello),
              .refuses_joining_nodes = master_ && master_->witnessed() && commit() == 0,
              .refusal_when_alone = options_.refusal_when_alone,
              .other_followers = master_ ? master_->CountFollowersExcept(hello.id) : 0,
              .nodes_max = options_.nodes_max});
  if (const Refused* refused = std::get_if<Refused>(&answer)) {
    // In any change of master, a replica may dial the old master before it has heard of the new one.
    actions_.push_back(
        Report{.warning = true,
               .step = IsOfThisGroup(hello, state_) && hello.epoch < state_.promise,
               .line = absl::StrCat("refused replica '", hello.name, "': ", refused->why)});
  } else if (master_) {
    master_->Link(link, hello, std::get<Welcome>(answer), now, actions_);
  } else {
    relay_.Link(link, {hello.name, hello.address, hello.id}, now, actions_);
  }
  using enum Feed::Holding;
  const Feed::Holding holding = options_.all_synced ? kSynced : kPersisted;
  actions_.push_back(Feed{link, std::move(answer), hello.staged.value_or(StagedSync{}), hello.nonce,
                          master_ ? holding : kNotReported, options_.send_window_bytes});
}

void ReplicationCore::On(const LinkClosed& event, MonoTime now) {
  if (IsUpstream(event.link)) replica_.OnLinkClosed(event.why, now, actions_);
  Unlink(event.link);
}

void ReplicationCore::Unlink(LinkId link) {
  if (master_) master_->Unlink(link);
  relay_.Unlink(link);
}

void ReplicationCore::On(TailRead& event, MonoTime now) {
  if (IsUpstream(event.link)) replica_.OnTailRead(std::move(event.keys), now, actions_);
}

void ReplicationCore::On(const ApplyFailed& event, MonoTime now) {
  // The failure may have skipped a SettleDropped action, which reports dropped writes to the
  // application. Make the core issue that action again.
  settled_ = {};
  if (IsUpstream(event.link)) replica_.OnApplyFailed(event.why, now, actions_);
}

// --- Reads

void ReplicationCore::On(const ReadAsked& event, MonoTime now) {
  reads_.Add(event, ReadSource(), now);
}

void ReplicationCore::On(const CommitAsked& event, MonoTime) {
  reads_.Add(event, ReadSource(), actions_);
}

void ReplicationCore::On(const RecordAsked& event, MonoTime) {
  reads_.Add(event, ReadSource());
  AdvanceReadsByReceipt();
}

void ReplicationCore::On(const ReadGivenUp& event, MonoTime) { reads_.Cancel(event.token); }

ConsistentReads::Source ReplicationCore::ReadSource() const {
  if (master_) return {epoch(), kOwnReads};
  if (replica_.linked()) return {epoch(), replica_.link()};
  return {};
}

void ReplicationCore::RequestReadIndex(uint64_t read, bool is_routine, MonoTime now) {
  if (master_)
    return master_->RequestReadIndex(kOwnReads, read, is_routine ? 0 : read, log_.last, now,
                                     actions_);
  replica_.RequestReadIndex(read, is_routine, log_, now, actions_);
}

void ReplicationCore::AdvanceReads(MonoTime now) {
  if (master_) {
    for (const auto& [reader, read, index] : master_->read_index().TakeConfirmed()) {
      if (reader == kOwnReads) {
        reads_.OnReadIndex(read, index);
      } else {
        actions_.push_back(SendReadIndex{reader, read, index});
      }
    }
  }
  reads_.SetSource(ReadSource(), now, actions_);
  if (!master_) {
    const auto [read, index] = replica_.read_index();
    reads_.OnReadIndex(read, index);
  }
  reads_.Advance(log_.last, commit(), is_isolated(), now, actions_);
}

// Answers the reads that wait for a particular record. Do not call this in the step that replaces
// the log, because the end of the log is unknown then.
void ReplicationCore::AdvanceReadsByReceipt() {
  if (!reads_.awaits_records()) return;
  if (LossesAreFinal()) reads_.FailLostRecords(state_.history, actions_);
  // Keep the reads waiting while the data are being replaced or loaded. The log may have the
  // awaited record, but a read would not see its effect.
  if (!replica_.replacing() && !log_.loading && !has_other_data_)
    reads_.ConfirmRecords(state_.history, log_.last, actions_);
}

}  // namespace vigil::replication
