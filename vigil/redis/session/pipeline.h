// A Pipeline parses the commands in a client's input, and executes them on the current thread.
// Consecutive data commands execute as a *run* (run.h), which locks all their keys once. Other
// commands execute one by one.
//
//   Next ─▶ Execute ─▶ Consume ─▶ Next ─▶ ... ─▶ EndTurn
//
// Thread-safety: used only on the thread of its session.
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

  // The pipeline does not use `session` itself, but only passes it to commands.
  Pipeline(Session& session, ClientConnection& client, Completion& completion, JobRunner& jobs)
      : session_(session), client_(client), completion_(completion), jobs_(jobs) {}

  // Advances to the next command. arguments() is valid after kComplete, and error() after kError.
  Result Next() { return parser_.Next() ? Result::kComplete : Parse(); }
  Arguments arguments() const { return parser_.arguments(); }
  const std::string& error() const { return parser_.error(); }

  // Executes a command that has passed the checks in admission.h, or hands it to the JobRunner if
  // it has to wait. The following commands may execute in the same run. The last executed command
  // then becomes the current command, and the caller must call Completion::End() only for that
  // command.
  void Execute(const RedisCommand& command, Arguments arguments);
  // Executes a blocked command again. The command is no longer in the input buffer.
  void ExecuteAgain(const RedisCommand& command, Arguments arguments) {
    stopwatch_.Lap();
    Execute(command, arguments);
  }

  // Removes the current command from the input buffer.
  void Consume() { client_.input().Consume(parser_.consumed()); }
  // Must be called before the input buffer moves its bytes. Unconsumed commands are parsed again
  // later.
  void EndTurn() { parser_.EndRun(); }
  // Returns the memory that an incomplete command will need in addition to its input bytes.
  size_t memory_bytes() const { return parser_.memory_bytes(); }
  size_t allocated_bytes() const { return parser_.allocated_bytes(); }

 private:
  Result Parse();
  bool MayShareLocks() const;
  void ExecuteRun();
  bool TryContinueRun(const Context& context, const RunMode& mode, Reply& reply);

  Session& session_;
  ClientConnection& client_;
  Completion& completion_;
  JobRunner& jobs_;
  RequestParser parser_;
  CommandRun run_;
  Stopwatch stopwatch_;  // Measures the time since the previous command ended.
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_PIPELINE_H_
