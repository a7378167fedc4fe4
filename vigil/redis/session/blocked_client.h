// BlockedClient is the session's side of a blocking command such as BLPOP. It decides whether the
// command waits, and when and on which thread the command runs again. blocking_command.h has the
// side that other threads see.
//
//   idle ── Begin ─▶ running ── Blocks ─┬─ no ──▶ idle
//                       ▲               └─ yes ─▶ waiting ── Recall, Unblock ─▶ idle
//                       └───────── Retry ───────────┘
//
// Retry(), Recall() and Unblock() return the function with which the session resumes the command.
// An empty function means that the command keeps waiting.
//
// Thread-safety: used only on the thread of its session.
#ifndef VIGIL_REDIS_SESSION_BLOCKED_CLIENT_H_
#define VIGIL_REDIS_SESSION_BLOCKED_CLIENT_H_

#include <memory>
#include <optional>

#include "vigil/redis/session/blocking_command.h"
#include "vigil/redis/session/client_connection.h"
#include "vigil/redis/session/completion.h"
#include "vigil/redis/session/job_runner.h"
#include "vigil/redis/session/pipeline.h"
#include "vigil/redis/session/suspension.h"

namespace vigil::redis {

class BlockedClient {
 public:
  BlockedClient(ClientConnection& client, Suspension& suspension, Completion& completion,
                JobRunner& jobs, Pipeline& pipeline)
      : client_(client),
        suspension_(suspension),
        completion_(completion),
        jobs_(jobs),
        pipeline_(pipeline) {}

  // Must be called before the first run of a data command that has the flag kBlocking.
  void Begin(const RedisCommand& command, Arguments arguments);
  // Must be called after each run of any command. Returns true if the command has asked to wait, in
  // which case its reply has been discarded.
  bool Blocks() { return command_ && WaitOrEnd(); }
  // Removes the command from its wait queue, so that it does not delay the clients behind it.
  void Abandon() { command_.reset(); }

  bool is_waiting() const { return command_ && suspension_.is_deferred(); }
  // Returns true once the command has blocked, even while a retry is running on a worker thread.
  bool has_waited() const { return command_ && command_->has_waited(); }

  // Resumes the command if its turn to run again has come, or if another thread has already run it.
  // REQUIRES: is_waiting().
  WriteReply Retry();
  // Stops other threads from running the command. If another thread has already run the command,
  // returns the function that writes the reply.
  WriteReply Recall();
  // Ends any deferred command as if it had timed out, or with an error.
  WriteReply Unblock(bool with_error);

 private:
  bool WaitOrEnd();
  void RunAgain(Reply& reply);
  bool MayRun() const;
  std::optional<BlockingCommand::Proxy> NewProxy() const;

  ClientConnection& client_;
  Suspension& suspension_;
  Completion& completion_;
  JobRunner& jobs_;
  Pipeline& pipeline_;
  std::unique_ptr<BlockingCommand> command_;  // Null in the state "idle".
  // Set if CLIENT UNBLOCK arrived while the command was running. True if it had the option ERROR.
  std::optional<bool> unblock_;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_BLOCKED_CLIENT_H_
