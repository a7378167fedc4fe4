#include "vigil/redis/session/pipeline.h"

#include <memory>
#include <optional>

#include "vigil/internal/hooks.h"
#include "vigil/redis/dispatch/call.h"

namespace vigil::redis {

Pipeline::Result Pipeline::Parse() {
  // A stranger's limits may end with any command.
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

// Whether the next command needs nothing that Session::Dispatch does for each.
bool Pipeline::MayShareLocks() const {
  return !parser_.Ahead(1).empty() && !client_.state().tracking &&
         !client_.service().clients().monitored();
}

void Pipeline::ExecuteRun() {
  Service& service = client_.service();
  Reply reply = client_.NewReply();
  Context context = client_.NewContext();
  const RunMode mode = client_.run_mode();
  // After an eviction, which the next command would need, too.
  bool is_repeated = false;
  // Blocked clients come before the present command, which has not run.
  bool yields = false;
  const std::optional<RunResult> result = RunNow(context, run_.plan(), mode, [&] {
    if (is_repeated) reply.Truncate(completion_.begin());
    while (!yields) {
      Call(context, run_.command(), run_.arguments(), reply).Run();
      if (is_repeated || !GoesOn(context, mode, reply)) break;
      yields = service.ready_clients().any();
    }
    is_repeated = true;
  });
  const RedisCommand& command = run_.command();
  const Arguments arguments = run_.arguments();
  const int database = client_.state().database;
  const bool failed = !result || !result->error.empty();
  if (failed) reply.Truncate(completion_.begin());
  // The keys of the other commands were locked, too, so they could not be evicted for it.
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

// Ends the present command of the run within its locks, if it can.
bool Pipeline::GoesOn(const Context& context, const RunMode& mode, Reply& reply) {
  ClientConnection& client = client_;
  Completion& completion = completion_;
  const RedisCommand& command = run_.command();
  if (run_.is_last() || !run_.has_time() || !context.effects.empty() ||
      client.output().size() > reply.bytes_max() ||
      client.service().clients().IsPaused(command.has(kWrite), client.now()))
    return false;
  const std::optional<CommitResult> applied = CommitAndContinue(*context.data);
  if (!applied) return false;
  if (command.has(kWrite)) {
    // That it has changed nothing must be confirmed, too, which only the usual commit does.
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
