// The rules of a job queue (vigil/recipes/queue.h).
//
//   push ──▶ delayed ── timer ──▶ ready ── pop ──▶ running ── done ──▶ gone
//              ▲                   ▲ ▲               │ retry; timer: the lease is over
//              └───────────────────┴─│───────────────┤
//                                    └─ redrive ── dead ◀─ after the last attempt
//
// Pushing the id of a running job replaces the job's data; the worker keeps its own copy. When that
// attempt ends, with any outcome, the job starts over as if it had just been pushed.
//
// A queue is a hash from the id of a job to its data. Unlike other hashes it has metadata, which
// hold the last sequence number. Tree 1 is the index:
//
//   'j' id                        ─▶ the JobState
//   'r' priority sequence id      ─▶ since when it is ready
//   'u' deadline token id            running; the token names the attempt
//   'w' due sequence id              delayed
//   'x' 0 sequence id                dead
//
// Only the timer compares times, and it runs on the master. So whether there is a job to pop does
// not depend on the clock of the node that asks.
//
// The stored data have no format number. A later version's format is recognised by an unknown
// stage, or by extra fields in a JobState or in the metadata.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "engine/base/reason.h"
#include "engine/types/invocation.h"

namespace vigil::engine {
namespace {

enum Stage : char { kReady = 'r', kRunning = 'u', kDelayed = 'w', kDead = 'x' };

bool IsKnown(Stage stage) {
  switch (stage) {
    case kReady:
    case kRunning:
    case kDelayed:
    case kDead:
      return true;
  }
  return false;
}

// Fails the rule because stored data have an unknown format. Does nothing in two cases, in which
// the data are skipped instead: in the timer, which must still move the other jobs, and in a batch
// of renewals, which must still renew the other leases.
void RefuseFormat(Invocation& op, std::string_view what) {
  const std::string_view rule = op.rule().name;
  if (rule != kTimerRule && !(rule == "queue.extend" && op.in_batch()))
    op.FailAsUnknownFormat(what);
}

// The part of an index key that precedes the job's id.
struct JobPlace {
  static constexpr size_t kBytes = 17;
  static JobPlace In(std::string_view key) {
    return {Stage(key[0]), LoadBigEndian64(&key[1]), LoadBigEndian64(&key[9])};
  }
  std::string KeyOf(std::string_view id = {}) const {
    std::string key(kBytes, stage);
    StoreBigEndian64(major, &key[1]);
    StoreBigEndian64(minor, &key[9]);
    return key.append(id);
  }

  Stage stage = kReady;
  uint64_t major = 0;
  uint64_t minor = 0;
};

// The options of a push. If the pushed id is that of a running job, they are stored with the job,
// and take effect when that attempt ends and the job starts over.
struct Rerun {
  static auto Members(auto& self) { return std::tie(self.priority, self.delay_ms); }

  int8_t priority = 0;
  int64_t delay_ms = 0;
};

struct JobState {
  static auto Members(auto& self) {
    return std::tie(self.place.stage, self.place.major, self.place.minor, self.priority,
                    self.attempts, self.max_attempts, self.error, self.rerun);
  }

  std::string id;
  JobPlace place = {};
  int8_t priority = 0;
  uint32_t attempts = 0;      // The number of attempts that have begun.
  uint32_t max_attempts = 0;  // The limit set by the worker of the last attempt.
  std::string error = {};     // Why the last attempt failed.
  // This field is stored last, because a job in the old format ends after `error`.
  std::optional<Rerun> rerun = {};
};

class Jobs {
 public:
  Jobs(Invocation& op, Collection& hash)
      : op_(op),
        hash_(hash),
        data_(hash.tree(0, TreeOrder::kHash)),
        index_(hash.tree(1, TreeOrder::kKey)) {}

  // Returns this node's time in milliseconds. When the master replays a transaction that a replica
  // has run, this is the master's time, and not the time of the replica's run.
  uint64_t now() const { return static_cast<uint64_t>(op_.workspace().LocalNow().ms); }
  uint64_t After(int64_t ms) const {
    return now() + static_cast<uint64_t>(std::clamp<int64_t>(ms, 0, kDurationMsMax));
  }

