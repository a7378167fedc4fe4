#include "vigil/redis/session/job_runner.h"

#include <algorithm>
#include <utility>

#include "vigil/redis/dispatch/forwarding.h"
#include "vigil/redis/resp/text.h"
#include "vigil/redis/session/admission.h"

namespace vigil::redis {
namespace {

bool RunsScript(const Plan& plan) {
  return (plan.flags & kMayWrite) != 0 && (plan.flags & kAllKeys) != 0;
}

}  // namespace

std::string ExecAbortError(std::string_view cause) {
  if (cause.starts_with("ERR ")) cause.remove_prefix(4);
  return Concat({"EXECABORT Transaction discarded because of: ", cause});
}

void JobRunner::Exec(Reply& reply) {
  SessionState& state = client_.state();
  RecheckQueue(client_);
  const auto job =
      std::make_shared<OwnedRun>(client_.NewJob(std::move(state.queue), /*is_exec=*/true));
  state.EndMulti();
  // A transaction with a queue or cache command is all-or-nothing, so any refused command aborts
  // it.
  for (const CommandQueue::Entry& entry : job->queue.entries()) {
    if (!entry.refusal.empty() && (job->queue.flags() & kRecipe) != 0)
      return reply.Error(ExecAbortError(entry.refusal));
  }
  // In the OPTIN mode of CLIENT TRACKING, track all reads of a transaction that contains CLIENT
  // CACHING. EXEC runs the data commands first and CLIENT commands afterwards, so CLIENT CACHING
  // itself would enable tracking too late.
  if (state.tracking && state.tracking->opt_in &&
      std::ranges::any_of(job->queue.entries(), [](const auto& entry) {
        return entry.command->name == "client|caching";
      }))
    job->context.tracker = client_.mailbox().id();
  const Plan plan = job->MakePlan();
  if (state.freshness && (plan.flags & kReadOnly || RunsScript(plan)))
    return ReadOnWorker(job, reply);
  const std::optional<RunResult> result =
      RunNow(job->context, plan, ModeOf(*job), [&] { job->Run(CommandQueue::Values::kBorrowed); });
  if (result) {
    Finish(*job, *result, reply);
  } else {
    RunElsewhere(job, reply);
  }
}

void JobRunner::RunElsewhere(std::shared_ptr<OwnedRun> job, Reply& reply) {
  if (!client_.options().forward_writes ||
      client_.service().node()->role().role == NodeRole::kMaster)
    return RunOnWorker(job, reply);
  auto answered = [this, job, resume = suspension_.Delegate()](absl::StatusOr<CallResult> called) {
    resume([this, job, answer = std::move(called)](Reply& later) {
      const std::optional<RunResult> result = TakeAnswer(*job, answer);
      if (result) {
        Finish(*job, *result, later);
      } else {
        RunOnWorker(job, later);
      }
    });
  };
  forwarded_ =
      Forward(*job, ModeOf(*job).ack, client_.options().write_timeout, std::move(answered));
  if (!forwarded_) RunOnWorker(job, reply);
}

void JobRunner::RunOnWorker(std::shared_ptr<OwnedRun> job, Reply& reply) {
  // Capturing `this` is safe: only the returned lambda uses it, and that lambda runs only if the
  // session still exists.
  suspension_.Offload(
      reply, [this, job, ack = ModeOf(*job).ack, timeout = client_.options().write_timeout] {
        const RunResult result = RunWaiting(job->context, job->MakePlan(), ack, timeout,
                                            [&] { job->Run(CommandQueue::Values::kBorrowed); });
        return [this, job, result](Reply& later) { Finish(*job, result, later); };
      });
}

void JobRunner::ReadFresh(const RedisCommand& command, Arguments arguments) {
  const auto job = std::make_shared<OwnedRun>(client_.NewJob());
  job->queue.Add(command, arguments);
  Reply reply = client_.NewReply();
  ReadOnWorker(job, reply);
}

void JobRunner::ReadOnWorker(std::shared_ptr<OwnedRun> job, Reply& reply) {
  // Refuse a job that may write. Under CLIENT FRESHNESS a job may run twice, or fail after it has
  // run, which is harmless only for reads.
  if ((job->MakePlan().flags & (kWrite | kMayWrite)) != 0)
    return Finish(*job,
                  {"ERR with CLIENT FRESHNESS, a script or transaction that reads must be "
                   "read-only, as EVAL_RO is"},
                  reply);
  suspension_.Offload(reply, [this, job, freshness = *client_.state().freshness,
                              timeout = client_.options().write_timeout] {
    RunResult result = RunFresh(job->context, job->MakePlan(), freshness, timeout,
                                [&] { job->Run(CommandQueue::Values::kBorrowed); });
    if (result.error.empty() && job->context.effects.block && !job->is_exec)
      result = {"ERR with CLIENT FRESHNESS, a read cannot block"};
    return [this, job, result](Reply& later) { Finish(*job, result, later); };
  });
}

void JobRunner::Finish(OwnedRun& job, const RunResult& result, Reply& reply) {
  if (!result.error.empty()) {
    // Avoid EXECABORT if the outcome is unknown, because that error promises that nothing was
    // applied.
    return reply.Error(job.is_exec && !result.outcome_unknown ? ExecAbortError(result.error)
                                                              : result.error);
  }
  completion_.Commit(job.context, result, ModeOf(job));
  if (job.queue.watched_key_changed()) return reply.NullArray();
  if (job.is_exec) reply.Array(job.queue.size());
  SessionState& state = client_.state();
  is_finishing_ = true;
  job.context.session = &session_;
  job.queue.Finish(job.context, reply,
                   [&](const RedisCommand& command, Arguments arguments, int database,
                       int64_t nanoseconds, std::string_view written) {
                     state.database = database;
                     completion_.Record(command, arguments, database, nanoseconds, written);
                     if (job.is_exec && written.starts_with('-'))
                       client_.service().statistics().AddError(written);
                   });
  is_finishing_ = false;
  if (job.is_exec && state.tracking) state.tracking->excepted = false;
}

}  // namespace vigil::redis
