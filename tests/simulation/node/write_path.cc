#include "tests/simulation/node/write_path.h"

#include <utility>

namespace vigil::simulation {

absl::Status WritePath::Check(Ack ack) const {
  const replication::CommitPoint& group = member_.commit_point();
  if (!group.epoch) return absl::FailedPreconditionError("not the master");
  const bool durable = ack == Ack::kDisk || ack == Ack::kQuorumDurable;
  if (durable && engine_.memory_only())
    return absl::InvalidArgumentError("there is no disk");
  if (ack.level == Ack::kReplicas && ack.replicas > group.replicas)
    return absl::InvalidArgumentError("too many replicas");
  if (IsQuorum(ack) && member_.isolated())
    return absl::UnavailableError("too few members are in reach");
  return absl::OkStatus();
}

absl::StatusOr<WritePath::Applied> WritePath::Write(
    absl::Span<const engine::Mutation> mutations, Ack ack,
    absl::Duration timeout, std::function<void(const Applied&)> applied,
    AckQueue::Done done, engine::DedupEntry* note) {
  if (absl::Status may = Check(ack); !may.ok()) return may;
  if (member_.core().lacks_replicas())
    return absl::UnavailableError("too few good replicas");
  if (profile_.refuse_writes_when_isolated && member_.isolated())
    return absl::UnavailableError("too few members are in reach");
  Applied written{.epoch = member_.commit_point().epoch};
  if (mutations.size() == 1) {
    auto result = engine_.Mutate(mutations[0], MonoTime{}, note);
    if (!result.ok()) return result.status();
    written.result = *std::move(result);
  } else {
    auto results = engine_.MutateMany(mutations, MonoTime{});
    if (!results.ok()) return results.status();
    written.result = std::move(results->front());
  }
  written.index =
      written.result.index != 0 ? written.result.index : engine_.last_index();
  applied(written);
  disk_.OnAppended();
  Await({.epoch = written.epoch,
         .receipt = {.epoch = written.epoch.number, .index = written.index}},
        ack, timeout, std::move(done));
  return written;
}

absl::Status WritePath::Rejoin(uint64_t index, Ack ack, absl::Duration timeout,
                               AckQueue::Done done) {
  if (absl::Status may = Check(ack); !may.ok()) return may;
  const Epoch by = member_.log_facts().history.EpochAt(index);
  Await({.epoch = member_.commit_point().epoch,
         .receipt = {.epoch = by.number, .index = index}},
        ack, timeout, std::move(done));
  return absl::OkStatus();
}

void WritePath::Await(PendingAck pending, Ack ack, absl::Duration timeout,
                      AckQueue::Done done) {
  const uint64_t index = pending.receipt.index;
  pending.to_disk =
      ack == Ack::kDisk || profile_.fsync == engine::FsyncPolicy::kAlways;
  if (ack != Ack::kDisk) pending.to_group = ack;
  if (pending.to_disk) disk_.RequestSync(index);
  if (pending.to_group == Ack::kQuorum) disk_.FlushNow();
  if (pending.to_group == Ack::kQuorumDurable) {
    member_.AskDurable(index);
    disk_.RequestSync(index);
  }
  if (pending.reached()) return done(pending.receipt);
  queue_.Add(pending, clock_.Mono() + timeout, std::move(done));
  host_.Post(timeout, [this] { Advance(); });
  Advance();
}

AckProgress WritePath::progress() const {
  const uint64_t durable = engine_.durable_index();
  return {.durable = durable,
          .group = member_.commit_point(),
          .health = engine_.health(),
          .disk = engine_.storage_health()};
}

void WritePath::Advance() {
  if (queue_.empty()) return;
  for (AckQueue::Answer& answer : queue_.Advance(progress(), clock_.Mono()))
    answer.done(std::move(answer.result));
}

}  // namespace vigil::simulation
