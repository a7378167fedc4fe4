// BlockedClient: the session's side of a command such as BLPOP. It decides whether the command
// waits, who runs it again, and when. blocking_command.h has the side that other threads see.
//
//   idle ── Begin ─▶ running ── Blocks ─┬─ no ──▶ idle
//                       ▲               └─ yes ─▶ waiting ── Recall, Unblock ─▶ idle
//                       └───────── Retry ───────────┘
//
// The functions that end a wait return what the session is to resume with; empty: it waits on.
//
// Thread-safety: on the thread of its session.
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

  // Before the first run of a data command that is kBlocking.
  void Begin(const RedisCommand& command, Arguments arguments);
  // After each run of any command. True: it has asked to wait, and its reply was taken back.
  bool Blocks() { return command_ && WaitOrEnd(); }
  // Gives up the command's place in its queue, which it would hold up.
  void Abandon() { command_.reset(); }

  bool is_waiting() const { return command_ && suspension_.is_deferred(); }
  // Also while a later run is on a worker.
  bool has_waited() const { return command_ && command_->has_waited(); }

  // Looks whether it is the command's turn, or another thread has run it.
  // REQUIRES: is_waiting().
  WriteReply Retry();
  // Keeps other threads from running the command. Not empty: one has.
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
  std::unique_ptr<BlockingCommand> command_;  // null: idle
  // CLIENT UNBLOCK came during a run, with or without ERROR.
  std::optional<bool> unblock_;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_BLOCKED_CLIENT_H_
