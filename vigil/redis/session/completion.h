// Completion does the work that follows a command, regardless of where the command ran. It applies
// the effects on other clients, records statistics, and decides whether the reply is sent, held
// back until the write is durable enough, or suppressed by CLIENT REPLY.
//
//   Begin ─▶ the command runs ─▶ Commit, Record ─┬─▶ End: the reply is sent, held or silenced
//                   ▲                            └─▶ TakeBack: it blocks ─┐
//                   └──────────────────── Begin ◀─────────────────────────┘
//
// Thread-safety: used only on the thread of its session.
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

  // Marks the current end of the output as the start of the command's reply.
  void Begin() { begin_ = client_.output().tail().size(); }
  size_t begin() const { return begin_; }

  // Applies the effects of the command's transaction, after the transaction has succeeded.
  void Commit(const Context& context, const RunResult& result, const RunMode& mode);
  // Records the command's write. This part of Commit() suffices for a command with no other
  // effects.
  void NoteWrite(const CommitResult& applied, bool one_write, const RunMode& mode);
  // Reports a command to the statistics, SLOWLOG and MONITOR. Only the first run of a blocking
  // command is reported.
  void Record(const RedisCommand& command, Arguments arguments, int database, int64_t nanoseconds,
              std::string_view reply);

  // If the command has asked to wait (Call::Block), discards its reply and returns the request.
  std::optional<Context::Effects::Block> TakeBack();
  void End();

 private:
  void NotifyMonitors(std::string_view lines);

  ClientConnection& client_;
  size_t begin_ = 0;  // The offset of the command's reply in OutputBuffer::tail().
  // The command's write, if it is not yet as durable as the client requires.
  std::optional<OutputBuffer::Write> unacknowledged_;
  std::optional<Context::Effects::Block> block_;
  bool has_blocked_ = false;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_COMPLETION_H_
