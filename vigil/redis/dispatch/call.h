// Call: what a command is written against: its arguments, its reply, and the data.
//
//   void Exists(Call& call) {
//     call.reply.Integer(call.Inspect(call[1]).has_value());
//   }
//
// A data command (command_table.h) is written once, and runs alone, in EXEC or in a
// script, always within a vigil::Transaction. So it may run again, with its reply
// taken back, and on any thread; and it must use neither the session nor the node.
//
// Any other command runs once, on the thread of its session, which serves other
// clients, too: it must not wait (Session::Defer, Session::Offload). In EXEC it runs
// after the transaction.
#ifndef VIGIL_REDIS_DISPATCH_CALL_H_
#define VIGIL_REDIS_DISPATCH_CALL_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "vigil/redis/acl/user.h"
#include "vigil/redis/dispatch/command_table.h"
#include "vigil/redis/pubsub/notifications.h"
#include "vigil/redis/resp/reply.h"
#include "vigil/redis/resp/request_parser.h"
#include "vigil/transaction.h"

namespace vigil::redis {

class Service;
class Session;
struct ShownNode;

inline constexpr std::string_view kSyntaxError = "ERR syntax error";
inline constexpr std::string_view kNotAnIntegerError =
    "ERR value is not an integer or out of range";
inline constexpr std::string_view kWrongTypeError =
    "WRONGTYPE Operation against a key holding the wrong kind of value";
inline constexpr std::string_view kReadOnlyError =
    "READONLY You can't write against a read only replica.";
inline constexpr std::string_view kReadOnlyScriptError =
    "ERR Write commands are not allowed from read-only scripts.";
inline constexpr std::string_view kOutOfMemoryError =
    "OOM command not allowed when used memory > 'maxmemory'.";
inline constexpr std::string_view kMasterDownError =
    "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.";
// The reply to INFO where Call::AbortToShowNode cannot help.
inline constexpr std::string_view kNodeNotShownError =
    "ERR INFO cannot be called in a script that a replica has forwarded, after another function in "
    "MULTI, or by a function that does not spell out its name";

// Redis' error for a status of the node: "READONLY You can't write ...".
std::string ErrorOf(const absl::Status& status);
// For a read that was not as fresh as CLIENT FRESHNESS asks for.
std::string StaleError(const absl::Status& status);
std::string WrongArityError(std::string_view command);
std::string SubcommandError(std::string_view command, std::string_view subcommand);

// What the commands of one transaction share.
struct Context {
  Service& service;
  Session* session = nullptr;  // null within a transaction
  int database = 0;
  uint64_t tracker = 0;                        // the client that caches what is read; 0: none
  std::shared_ptr<const acl::User> user = {};  // null: one with all rights
  uint64_t no_loop = 0;   // the client that is not told of these writes; 0: none
  bool no_touch = false;  // CLIENT NO-TOUCH
  Transaction* data = nullptr;
  // Not OK: why this transaction is read-only although its commands may write.
  absl::Status refusal = {};
  const ShownNode* shown = nullptr;  // from just before the transaction
  bool forwarded = false;
  bool stale = false;  // it must not serve its data; set only with kAllKeys

  // What a run of the transaction leaves to be done once it has counted.
  struct Effects {
    std::string abort_error;   // not empty: it is undone
    bool needs_shown = false;  // that is why: it runs again, with Context::shown
    bool published = false;
    bool popped = false;
    bool repeatable = true;  // no function has run, whose variables cannot be undone
    std::vector<std::pair<std::string, std::string>> local_messages;
    size_t local_message_bytes = 0;
    std::string monitor_lines;
    // What scripts were refused, for ACL LOG.
    std::vector<std::pair<acl::Denial::Reason, std::string>> denials;
    struct Block {
      absl::Duration timeout;
      std::vector<std::string> again;
      static auto Members(auto& self) { return std::tie(self.timeout, self.again); }
    };
    std::optional<Block> block;

    // Of a command that is neither a script nor blocking.
    bool empty() const { return abort_error.empty() && !published && local_messages.empty(); }
  };
  Effects effects = {};
};

class Call {
 public:
  Call(Context& context, const RedisCommand& called, Arguments words, Reply& out)
      : command(called), arguments(words), reply(out), context_(context) {}

  const RedisCommand& command;
  const Arguments arguments;  // [0] is the name
  Reply& reply;

  // Runs the command, perhaps again. Above maxmemory, one that is kDenyOom aborts.
  void Run();

