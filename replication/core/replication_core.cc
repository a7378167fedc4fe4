#include "replication/core/replication_core.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "replication/core/handshake.h"

namespace vigil::replication {

ReplicationCore::ReplicationCore(const Options& options, MemberState state,
                                 uint64_t last, uint64_t nonce, uint64_t seed)
    : options_(options),
      nonce_(nonce),
      random_(seed),
      state_(std::move(state)),
      log_{.last = last, .held = last, .durable = last},
      follower_(options, nonce, state_) {
  // Forget an epoch whose record did not reach the disk.
  state_.history.TrimTo(last);
}

Actions ReplicationCore::Step(Event event, MonoTime now) {
  actions_.clear();
  std::visit([&](auto& e) { On(e, now); }, event);
  // GateClosed comes in the middle of another step, which does the rest.
  if (std::holds_alternative<GateClosed>(event)) return {};
  relay_.ComesOn(follower_.linked() ? follower_.link() : 0, actions_);
  Settle();
  AnswerReads(now);
  AdvanceChange(now);
  return std::move(actions_);
}

MemberView ReplicationCore::ViewAt(uint64_t last) const {
  return {.name = state_.name,
          .address = options_.address,
          .id = state_.id,
          .lineage = state_.lineage,
          .role = leader_ ? Role::kMaster : Role::kReplica,
          .epoch = leader_ ? leader_->epoch() : follower_.leader().epoch,
          .master = leader_ ? state_.name : follower_.leader().name,
          .linked = follower_.linked(),
          .promise = state_.promise,
          .position = state_.history.PositionAt(last),
          .commit = commit(),
          .formed = state_.formed,
          .exact = !follower_.replacing() && !log_.loading,
          .healthy = healthy_,
          .nonce = nonce_,
          .priority = options_.priority,
          .configuration = state_.configurations.At(last),
          .history_epoch = state_.history.last_epoch()};
}

// The newest configuration of a master is in its log, or will be before the
// master does anything else.
const Configuration& ReplicationCore::configuration() const {
  return leader_ ? state_.configurations.newest()
                 : state_.configurations.At(log_.last);
}

uint64_t ReplicationCore::commit() const {
  return leader_ ? leader_->commit() : follower_.commit();
}

void ReplicationCore::On(const LogProgressed& event, MonoTime now) {
  log_ = event;
  if (options_.all_synced) log_.held = log_.durable;
  if (leader_) {
    leader_->OnAppended(event.last, event.bytes, now);
    leader_->OnLocalDurable(event.durable);
    leader_->OnLocalHeld(log_.held);
  } else {
    follower_.OnProgress(log_, now, actions_);
  }
  if (reads_.AwaitRecords()) AnswerForRecords();
}

void ReplicationCore::On(const GateClosed& event, MonoTime) {
  log_.last = event.last;
}

void ReplicationCore::On(const StorageFailed&, MonoTime) {
  // This member can no longer hold records or make promises, so it must not be
  // master. Reads go on.
  if (!healthy_) return;
  healthy_ = false;
  StepDown("the storage failed");
  follower_.Stop("the storage failed", actions_);
}

void ReplicationCore::On(const Ticked& event, MonoTime now) {
  if (event.stalled) {
    stalled_until_ = now;
    follower_.OnStalled(now);
  }
  const bool judges_silence =
      !stalled_until_ || now - *stalled_until_ > options_.link_timeout;
  // A rewind may end where the log ended before. Then no LogProgressed comes.
  if (reads_.AwaitRecords()) AnswerForRecords();
  if (!leader_) {
    follower_.OnTick(log_, now, actions_);
    if (judges_silence) relay_.OnTick(now, options_.link_timeout, actions_);
    return;
  }
  TakeBackMembers();
  // As of the next tick, which would be too late.
  isolated_ =
      leader_->IsIsolated(now + options_.tick(), options_.isolation_timeout);
  CountReplicas(now);
  if (!judges_silence) return;
  for (const auto& [link, follower] : std::map(replica_links_)) {
    const auto replica = leader_->replicas().find(follower.id);
    if (now - replica->second.heard <= options_.link_timeout) continue;
    actions_.push_back(CloseLink{link, "the replica is silent"});
    ForgetReplicaLink(link, /*silent=*/true);
  }
}

void ReplicationCore::CountReplicas(MonoTime now) {
  const absl::Duration max_lag = options_.min_replicas_max_lag;
  good_replicas_ = leader_->GoodReplicas(now, max_lag);
  const bool lacks =
      leader_->LacksReplicas(options_.min_replicas_to_write, max_lag, now);
  if (lacks == std::exchange(lacks_replicas_, lacks)) return;
  actions_.push_back(
      Report{.warning = lacks,
             .line = absl::StrCat(lacks ? "writes are refused" : "writes go on",
                                  ": ", good_replicas_, " good replicas, ",
                                  options_.min_replicas_to_write, " needed")});
}

void ReplicationCore::On(const FenceAsked& event, MonoTime) {
  const Epoch& epoch = event.request.epoch;
  if (!epoch || epoch < state_.promise || !healthy_) {
    actions_.push_back(AnswerFence{event.token, false});
    return;
  }
  RaisePromise(epoch, "fenced");
  actions_.push_back(AnswerFence{event.token, true});
}

void ReplicationCore::On(const PromoteAsked& event, MonoTime now) {
  std::string refusal = RefusalToPromote(event.request);
  const bool promoted = refusal.empty();
  if (promoted) BecomeMaster(event.request, now);
  actions_.push_back(AnswerPromote{event.token, promoted, std::move(refusal)});
}

void ReplicationCore::On(const ReplicaOfAsked& event, MonoTime now) {
  const ReplicaOfRequest& request = event.request;
  const bool own_epoch = leader_ && leader_->epoch() == request.epoch;
  if (!request.epoch || request.epoch < state_.promise || own_epoch ||
      !healthy_ || request.master_id == state_.id) {
    actions_.push_back(AnswerReplicaOf{event.token, false});
    return;
  }
  RaisePromise(request.epoch, "told of a newer master");
  follower_.Follow({.epoch = request.epoch,
                    .name = request.master_name,
                    .address = request.master_address,
                    .id = request.master_id},
                   log_.last, now, actions_);
  actions_.push_back(AnswerReplicaOf{event.token, true});
}

void ReplicationCore::On(MessageReceived& event, MonoTime now) {
  if (const Hello* hello = std::get_if<Hello>(&event.message)) {
    return OnHello(event, *hello, now);
  }
  if (RewindKeys* keys = std::get_if<RewindKeys>(&event.message)) {
    if (replica_links_.contains(event.link))
      actions_.push_back(FeedKeys{event.link, std::move(*keys)});
    return;
  }
  if (const ReplicaAck* ack = std::get_if<ReplicaAck>(&event.message)) {
    const auto link = replica_links_.find(event.link);
    if (link == replica_links_.end()) {
      relay_.OnAck(event.link, *ack, now);
      return PassReads(event.link, now);
    }
    leader_->OnAck(link->second.id, *ack, now);
    if (ack->epoch == leader_->epoch()) BeginRound(event.link, ack->read);
    return;
  }
  if (!follower_.following() || event.link != follower_.link()) return;
  if (const Refused* refused = std::get_if<Refused>(&event.message);
      refused != nullptr && !follower_.asks_replica() &&
      refused->promise > state_.promise) {
    // The master knows of a newer epoch; the sentinel will say who leads it.
    return RaisePromise(refused->promise, refused->why);
  }
  follower_.OnMessage(event, log_, now, actions_);
  heard_end_ =
      std::max(heard_end_, {follower_.leader().epoch, follower_.master_last()});
}

void ReplicationCore::On(const LinkClosed& event, MonoTime now) {
  if (follower_.following() && event.link == follower_.link()) {
    follower_.OnLinkClosed(event.why, now, actions_);
  }
  ForgetReplicaLink(event.link);
  relay_.Unlink(event.link);
}

void ReplicationCore::On(TailRead& event, MonoTime now) {
  if (follower_.following() && event.link == follower_.link())
    follower_.OnTailRead(std::move(event.keys), now, actions_);
}

void ReplicationCore::On(const ApplyFailed& event, MonoTime now) {
  settled_ = {};  // a SettleDropped after the failed action may be void
  if (follower_.following() && event.link == follower_.link()) {
    follower_.OnApplyFailed(event.why, now, actions_);
  }
}

void ReplicationCore::OnHello(const MessageReceived& event, const Hello& hello,
                              MonoTime now) {
  const LinkId link = event.link;
  if (replica_links_.contains(link) || relay_.Has(link)) {
    actions_.push_back(CloseLink{link, "a second hello"});
    relay_.Unlink(link);
    return ForgetReplicaLink(link);
  }
  if (IsOfThisGroup(hello, state_) && hello.epoch > state_.promise &&
      healthy_) {
    RaisePromise(hello.epoch, absl::StrCat("'", hello.name, "' follows epoch ",
                                           hello.epoch.number));
  }
  auto answer = DecideHandshake(
      hello, {.state = state_,
              .is_master = leader_ != nullptr,
              .relays = follower_.linked(),
              .epoch = leader_ ? leader_->epoch() : follower_.leader().epoch,
              .last_index = log_.last,
              .log_holds_from = event.log_holds_from,
              .log_follows_staged = event.log_follows_staged,
              .acknowledged = leader_ ? leader_->HeldBy(hello.id) : 0,
              .options = options_.shared_options});
  if (const Refused* refused = std::get_if<Refused>(&answer)) {
    actions_.push_back(
        Report{.warning = true,
               .line = absl::StrCat("refused replica '", hello.name,
                                    "': ", refused->why)});
  } else if (!leader_) {
    relay_.Link(link, {hello.name, hello.address, hello.id}, now, actions_);
  } else {
    // One stream for each replica: a new one means that the old one is dead.
    for (const auto& [old, follower] : std::map(replica_links_)) {
      if (follower.id != hello.id) continue;
      actions_.push_back(CloseLink{old, "the replica came back"});
      ForgetReplicaLink(old);
    }
    replica_links_[link] = {hello.name, hello.address, hello.id};
    const Welcome& welcome = std::get<Welcome>(answer);
    leader_->OnLinked(hello.id, now,
                      /*goes_on=*/!welcome.full && !welcome.rewind);
  }
  Feed feed{link, std::move(answer), {}};
  if (hello.staged) feed.staged = *hello.staged;
  actions_.push_back(std::move(feed));
}

// Until the present epoch has committed a record, a member with a longer tail of
// an older one can still win the next election.
bool ReplicationCore::LossesAreFinal() const {
  return leader_ ? leader_->commit() > 0
                 : follower_.linked() && follower_.commit() > 0;
}

void ReplicationCore::Settle() {
  if (!LossesAreFinal()) return;
  const std::pair now{
      leader_ ? leader_->epoch() : follower_.leader().epoch,
      follower_.full_syncs() + follower_.resumed_syncs() + follower_.rewinds()};
  if (now == settled_) return;
  settled_ = now;
  actions_.push_back(SettleDropped{state_.history});
}

// Stops everything below `epoch` at once. The promise is on disk before the
// later actions of this step.
void ReplicationCore::RaisePromise(const Epoch& epoch, std::string_view why) {
  if (epoch <= state_.promise) return;
  actions_.push_back(
      Report{.about_role = true,
             .line = absl::StrCat("promised epoch ", epoch.number, ": ",
                                  absl::string_view(why.data(), why.size()))});
  StepDown(why);
  follower_.Stop(why, actions_);
  relay_.ComesOn(0, actions_);
  state_.promise = epoch;
  actions_.push_back(Persist{state_});
}

void ReplicationCore::StepDown(std::string_view why) {
  if (!leader_) return;
  actions_.push_back(CloseGate{});
  for (const auto& [link, follower] : replica_links_) {
    actions_.push_back(CloseLink{link, "no longer master"});
  }
  actions_.push_back(Report{
      .warning = true,
      .about_role = true,
      .line =
          absl::StrCat("no longer master of epoch ", leader_->epoch().number,
                       ": ", absl::string_view(why.data(), why.size()))});
  replica_links_.clear();
  leader_.reset();
  state_.appending.reset();
  AnswerChangeAsked(
      change_ && change_->begun
          ? absl::DeadlineExceededError(
                "this node lost its role in the middle of the "
                "change: whether it is made is decided by the "
                "next master")
          : absl::FailedPreconditionError("this node is no longer the master"));
  isolated_ = false;
  good_replicas_ = 0;
  lacks_replicas_ = false;
}

std::string ReplicationCore::RefusalToPromote(
    const PromoteRequest& request) const {
  const Position at = state_.history.PositionAt(log_.last);
  if (!healthy_) return "its storage failed";
  if (request.epoch != state_.promise) {
    return absl::StrCat("its promise is ", ToString(state_.promise), ", not ",
                        ToString(request.epoch));
  }
  if (request.nonce != nonce_) return "it restarted since it answered";
  if (request.position != at) {
    return absl::StrCat("it is at ", ToString(at), ", not at ",
                        ToString(request.position));
  }
  if (leader_) return "it is master already";
  if (follower_.replacing())
    return "it is in the middle of a full sync or a rewind";
  if (log_.loading) return "it is still loading its data";
  if (!state_.formed && !request.all_members) return "it is not formed";
  if (state_.history.last_epoch() >= request.epoch) {
    return "its history has that epoch already";
  }
  const Configuration& recorded = configuration();
  const Configuration& members =
      recorded.version > 0 ? recorded : request.configuration;
  if (members.Find(state_.id) == nullptr) {
    return "the configuration does not name it with its identity";
  }
  return {};
}

void ReplicationCore::BecomeMaster(const PromoteRequest& request,
                                   MonoTime now) {
  follower_.Stop("promoted", actions_);
  // Before the log has a record of this epoch, which must not go out on the old
  // streams.
  relay_.ComesOn(0, actions_);
  const uint64_t first = log_.last + 1;
  std::string configuration_record;
  state_.configurations.TrimTo(log_.last);
  if (configuration().version == 0) {
    Configuration members{.version = 1,
                          .members = request.configuration.members};
    configuration_record = EncodeConfiguration(members);
    state_.configurations.Append(first + 1, std::move(members));
  }
  missing_ = heard_end_.epoch >= state_.history.last_epoch() &&
                     heard_end_.index > log_.last
                 ? heard_end_.index - log_.last
                 : 0;
  if (!state_.lineage) state_.lineage = Lineage{random_.Next() | 1};
  state_.formed = true;
  state_.history.Append(request.epoch, first);
  leader_ =
      std::make_unique<MasterCore>(state_.configurations.newest(), state_.id,
                                   request.epoch, first, now, log_.bytes);
  actions_.push_back(Persist{state_});
  // Resets the read round of an older epoch.
  actions_.push_back(AskRound{});
  actions_.push_back(
      OpenGate{ToString(request.epoch), std::move(configuration_record)});
  actions_.push_back(Report{
      .about_role = true,
      .line = absl::StrCat(
          "master of epoch ", request.epoch.number, " from index ", first,
          missing_ == 0 ? ""
                        : absl::StrCat("; the previous master had ", missing_,
                                       " more records"))});
}

void ReplicationCore::ForgetReplicaLink(LinkId link, bool silent) {
  const auto it = replica_links_.find(link);
  if (it == replica_links_.end()) return;
  leader_->OnUnlinked(it->second.id, silent);
  leader_->reads().Forget(link);
  replica_links_.erase(it);
}

}  // namespace vigil::replication
