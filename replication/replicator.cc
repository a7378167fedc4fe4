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

// The maximum size of the messages that wait in the inbox. It is only a few messages, so that a
// failover's Fence request never waits behind more than a few milliseconds of work.
constexpr size_t kInboxBytes = 1 << 20;

size_t DataBytes(const Message& message) {
  if (const auto* hello = std::get_if<Hello>(&message))
    return hello->history.entries().size() * sizeof(History::Entry);
  return RecordBytes(message);
}

// The minimum time for which the replicator's thread may block before this member is reported
// unhealthy. It is generous, because the thread also waits for the disk.
constexpr absl::Duration kThreadPatience = absl::Seconds(5);

// The minimum interval between checks for hanging transactions, each of which reads one cache line
// per shard. It must be less than half the shortest link_timeout.
constexpr absl::Duration kLockCheckInterval = absl::Milliseconds(10);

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
  // 2. Stop writes, because nothing would replicate or commit them any more.
  engine_.CloseGate();
  // 3. Close the links, and fail the pending requests of readers and operators. All other callers
  //    ended when the services stopped.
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
  // Report the member as unhealthy if the replicator's thread hangs. The published view is then
  // stale, and that thread cannot report the problem itself.
  if (loop_.watchdog().Missing(clock_.Mono(), absl::Milliseconds(patience_.healthy_ms.load()))) {
    view.healthy = false;
  }
  if (TransactionHangs(view)) view.healthy = false;
  return view;
}

// True if a transaction has kept its keys locked for too long. The check runs on the caller's
// thread, such as the sentinel's, because the replicator's own thread may be blocked on those
// locks.
bool Replicator::TransactionHangs(const MemberView& view) const {
  // Skip the check in a group of one, because no other member could become master.
  if (view.configuration.size() <= 1) return false;
  engine::RunningBodies& bodies = engine_.running_bodies();
  std::vector<uint64_t> found;
  bool hangs = false;
  {
    MutexLock lock(locks_mu_);
    const MonoTime now = clock_.Mono();
    if (now - locks_.checked_at() >= kLockCheckInterval) {
      found = locks_.FindHanging(now, bodies.List(), absl::Milliseconds(patience_.locks_ms.load()));
    }
    // Revoke the transactions' right to commit before anybody can see the hang and replace this
    // master.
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
  // While a transaction hangs, reply as if the new epoch had been refused. A failover promotes the
  // longest log among the members that accept the epoch, and could otherwise choose this member.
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
  // Pass the acknowledgement to the link last, because that sends the next batch of records. The
  // writers that TakeTurn() has just woken may add to that batch.
  if (ack) links_.Acknowledged(link, *ack);
  if (!attachment.empty() && on_attachment_) on_attachment_(attachment);
}

void Replicator::OnClosed(LinkId link, std::string why) {
  inbox_.Put(LinkClosed{link, std::move(why)});
}

// --- For writers

LogEnd Replicator::log_end() const {
  const uint64_t before = switches();
  const LogEnd end = snapshot().EndAt(engine_.last_index());
  if (before % 2 == 0 && switches() == before) return end;
  return {.index = (before + 1) << 40 ^ end.index};
}

// Returns true if this master cannot reach a quorum. A hanging replicator thread cannot publish
// that fact, so a long hang also counts as isolation. The timeout for a hang is at least
// link_timeout, because a busy machine can delay the thread too. The long timeout is safe, because
// no quorum write is acknowledged while the thread hangs.
bool Replicator::isolated() const {
  if (snapshot().isolated()) return true;
  return loop_.watchdog().HeartbeatAge(clock_.Mono()) >
             absl::Milliseconds(patience_.isolation_ms.load()) &&
         commit_point().replicas > 0;
}

// Reports no good replicas if the replicator's thread has hung for min_replicas_max_lag, because no
// replica has been heard from during that time.
void Replicator::DiscountIfHanging(WriteTerms& terms) const {
  if (loop_.watchdog().HeartbeatAge(clock_.Mono()) <=
      absl::Milliseconds(patience_.replicas_ms.load()))
    return;
  terms.good_replicas = 0;
  terms.lacks_replicas = true;
}

void Replicator::Want(const Awaited& awaited) {
  publisher_.waiters().Want(awaited);
  if (awaited.disk || awaited.durable) due_.sync = true;
  if (awaited.quorum) due_.send_to_quorum = true;
  if (awaited.held || awaited.durable || awaited.in_sync) due_.send_to_all = true;
  // The core must see this request even if no replica answers. A record that has yet to be committed
  // makes the core run anyway.
  const bool commits = awaited.quorum || awaited.durable;
  if (awaited.in_sync && (!commits || commit_point().index >= awaited.index))
    engine_.progress().Notify();
}

void Replicator::Flush() {
  const auto take = [](std::atomic<bool>& due) { return due && due.exchange(false); };
  // The replicas come first, because their answers have the longer way.
  if (take(due_.send_to_all)) links_.SendLogNow();
  if (take(due_.send_to_quorum)) SendToQuorum();
  if (take(due_.sync)) engine_.RequestSync(engine_.last_index());
}

void Replicator::SendToQuorum() {
  // With replicas, the Feeder also flushes the local log. Without replicas, flush it here.
  if (commit_point().replicas > 0) return links_.SendToQuorumNow();
  engine_.WakeOnPersisted(engine_.last_index());
  engine_.PersistNow();
}

// --- For readers

Token Replicator::AskRead(MonoTime deadline, ReadAnswered answer) {
  return requests_.Submit<ReadAsked>({.read = std::move(answer)}, deadline);
}

Token Replicator::AskCommit(const Epoch& epoch, uint64_t index, MonoTime deadline,
                            ReadAnswered answer) {
  // Wake the core when `index` is written. With a sole voter, nothing else triggers the commit.
  engine_.WakeOnPersisted(index);
  return requests_.Submit<CommitAsked>({.read = std::move(answer)}, epoch, index, deadline);
}

Token Replicator::AskRecord(const Position& record, MonoTime deadline, ReadAnswered answer) {
  return requests_.Submit<RecordAsked>({.read = std::move(answer)}, record.epoch, record.index,
                                       deadline);
}

// Waits for a resync to finish installing its data, by asking for the empty Position. Every log
// contains that position, so the core answers as soon as no resync is in progress.
Token Replicator::AskSwitched(MonoTime deadline, ReadAnswered answer) {
  return AskRecord(Position{}, deadline, std::move(answer));
}

void Replicator::ChangeMembers(const ChangeRequest& request, MonoTime deadline,
                               std::function<void(const absl::Status&)> answer) {
  requests_.Submit<ChangeAsked>({.change = std::move(answer)}, request, deadline);
}

}  // namespace vigil::replication
