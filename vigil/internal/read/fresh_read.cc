#include "vigil/internal/read/fresh_read.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"
#include "vigil/internal/write/log_position.h"

namespace vigil {
namespace {

using replication::ReadAnswer;
using replication::ReadOutcome;

Position LeastPosition(const Freshness& freshness) {
  return {{freshness.epoch, NodeId{freshness.leader}}, freshness.index};
}

absl::Status ToError(ReadOutcome outcome, const Freshness& freshness) {
  switch (outcome) {
    case ReadOutcome::kConfirmed:
    case ReadOutcome::kChanged:
      break;
    case ReadOutcome::kLate:
      return absl::DeadlineExceededError(
          "this node did not become as fresh as the read asked for in time");
    case ReadOutcome::kNoMaster:
      return absl::UnavailableError("this node could not reach a master in time");
    case ReadOutcome::kIsolated:
      return engine::WithReason(
          Reason::kNoQuorum,
          absl::UnavailableError(
              "too few members are in reach to confirm that this node is master"));
    case ReadOutcome::kBusy:
      return absl::ResourceExhaustedError(
          "too many reads wait for this node's replicator; back off");
    case ReadOutcome::kLost:
      return absl::AbortedError(absl::StrCat("the group does not have index ", freshness.index,
                                             " of epoch ", freshness.epoch,
                                             ": a failover lost it"));
  }
  return absl::InternalError("not an error");
}

}  // namespace

absl::Status DataNotLoaded() {
  return engine::WithReason(
      Reason::kLoading,
      absl::UnavailableError("this node is loading its data, for or after a full sync"));
}

absl::Duration FreshNode::AgeOf(MonoTime as_of) const {
  return as_of == MonoTime{} ? absl::InfiniteDuration() : clock.Mono() - as_of;
}

void FreshRead::Begin() {
  request_.run([self = shared_from_this()] { self->Start(); });
}

void FreshRead::Cancel(const absl::Status& why) {
  request_.run([self = shared_from_this(), why] {
    if (!self->ended_) self->GiveUp(why);
  });
}

// Gives the error that the replicator would give at its next tick.
void FreshRead::Expire() {
  request_.run([self = shared_from_this()] {
    if (self->ended_) return;
    const replication::MemberView view = self->node_.replicator.view();
    const bool lacks_master = self->next_ == &FreshRead::OnCaughtUp &&
                              view.role != replication::Role::kMaster && !view.linked;
    self->GiveUp(ToError(lacks_master ? ReadOutcome::kNoMaster : ReadOutcome::kLate,
                         self->request_.freshness));
  });
}

void FreshRead::GiveUp(const absl::Status& why) {
  if (waits_for_ != 0) node_.replicator.GiveUpRead(waits_for_);
  Finish(why);
}

// Returns a callback for a request to the replicator. The callback passes the answer to `then`,
// unless the read has ended meanwhile.
replication::Replicator::ReadAnswered FreshRead::Then(Step then) {
  next_ = then;
  return [self = shared_from_this(), then](const ReadAnswer& answer) {
    self->request_.run([self, then, answer] {
      self->waits_for_ = 0;
      if (!self->ended_) ((*self).*then)(answer);
    });
  };
}

void FreshRead::Start() {
  if (ended_) return;
  // Fail at once, because the replicator would not answer until the data is loaded.
  if (node_.engine.loading()) return Finish(DataNotLoaded());
  const Freshness& freshness = request_.freshness;
  switch (freshness.level) {
    case Freshness::kLocal:
      return ReadNow();
    case Freshness::kMaxStaleness:
      return node_.AgeOf(node_.replicator.fresh_as_of()) <= freshness.max_staleness ? ReadNow()
                                                                                    : CatchUp();
    case Freshness::kAtLeast:
      if (freshness.index == 0) return ReadNow();
      if (absl::Status s = CheckHasLeader(LeastPosition(freshness).epoch); !s.ok())
        return Finish(std::move(s));
      waits_for_ = node_.replicator.AskRecord(LeastPosition(freshness), request_.deadline,
                                              Then(&FreshRead::OnRecord));
      return;
    case Freshness::kLinearizable:
      return CatchUp();
  }
}

void FreshRead::CatchUp() {
  waits_for_ = node_.replicator.AskRead(request_.deadline, Then(&FreshRead::OnCaughtUp));
}

void FreshRead::OnCaughtUp(const ReadAnswer& answer) {
  const bool commits = answer.outcome == ReadOutcome::kConfirmed &&
                       request_.freshness.level == Freshness::kLinearizable;
  if (commits) {
    AwaitCommit(answer.epoch);
  } else {
    OnRecord(answer);
  }
}

void FreshRead::OnRecord(const ReadAnswer& answer) {
  if (answer.outcome != ReadOutcome::kConfirmed)
    return Finish(ToError(answer.outcome, request_.freshness));
  ReadNow();
}

// Calls the application's `read`. If this node's data is not in memory, ends the read with an error
// and returns false. `read` would then find nothing, even if the log is fresh enough.
bool FreshRead::CallRead() {
  // Record the freshness first, because `read` may not see records that arrive while it runs.
  as_of_ = node_.replicator.fresh_as_of();
  const bool loading = node_.engine.loading();
  if (!loading && request_.read) {
    const AnyAge exempt(node_.staleness.store());
    request_.read();
  }
  // Check again, because a full sync may have freed the data during `read`.
  if (!loading && !node_.engine.loading()) return true;
  Finish(DataNotLoaded());
  return false;
}

void FreshRead::ReadNow() {
  if (request_.freshness.level == Freshness::kAtLeast && !node_.staleness.Allows())
    return CatchUp();
  const uint64_t switches = node_.replicator.switches();
  if (switches % 2 == 1) {
    waits_for_ = node_.replicator.AskSwitched(request_.deadline, Then(&FreshRead::OnRecord));
    return;
  }
  if (!CallRead()) return;
  const uint64_t seen = node_.engine.visible_index();
  const History history = node_.replicator.log_facts().history;
  if (node_.replicator.switches() != switches) return Start();
  const Freshness& freshness = request_.freshness;
  // Start over if the log no longer has the record that the read waited for. The record may have
  // been rolled back after a failover, before `read` ran.
  if (freshness.level == Freshness::kAtLeast && freshness.index != 0 &&
      (seen < freshness.index ||
       history.EpochAt(freshness.index) != LeastPosition(freshness).epoch)) {
    return Start();
  }
  Finish(ReadPoint(ToLogPosition(history.PositionAt(seen)), node_.AgeOf(as_of_)));
}

void FreshRead::AwaitCommit(const Epoch& epoch) {
  if (!CallRead()) return;
  seen_ = ReadPoint(ToLogPosition({epoch, node_.engine.visible_index()}));
  // Persist and replicate the log at once, so that the records just read are committed without
  // delay.
  node_.engine.PersistNow();
  node_.replicator.ReplicateNow();
  waits_for_ = node_.replicator.AskCommit(epoch, seen_.index, request_.deadline,
                                          Then(&FreshRead::OnCommitted));
}

void FreshRead::OnCommitted(const ReadAnswer& answer) {
  if (answer.outcome == ReadOutcome::kChanged) return CatchUp();
  if (answer.outcome != ReadOutcome::kConfirmed)
    return Finish(ToError(answer.outcome, request_.freshness));
  seen_.age = node_.AgeOf(as_of_);
  Finish(seen_);
}

void FreshRead::Finish(absl::StatusOr<ReadPoint> result) {
  ended_ = true;
  request_.done(std::move(result));
  // Destroy the callbacks' captures now, because queued steps may keep this object alive for
  // longer.
  request_.read = nullptr;
  request_.done = nullptr;
}

}  // namespace vigil