  uint64_t RankOf(const JobPlace& place) const { return index_.LowerBound(place.KeyOf()); }
  uint64_t Count(Stage stage) const { return RankOf({Stage(stage + 1)}) - RankOf({stage}); }
  // Fails the rule if a job has an unknown stage, or if an unreadable job blocks the timer.
  // Otherwise the queue would seem to have fewer jobs than it has.
  void CheckAllAreSeen() const {
    if (Count(kReady) + Count(kRunning) + Count(kDelayed) + Count(kDead) != data_.size())
      RefuseFormat(op_, "a job of this queue");
    First(kRunning);
    First(kDelayed);
  }
  // Returns the index entry that is `skip` entries after `place`, if it has the same stage.
  std::optional<Element> From(const JobPlace& place, uint64_t skip = 0) const {
    const Element entry = index_.At(RankOf(place) + skip);
    return entry.key.starts_with(place.stage) ? std::optional(entry) : std::nullopt;
  }
  std::optional<JobState> First(Stage stage, uint64_t skip = 0) const {
    const std::optional<Element> entry = From({stage}, skip);
    return entry ? Find(entry->key.substr(JobPlace::kBytes)) : std::nullopt;
  }
  std::optional<JobState> Find(std::string_view id) const {
    JobState job{std::string(id)};
    const std::optional<std::string_view> stored = index_.Find('j' + job.id);
    if (!stored) return std::nullopt;
    TupleReader in(*stored);
    in.Read(job);
    if (in.read_all() && IsKnown(job.place.stage)) return job;
    RefuseFormat(op_, "a job of this queue");
    return std::nullopt;
  }
  // Returns the job if its running attempt has `token`. An empty `id` searches all running jobs.
  std::optional<JobState> FindAttempt(std::string_view id, uint64_t token) const {
    const auto runs = [&](const JobPlace& place) {
      return place.stage == kRunning && place.minor == token;
    };
    if (id.empty()) {
      index_.Visit(RankOf({kRunning}), RankOf({kDelayed}), false, [&](const Element& entry) {
        if (runs(JobPlace::In(entry.key))) id = entry.key.substr(JobPlace::kBytes);
        return id.empty();
      });
    }
    const std::optional<JobState> job = Find(id);
    return job && runs(job->place) ? job : std::nullopt;
  }
  // Adds the fields of vigil::Job to the result.
  void Describe(const JobState& job) const {
    op_.out.Add(data_.Find(job.id).value_or(""), job.id, job.attempts, job.error);
  }

  void Add(JobState& job, std::string_view data, const Rerun& push) {
    data_.Put(job.id, data);
    op_.workspace().set_pushed_job();
    hash_.Report({.name = job.id, .value = data});
    job.rerun = push;
    if (job.place.stage == kRunning) {
      Move(job, job.place);
    } else {
      StartOver(job);
    }
  }
  // REQUIRES: job.rerun is set.
  void StartOver(JobState& job) {
    const Rerun push = *job.rerun;
    job = {job.id, job.place, push.priority};
    Enqueue(job, push.delay_ms);
  }
  void Enqueue(JobState& job, int64_t delay_ms) {
    if (delay_ms > 0) return Move(job, {kDelayed, After(delay_ms), NextSequence()});
    Move(job, {kReady, static_cast<uint64_t>(INT8_MAX - job.priority), NextSequence()});
  }
  void Fail(JobState& job, std::string_view error, int64_t delay_ms) {
    constexpr size_t kErrorBytesMax = 1024;
    if (job.rerun) return StartOver(job);
    error = error.substr(0, kErrorBytesMax);
    // An error can be many times as large as its job, and a failure is never refused.
    job.error = error.size() <= job.error.size() || HasRoomFor(error.size()) ? error : "(no room)";
    if (job.attempts < job.max_attempts) return Enqueue(job, delay_ms);
    Move(job, {kDead, 0, NextSequence()});
  }
  void Move(JobState& job, const JobPlace& to) {
    index_.Erase(job.place.KeyOf(job.id));
    job.place = to;
    index_.Put(to.KeyOf(job.id), to.stage == kReady ? TupleOf(now()) : "");
    index_.Put('j' + job.id, TupleOf(job));
    // Report the move like a change to a stream's pending entries, so that the application is
    // notified if a failover drops this write.
    hash_.Report({.kind = ElementChange::Kind::kGroup, .name = job.id});
  }
  void Remove(const JobState& job) {
    index_.Erase(job.place.KeyOf(job.id));
    index_.Erase('j' + job.id);
    data_.Erase(job.id);
    hash_.Report({.kind = ElementChange::Kind::kRemove, .name = job.id});
  }

