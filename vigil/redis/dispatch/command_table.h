// A CommandTable lists the commands that a port supports. Each entry says how the command is
// validated, how it is run, and what COMMAND reports about it.
//
//   table.Add("string", {{"get", 2, kReadOnly | kFast, Get, {1, 1, 1}}});
//   table.Add("connection", {{"client|id", 2, kNoScript, ClientId}});
//   table.Add("list", {{"lmpop", -4, kWrite, LMPop, KeySpec::Counted(1)}});
//
// key_spec.h shows every way to say which arguments are keys.
//
// Thread-safety: the table is filled before the port opens, and is read-only afterwards.
#ifndef VIGIL_REDIS_DISPATCH_COMMAND_TABLE_H_
#define VIGIL_REDIS_DISPATCH_COMMAND_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "vigil/cache_options.h"
#include "vigil/redis/acl/request.h"
#include "vigil/redis/config/lines.h"
#include "vigil/redis/dispatch/key_spec.h"
#include "vigil/redis/resp/request_parser.h"

namespace vigil::redis {

class Call;

enum CommandFlag : uint32_t {
  // A command with one of the next three flags is a *data command*, unless it also has kRecipe. A
  // data command runs in a transaction (see call.h).
  kWrite = 1 << 0,
  kReadOnly = 1 << 1,
  // The command may write. If the node refuses writes, the command still runs, but read-only.
  // Examples are EVAL and PUBLISH.
  kMayWrite = 1 << 2,
  // The command uses whole databases, or keys that its KeySpec does not name.
  kAllKeys = 1 << 3,
  // The command is not a data command, but may run within a transaction. It uses neither the
  // session nor the node, and has no side effect other than Call::Select.
  kPure = 1 << 4,
  // The command is neither a data command nor kPure, but a script may call it. In a script, the
  // command gets the node's status from Call::shown().
  kShowsNode = 1 << 30,
  // The command calls a recipe (lock, queue or rate limiter) or a cache on the node; see
  // recipes/recipe_call.h. A kRecipe command without kNoMulti may be queued after MULTI, and EXEC
  // runs it within the transaction. Every kRecipe command without kNoMulti must therefore have a
  // `cache_key`, or name a queue in its first argument.
  kRecipe = 1 << 29,
  // Used with kRecipe. By default the command waits until a quorum has its write. A group that may
  // fail over without a majority then refuses the command, instead of weakening that guarantee.
  kNeedsQuorum = 1 << 27,
  // Used with kRecipe. By default the command also waits for the replicas that are in sync.
  kAwaitsInSync = 1 << 26,
  kIsData = 1 << 28,  // Marks a data command. The table sets this flag.

  kNoAuth = 1 << 5,      // Allowed before AUTH.
  kNoScript = 1 << 6,    // Refused in scripts.
  kNoMulti = 1 << 7,     // Refused after MULTI.
  kNotQueued = 1 << 8,   // Runs immediately after MULTI, instead of being queued.
  kSubscribed = 1 << 9,  // Allowed on a RESP2 connection that has subscriptions.
  kAdmin = 1 << 10,      // An administrative command, which MONITOR does not show.
  kSensitive = 1 << 11,  // MONITOR and SLOWLOG hide the command's arguments.
  kSkipSlowLog = 1 << 12,
  kStale = 1 << 16,     // Allowed on a replica that must not serve its stale data.
  kBlocking = 1 << 21,  // The command may call Call::Block.
  kDenyOom = 1 << 13,   // The command may add data, so it is refused above maxmemory.

  // The remaining flags are mainly reported by COMMAND. Some of them imply an ACL category.
  kPubSub = 1 << 14,
  kLoading = 1 << 15,
  kFast = 1 << 17,
  kAllowBusy = 1 << 18,
  kSkipMonitor = 1 << 19,
  kNoMandatoryKeys = 1 << 20,
  kDangerous = 1 << 22,
};

struct RedisCommand {
  std::string name;  // In lower case. A subcommand has a name such as "config|get".
  int arity = 0;     // The number of words, including the name. -N means at least N.
  uint32_t flags = 0;
  // Writes exactly one reply, or defers it. Called on many threads at once.
  std::function<void(Call&)> run = {};
  KeySpec keys = {};
  // Optional. Rewrites the words of a call so that the master can run the call (see forwarding.h).
  // Returns false if the call cannot be forwarded.
  std::function<bool(Call&, std::vector<std::string>&)> make_portable = {};
  // Optional, for a kMayWrite command. Returns true if the call is certain to write nothing, so
  // that CLIENT PAUSE WRITE need not delay the call. Called outside of any transaction.
  std::function<bool(Call&)> only_reads = {};
  // Optional. Returns the cache key that a call invalidates. The transaction of an EXEC must
  // declare that key in advance.
  CacheKey (*cache_key)(Arguments) = nullptr;

