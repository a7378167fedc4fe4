// A BlockingCommand represents a command such as BLPOP, from its first run until its reply. If a
// run finds no data (Call::Block), the command joins a wait queue for its keys on this node. The
// command runs again when its turn comes.
//
// When one of the keys changes, the command is queued in ReadyClients. The thread of any session
// may then run the command, and the command's own session sends the reply. If that thread cannot
// run the command, the command's own session runs it.
//
// Thread-safety: the public methods are for the session's thread. The members that other threads
// use are protected by the lock of ReadyClients.
// Lifetime: the service and the mailbox must outlive the command.
#ifndef VIGIL_REDIS_SESSION_BLOCKING_COMMAND_H_
#define VIGIL_REDIS_SESSION_BLOCKING_COMMAND_H_

#include <atomic>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "vigil/node.h"
#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/dispatch/runner.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/redis/pubsub/mailbox.h"

namespace vigil::redis {

inline constexpr std::string_view kDemotedError =
    "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)";

class BlockingCommand final : private ReadyClients::Waiter {
 public:
  // The state that another thread needs to run the command on behalf of the session.
  struct Proxy {
    OwnedRun job;  // The client's context. The job's command queue is empty.
    RunMode mode;
    Login login;
  };
  struct Served {
    OwnedRun job;
    RunResult result;
  };

  BlockingCommand(Service& service, Mailbox& mailbox, const RedisCommand& command,
                  Arguments arguments, int database)
      : service_(service),
        node_(*service.node()),
        mailbox_(mailbox),
        command_(command),
        database_(database),
        words_(arguments.begin(), arguments.end()) {}
  ~BlockingCommand();

  // Starts or continues the wait that the last run has requested in `block`, and returns the
  // deadline of the wait. The mailbox is woken each time the command's turn comes.
  absl::Time Wait(Context::Effects::Block block, std::optional<Proxy> proxy, absl::Time now);
  bool has_waited() const { return deadline_.has_value(); }
  // If the client has waited, replaces a READONLY error with kDemotedError, as Redis does. The
  // command's reply starts at offset `begin`.
  void RewordError(Reply& reply, size_t begin) const;

  // --- The following functions require has_waited().

  // If `proxy` is set, allows other threads to run the command until Recall() is called.
  void Delegate(std::optional<Proxy> proxy);
  // Returns true if another thread has run the command, or has found that the session must run it.
  bool needs_session() const { return needs_session_; }
  // Stops other threads from running the command. Returns the result if one of them has completed
  // it.
  std::optional<Served> Recall();
  // Called after Recall(). Returns true if the session should run the command again now. `forwards`
  // is true if a replica forwards writes to its master.
  bool TakeTurn(bool forwards);
  const RedisCommand& command() const { return command_; }
  Arguments arguments() const { return arguments_; }

 private:
  bool Serve() override;
  bool RunByProxy();
  void SetProxy(std::optional<Proxy> proxy);
  bool ShouldRetry(bool forwards) const;
  ValueType type() const;
  bool reads_group() const { return command_.name == "xreadgroup"; }
  std::vector<KeyName> AwaitedKeys() const;
  std::string Queue() const;
  bool HasType(const KeyName& key) const;

  Service& service_;
  Node& node_;
  Mailbox& mailbox_;
  const RedisCommand& command_;
  const int database_;
  std::vector<std::string> words_;
  std::vector<std::string_view> arguments_;  // Views into `words_`.
  std::optional<absl::Time> deadline_;
  std::optional<Proxy> proxy_;
  std::optional<Served> served_;
  std::atomic<bool> woken_{false};  // True while the command is queued in ReadyClients.
  std::atomic<bool> needs_session_{false};
  Subscription place_;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_BLOCKING_COMMAND_H_
