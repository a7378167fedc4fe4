// A Call gives the implementation of a command access to its arguments, its reply and the data.
//
//   void Exists(Call& call) {
//     call.reply.Integer(call.Inspect(call[1]).has_value());
//   }
//
// A data command (see command_table.h) always runs within a vigil::Transaction. The same code
// serves a single command, EXEC and scripts. The transaction may run on any thread. It may also be
// retried, in which case the earlier reply is discarded. So a data command must use neither the
// session nor the node.
//
// Any other command runs once, on the thread of its session. That thread also serves other clients,
// so the command must not block (see Session::Defer and Session::Offload). In EXEC such a command
// runs after the transaction.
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
// A script's INFO is served by rerunning the script with a snapshot of the node's status (see
// Call::AbortToShowNode). This is the error if the script cannot be rerun.
inline constexpr std::string_view kNodeNotShownError =
    "ERR INFO cannot be called in a script that a replica has forwarded, after another function in "
    "MULTI, or by a function that does not spell out its name";

// Converts an error of the node to Redis' error reply, such as "READONLY You can't write ...".
std::string ErrorOf(const absl::Status& status);
// Returns the error reply for a read that could not be as fresh as CLIENT FRESHNESS requires.
std::string StaleError(const absl::Status& status);
std::string WrongArityError(std::string_view command);
std::string SubcommandError(std::string_view command, std::string_view subcommand);

// The state that the commands of one transaction share.
struct Context {
  Service& service;
  Session* session = nullptr;  // Null within a transaction.
  int database = 0;
  uint64_t tracker = 0;  // The id of the client whose reads are tracked (CLIENT TRACKING), or 0.
  std::shared_ptr<const acl::User> user = {};  // Null if the user has all permissions.
  // The id of the client that gets no invalidations for these writes (NOLOOP), or 0.
  uint64_t no_loop = 0;
  bool no_touch = false;  // True under CLIENT NO-TOUCH.
  Transaction* data = nullptr;
  // If not OK, the reason why this transaction is read-only although its commands may write.
  absl::Status refusal = {};
  const ShownNode* shown = nullptr;  // The node's status from just before the transaction, or null.
  bool forwarded = false;
  // True if the server must not serve its data because the data is stale. Set only for commands
  // with the flag kAllKeys.
  bool stale = false;

  // The outcome of one attempt of the transaction, and the work to do after it commits.
  struct Effects {
    std::string abort_error;  // If not empty, the transaction is rolled back with this error.
    // True if the transaction was aborted in order to rerun it with Context::shown set.
    bool needs_shown = false;
    bool published = false;
    bool popped = false;
    // False once a Lua function has run, because changes to its variables cannot be undone.
    bool repeatable = true;
    std::vector<std::pair<std::string, std::string>> local_messages;
    size_t local_message_bytes = 0;
    std::string monitor_lines;
    // The accesses that the ACL denied to scripts. They are recorded in ACL LOG.
    std::vector<std::pair<acl::Denial::Reason, std::string>> denials;
    struct Block {
      absl::Duration timeout;
      std::vector<std::string> again;
      static auto Members(auto& self) { return std::tie(self.timeout, self.again); }
    };
    std::optional<Block> block;

    // Returns true if nothing was aborted or published. The effects that only scripts and blocking
    // commands can have are not checked.
    bool empty() const { return abort_error.empty() && !published && local_messages.empty(); }
  };
  Effects effects = {};
};

class Call {
 public:
  Call(Context& context, const RedisCommand& called, Arguments words, Reply& out)
      : command(called), arguments(words), reply(out), context_(context) {}

  const RedisCommand& command;
  const Arguments arguments;  // arguments[0] is the name of the command.
  Reply& reply;

  // Runs the command. May be called more than once. Above maxmemory, a command with the flag
  // kDenyOom aborts the transaction.
  void Run();

  size_t size() const { return arguments.size(); }
  std::string_view operator[](size_t i) const { return arguments[i]; }

  Service& service() const { return context_.service; }
  // REQUIRES: in_transaction() is false, and the command does not have the flag kPure.
  Session& session() const { return *context_.session; }

