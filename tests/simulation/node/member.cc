#include "tests/simulation/node/member.h"

#include <optional>
#include <tuple>
#include <utility>
#include <variant>

namespace vigil::simulation {

using namespace replication;  // Its actions and events, all of them

namespace {

// In a full sync or a rewind, the process dies after one in so many actions.
constexpr uint64_t kSyncCrash = 10;
// Likewise, the stream breaks.
constexpr uint64_t kSyncBreak = 6;
// One in so many messages with records is damaged.
constexpr uint64_t kDamage = 50;

template <typename... Kinds>
bool Is(const Action& action) {
  return (std::holds_alternative<Kinds>(action) || ...);
}

}  // namespace

Member::Member(const Surroundings& surroundings, const replication::Options& options,
               MemberState state, DroppedOptions dropped)
    : world_(surroundings.world),
      host_(surroundings.host),
      engine_(surroundings.engine),
      disk_(surroundings.disk),
      clock_(surroundings.clock),
      tick_(options.tick()),
      inbox_(SIZE_MAX, engine_.progress()),  // reads() is the back-pressure
      links_({world_.streams, *this, host_, engine_, clock_, surroundings.machine_at}, options),
      publisher_(
          options, engine_, links_, links_.marks(), [this] { OnRole(); }, [this] { OnCommit(); }),
      // Braces: the two random numbers are drawn in this order.
      driver_{options,
              std::move(state),
              world_.random.Next(),
              world_.random.Next(),
              std::move(dropped),
              {engine_, clock_, Logger(), links_, requests_, publisher_, this}},
      probe_(world_, host_, engine_, driver_.core()) {}

Member::~Member() { world_.streams.Died(*this); }

void Member::Start() {
  probe_.OnStatus();
  driver_.dropped().Recover();
  world_.streams.Listen(*this);
  Tick();
}

// --- Requests

MemberView Member::view() const { return publisher_.snapshot().ViewAt(engine_.last_index()); }

void Member::Fence(const FenceRequest& request, std::function<void(FenceReply)> answer) {
  Submit<FenceAsked>({.fence = std::move(answer)}, request);
}

void Member::Promote(const PromoteRequest& request, std::function<void(PromoteReply)> answer) {
  Submit<PromoteAsked>({.promote = std::move(answer)}, request);
}

void Member::ReplicaOf(const ReplicaOfRequest& request,
                       std::function<void(ReplicaOfReply)> answer) {
  Submit<ReplicaOfAsked>({.replica_of = std::move(answer)}, request);
}

void Member::Want(const replication::Awaited& awaited) {
  publisher_.waiters().Want(awaited);
  if (awaited.in_sync) Wake();
}

void Member::AskRead(MonoTime deadline, ReadAnswered answer) {
  Submit<ReadAsked>({.read = std::move(answer)}, deadline);
}

void Member::AskCommit(const Epoch& epoch, uint64_t index, MonoTime deadline, ReadAnswered answer) {
  Submit<CommitAsked>({.read = std::move(answer)}, epoch, index, deadline);
}

void Member::AskRecord(const Position& record, MonoTime deadline, ReadAnswered answer) {
  Submit<RecordAsked>({.read = std::move(answer)}, record.epoch, record.index, deadline);
}

void Member::ChangeMembers(const ChangeRequest& request, MonoTime deadline,
                           std::function<void(const absl::Status&)> answer) {
  Submit<ChangeAsked>({.change = std::move(answer)}, request, deadline);
}

// --- Streams

void Member::OnMessage(LinkId link, Message message) {
  if (Welcome* welcome = std::get_if<Welcome>(&message)) MaybeReplay(*welcome);
  if (Records* log = std::get_if<Records>(&message)) {
    std::string records = std::move(log->records).ToString();
    MaybeDamage(records);
    log->records = std::move(records);
    // After the records, unless the core is busy.
    if (!log->attachment.empty())
      host_.Post(2 * kContextSwitch, [this, bytes = log->attachment] { on_attachment(bytes); });
  }
  if (Entries* data = std::get_if<Entries>(&message)) MaybeDamage(data->records);
  Put(ToEvent(link, std::move(message), engine_, publisher_.snapshot()));
}

void Member::OnClosed(LinkId link, const std::string& why) { Put(LinkClosed{link, why}); }

// Now and then replaces `welcome` by the one that is the hardest to tell from it: that for an
// earlier process of this machine, at the same place of the same log. TCP alone never does that,
// but the protocol must not rely on it.
void Member::MaybeReplay(Welcome& welcome) {
  if (!world_.profile.replayed_welcomes) return;
  const auto place = std::tuple(machine(), welcome.epoch, welcome.from);
  const Welcome& first = world_.welcomes.try_emplace(place, welcome).first->second;
  if (first.nonce == welcome.nonce || !world_.Bad(2)) return;
  world_.Fault("replayed_welcome", host_.name());
  welcome = first;
}

void Member::MaybeDamage(std::string& records) {
  if (!world_.profile.damaged_messages || records.empty() || !world_.Bad(kDamage)) return;
  world_.Fault("damaged_message", host_.name());
  records.pop_back();
}

// --- In place of EventLoop

void Member::Put(replication::Event event) {
  inbox_.Put(std::move(event));
  Wake();
}

void Member::Wake() {
  if (std::exchange(woken_, true)) return;
  host_.Post(kContextSwitch + std::exchange(busy_, {}), [this] { ProcessNext(); });
}

void Member::Tick() {
  Put(Ticked{});
  const MonoTime next = clock_.When(clock_.Mono() + tick_);
  host_.Post(next - world_.scheduler.now(), [this] { Tick(); });
}

void Member::OnLogMoved() {
  Wake();
  links_.Pace();
  host_.OnProgress();
}

void Member::ProcessNext() {
  woken_ = false;
  std::optional<replication::Event> event = inbox_.Take();
  driver_.ReportProgress();
  AfterStep();
  if (!event || host_.dead()) return;
  acted_ = std::holds_alternative<Ticked>(*event);  // a tick publishes, too
  if (const auto* closed = std::get_if<LinkClosed>(&*event)) links_.Close(closed->link);
  probe_.BeforeEvent(*event);
  driver_.Process(*std::move(event));
  AfterStep();
  if (inbox_.waiting() > 0) Wake();
}

void Member::AfterStep() {
  OnCommit();
  if (!host_.dead()) probe_.OnFollowed(followed());
  if (std::exchange(acted_, false) && !host_.dead()) probe_.OnStatus();
}

void Member::OnRole() {
  if (host_.dead()) return;
  probe_.OnStatus();
  host_.OnRoleChanged();
}

// Also after each step.
void Member::OnCommit() {
  const CommitPoint now = publisher_.snapshot().commit_point();
  if (host_.dead() || std::exchange(commit_point_, now) == now) return;
  probe_.OnCommit(now);
  host_.OnProgress();
}

// --- Between the actions

void Member::BeforeAction(const Action& action) {
  if (host_.dead()) return;
  const uint64_t crash_one_in = world_.profile.crash_one_in;
  if (crash_one_in > 0 && world_.Bad(crash_one_in)) return host_.Crash("between_actions");
  acted_ = true;
  if (Is<Persist, SyncLog>(action)) busy_ += disk_.Latency();
  if (Is<CloseGate>(action)) host_.BeforeGateCloses();
  if (!host_.dead()) probe_.BeforeAction(action);
}

// The engine has no threads here that would notice what an action did to it.
void Member::AfterAction(const Action& action, bool succeeded) {
  if (host_.dead()) return;
  probe_.AfterAction(action, succeeded);
  if (!succeeded) return;
  if (const auto* sync = std::get_if<RequestSync>(&action)) disk_.RequestSync(sync->index);
  if (Is<OpenGate, AppendConfiguration, AppendCheckResult>(action)) disk_.OnAppended();
  if (Is<CommitStaging>(action)) host_.OnDataReplaced();
  if (Is<Apply, CommitStaging>(action)) OnLogMoved();
  if (Is<KeepDropped, BeginRewind, BeginStaging, StageEntries, StageLog, CommitStaging>(action)) {
    MaybeInterruptSync();
  }
}

void Member::MaybeInterruptSync() {
  if (world_.profile.crash_in_syncs && world_.Bad(kSyncCrash)) return host_.Crash("in_sync");
  if (world_.profile.breaks_in_syncs && world_.Bad(kSyncBreak)) {
    world_.Fault("broken_sync", host_.name());
    world_.streams.Break(*this, core().replica().link());
  }
}

}  // namespace vigil::simulation
