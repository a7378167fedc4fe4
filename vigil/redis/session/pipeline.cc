#include "vigil/redis/session/pipeline.h"

#include <memory>
#include <optional>

#include "vigil/internal/hooks.h"
#include "vigil/redis/dispatch/call.h"

namespace vigil::redis {

Pipeline::Result Pipeline::Parse() {
  // Parse an unauthenticated client's commands one at a time, because any of them may authenticate
  // the client and so lift its size limits.
  const bool trusted = !client_.needs_auth();
  const Result result =
      parser_.Parse(client_.input().bytes(), {client_.options().max_bulk_bytes, trusted},
                    trusted ? CommandRun::kCommandsMax : 1);
  if (result == Result::kComplete) stopwatch_.Lap();
  return result;
}

void Pipeline::Execute(const RedisCommand& command, Arguments arguments) {
  int& database = client_.state().database;
  if (command.is_data()) {
    if (client_.state().freshness && !command.has(kWrite | kPubSub)) [[unlikely]]
      return jobs_.ReadFresh(command, arguments);
    run_.Begin(command, arguments, database, client_.service());
    if (MayShareLocks()) run_.Extend(parser_, database, client_.service(), client_.user());
    return ExecuteRun();
  }
  Reply reply = client_.NewReply();
  Context context = client_.NewContext();
  context.session = &session_;
  Call(context, command, arguments, reply).Run();
  if (command.has(kPure)) database = context.database;
  completion_.Record(command, arguments, database, stopwatch_.Lap(),
                     reply.Since(completion_.begin()));
}

// Returns true if the following commands may join the current command in a run: a batch that locks
// all its keys once. CLIENT TRACKING and MONITOR rule that out, because they need work between
// commands.
bool Pipeline::MayShareLocks() const {
  return !parser_.Ahead(1).empty() && !client_.state().tracking &&
         !client_.service().clients().monitored();
}

void Pipeline::ExecuteRun() {
  Service& service = client_.service();
  Reply reply = client_.NewReply();
  Context context = client_.NewContext();
  const RunMode mode = client_.run_mode();
  // True if the node is retrying the transaction after evicting keys. The run then ends with the
  // current command, because the next command would also need an eviction.
  bool is_repeated = false;
  // True if blocked clients must be served before the current command, which has not run yet.
  bool yields = false;
  const std::optional<RunResult> result = RunNow(context, run_.plan(), mode, [&] {
    if (is_repeated) reply.Truncate(completion_.begin());
    while (!yields) {
      Call(context, run_.command(), run_.arguments(), reply).Run();
      if (is_repeated || !TryContinueRun(context, mode, reply)) break;
      yields = service.ready_clients().any();
    }
    is_repeated = true;
  });
  const RedisCommand& command = run_.command();
  const Arguments arguments = run_.arguments();
  const int database = client_.state().database;
  const bool failed = !result || !result->error.empty();
  if (failed) reply.Truncate(completion_.begin());
  // Serve the blocked clients, and then execute the current command alone, in two cases:
  //   - The batch stopped before this command, because an earlier one made blocked clients ready.
  //   - The command failed within a batch. The batch locks the keys of all its commands, and locked
  //     keys cannot be evicted. So a command that ran out of memory may succeed alone.
  if (yields || (result && failed && !result->outcome_unknown && !run_.is_single())) {
    service.ready_clients().Serve();
    run_.Begin(command, arguments, database, service);
    return ExecuteRun();
  }
  if (!result) {
    const auto job = std::make_shared<OwnedRun>(client_.NewJob());
    job->queue.Add(command, arguments);
    return jobs_.RunElsewhere(job, reply);
  }
  if (failed) reply.Error(result->error);
  completion_.Record(command, arguments, database, stopwatch_.Lap(),
                     reply.Since(completion_.begin()));
  completion_.Commit(context, *result, mode);
}

// Tries to commit the current command and advance to the next one without releasing the locks.
// Returns false if the run must end with the current command.
bool Pipeline::TryContinueRun(const Context& context, const RunMode& mode, Reply& reply) {
  ClientConnection& client = client_;
  Completion& completion = completion_;
  const RedisCommand& command = run_.command();
  if (run_.is_last() || !run_.has_time() || !context.effects.empty() ||
      client.output().size() > reply.bytes_max() ||
      client.service().clients().IsPaused(command.has(kWrite), client.now()))
    return false;
  // No write may follow a pop whose reply awaits its fate (OutputBuffer::CanHold).
  if (internal::AwaitsAllOffered(mode.ack) && HasPopped(*context.data)) return false;
  const std::optional<CommitResult> applied = CommitAndContinue(*context.data);
  if (!applied) return false;
  if (command.has(kWrite)) {
    // Even a write that changed nothing may have to wait before it replies, because its result can
    // depend on earlier writes that are not durable yet. End the batch at such a write: the final
    // commit in RunNow() sets up that wait, but CommitAndContinue() does not.
    if (applied->pending && !applied->changed) return false;
    completion.NoteWrite(*applied, /*one_write=*/true, mode);
  }
  const int64_t nanoseconds = stopwatch_.Lap();
  completion.Record(command, run_.arguments(), client.state().database, nanoseconds,
                    reply.Since(completion.begin()));
  completion.End();
  completion.Begin();
  Consume();
  parser_.Next();
  run_.Next(nanoseconds, parser_.arguments());
  client.NoteCommand(&run_.command());
  return true;
}

}  // namespace vigil::redis
