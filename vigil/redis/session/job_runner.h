// JobRunner: runs a client's *jobs*: transactions that own their commands (OwnedRun), because
// they are those of an EXEC, or have to wait.
//
//   Exec ─▶ on this thread ────────────────────────────┬─▶ Finish
//              │ it must wait                          │
//   RunElsewhere ─┬─▶ the master, if this is a replica ┤
//                 │      │ it cannot                   │
//                 └──────┴─▶ a worker ─────────────────┤
//   a read with CLIENT FRESHNESS ─▶ a worker ──────────┘
//
// Thread-safety: on the thread of its session.
#ifndef VIGIL_REDIS_SESSION_JOB_RUNNER_H_
#define VIGIL_REDIS_SESSION_JOB_RUNNER_H_

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "vigil/redis/dispatch/runner.h"
#include "vigil/redis/session/client_connection.h"
#include "vigil/redis/session/completion.h"
#include "vigil/redis/session/suspension.h"

namespace vigil::redis {

// The reply to an EXEC of which nothing was applied.
std::string ExecAbortError(std::string_view cause);

class JobRunner {
 public:
  // `session` is only handed to commands.
  JobRunner(Session& session, ClientConnection& client, Suspension& suspension,
            Completion& completion)
      : session_(session), client_(client), suspension_(suspension), completion_(completion) {}
  ~JobRunner() {
    if (forwarded_) forwarded_->Cancel();
  }
  JobRunner(const JobRunner&) = delete;
  JobRunner& operator=(const JobRunner&) = delete;

  // These three write the reply, or suspend the client until it is known.
  void Exec(Reply& reply);
  void RunElsewhere(std::shared_ptr<OwnedRun> job, Reply& reply);
  // REQUIRES: the client has a freshness.
  void ReadFresh(const RedisCommand& command, Arguments arguments);

  // After the job's transaction: runs its other commands, and writes the replies of all.
  void Finish(OwnedRun& job, const RunResult& result, Reply& reply);
  // A command that runs meanwhile is within EXEC.
  bool is_finishing() const { return is_finishing_; }

 private:
  void RunOnWorker(std::shared_ptr<OwnedRun> job, Reply& reply);
  void ReadOnWorker(std::shared_ptr<OwnedRun> job, Reply& reply);
  RunMode ModeOf(const OwnedRun& job) const {
    return client_.run_mode(client_.AckFor(job.queue.flags()));
  }

  Session& session_;
  ClientConnection& client_;
  Suspension& suspension_;
  Completion& completion_;
  std::optional<AsyncOperation> forwarded_;  // what Forward() has returned last
  bool is_finishing_ = false;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_JOB_RUNNER_H_
