// Completion: all that follows once a command has run, wherever it did: its effects on other
// clients, its statistics, and what becomes of its reply.
//
//   Begin ─▶ the command runs ─▶ Commit, Record ─┬─▶ End: the reply is sent, held or silenced
//                   ▲                            └─▶ TakeBack: it blocks ─┐
//                   └──────────────────── Begin ◀─────────────────────────┘
//
// Thread-safety: on the thread of its session.
#ifndef VIGIL_REDIS_SESSION_COMPLETION_H_
#define VIGIL_REDIS_SESSION_COMPLETION_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/dispatch/runner.h"
#include "vigil/redis/session/client_connection.h"

namespace vigil::redis {

class Completion {
 public:
  explicit Completion(ClientConnection& client) : client_(client) {}

  // The reply is what is added to the output from now on.
  void Begin() { begin_ = client_.output().tail().size(); }
  size_t begin() const { return begin_; }

  // The command's transaction has counted.
  void Commit(const Context& context, const RunResult& result, const RunMode& mode);
  // The part of Commit for a command that has no effect but its write.
  void NoteWrite(const CommitResult& applied, bool one_write, const RunMode& mode);
  // For the statistics, SLOWLOG and MONITOR. Of a command that blocks, only the first run counts.
  void Record(const RedisCommand& command, Arguments arguments, int database, int64_t nanoseconds,
              std::string_view reply);

  // If the command has asked to wait (Call::Block): drops its reply, and returns the request.
  std::optional<Context::Effects::Block> TakeBack();
  void End();

 private:
  void TellMonitors(std::string_view lines);

  ClientConnection& client_;
  size_t begin_ = 0;  // in the tail of the output
  // The command's write, if that has not reached its Ack yet.
  std::optional<OutputBuffer::Write> unacknowledged_;
  std::optional<Context::Effects::Block> block_;
  bool has_blocked_ = false;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_COMPLETION_H_
