// Pipeline: the commands in a client's input. It parses them, and executes them on this thread:
// data commands in *runs* (run.h), which share their locks, and the others one by one.
//
//   Next ─▶ Execute ─▶ Consume ─▶ Next ─▶ ... ─▶ EndTurn
//
// Thread-safety: on the thread of its session.
#ifndef VIGIL_REDIS_SESSION_PIPELINE_H_
#define VIGIL_REDIS_SESSION_PIPELINE_H_

#include <cstddef>
#include <string>

#include "vigil/redis/dispatch/statistics.h"
#include "vigil/redis/resp/request_parser.h"
#include "vigil/redis/session/client_connection.h"
#include "vigil/redis/session/completion.h"
#include "vigil/redis/session/job_runner.h"
#include "vigil/redis/session/run.h"

namespace vigil::redis {

class Pipeline {
 public:
  using Result = RequestParser::Result;

  // `session` is only handed to commands.
  Pipeline(Session& session, ClientConnection& client, Completion& completion, JobRunner& jobs)
      : session_(session), client_(client), completion_(completion), jobs_(jobs) {}

  // Goes on to the next command. After kComplete it has arguments(), after kError an error().
  Result Next() { return parser_.Next() ? Result::kComplete : Parse(); }
  Arguments arguments() const { return parser_.arguments(); }
  const std::string& error() const { return parser_.error(); }

  // Runs an admitted command, or hands it to the JobRunner. The commands that follow may run
  // with it. Then the last of them is the present one, and only its Completion has not ended.
  void Execute(const RedisCommand& command, Arguments arguments);
  // For a command that has left the input, and runs again.
  void ExecuteAgain(const RedisCommand& command, Arguments arguments) {
    stopwatch_.Lap();
    Execute(command, arguments);
  }

  // Takes the present command out of the input.
  void Consume() { client_.input().Consume(parser_.consumed()); }
  // Before the input may move. What was not consumed is parsed again.
  void EndTurn() { parser_.EndRun(); }
  // What an incomplete command is going to take besides its input.
  size_t memory_bytes() const { return parser_.memory_bytes(); }
  size_t allocated_bytes() const { return parser_.allocated_bytes(); }

 private:
  Result Parse();
  bool MayShareLocks() const;
  void ExecuteRun();
  bool GoesOn(const Context& context, const RunMode& mode, Reply& reply);

  Session& session_;
  ClientConnection& client_;
  Completion& completion_;
  JobRunner& jobs_;
  RequestParser parser_;
  CommandRun run_;
  Stopwatch stopwatch_;  // since the last command has ended
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_PIPELINE_H_