  bool in_transaction() const { return context_.data != nullptr; }
  // Returns true if the client has subscriptions. Always false within a transaction.
  bool from_subscriber() const;
  // Returns a snapshot of the node's status, taken just before the transaction, or null. A script's
  // INFO needs the snapshot, because a transaction cannot query the node. The snapshot is
  // expensive, so it is taken only after AbortToShowNode().
  const ShownNode* shown() const { return context_.shown; }

  // If shown() is null and the transaction can be repeated, aborts the transaction so that it
  // reruns with shown() set. Returns true if the transaction was aborted.
  bool AbortToShowNode();
  void ForbidRepeat() { context_.effects.repeatable = false; }

  int database() const { return context_.database; }
  // Selects a database. A script that calls SELECT restores the previous database when it ends.
  void Select(int database) { context_.database = database; }

  // --- Parsing and checking. A function that returns nullopt or false has replied with the error.

  std::optional<int64_t> Integer(size_t i, std::string_view error = kNotAnIntegerError);
  // Parses argument `i` as the number of an existing database.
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
  // If not OK, the result is the reason why a kMayWrite command is running read-only.
  const absl::Status& refusal() const { return context_.refusal; }
  bool stale() const { return context_.stale; }
  // Returns argument `i` as a key name for a handle, as in call.data().Hash(call.Key(1)). If the
  // command is kReadOnly, each call counts as a keyspace hit or miss, and as a read for CLIENT
  // TRACKING.
  KeyName Key(size_t i) {
    if (command.has(kReadOnly)) Inspect(arguments[i]);
    return {arguments[i], {database()}};
  }
  // Asks to block the client. A kBlocking command calls Block() when it finds no data, and also
  // writes the reply that it must give within EXEC. If the client may wait, that reply is dropped,
  // and the command runs again when one of its keys changes. If `again` is not empty, it replaces
  // the arguments of the later runs.
  void Block(absl::Duration timeout, std::vector<std::string> again = {}) {
    context_.effects.block = {timeout, std::move(again)};
  }
  // These two functions look up a key of any type in the selected database. Both count as a
  // keyspace hit or miss if the command is kReadOnly. The ValueView is valid until the command
  // returns.
  std::optional<ValueView> Get(std::string_view key);
  std::optional<KeyInfo> Inspect(std::string_view key);

  // Publishes a keyspace notification, if notifications are enabled. If this command has created
  // the key, a type-specific event is preceded by the event `new`.
  void Notify(EventClass type, std::string_view event, std::string_view key) {
    Notify(type, event, key, database());
  }
  void Notify(EventClass type, std::string_view event, std::string_view key, int database);
  // Publishes a message to the subscribers of all nodes. If this node refuses writes, only this
  // node's subscribers get the message.
  absl::Status Publish(std::string_view channel, std::string_view message);

  // Undoes the whole transaction, also the other commands of its EXEC or script.
  // The client gets `error` in place of all their replies.
  void Abort(std::string error) {
    context_.effects.abort_error = std::move(error);
    context_.effects.needs_shown = false;
  }

  // Returns true if the ACL lets the client's user run `other` with `words`. See CheckRights().
  bool MayRun(const RedisCommand& other, Arguments words, bool reads_any_key = false) const;

  // Runs a command that a script has called, within this transaction, and writes the reply or error
  // to `out`. The command is refused if:
  //   - it is kNoScript, or is neither a data command nor kPure nor kShowsNode;
  //   - the user lacks the permission; or
  //   - it is kWrite, and this node accepts no writes.
  // REQUIRES: this command is kAllKeys, and `nested` was returned by CommandTable::Resolve.
  void RunNested(const RedisCommand& nested, Arguments words, Reply& out);

 private:
  void RunAdmitted();
  void Deny(const acl::Denial& denial, Reply& out);
  void OnLookup(std::string_view key, bool hit);
  bool Wants(EventClass type) const;
  absl::Status PublishLocally(std::string_view channel, std::string_view message);

  Context& context_;
  // The command's keys that did not exist before it ran. Filled only if the event `new` is enabled.
  std::set<std::string_view> absent_;
};

// Shorthands for parsing and checking functions. Both reply with `error`, and return the value by
// which the caller reports failure.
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
