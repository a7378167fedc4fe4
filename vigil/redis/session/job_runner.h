// A JobRunner runs a client's *jobs*. A job is a transaction that owns its commands (OwnedRun),
// either because the commands were queued for EXEC or because they have to wait.
//
//   Exec ─▶ on this thread ────────────────────────────┬─▶ Finish
//              │ the job must wait                     │
//   RunElsewhere ─┬─▶ the master, if this is a replica ┤
//                 │      │ the master cannot run it    │
//                 └──────┴─▶ a worker ─────────────────┤
//   a read with CLIENT FRESHNESS ─▶ a worker ──────────┘
//
// Thread-safety: used only on the thread of its session.
#ifndef VIGIL_REDIS_SESSION_JOB_RUNNER_H_
#define VIGIL_REDIS_SESSION_JOB_RUNNER_H_

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "engine/command/acks.h"
#include "vigil/redis/dispatch/runner.h"
#include "vigil/redis/session/client_connection.h"
#include "vigil/redis/session/completion.h"
#include "vigil/redis/session/suspension.h"

namespace vigil::redis {

// Returns the error reply for an EXEC that applied nothing.
std::string ExecAbortError(std::string_view cause);

class JobRunner {
 public:
  // The runner does not use `session` itself, but only passes it to commands.
  JobRunner(Session& session, ClientConnection& client, Suspension& suspension,
            Completion& completion)
      : session_(session), client_(client), suspension_(suspension), completion_(completion) {}
  ~JobRunner() {
    if (forwarded_) forwarded_->Cancel();
  }
  JobRunner(const JobRunner&) = delete;
  JobRunner& operator=(const JobRunner&) = delete;

  // Exec(), RunElsewhere() and ReadFresh() write the reply, or suspend the client until the reply
  // is known.
  void Exec(Reply& reply);
  void RunElsewhere(std::shared_ptr<OwnedRun> job, Reply& reply);
  // REQUIRES: the client has set CLIENT FRESHNESS.
  void ReadFresh(const RedisCommand& command, Arguments arguments);

  // Called after the job's transaction. Runs the commands that cannot run within a transaction, and
  // writes the replies of all commands.
  void Finish(OwnedRun& job, const RunResult& result, Reply& reply);
  // Returns true while Finish() is running commands. Such commands are part of an EXEC.
  bool is_finishing() const { return is_finishing_; }

 private:
  void RunOnWorker(std::shared_ptr<OwnedRun> job, Reply& reply);
  void ReadOnWorker(std::shared_ptr<OwnedRun> job, Reply& reply);
  RunMode ModeOf(const OwnedRun& job) const {
    const Ack ack = client_.AckFor(job.queue.flags());
    // Beside a recipe's command, an EXEC may hold ordinary writes, which need their own Ack.
    return client_.run_mode(job.is_exec ? internal::AckForBoth(ack, client_.ack()) : ack);
  }

  Session& session_;
  ClientConnection& client_;
  Suspension& suspension_;
  Completion& completion_;
  // The last job that was forwarded to the master. The destructor cancels it.
  std::optional<AsyncOperation> forwarded_;
  bool is_finishing_ = false;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_JOB_RUNNER_H_