  // The table sets the remaining fields.
  std::string_view category = {};
  acl::Categories categories = 0;  // Includes the categories that the flags imply.
  size_t number = 0;               // The command's index in CommandTable::all().
  std::vector<const RedisCommand*> subcommands = {};

  bool has(uint32_t any) const { return (flags & any) != 0; }
  bool is_data() const { return has(kIsData); }
  bool is_subcommand() const { return name.find('|') != std::string::npos; }
  // Calls `visit` with each argument that `keys` identifies as a key.
  template <typename Visit>
  void ForEachKey(Arguments arguments, Visit visit) const {
    keys.fixed.ForEach(arguments, visit);
    if (keys.movable()) keys.Find(arguments).keys.ForEach(arguments, visit);
  }
  bool Accepts(size_t arguments) const {
    return arity >= 0 ? arguments == static_cast<size_t>(arity)
                      : arguments >= static_cast<size_t>(-arity);
  }
};

// The reason why CommandTable::Resolve() found no command to run.
struct Unresolved {
  enum class Kind { kUnknown, kWrongArity, kRefused };  // For kRefused, see RefuseAll().

  Kind kind = Kind::kUnknown;
  std::string error = {};  // The error reply, as Redis words it.
};

class CommandTable {
 public:
  CommandTable() = default;
  CommandTable(const CommandTable&) = delete;
  CommandTable& operator=(const CommandTable&) = delete;

  // Adds `commands`. `category` is a string literal with their ACL category, without the @, such as
  // "keyspace", "string" or "sortedset". It may be empty, or list several categories separated by
  // spaces (SORT has "set sortedset list").
  //
  // A command replaces an earlier command of the same name. Adding the first subcommand also adds
  // the parent command, and a HELP subcommand that lists the subcommands.
  void Add(std::string_view category, std::initializer_list<RedisCommand> commands);
  // Declares Redis commands that this table lacks. Calling one gives an error that ends with `why`.
  // `names` are separated by spaces. Both arguments must be string literals.
  void AddMissing(std::string_view names, std::string_view why);
  // Sets the error with which the table answers every command that it lacks. `error` must be a string
  // literal.
  void RefuseAll(std::string_view error) { refusal_ = error; }
  bool IsMissing(std::string_view name) const { return missing_.contains(name); }

  // Applies the `rename-command` lines of Config::renamings. Call Rename() after the table is
  // filled. Find() and Resolve() then know a command only by its new name, and an empty new name
  // disables the command. ACL rules still use the old name.
  absl::Status Rename(const ConfigLines& renamings);
  // Returns the renamings as a list in which each old name is followed by its new name.
  const std::deque<std::string>& renamed() const { return renamed_; }

  // Looks up a command by its full name, ignoring case. Returns null if there is no such command.
  const RedisCommand* Find(std::string_view name) const;
  // Returns the command or subcommand that `arguments` call. If there is no such command, or the
  // number of arguments is wrong, sets `why` and returns null.
  // REQUIRES: `arguments` is not empty.
  const RedisCommand* Resolve(Arguments arguments, Unresolved& why) const;

  // Returns all entries, including subcommands and their parent commands.
  const std::deque<RedisCommand>& all() const { return commands_; }

 private:
  RedisCommand& Put(std::string_view category, RedisCommand command);
  std::string UnknownCommand(Arguments arguments) const;

  std::deque<RedisCommand> commands_;
  std::deque<std::string> renamed_;
  absl::flat_hash_map<std::string_view, RedisCommand*> by_name_;
  absl::flat_hash_map<std::string_view, std::string_view> missing_;
  std::string_view refusal_;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_DISPATCH_COMMAND_TABLE_H_
