// Session: one client, from the bytes that it sends to the bytes that it gets. It
// knows no socket: a connection, or a test, fills input(), calls Run(), hands
// TakeAckRequest() to an AckBatch, and empties output().
//
// The data commands of a pipeline go in *runs* (run.h), which share their locks.
//
// Commands run in order. While one waits (Defer, Offload), or a pipeline waits for
// its Ack, the client's later commands do, too; other clients' do not.
//
// Thread-safety: one thread at a time. Others reach it through its Mailbox.
#ifndef VIGIL_REDIS_SESSION_SESSION_H_
#define VIGIL_REDIS_SESSION_SESSION_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "vigil/redis/dispatch/runner.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/redis/pubsub/mailbox.h"
#include "vigil/redis/resp/reply.h"
#include "vigil/redis/resp/request_parser.h"
#include "vigil/redis/session/blocking_command.h"
#include "vigil/redis/session/input_buffer.h"
#include "vigil/redis/session/output_buffer.h"
#include "vigil/redis/session/run.h"

namespace vigil::redis {

// Writes one reply, on the session's thread.
using WriteReply = std::function<void(Reply&)>;

// What commands change about their connection. RESET restores it.
struct SessionState {
  enum class Replies { kOn, kOff, kSkipNext, kSkip };

  std::string name;
  int database = 0;
  int protocol = 2;
  Login login;
  std::optional<Ack> ack;  // else that of the options
  Receipt last_write;      // for WAIT; index 0: none
  Replies replies = Replies::kOn;
  bool monitor = false;
  bool no_evict = false;
  bool no_touch = false;
  bool rdb_only = false;  // by REPLCONF: of SYNC it wants only the file
  std::optional<TrackingMode> tracking;

  bool in_multi = false;
  bool multi_failed = false;  // a command could not be queued
  CommandQueue queue;         // with the watched keys

  std::array<std::set<std::string, std::less<>>, kTopics> subscriptions;

  void EndMulti() {
    in_multi = multi_failed = false;
    queue = {};
  }
  bool has_subscriber_limits() const { return is_subscriber() || monitor; }
  bool is_subscriber() const {
    return !subscriptions[kChannel].empty() ||
           !subscriptions[kPattern].empty() ||
           !subscriptions[kShardChannel].empty();
  }
};

class Session {
 public:
  // `wake` asks for a call of Run(); see Mailbox::SetWake. A client that is not
  // admitted (clients_max, protected mode) has its error in output(), and is done.
  Session(Service& service, Peer peer, std::function<void()> wake,
          absl::Time now);
  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // --- For the connection.

  InputBuffer& input() { return input_; }
  OutputBuffer& output() { return output_; }
  // Handles the mail, and runs the commands that are complete.
  void Run(absl::Time now);
  // After each Run(): the write for whose Ack the replies have begun to wait, if any.
  // Answer it by EndAckWait() and another Run().
  std::optional<OutputBuffer::Write> TakeAckRequest() {
    return std::exchange(ack_request_, std::nullopt);
  }
  void EndAckWait(const absl::Status& status) { ack_answer_ = status; }
  // The client will send no more. Run() then finishes what it has sent.
  void EndInput() { input_ended_ = true; }
  bool wants_input() const;
  // Whether the connection is to be closed now.
  bool done() const;
  // When Run() is due even if nothing happens.
  absl::Time deadline() const;

  // --- For commands.

  Service& service() { return service_; }
  SessionState& state() { return state_; }
  Mailbox& mailbox() { return *mailbox_; }
  const RedisServerOptions& options() const { return *options_; }
  absl::Time now() const { return now_; }
  Ack ack() const { return state_.ack.value_or(options_->ack); }
  bool needs_auth() const { return state_.login.needs_auth(); }
  const acl::User& user() const { return *state_.login.user; }

  // False within EXEC, where a command such as WAIT answers at once.
  bool may_wait() const { return !in_exec_; }
  // The running command writes no reply now. It calls the result later, on any
  // thread, even after the session has ended. If it has not by `deadline`, or
  // CLIENT UNBLOCK comes first, `on_timeout` writes the reply instead.
  // REQUIRES: may_wait().
  std::function<void(WriteReply)> Defer(
      absl::Time deadline = absl::InfiniteFuture(), WriteReply on_timeout = {});
  // After Defer(), until the reply: each Run() calls `check`, which returns when a Run() is
  // due at the latest.
  void CheckWhileDeferred(std::function<absl::Time()> check) {
    wait_.check = std::move(check);
  }
  // Calls `work`, which may wait for a bounded time, on another thread; what it
  // returns writes the reply. It must own what it uses, except the service and its
  // node. Within EXEC it runs at once, and writes to `reply`.
  void Offload(Reply& reply, std::function<WriteReply()> work);
  // Ends a Defer() that has an `on_timeout`: by that, or by an error.
  void Unblock(bool with_error);

