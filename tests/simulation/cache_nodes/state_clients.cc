#include "tests/simulation/cache_nodes/state_clients.h"

#include <algorithm>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "vigil/internal/recipes/limiter_commands.h"

namespace vigil::simulation {
namespace {

constexpr size_t kLatestSessions = 6;
constexpr int64_t kCallsPerGroup = 5;
// Process::kMaxStaleness, on a clock that runs slow.
constexpr absl::Duration kSessionStaleness = absl::Milliseconds(1700);

// Adds one to a counter, as Table::Modify would.
class CountingCall final : public TransactionPath::Call {
 public:
  explicit CountingCall(std::function<void(const absl::Status&, uint64_t count)> done)
      : done_(std::move(done)) {
    keys = {KeyName(key_, {kProtectedDatabase})};
  }

  void OnRunBegins() override {}
  absl::Status Body(Transaction& transaction) override {
    const auto stored = transaction.Get(key_, {kProtectedDatabase});
    count_ = stored ? std::stoull(std::string(stored->data)) + 1 : 1;
    const SetOptions options{.ttl = absl::Hours(24), .database = kProtectedDatabase};
    return transaction.Set(key_, absl::StrCat(count_), options).status();
  }
  void OnApplied(const Position&) override {}
  void OnProposed(const Position&) override {}
  void OnDone(const absl::StatusOr<Receipt>& receipt) override { done_(receipt.status(), count_); }