  // Returns the earliest deadline among the jobs of `stage` (kRunning or kDelayed), or 0 if none.
  uint64_t EndOf(Stage stage) const {
    const std::optional<Element> first = From({stage});
    return first ? JobPlace::In(first->key).major : 0;
  }
  void SetTimer() {
    const uint64_t lease = EndOf(kRunning), delay = EndOf(kDelayed);
    const uint64_t due = lease && delay ? std::min(lease, delay) : lease + delay;
    hash_.set_due({static_cast<int64_t>(due)});
  }
  // Returns how many jobs can be moved within a short time slice and one record.
  size_t JobsPerSliceMax() const {
    constexpr size_t kPagesPerJob = 9;  // The same bound as for a field of a hash (fields.cc).
    const WriteLimits& limits = op_.limits();
    return 1 + std::min<size_t>(1 << 20, limits.entry_bytes_max / 2) /
                   (kPagesPerJob * (limits.page_bytes_max + 256));
  }

 private:
  bool HasRoomFor(size_t bytes) const {
    const Workspace& workspace = op_.workspace();
    return workspace.max_memory() == 0 ||
           workspace.locks().data().queue_bytes() + bytes <=
               QueueNeed{.by_worker = true}.Share(workspace.max_memory());
  }
  uint64_t NextSequence() {
    const uint64_t next = TupleReader(hash_.metadata()).Unsigned() + 1;
    hash_.set_metadata(TupleOf(next));
    return next;
  }

