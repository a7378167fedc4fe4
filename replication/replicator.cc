#include "replication/replicator.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "engine/base/random.h"
#include "replication/identity.h"

namespace vigil::replication {
namespace {

// The most data that may wait in the inbox: a few messages, so that a Fence
// never waits for more than some milliseconds of work.
constexpr size_t kInboxBytes = 1 << 20;

size_t DataBytes(const Message& message) {
  if (const auto* records = std::get_if<Records>(&message)) {
    return records->records.size();
  }
  if (const auto* entries = std::get_if<Entries>(&message)) {
    return entries->records.size();
  }
  if (const auto* keys = std::get_if<RewindKeys>(&message)) {
    return keys->records.size();
  }
  if (const auto* hello = std::get_if<Hello>(&message)) {
    return hello->history.entries().size() * sizeof(History::Entry);
  }
  return 0;
}

// How long the replicator's own thread may hang, at least, before this member
// counts as broken. It waits for the disk, too.
constexpr absl::Duration kThreadPatience = absl::Seconds(5);

// How often a node asks how old its data are. Each question costs a round of
// the master (read_index.h): in a small group, less than the heartbeats do.
constexpr absl::Duration kAgePeriod = absl::Seconds(1);
// How long a question may wait. It is answered when this node has caught up with
// where the master was, so a replica that lags needs more than a period.
constexpr absl::Duration kAgePatience = absl::Minutes(1);

// Without a disk: the thread looks for new records after each nap, unless it is
// woken before, and sleeps after so many naps without a record.
constexpr absl::Duration kNap = absl::Milliseconds(1);
constexpr int kNaps = 64;

// Raises `mark` to `to`. False: it was there already.
bool Raise(std::atomic<uint64_t>& mark, uint64_t to) {
  uint64_t at = mark;
  while (at < to) {
    if (mark.compare_exchange_weak(at, to)) return true;
  }
  return false;
}

}  // namespace

Replicator::Replicator(const Options& options, MemberState state,
                       engine::Engine& engine, Transport& transport,
                       const Clock& clock, Logger logger,
                       std::function<void()> on_role,
                       std::function<void()> on_log, DroppedOptions dropped)
    : options_(options),
      engine_(engine),
      clock_(clock),
      logger_(std::move(logger)),
      on_role_(std::move(on_role)),
      on_log_(std::move(on_log)),
      bell_(engine.progress()),
      inbox_(kInboxBytes, bell_),
      core_(options, std::move(state), engine.last_index(), RandomFromSystem(),
            RandomFromSystem()),
      dropped_(engine, std::move(dropped), logger_),
      published_(options.min_replicas_to_write),
      links_(options, engine, transport, clock, feed_marks_) {
  role_reason_ = "started";
  UpdateStatus();
}

Replicator::~Replicator() { Stop(); }

void Replicator::Start() {
  {
    const MutexLock turn(turn_);  // links may exist already
    dropped_.Recover();
  }
  thread_ = Thread("vigil-repl", [this] { Run(); });
}

void Replicator::Stop() {
  stopped_ = true;
  // 1. The inbox takes nothing more, and releases threads that wait for room in
  // it.
  inbox_.Close();
  bell_.Notify();
  // 2. The replicator's thread, and a network thread that runs the core, end
  // after the current event.
  thread_.Join();
  { const MutexLock last_turn(turn_); }
  // 3. Writers can append nothing more: nobody would answer for the epoch.
  engine_.CloseGate();
  // 4. Close the links, and tell the readers and operators that still wait.
  // (The other callers are gone with the services.)
  links_.CloseAll();
  for (const PendingRequest& asker : askers_.TakeAll()) {
    if (asker.read) asker.read({});
    if (asker.change)
      asker.change(absl::CancelledError("the node is being destroyed"));
  }
  // 5. Writers that wait for a commit learn that it will not come.
  published_.EndEpoch();
  commit_moved_.Notify();
}

// --- What others ask

MemberView Replicator::view() const {
  MemberView view = published_.ViewAt(engine_.last_index());
  // Then the published view is old, and nothing else will say so.
  if (pulse_.Missing(clock_.Mono(),
                     std::max(kThreadPatience, 5 * options_.link_timeout))) {
    view.healthy = false;
  }
  return view;
}

// If the inbox is full, no answer comes, as from a member whose disk hangs.
template <typename Question, typename Request>
void Replicator::AskMember(PendingRequest asker, const Request& request) {
  const Token token = askers_.Add(std::move(asker));
  if (!inbox_.Ask(Question{token, request})) askers_.Take(token);
}

void Replicator::Fence(const FenceRequest& request,
                       std::function<void(FenceReply)> answer) {
  AskMember<FenceAsked>({.fence = std::move(answer)}, request);
}

void Replicator::Promote(const PromoteRequest& request,
                         std::function<void(PromoteReply)> answer) {
  AskMember<PromoteAsked>({.promote = std::move(answer)}, request);
}

void Replicator::ReplicaOf(const ReplicaOfRequest& request,
                           std::function<void(ReplicaOfReply)> answer) {
  AskMember<ReplicaOfAsked>({.replica_of = std::move(answer)}, request);
}

LinkId Replicator::OnAccepted(std::shared_ptr<Link> link) {
  return links_.Accept(std::move(link));
}

void Replicator::OnMessage(LinkId link, Message message) {
  const size_t bytes = DataBytes(message);
  const ReplicaAck* ack = std::get_if<ReplicaAck>(&message);
  const bool acknowledges = ack != nullptr;
  // During a sync `held` is the end of another log.
  const uint64_t held = acknowledges && ack->formed ? ack->held : 0;
  const uint64_t seen = acknowledges ? ack->seen : 0;
  MessageReceived event{.link = link, .message = std::move(message)};
  if (const Hello* hello = std::get_if<Hello>(&event.message)) {
    event.log_holds_from = HeldFromCommon(*hello);
    event.log_follows_staged =
        hello->staged && engine_.ReadLog(hello->staged->last + 1, 1).ok();
  }
  if (const Records* records = std::get_if<Records>(&event.message))
    event.configurations = ConfigurationsIn(records->records);
  inbox_.PutData(std::move(event), bytes);
  TakeTurn();
  // After TakeTurn has woken the waiting writers: they may have more to send.
  if (acknowledges) links_.Acknowledged(link, held, seen);
}

// The index after the common part of this log and the replica's, if this log
// still holds that record. If a promotion changes the history meanwhile, the
// core notices that it expects another index.
uint64_t Replicator::HeldFromCommon(const Hello& hello) const {
  const History history = published_.history();
  const uint64_t next = CommonIndex(hello.history, hello.position.index,
                                    history, engine_.last_index()) +
                        1;
  return engine_.ReadLog(next, 1).ok() ? next : UINT64_MAX;
}

void Replicator::OnClosed(LinkId link, std::string why) {
  inbox_.Put(LinkClosed{link, std::move(why)});
}

// --- For writers

Epoch Replicator::master_epoch() const {
  return published_.commit_point().epoch;
}

// While the thread hangs, nothing new is published. A busy machine delays it,
// too, so this waits for link_timeout at least. Nothing is at risk until then:
// without the thread no quorum write is acknowledged.
bool Replicator::isolated() const {
  if (published_.isolated()) return true;
  return pulse_.Silence(clock_.Mono()) >
             std::max(options_.isolation_timeout, options_.link_timeout) &&
         published_.commit_point().replicas > 0;
}

// No replica was heard from since the last beat.
WriteTerms Replicator::write_terms() const {
  WriteTerms terms = published_.write_terms();
  if (terms.replicas_needed > 0 &&
      pulse_.Silence(clock_.Mono()) > options_.min_replicas_max_lag) {
    terms.good_replicas = 0;
    terms.lacks_replicas = true;
  }
  return terms;
}

void Replicator::AskHeld(uint64_t index) {
  Raise(held_asked_, index);
  links_.SendLogNow();
}

void Replicator::AskQuorum() {
  // Without replicas only the disk is left. Otherwise a feed hurries it.
  if (published_.commit_point().replicas == 0) return engine_.PersistNow();
  links_.SendToQuorumNow();
}

void Replicator::AskDurable(uint64_t index) {
  Raise(feed_marks_.sync, index);
  links_.SendLogNow();
}

// --- For readers

template <typename Question, typename... Args>
Token Replicator::AskAsReader(ReadAnswered answer, const Args&... args) {
  const Token token = askers_.Add({.read = std::move(answer)});
  if (!inbox_.Ask(Question{token, args...})) {
    const auto outcome = stopped_ ? ReadOutcome::kNoMaster : ReadOutcome::kBusy;
    if (const PendingRequest asker = askers_.Take(token); asker.read)
      asker.read({.outcome = outcome});
  }
  return token;
}

Token Replicator::AskRead(MonoTime deadline, ReadAnswered answer) {
  return AskAsReader<ReadAsked>(std::move(answer), deadline);
}

Token Replicator::AskCommit(const Epoch& epoch, uint64_t index,
                            MonoTime deadline, ReadAnswered answer) {
  return AskAsReader<CommitAsked>(std::move(answer), epoch, index, deadline);
}

Token Replicator::AskRecord(uint64_t epoch, uint64_t index, MonoTime deadline,
                            ReadAnswered answer) {
  return AskAsReader<RecordAsked>(std::move(answer), epoch, index, deadline);
}

// A switch is part of one turn, so any later turn may answer. Every log has the
// position before its first record.
Token Replicator::AskSwitched(MonoTime deadline, ReadAnswered answer) {
  return AskRecord(/*epoch=*/0, /*index=*/0, deadline, std::move(answer));
}

void Replicator::ChangeMembers(
    const ChangeRequest& request, MonoTime deadline,
    std::function<void(const absl::Status&)> answer) {
  const Token token = askers_.Add({.change = std::move(answer)});
  if (inbox_.Ask(ChangeAsked{token, request, deadline})) return;
  if (const PendingRequest asker = askers_.Take(token); asker.change) {
    asker.change(stopped_ ? absl::CancelledError("the node is being destroyed")
                          : absl::UnavailableError("too many questions wait"));
  }
}

// If the inbox is full, the core answers at the deadline, and the answer is
// dropped.
void Replicator::GiveUpRead(Token token) {
  if (askers_.Take(token).read) inbox_.Ask(ReadGivenUp{token});
}

// --- The thread

void Replicator::Run() {
  const absl::Duration period = options_.tick();
  MonoTime tick_at = clock_.Mono();
  while (!stopped_) {
    const uint64_t seen = bell_.Seen();
    bool ticks = false;
    if (const MonoTime now = clock_.Mono(); now >= tick_at) {
      // The tick queues behind what has arrived: a peer counts as silent only
      // after all that it sent was read, however long a disk has held this
      // thread up.
      inbox_.Put(Ticked{});
      ticks = true;
      tick_at = now + period;
    }
    {
      const MutexLock turn(turn_);
      while (!stopped_ && clock_.Mono() < tick_at && TakeEvent()) {
      }
      // Not on a network thread: this waits for threads of links to end.
      if (ticks) links_.Reap();
    }
    // A network thread that found the turn taken has left its event in the
    // inbox.
    if (inbox_.waiting() == 0) Rest(seen, tick_at);
  }
}

// Without a disk each record is progress, and waking this thread for each would
// cost writers more than the writes do. With a disk, AwaitDisk decides which
// progress wakes it.
void Replicator::Rest(uint64_t seen, MonoTime until) {
  if (!engine_.memory_only()) {
    bell_.WaitPast(seen, until);
  } else if (naps_ > 0) {
    --naps_;
    bell_.WaitPast(seen, std::min(until, clock_.Mono() + kNap));
  } else {
    engine_.SetProgressWakeups(true);
    if (engine_.last_index() == told_last_) bell_.WaitPast(seen, until);
    engine_.SetProgressWakeups(false);
  }
}

// Runs the core on a network thread, which has put something into the inbox.
// That thread must soon read from its link again, so it leaves the rest to the
// replicator's own thread.
void Replicator::TakeTurn() {
  constexpr int kEventsMax = 16;
  // A thread that finds the turn taken returns. The holder checks the inbox
  // again after it has released the turn, as this loop does, so nothing stays
  // there.
  while (inbox_.waiting() > 0) {
    if (!turn_.TryLock()) return;
    int events = 0;
    while (events < kEventsMax && !stopped_ && TakeEvent()) ++events;
    turn_.Unlock();
    if (events == kEventsMax || stopped_) return bell_.Notify();
  }
}

// Processes the next event. False: nothing is left to do. REQUIRES: the caller
// has the turn.
bool Replicator::TakeEvent() {
  std::optional<Event> event = inbox_.Take();
  // After Take(): the core then knows the log at least as far as the sender of
  // the event did. Welcome's target and the handshake rely on this.
  StepProgress();
  if (!event) return std::exchange(disk_ahead_, false);
  Ticked* const tick = std::get_if<Ticked>(&*event);
  const bool ticked = tick != nullptr;
  if (ticked) {
    const MonoTime now = clock_.Mono();
    tick->stalled = now - ticked_at_ > options_.link_timeout / 2;
    ticked_at_ = now;
    pulse_.Beat(now);
    LookAtDisk(now, tick->stalled);
  }
  if (const auto* closed = std::get_if<LinkClosed>(&*event)) {
    links_.OnClosed(closed->link);
  }
  StepAndExecute(*std::move(event));
  if (ticked) {
    LearnAge(ticked_at_);
    dropped_.Tidy();
    PublishStatus();
  }
  return true;
}

// A master's disk counts as hanging only while the group commits without it:
// otherwise nobody else could be promoted.
void Replicator::LookAtDisk(MonoTime now, bool stalled) {
  const MasterCore* const leader = core_.leader();
  const uint64_t held = options_.all_synced ? told_.durable : told_.held;
  const bool awaited =
      leader != nullptr && leader->commit() > held && !failure_told_;
  disk_watch_.Look(now, held, awaited && !stalled);
}

// Asks like a reader, so that local reads can tell how old their data are though
// no reader has asked. The answer has no caller: Execute(AnswerRead) notes it.
void Replicator::LearnAge(MonoTime now) {
  if (now - age_asked_at_ < kAgePeriod) return;
  age_asked_at_ = now;
  StepAndExecute(ReadAsked{.token = 0, .deadline = now + kAgePatience});
}

// Tells the core how far the log has come, if that has changed.
void Replicator::StepProgress() {
  // Read the bytes before the index, so that they include no record after it.
  // Without a disk nothing is ever synced, whatever the engine counts as such.
  LogProgressed log{.bytes = engine_.appended_bytes()};
  log.last = engine_.last_index();
  log.held = engine_.persisted_index();
  log.durable = engine_.memory_only() ? 0 : engine_.durable_index();
  log.loading = engine_.loading();
  if (!engine_.storage_health().ok() && !std::exchange(failure_told_, true)) {
    LogMessage(logger_, LogLevel::kWarning,
               std::string(engine_.storage_health().message()));
  }
  if (!engine_.health().ok()) {
    StepAndExecute(StorageFailed{});
  }
  if (log.last == told_.last && log.held == told_.held &&
      log.durable == told_.durable && log.loading == told_.loading) {
    return;
  }
  told_ = log;
  told_last_ = log.last;
  naps_ = kNaps;
  StepAndExecute(log);
}

void Replicator::StepAndExecute(Event event) {
  Actions actions = core_.Step(std::move(event), clock_.Mono());
  bool failed = false;
  for (Action& action : actions) {
    if (failed) {
      Abandon(action);
    } else {
      failed = !std::visit([&](auto& a) { return Execute(a); }, action);
    }
  }
  // Before anything is published: what did not reach the disk must not be seen.
  for (Event& outcome : std::exchange(outcomes_, {})) {
    StepAndExecute(std::move(outcome));
  }
  feed_marks_.master_last = core_.follower().master_last();
  PublishCommit();
  if (!actions.empty() || core_.is_settled_master() != told_settled_) {
    PublishStatus();
  }
}

// Skips an action of a step that has failed, but still answers a reader, or a
// caller who asked for a change.
void Replicator::Abandon(Action& action) {
  if (auto* answer = std::get_if<AnswerChange>(&action)) Execute(*answer);
  auto* answer = std::get_if<AnswerRead>(&action);
  if (answer == nullptr) return;
  answer->outcome = ReadOutcome::kNoMaster;
  Execute(*answer);
}

}  // namespace vigil::replication
