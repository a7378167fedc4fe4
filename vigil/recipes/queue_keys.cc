#include "vigil/recipes/queue_keys.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/time/clock.h"
#include "vigil/operation.h"

namespace vigil::recipes {
namespace {

constexpr char kWorkers[] = "workers";  // the group, and its only consumer
// So that Await does not spin while this clock is ahead of the store's.
constexpr absl::Duration kQueueWaitMin = absl::Milliseconds(10);

absl::Status NoJob() { return absl::NotFoundError("no job is ready"); }
absl::Status AttemptIsOver() {
  return absl::NotFoundError("the job is done, or was queued again");
}

// The scores of `due` are seconds since 1970.
double ScoreOfNow() {
  return absl::ToDoubleSeconds(absl::Now() - absl::UnixEpoch());
}

Queue::Job JobOf(const StreamEntry& entry) {
  Queue::Job job{.data = std::string(entry.Find("data").value_or("")),
                 .id = entry.id};
  const std::string attempt(entry.Find("attempt").value_or(""));
  if (!absl::SimpleAtoi(attempt, &job.attempt)) job.attempt = 1;
  return job;
}

absl::StatusOr<Queue::Job> ReadJob(const StreamHandle<>& stream, StreamId id) {
  const auto entries = stream.Range({.first = id, .last = id});
  if (!entries.ok()) return entries.status();
  if (entries->empty()) return AttemptIsOver();
  return JobOf(entries->front());
}

}  // namespace

QueueKeys::QueueKeys(WriteCommands& target, const std::string& name,
                     const QueueOptions& options)
    : name_(name),
      options_(options),
      ready_(target, {"queue:ready:" + name, kProtectedDatabase}),
      delayed_(target, {"queue:delayed:" + name, kProtectedDatabase}),
      dead_(target,
            {"queue:ready:" + name + kDeadLettersSuffix, kProtectedDatabase}),
      due_(target, {"queue:due:" + name, kProtectedDatabase}),
      workers_(ready_.Group(kWorkers)) {}

absl::Status QueueKeys::Update(
    Store& store,
    absl::FunctionRef<absl::Status(const QueueKeys&)> body) const {
  const auto updated = store.Update(
      {ready_.key(), delayed_.key(), dead_.key(), due_.key()},
      [&](Transaction& t) { return body(QueueKeys(t, name_, options_)); },
      Acked<TransactOptions>());
  return updated.status();
}

absl::StatusOr<Queue::Job> QueueKeys::Take() const {
  const auto one = Acked<GroupReadOptions>({.count = 1});
  auto read = workers_.Read(kWorkers, one);
  if (absl::IsNotFound(read.status())) {
    const auto created = workers_.Create(Acked<GroupSeekOptions>());
    if (!created.ok()) return created.status();
    read = workers_.Read(kWorkers, one);
  }
  if (!read.ok()) return read.status();
  if (read->value.empty()) return NoJob();
  return JobOf(read->value.front());
}

absl::Status QueueKeys::Remove(StreamId id) const {
  const auto removed = ready_.Remove({id}, Acked());
  if (!removed.ok()) return removed.status();
  if (removed->value == 0) return AttemptIsOver();
  // If this is lost, RequeueExpired makes up for it.
  workers_.Acknowledge({id}, {.ack = Ack::kMemory, .timeout = options_.timeout})
      .IgnoreError();
  return absl::OkStatus();
}

absl::Status QueueKeys::Extend(StreamId id) const {
  const auto claimed = workers_.Claim(kWorkers, absl::ZeroDuration(), {id},
                                      Acked<ClaimOptions>({.ids_only = true}));
  if (!claimed.ok()) return claimed.status();
  return claimed->value.empty() ? AttemptIsOver() : absl::OkStatus();
}

absl::StatusOr<Queue::Counts> QueueKeys::Count() const {
  const auto size = ready_.Size();
  if (!size.ok()) return size.status();
  const auto delayed = delayed_.Size();
  if (!delayed.ok()) return delayed.status();
  const auto group = workers_.Info();
  if (!group.ok() && !absl::IsNotFound(group.status())) return group.status();
  const uint64_t ready = group.ok() ? std::min(group->lag, *size) : *size;
  return Queue::Counts{ready, *size - ready, *delayed};
}

absl::StatusOr<StreamId> QueueKeys::FindExpired() const {
  const auto idle = workers_.Pending({.count = 1, .idle_min = options_.lease});
  if (!idle.ok()) return idle.status();
  if (idle->empty()) return NoJob();
  return idle->front().id;
}

absl::StatusOr<StreamId> QueueKeys::FindDue() const {
  const auto due = due_.Range({.scores = {.max = ScoreOfNow()}, .count = 1});
  if (!due.ok()) return due.status();
  if (due->empty()) return NoJob();
  return StreamId::Parse(due->front().member).value_or(StreamId{});
}

absl::Status QueueKeys::Await(absl::Duration wait) const {
  // The positions first: a job that the later reads miss is beyond them.
  const auto group = workers_.Info();
  if (!group.ok()) return group.status();
  const auto delayed = delayed_.Info();
  if (!delayed.ok()) return delayed.status();
  const auto running = workers_.Pending();
  if (!running.ok()) return running.status();
  const auto first = due_.Range({.count = 1});
  if (!first.ok()) return first.status();

  // No longer, because a clock can jump, and a failover can take a position back.
  absl::Duration next = options_.lease;
  for (const PendingStreamEntry& job : *running)
    next = std::min(next, job.delivered_at + options_.lease - absl::Now());
  if (!first->empty())
    next = std::min(next, absl::Seconds(first->front().score - ScoreOfNow()));
  const auto news = ready_.ReadWith(
      group->last_delivered_id, {{delayed_.key().name, delayed->last_id}},
      {.count = 1, .wait = std::min(wait, std::max(next, kQueueWaitMin))});
  return news.status();
}

absl::StatusOr<StreamId> QueueKeys::Append(const StreamHandle<>& stream,
                                           std::string_view data,
                                           int attempt) const {
  const std::string number = std::to_string(attempt);
  const auto added = stream.Add({{"data", data}, {"attempt", number}},
                                Acked<StreamAddOptions>());
  if (!added.ok()) return added.status();
  return added->value.id;
}

absl::Status QueueKeys::Add(std::string_view data, int attempt,
                            absl::Duration delay) const {
  if (delay <= absl::ZeroDuration())
    return Append(ready_, data, attempt).status();
  const absl::StatusOr<StreamId> id = Append(delayed_, data, attempt);
  if (!id.ok()) return id.status();
  const double score = ScoreOfNow() + absl::ToDoubleSeconds(delay);
  return due_.Add(id->ToString(), score, Acked<ScoreOptions>()).status();
}

absl::Status QueueKeys::Fail(StreamId id, absl::Duration delay) const {
  const absl::StatusOr<Queue::Job> job = ReadJob(ready_, id);
  if (!job.ok()) return job.status();
  if (absl::Status s = Remove(id); !s.ok()) return s;
  if (job->attempt >= options_.attempts_max)
    return Append(dead_, job->data, 1).status();
  return Add(job->data, job->attempt + 1, delay);
}

absl::Status QueueKeys::RequeueExpired() const {
  const absl::StatusOr<StreamId> id = FindExpired();
  if (!id.ok()) return id.status();
  absl::Status failed = Fail(*id, absl::ZeroDuration());
  if (!absl::IsNotFound(failed)) return failed;
  return workers_.Acknowledge({*id}, Acked()).status();  // it was done
}

absl::Status QueueKeys::PromoteDue() const {
  const absl::StatusOr<StreamId> id = FindDue();
  if (!id.ok()) return id.status();
  if (auto s = due_.RemoveRange({.count = 1}, Acked()); !s.ok())
    return s.status();
  const absl::StatusOr<Queue::Job> job = ReadJob(delayed_, *id);
  // Somebody has deleted it by hand. It must not hold up the others.
  if (absl::IsNotFound(job.status())) return absl::OkStatus();
  if (!job.ok()) return job.status();
  if (auto s = delayed_.Remove({*id}, Acked()); !s.ok()) return s.status();
  return Add(job->data, job->attempt);
}

}  // namespace vigil::recipes
