// BlockingCommand: a command such as BLPOP, from its first run to its reply. After a run
// that has found nothing (Call::Block) it waits for its keys on this node, and runs again when
// it is its turn.
//
//   its key changes ─▶ ReadyClients ─▶ any session's thread ─┬─ runs it ─▶ its session replies
//                                                            └─ cannot ──▶ its session runs it
//
// Thread-safety: for the session's thread; what others use is under ReadyClients' lock.
// Lifetime: the service and the mailbox outlive it.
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
  // What another thread needs to run the command in the session's stead.
  struct Proxy {
    OwnedRun job;  // without commands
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

  // Grants what the last run has asked for, and returns when the waiting ends. The mailbox is
  // woken at each turn.
  absl::Time Wait(Context::Effects::Block block, std::optional<Proxy> proxy, absl::Time now);
  bool has_waited() const { return deadline_.has_value(); }
  // Some errors have other words for a client that has waited. The reply is from `begin` on.
  void RewordError(Reply& reply, size_t begin) const;

  // --- These REQUIRE: has_waited().

  // With a proxy other threads may run it, until Recall().
  void Delegate(std::optional<Proxy> proxy);
  // Whether another thread has run it, or has left its turn to the session.
  bool has_news() const { return has_news_; }
  // Returns what became of it, if another thread has run it to its end.
  std::optional<Served> Recall();
  // After Recall(): whether to run it again now. `forwards`: a replica sends writes to its master.
  bool TakeTurn(bool forwards);
  const RedisCommand& command() const { return command_; }
  Arguments arguments() const { return arguments_; }

 private:
  bool Serve() override;
  bool RunByProxy();
  void SetProxy(std::optional<Proxy> proxy);
  bool IsWorthARun(bool forwards) const;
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
  std::vector<std::string_view> arguments_;  // in words_
  std::optional<absl::Time> deadline_;
  std::optional<Proxy> proxy_;
  std::optional<Served> served_;
  std::atomic<bool> woken_{false};  // it is among the ReadyClients
  std::atomic<bool> has_news_{false};
  Subscription place_;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_SESSION_BLOCKING_COMMAND_H_