  // EXEC: runs the queue.
  void Exec(Reply& reply);
  // Writes to the output what was pushed so far, such as the last messages of a
  // subscription, which must come before the reply that ends it.
  void FlushPushed();
  // Ends subscriptions and MONITOR, and restores the state of a new connection.
  void Reset();
  // Makes the present state known to CLIENT LIST.
  void PublishInfo();

  void CloseAfterReply() { closing_ = true; }

 private:
  // What the session waits for; nothing else runs meanwhile.
  struct Wait {
    enum class Kind { kNone, kDeferred, kWorker, kPause };
    Kind kind = Kind::kNone;
    absl::Time deadline = absl::InfiniteFuture();
    WriteReply on_timeout = {};
    std::function<absl::Time()> check = {};
    absl::Time check_at = absl::InfiniteFuture();
  };

  void HandleMail();
  void TakeChanges();
  bool RunNextCommand();
  bool ParseRun();
  void Dispatch(Arguments arguments);
  void Reject(const RedisCommand* command, std::string_view error);
  bool Paused(const RedisCommand& command);
  void Execute(const RedisCommand& command, Arguments arguments);
  void ExecuteRun();
  bool MayShareLocks() const;
  bool GoesOn(const Context& context, const RunMode& mode, Reply& reply);
  std::shared_ptr<OwnedRun> NewJob(CommandQueue queue, bool is_exec);
  void StartWaiting(std::shared_ptr<OwnedRun> job, Reply& reply);
  void RunOnWorker(std::shared_ptr<OwnedRun> job, Reply& reply);
  void FinishJob(OwnedRun& job, const RunResult& result, Reply& reply);
  void NoteWrite(const CommitResult& applied, bool one_write,
                 const RunMode& mode);
  void Commit(const Context& context, const RunResult& result);
  void Record(const RedisCommand& command, Arguments arguments, int database,
              int64_t nanoseconds, std::string_view reply);
  void TellMonitors(std::string_view lines);
  bool Blocks(size_t begin);
  void RetryBlocked();
  bool RecallBlocked();
  bool MayRunBlocked() const;
  std::optional<BlockingCommand::Proxy> NewProxy();
  void EndReply(size_t begin);
  std::function<void(WriteReply)> Suspend(Wait wait);
  void Resume(const WriteReply& write);
  void AwaitAck();
  void OnAck(const absl::Status& status);
  void OutputOverflowed();
  void Disconnect(std::string_view why);

  Reply NewReply();
  Context NewContext();
  RunMode run_mode() const;
  size_t output_bytes_max() const;
  absl::Time idle_deadline() const;
  absl::Time auth_deadline() const;

  Service& service_;
  const std::shared_ptr<Mailbox> mailbox_;
  uint64_t options_version_;
  std::shared_ptr<const RedisServerOptions> options_;

  InputBuffer input_;
  RequestParser parser_;
  Stopwatch stopwatch_;  // since the last command has ended
  OutputBuffer output_;
  SessionState state_;
  ClientInfo info_;
  absl::Time now_;

  CommandRun run_;
  size_t reply_begin_ = 0;  // of the running command, in the tail of the output
  // Of the running command, if its write has not reached this Ack yet.
  std::optional<OutputBuffer::Write> unacknowledged_;
  Wait wait_;
  std::optional<AsyncOperation> forwarded_;  // what Forward() has returned last
  std::unique_ptr<BlockingCommand> blocking_;  // if the running command is one
  uint64_t waits_ = 0;    // tells a late answer from the present wait's
  bool stranger_ = true;  // see Clients
  bool awaiting_ack_ = false;
  Receipt awaited_;
  std::optional<OutputBuffer::Write> ack_request_;
  std::optional<absl::Status> ack_answer_;
  absl::Time awaited_since_;
  absl::Time ask_again_at_ = absl::InfiniteFuture();  // for the Ack
  bool in_exec_ = false;
  bool input_ended_ = false;
  bool closing_ = false;
  bool closed_ = false;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_SESSION_H_