  Invocation& op_;
  Collection& hash_;
  Tree data_;
  Tree index_;
};

template <void (*rule)(Invocation&, Jobs&)>
void OnQueue(Invocation& op) {
  Collection* const hash = op.Open(ValueType::kHash);
  if (hash == nullptr) return;
  if (hash->existed() && hash->metadata().empty()) return op.Fail(WrongTypeError());
  TupleReader metadata(hash->metadata());
  metadata.Unsigned();
  if (!metadata.read_all()) return RefuseFormat(op, "this queue");
  Jobs jobs(op, *hash);
  rule(op, jobs);
  if (op.rule().has(Rule::kWrites)) jobs.SetTimer();
}

// Reads a job's id and the token of the attempt that the rule ends, and returns the job. Fails the
// rule if that attempt is over.
std::optional<JobState> ReadAttempt(Invocation& op, const Jobs& jobs) {
  const std::string_view id = op.in.String();
  std::optional<JobState> job = jobs.FindAttempt(id, op.in.Unsigned());
  if (job) {
    op.workspace().set_ended_attempt();
  } else {
    op.Fail(absl::NotFoundError("the job is done, or was queued again; nothing was applied"));
  }
  return job;
}

// The command's value is the job's data. Arguments: id, priority, delay.
// Result: whether the job was added, which is false if a job with this id is ready or delayed.
void QueuePush(Invocation& op, Jobs& jobs) {
  const std::string_view id = op.in.String();
  op.Fail(op.limits().CheckKey(id));
  std::optional<JobState> job = jobs.Find(id);
  const bool waits = job && (job->place.stage == kReady || job->place.stage == kDelayed);
  op.out.Add(!waits);
  if (waits) return;
  if (!job) job = JobState{std::string(id)};
  jobs.Add(*job, op.value(), op.in.Read<Rerun>());
}

// Arguments: token, lease duration, max_attempts. Result: the job.
void QueuePop(Invocation& op, Jobs& jobs) {
  std::optional<JobState> job = jobs.First(kReady);
  if (!job) return jobs.CheckAllAreSeen();
  const uint64_t token = op.in.Unsigned();
  const uint64_t deadline = jobs.After(op.in.Integer());
  ++job->attempts;
  op.in.Read(job->max_attempts);
  jobs.Move(*job, {kRunning, deadline, token});
  jobs.Describe(*job);
}

// Arguments: id, token. Result: none.
void QueueDone(Invocation& op, Jobs& jobs) {
  std::optional<JobState> job = ReadAttempt(op, jobs);
  if (job) {
    if (job->rerun) {
      jobs.StartOver(*job);
    } else {
      jobs.Remove(*job);
    }
  }
}

// Arguments: id, token, error, delay. Result: none.
void QueueRetry(Invocation& op, Jobs& jobs) {
  std::optional<JobState> job = ReadAttempt(op, jobs);
  const std::string_view error = op.in.String();
  if (job) jobs.Fail(*job, error, op.in.Integer());
}

// Requeues a job without counting the attempt. Arguments: id, token. Result: none.
void QueueGiveBack(Invocation& op, Jobs& jobs) {
  std::optional<JobState> job = ReadAttempt(op, jobs);
  if (!job) return;
  if (job->rerun) return jobs.StartOver(*job);
  --job->attempts;
  jobs.Enqueue(*job, 0);
}

// Extends a lease. An attempt that has ended is not an error, because the batch has other renewals.
// Arguments: id, token, lease duration. Result: whether the attempt is still running.
void QueueExtend(Invocation& op, Jobs& jobs) {
  const std::string_view id = op.in.String();
  std::optional<JobState> job = jobs.FindAttempt(id, op.in.Unsigned());
  if (job) jobs.Move(*job, {kRunning, jobs.After(op.in.Integer()), job->place.minor});
  op.out.Add(job.has_value());
}

// Arguments: id. Result: always true.
void QueueCancel(Invocation& op, Jobs& jobs) {
  const std::optional<JobState> job = jobs.Find(op.in.String());
  if (!job) return op.Fail(absl::NotFoundError("the queue has no such job"));
  jobs.Remove(*job);
  op.out.Add(true);
}

// Requeues or removes dead letters. Arguments: whether to remove them, maximum count, optional id.
// Result: the number handled, the number of dead letters left.
void QueueRedrive(Invocation& op, Jobs& jobs) {
  const bool removes = op.in.Bool();
  const uint64_t most = std::min<uint64_t>(op.in.Unsigned(), jobs.JobsPerSliceMax());
  const auto id = op.in.Read<std::optional<std::string>>();
  uint64_t count = 0;
  for (; count < most; ++count) {
    std::optional<JobState> job = id ? jobs.Find(*id) : jobs.First(kDead);
    if (!job || job->place.stage != kDead) break;
    job->attempts = 0;
    if (removes) {
      jobs.Remove(*job);
    } else {
      jobs.Enqueue(*job, 0);
    }
  }
  op.out.Add(count, jobs.Count(kDead));
}

// Arguments: maximum count, number to skip. Result: list of jobs, the oldest first.
void QueueDeadLetters(Invocation& op, Jobs& jobs) {
  uint64_t count = op.in.Unsigned();
  const uint64_t all = jobs.Count(kDead);
  for (uint64_t i = op.in.Unsigned(); i < all && count > 0 && !op.out.full(); ++i, --count) {
    op.out.Item();
    jobs.Describe(jobs.First(kDead, i).value_or(JobState{}));
  }
}

// Result: the fields of vigil::QueueStatus.
void QueueCount(Invocation& op, Jobs& jobs) {
  jobs.CheckAllAreSeen();
  uint64_t oldest = jobs.now();
  for (auto first = jobs.From({kReady}); first;  // The first ready job of each priority.
       first = jobs.From({kReady, JobPlace::In(first->key).major + 1}))
    oldest = std::min(oldest, TupleReader(first->value).Unsigned());
  op.out.Add(jobs.Count(kReady), jobs.Count(kRunning), jobs.Count(kDelayed), jobs.Count(kDead),
             jobs.now() - oldest);
}

void QueueTimer(Invocation&, Jobs& jobs) {
  const auto due = [&](Stage stage) {
    return jobs.EndOf(stage) <= jobs.now() ? jobs.First(stage) : std::nullopt;
  };
  for (size_t left = jobs.JobsPerSliceMax(); left > 0; --left) {
    if (auto silent = due(kRunning)) {
      jobs.Fail(*silent, "the worker was silent until its lease ended", 0);
    } else if (auto delayed = due(kDelayed)) {
      jobs.Enqueue(*delayed, 0);
    } else {
      return;
    }
  }
}

// The flags of all writes except a push. They are allowed at max_memory, so that a queue can drain.
constexpr int kMovesJob = Rule::kTakes | Rule::kDrains;
constexpr Rule kQueueRules[] = {
    {"queue.push", "sii", Rule::kTakes | Rule::kOnMaster, OnQueue<QueuePush>},
    {"queue.pop", "iii", kMovesJob, OnQueue<QueuePop>, OperationKind::kCollection, "jobs"},
    {"queue.done", "si", kMovesJob | Rule::kOnMaster, OnQueue<QueueDone>},
    {"queue.retry", "sisi", kMovesJob | Rule::kOnMaster, OnQueue<QueueRetry>},
    {"queue.give_back", "si", kMovesJob | Rule::kOnMaster, OnQueue<QueueGiveBack>},
    {"queue.extend", "sii", kMovesJob, OnQueue<QueueExtend>},
    {"queue.cancel", "s", kMovesJob, OnQueue<QueueCancel>},
    {"queue.redrive", "bi(s)", kMovesJob, OnQueue<QueueRedrive>},
    {"queue.dead_letters", "ii", Rule::kReads, OnQueue<QueueDeadLetters>},
    {"queue.status", "", Rule::kReads, OnQueue<QueueCount>},
};

}  // namespace

absl::Span<const Rule> QueueRules() { return kQueueRules; }
void RunQueueTimer(Invocation& op) { OnQueue<QueueTimer>(op); }

}  // namespace vigil::engine