 private:
  const std::string key_ = absl::StrCat(internal::kTablePrefix, "count");
  const std::function<void(const absl::Status&, uint64_t)> done_;
  uint64_t count_ = 0;
};

}  // namespace

void StateClients::Start(Pod& pod) {
  if (!pod.has_shared_state()) return;
  Next(pod);
  Contend(pod);
}

void StateClients::Next(Pod& pod) {
  pod.Post(world_.random.Between({}, absl::Seconds(2)), [this, &pod] {
    if (!pod.alive() || pod.closing()) return;
    const uint64_t kind = rests_ ? UINT64_MAX : world_.random.Uniform(8);
    if (kind < 2) LogIn(pod);
    if (kind == 2) Limit(pod);
    if (kind == 4) Modify(pod);
    if (kind == 5) messages_.Publish(pod);
    messages_.Receive(pod);
    if (!sessions_.empty()) {
      Session& session = sessions_[world_.random.Uniform(sessions_.size())];
      if (kind == 3) LogOut(pod, session);
      Read(pod, session);
    }
    Next(pod);
  });
}

void StateClients::Execute(Pod& pod, const Command& command,
                           std::function<void(const Answer&)> done) {
  std::ignore = pod.Begin(command, [&pod, done = std::move(done)](const Answer& answer) {
    if (pod.alive()) done(answer);
  });
}

// --- Sessions and limits. Like ReplaceableStore, they write only with a copy.

void StateClients::LogIn(Pod& pod) {
  if (!pod.inner()) return;
  Session& session =
      sessions_.emplace_back(Session{absl::StrCat(internal::kTablePrefix, sessions_.size())});
  const SetOptions options{
      .ttl = absl::Hours(24), .ack = internal::kOfferedAck, .database = kProtectedDatabase};
  Execute(pod, internal::SetRequest(session.key, "user", options).command(),
          [this, &session, lineage = pod.lineage()](const Answer& answer) {
            if (!answer.ok()) return;
            session.lineage = lineage;
            session.logged_in_at = world_.scheduler.now();
          });
}

void StateClients::LogOut(Pod& pod, Session& session) {
  if (!pod.inner() || !session.lineage) return;
  session.may_be_logged_out = true;
  const DeleteOptions options{.ack = internal::kOfferedAck, .database = kProtectedDatabase};
  Execute(pod, internal::DeleteRequest(session.key, options).command(),
          [this, &session](const Answer& answer) {
            if (answer.ok())
              session.logged_out_at = std::min(session.logged_out_at, world_.scheduler.now());
          });
}

// As ReplaceableStore::Get and NodeImpl::Get.
void StateClients::Read(Pod& pod, const Session& session) {
  if (!pod.CheckReadable().ok() || !pod.node().staleness().Allows()) return;
  if (pod.node().engine().absent() != 0) return;
  const MonoTime settled = world_.scheduler.now() + -kSessionStaleness;
  const bool is_found = pod.node().engine().Exists(session.key, kProtectedDatabase);
  const bool is_of_this_group = session.lineage == pod.lineage();
  ++world_.faults[is_of_this_group ? "session_read" : "session_of_another_group"];
  if (is_found && session.logged_out_at < settled)
    Fail(
        absl::StrCat(pod.node().name(), " accepts the session ", session.key, " after its logout"));
  if (!is_found && is_of_this_group && !session.may_be_logged_out && session.logged_in_at < settled)
    Fail(absl::StrCat(pod.node().name(), " has lost the session ", session.key));
}

void StateClients::LogOutOfLatest(Pod& pod) {
  for (size_t n = std::min(kLatestSessions, sessions_.size()); n > 0; --n)
    LogOut(pod, sessions_[sessions_.size() - n]);
}

void StateClients::ReadLatest(Pod& pod) {
  for (size_t n = std::min(kLatestSessions, sessions_.size()); n > 0; --n)
    Read(pod, sessions_[sessions_.size() - n]);
}

void StateClients::Modify(Pod& pod) {
  if (!pod.CheckReadable().ok()) return;
  std::set<uint64_t>& counts = counts_[pod.lineage()];
  const uint64_t before = counts.empty() ? 0 : *counts.rbegin();
  const auto call = std::make_shared<CountingCall>(
      [=, this, &counts](const absl::Status& status, uint64_t count) {
        if (absl::IsInvalidArgument(status)) Fail("a Modify is refused: " + status.ToString());
        if (!status.ok()) return;
        ++world_.faults["modified"];
        if (count <= before || !counts.insert(count).second) Fail("a group has lost a Modify");
      });
  call->ack = internal::kOfferedAck;
  call->deadline = pod.node().clock().Mono() + absl::Seconds(2);
  pod.node().transactions().Update(call);
}

void StateClients::Limit(Pod& pod) {
  if (!pod.inner()) return;
  const recipes::LimiterCommands limiter{"limit",
                                         {.limit = kCallsPerGroup,
                                          .window = absl::Hours(24),
                                          .ack = Ack::kQuorum,
                                          .timeout = absl::Seconds(2)}};
  const auto take = limiter.Take("key", 1);
  Execute(pod, **take.command, [this, take, lineage = pod.lineage()](const Answer& answer) {
    if (answer.ok() && take.convert(*answer)->allowed && ++allowed_[lineage] > kCallsPerGroup)
      Fail("a group allows more calls than the limit");
  });
}

// --- The lock

void StateClients::Contend(Pod& pod) {
  pod.Post(world_.random.Between({}, absl::Seconds(1)), [this, &pod] {
    if (!pod.alive() || pod.closing()) return;
    const auto contender = std::make_shared<recipes::Contender>(
        lock_, absl::Minutes(1), [this] { return world_.random.Next(); },
        [&pod] { return pod.clock().Mono(); });
    Run(pod, contender, contender->Start(pod.clock().Mono()));
  });
}

// As HookedAsync::Start, but no wait is woken early, and each lasts at least a second.
void StateClients::Run(Pod& pod, const std::shared_ptr<recipes::Contender>& contender,
                       const CallStep& step) {
  if (step.undo) Execute(pod, *step.undo, [](const Answer&) {});
  if (step.kind == CallStep::kEnd)
    return contender->result.ok() ? OnGranted(pod, *contender->result) : Contend(pod);
  if (step.kind == CallStep::kExecute) {
    return Execute(pod, *step.command, [this, &pod, contender](const Answer& answer) {
      Run(pod, contender, contender->OnOutcome(answer, pod.clock().Mono()));
    });
  }
  pod.Post(std::max(step.until - pod.clock().Mono(), absl::Seconds(1)), [this, &pod, contender] {
    if (pod.alive()) Run(pod, contender, contender->OnWaited(false, pod.clock().Mono()));
  });
}

void StateClients::OnGranted(Pod& pod, const recipes::LockGrant& grant) {
  pod.Warn(absl::StrCat("holds the lock, with the token ", grant.token));
  if (holder_ && holder_->grant.token >= grant.token) Fail("a token of the lock has fallen");
  if (holder_ && holder_->pod.alive() && holder_->grant.lease.ValidAt(holder_->pod.clock().Mono()))
    Fail("the lock has two holders");
  ++grants_;
  holder_ = std::make_shared<Holder>(Holder{pod, grant});
  Hold(holder_, world_.random.Uniform(12));
}

void StateClients::Hold(const std::shared_ptr<Holder>& holder, uint64_t renewals) {
  Pod& pod = holder->pod;
  recipes::LockGrant& grant = holder->grant;
  pod.Post(recipes::Lease::Period(lock_.options.ttl), [=, this, &pod, &grant] {
    if (!pod.alive()) return;
    const MonoTime sent = pod.clock().Mono();
    if (renewals == 0 || !grant.lease.ValidAt(sent)) {
      grant.lease.End();
      Execute(pod, *lock_.Release(grant.caller, grant.grant, {}), [](const Answer&) {});
      return Contend(pod);
    }
    Execute(pod, *lock_.Renew(grant.grant), [=, this, &pod, &grant](const Answer& answer) {
      if (answer.ok() && answer->As<bool>()) grant.lease.OnRenewed(sent, pod.clock().Mono());
      Hold(holder, renewals - 1);
    });
  });
}

}  // namespace vigil::simulation