  size_t size() const { return arguments.size(); }
  std::string_view operator[](size_t i) const { return arguments[i]; }

  Service& service() const { return context_.service; }
  // REQUIRES: neither in_transaction() nor kPure.
  Session& session() const { return *context_.session; }

  bool in_transaction() const { return context_.data != nullptr; }
  // Never within a transaction.
  bool from_subscriber() const;
  // For a command that is kShowsNode: null, unless a script has called it.
  const ShownNode* shown() const { return context_.shown; }

  // Aborts the transaction if it lacks shown(), and can run again with that. Says whether it did.
  bool AbortToShowNode();
  void ForbidRepeat() { context_.effects.repeatable = false; }

  int database() const { return context_.database; }
  // A script that selects a database selects the former one when it ends.
  void Select(int database) { context_.database = database; }

  // --- These reply with the error if they return nullopt or false.

  std::optional<int64_t> Integer(size_t i, std::string_view error = kNotAnIntegerError);
  // The number of a database that exists.
  std::optional<int> Database(size_t i);
  bool Check(const absl::Status& status) {
    if (!status.ok()) reply.Error(ErrorOf(status));
    return status.ok();
  }
  template <typename T>
  bool Check(const absl::StatusOr<T>& result) {
    return Check(result.status());
  }

  // --- For data commands.

  Transaction& data() const { return *context_.data; }
  // Not OK: why a command that is kMayWrite runs read-only.
  const absl::Status& refusal() const { return context_.refusal; }
  bool stale() const { return context_.stale; }
  // Argument `i` as the key of a handle: call.data().Hash(call.Key(1)). If the command is
  // kReadOnly, each call counts as a hit or a miss, and for tracking.
  KeyName Key(size_t i) {
    if (command.has(kReadOnly)) Inspect(arguments[i]);
    return {arguments[i], {database()}};
  }
  // For a kBlocking command that has found nothing, and replies as it must in EXEC. If the
  // client may wait, that reply is dropped, and the command runs again when one of its keys
  // has changed: with `again` as its arguments, unless that is empty.
  void Block(absl::Duration timeout, std::vector<std::string> again = {}) {
    context_.effects.block = {timeout, std::move(again)};
  }
  // A key of any type in the selected database. Both count as a hit or a miss if the
  // command is kReadOnly. The view ends with the command.
  std::optional<ValueView> Get(std::string_view key);
  std::optional<KeyInfo> Inspect(std::string_view key);

  // A keyspace notification, if they are on. One of a data type is preceded by `new`
  // if this command has made the key.
  void Notify(EventClass type, std::string_view event, std::string_view key) {
    Notify(type, event, key, database());
  }
  void Notify(EventClass type, std::string_view event, std::string_view key, int database);
  // To the subscribers of all nodes; where writes are refused, of this one.
  absl::Status Publish(std::string_view channel, std::string_view message);

  // Undoes the whole transaction, also the other commands of its EXEC or script.
  // The client gets `error` in place of all their replies.
  void Abort(std::string error) {
    context_.effects.abort_error = std::move(error);
    context_.effects.needs_shown = false;
  }

  // As CheckRights, for the client's user.
  bool MayRun(const RedisCommand& other, Arguments words, bool reads_any_key = false) const;

  // Runs a command of a script in this transaction, and writes its reply, perhaps
  // an error, to `out`. Refuses what is kNoScript, or neither a data command nor
  // kPure or kShowsNode; what the user may not do; and what is kWrite, if this node
  // takes no writes.
  // REQUIRES: this command is kAllKeys; `nested` is from CommandTable::Resolve.
  void RunNested(const RedisCommand& nested, Arguments words, Reply& out);

 private:
  void RunAdmitted();
  void Deny(const acl::Denial& denial, Reply& out);
  void OnLookup(std::string_view key, bool hit);
  bool Wants(EventClass type) const;
  absl::Status PublishLocally(std::string_view channel, std::string_view message);

  Context& context_;
  std::set<std::string_view> absent_;  // of its keys, if `new` is wanted
};

// For a function that parses or checks: these reply with `error`, and return its failure.
inline std::nullopt_t Refuse(Call& call, std::string_view error) {
  call.reply.Error(error);
  return std::nullopt;
}
inline bool Reject(Call& call, std::string_view error) {
  call.reply.Error(error);
  return false;
}

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_DISPATCH_CALL_H_
