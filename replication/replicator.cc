#include "replication/replicator.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "engine/base/random.h"
#include "engine/transaction/running_bodies.h"
#include "replication/protocol/send_window.h"

namespace vigil::replication {
namespace {

// The most data that may wait in the inbox: a few messages, so that a Fence
// never waits for more than some milliseconds of work.
constexpr size_t kInboxBytes = 1 << 20;

size_t DataBytes(const Message& message) {
  if (const auto* hello = std::get_if<Hello>(&message))
    return hello->history.entries().size() * sizeof(History::Entry);
  return RecordBytes(message);
}

// How long the replicator's own thread may hang, at least, before this member
// counts as broken. It waits for the disk, too.
constexpr absl::Duration kThreadPatience = absl::Seconds(5);

// A look at the transactions reads a cache line for each shard. Less than half the
// shortest link_timeout.
constexpr absl::Duration kLockLookInterval = absl::Milliseconds(10);

}  // namespace

Replicator::Replicator(const Options& options, MemberState state, engine::Engine& engine,
                       Transport& transport, const Clock& clock, Logger logger,
                       std::function<void()> on_role, std::function<void()> on_log,
                       DroppedOptions dropped, std::function<void(std::string_view)> on_attachment)
    : patience_(options),
      engine_(engine),
      clock_(clock),
      logger_(logger),
      nonce_(RandomFromSystem() | 1),
      on_attachment_(std::move(on_attachment)),
      inbox_(kInboxBytes, engine.progress()),
      requests_(inbox_),
      links_(options, engine, transport, *this, clock, marks_),
      publisher_(options, engine, links_, marks_, std::move(on_role), std::move(on_log)),
      driver_(options, std::move(state), nonce_,
              /*seed=*/RandomFromSystem(), std::move(dropped),
              {engine, clock, std::move(logger), links_, requests_, publisher_}),
      loop_(engine, clock, inbox_, driver_, links_) {}

Replicator::~Replicator() { Stop(); }

void Replicator::Stop() {
  // 1. The core takes no more events.
  loop_.Stop();
  // 2. Writers can append nothing more: nobody would answer for the epoch.
  engine_.CloseGate();
  // 3. Close the links, and tell the readers and operators that still wait.
  // (The other callers are gone with the services.)
  links_.CloseAll();
  requests_.CancelAll();
  // 4. Writers that wait for a commit learn that it will not come.
  publisher_.EndEpoch();
}

void Replicator::Patience::Set(const Options& options) {
  healthy_ms = absl::ToInt64Milliseconds(std::max(kThreadPatience, 5 * options.link_timeout));
  locks_ms = absl::ToInt64Milliseconds(options.link_timeout);
  isolation_ms =
      absl::ToInt64Milliseconds(std::max(options.isolation_timeout, options.link_timeout));
  replicas_ms = absl::ToInt64Milliseconds(options.min_replicas_max_lag);
}

void Replicator::SetOptions(const Options& options) {
  patience_.Set(options);
  publisher_.snapshot().SetReplicasNeeded(options.min_replicas_to_write);
  inbox_.Put(OptionsChanged{options});
}

// --- For sentinels and links

MemberView Replicator::view() const {
  MemberView view = snapshot().ViewAt(engine_.last_index());
  // Then the published view is old, and nothing else will say so.
  if (loop_.watchdog().Missing(clock_.Mono(), absl::Milliseconds(patience_.healthy_ms.load()))) {
    view.healthy = false;
  }
  if (TransactionHangs(view)) view.healthy = false;
  return view;
}

// On the threads that ask for views, such as the sentinel's: the replicator's own
// may be waiting for those very locks.
bool Replicator::TransactionHangs(const MemberView& view) const {
  if (view.configuration.size() <= 1) return false;  // nobody could take over
  engine::RunningBodies& bodies = engine_.running_bodies();
  std::vector<uint64_t> found;
  bool hangs = false;
  {
    MutexLock lock(locks_mu_);
    const MonoTime now = clock_.Mono();
    if (now - locks_.looked_at() >= kLockLookInterval) {
      found = locks_.Look(now, bodies.List(), absl::Milliseconds(patience_.locks_ms.load()));
    }
    // Before anybody learns of it, and replaces this master.
    for (const uint64_t id : found) bodies.Revoke(id);
    hangs = locks_.hangs();
  }
  if (!found.empty()) {
    LogMessage(logger_, LogSeverity::kWarning,
               "a transaction or a script does not end, and keeps keys locked. This node counts as "
               "down until it ends; if it never does, restart the process");
  }
  return hangs;
}

void Replicator::Fence(const FenceRequest& request, std::function<void(FenceReply)> answer) {
  last_fence_ = request.epoch.number;
  // A failover needs a successor with the longest log among those that have
  // promised. That may be this member's alone, so it must not be one of them.
  auto unless_hanging = [this, answer = std::move(answer)](FenceReply reply) {
    if (TransactionHangs(reply.view)) reply.promised = reply.view.healthy = false;
    answer(std::move(reply));
  };
  requests_.Submit<FenceAsked>({.fence = std::move(unless_hanging)}, request);
}

void Replicator::Promote(const PromoteRequest& request, std::function<void(PromoteReply)> answer) {
  requests_.Submit<PromoteAsked>({.promote = std::move(answer)}, request);
}

void Replicator::ReplicaOf(const ReplicaOfRequest& request,
                           std::function<void(ReplicaOfReply)> answer) {
  requests_.Submit<ReplicaOfAsked>({.replica_of = std::move(answer)}, request);
}

LinkId Replicator::OnAccepted(std::shared_ptr<Link> link) { return links_.Accept(std::move(link)); }

void Replicator::OnMessage(LinkId link, Message message) {
  const size_t bytes = DataBytes(message);
  std::optional<ReplicaAck> ack;
  if (const auto* is_ack = std::get_if<ReplicaAck>(&message)) ack = *is_ack;
  std::string attachment;
  if (auto* records = std::get_if<Records>(&message)) attachment.swap(records->attachment);
  inbox_.PutData(ToEvent(link, std::move(message), engine_, snapshot()), bytes);
  loop_.TakeTurn();
  // After TakeTurn has woken the waiting writers: they may have more to send.
  if (ack) links_.Acknowledged(link, *ack);
  if (!attachment.empty() && on_attachment_) on_attachment_(attachment);
}

void Replicator::OnClosed(LinkId link, std::string why) {
  inbox_.Put(LinkClosed{link, std::move(why)});
}

// --- For writers

// While the thread hangs, nothing new is published. A busy machine delays it,
// too, so this waits for link_timeout at least. Nothing is at risk until then:
// without the thread no quorum write is acknowledged.
LogEnd Replicator::log_end() const {
  const uint64_t before = switches();
  const LogEnd end = snapshot().EndAt(engine_.last_index());
  if (before % 2 == 0 && switches() == before) return end;
  return {.index = (before + 1) << 40 ^ end.index};
}

bool Replicator::isolated() const {
  if (snapshot().isolated()) return true;
  return loop_.watchdog().Silence(clock_.Mono()) >
             absl::Milliseconds(patience_.isolation_ms.load()) &&
         commit_point().replicas > 0;
}

// No replica was heard from since the last beat.
void Replicator::DiscountIfHanging(WriteTerms& terms) const {
  if (loop_.watchdog().Silence(clock_.Mono()) <= absl::Milliseconds(patience_.replicas_ms.load()))
    return;
  terms.good_replicas = 0;
  terms.lacks_replicas = true;
}

void Replicator::AskHeld(uint64_t index) {
  publisher_.waiters().WantHeld(index);
  links_.SendLogNow();
}

void Replicator::AskQuorum() {
  // Without replicas only the disk is left. Otherwise a feed flushes it.
  if (commit_point().replicas > 0) return links_.SendToQuorumNow();
  engine_.WakeOnPersisted(engine_.last_index());
  engine_.PersistNow();
}

void Replicator::AskDurable(uint64_t index) {
  publisher_.waiters().WantDurable(index);
  links_.SendLogNow();
}

// --- For readers

Token Replicator::AskRead(MonoTime deadline, ReadAnswered answer) {
  return requests_.Submit<ReadAsked>({.read = std::move(answer)}, deadline);
}

Token Replicator::AskCommit(const Epoch& epoch, uint64_t index, MonoTime deadline,
                            ReadAnswered answer) {
  engine_.WakeOnPersisted(index);  // the only voter's commit waits for nothing else
  return requests_.Submit<CommitAsked>({.read = std::move(answer)}, epoch, index, deadline);
}

Token Replicator::AskRecord(const Position& record, MonoTime deadline, ReadAnswered answer) {
  return requests_.Submit<RecordAsked>({.read = std::move(answer)}, record.epoch, record.index,
                                       deadline);
}

// A switch is part of one turn, so any later turn may answer. Every log has the
// position before its first record.
Token Replicator::AskSwitched(MonoTime deadline, ReadAnswered answer) {
  return AskRecord(Position{}, deadline, std::move(answer));
}

void Replicator::ChangeMembers(const ChangeRequest& request, MonoTime deadline,
                               std::function<void(const absl::Status&)> answer) {
  requests_.Submit<ChangeAsked>({.change = std::move(answer)}, request, deadline);
}

}  // namespace vigil::replication
