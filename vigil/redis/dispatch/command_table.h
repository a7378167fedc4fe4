// CommandTable: what a port understands. One entry says how a command is checked,
// how it is run, and what COMMAND answers about it.
//
//   table.Add("string", {{"get", 2, kReadOnly | kFast, Get, {1, 1, 1}}});
//   table.Add("connection", {{"client|id", 2, kNoScript, ClientId}});
//   table.Add("list", {{"lmpop", -4, kWrite, LMPop, KeySpec::Counted(1)}});
//
// key_spec.h shows every way to say which arguments are keys.
//
// Thread-safety: filled before the port opens, and constant from then on.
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
  // A command with one of these three is a *data command*, unless it is kRecipe: it runs
  // in a transaction (call.h).
  kWrite = 1 << 0,
  kReadOnly = 1 << 1,
  // Where writes are refused it runs all the same, read-only: EVAL, PUBLISH.
  kMayWrite = 1 << 2,
  // It uses keys that its KeySpec does not name, or whole databases.
  kAllKeys = 1 << 3,
  // No data command, but it may run within a transaction: it uses neither the
  // session nor the node, and has no effect other than Call::Select.
  kPure = 1 << 4,
  // Neither, but a script may call it: it then knows the node by Call::shown.
  kShowsNode = 1 << 30,
  // It calls a recipe or a cache on the node (recipes/recipe_call.h). Unless it is kNoMulti, it
  // runs within the transaction of an EXEC. It then has a `cache_key`, or its first argument
  // names a queue.
  kRecipe = 1 << 29,
  // With kRecipe: it asks for a quorum even in a group whose mode has none, and is refused there.
  kNeedsQuorum = 1 << 27,
  kIsData = 1 << 28,  // set by the table

  kNoAuth = 1 << 5,      // allowed before AUTH
  kNoScript = 1 << 6,    // refused in scripts
  kNoMulti = 1 << 7,     // refused after MULTI
  kNotQueued = 1 << 8,   // runs at once after MULTI
  kSubscribed = 1 << 9,  // allowed to a subscriber in RESP2
  kAdmin = 1 << 10,      // not shown by MONITOR
  kSensitive = 1 << 11,  // MONITOR and SLOWLOG do not show its arguments
  kSkipSlowLog = 1 << 12,
  kStale = 1 << 16,     // allowed on a replica that must not serve stale data
  kBlocking = 1 << 21,  // it may call Call::Block
  kDenyOom = 1 << 13,   // it may add data, so it is refused above maxmemory

  // These inform the readers of COMMAND, and some imply a category.
  kPubSub = 1 << 14,
  kLoading = 1 << 15,
  kFast = 1 << 17,
  kAllowBusy = 1 << 18,
  kSkipMonitor = 1 << 19,
  kNoMandatoryKeys = 1 << 20,
  kDangerous = 1 << 22,
};

struct RedisCommand {
  std::string name;  // in lower case; "config|get" for a subcommand
  int arity = 0;     // with the name; -N: at least N
  uint32_t flags = 0;
  // Writes exactly one reply, or defers it. Called on many threads at once.
  std::function<void(Call&)> run = {};
  KeySpec keys = {};
  // If set, it changes the words of a call so that the master can run them (forwarding.h),
  // or returns false.
  std::function<bool(Call&, std::vector<std::string>&)> make_portable = {};
  // If set, it tells whether a call of this kMayWrite command is sure to write nothing, so that
  // CLIENT PAUSE WRITE need not hold it back. It is asked outside of any transaction.
  std::function<bool(Call&)> only_reads = {};
  // If set, it returns what a call invalidates, which the transaction of an EXEC must declare.
  CacheKey (*cache_key)(Arguments) = nullptr;

  // Set by the table.
  std::string_view category = {};
  acl::Categories categories = 0;  // with those that the flags imply
  size_t number = 0;               // its place in CommandTable::all()
  std::vector<const RedisCommand*> subcommands = {};

  bool has(uint32_t any) const { return (flags & any) != 0; }
  bool is_data() const { return has(kIsData); }
  bool is_subcommand() const { return name.find('|') != std::string::npos; }
  // Those that `keys` names.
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

// Why some words call no command.
struct Unresolved {
  enum class Kind { kUnknown, kWrongArity, kRefused };  // the last: see RefuseAll

  Kind kind = Kind::kUnknown;
  std::string error = {};  // Redis' reply
};

class CommandTable {
 public:
  CommandTable() = default;
  CommandTable(const CommandTable&) = delete;
  CommandTable& operator=(const CommandTable&) = delete;

  // `category` is Redis' ACL category without the @ ("keyspace", "string", "hash",
  // "list", "set", "sortedset", "stream", "geo", "hyperloglog"), several with spaces
  // between them (SORT has "set sortedset list"), or empty; a literal.
  // A command replaces an earlier one of its name. The first
  // subcommand also adds its container, and a HELP that lists the subcommands.
  void Add(std::string_view category, std::initializer_list<RedisCommand> commands);
  // Commands of Redis that are not here. Their error ends with `why`. `names` are
  // separated by spaces. Both are literals.
  void AddMissing(std::string_view names, std::string_view why);
  // For a table that stays empty: the reply to every command; a literal.
  void RefuseAll(std::string_view error) { refusal_ = error; }
  bool IsMissing(std::string_view name) const { return missing_.contains(name); }

  // Obeys Config::renamings, once the table is filled. Find and Resolve then know a command
  // only by its new name, if that is not empty. Rights go by the old one.
  absl::Status Rename(const ConfigLines& renamings);
  // Old and new names in turn.
  const std::deque<std::string>& renamed() const { return renamed_; }

  // By its full name in any case; null if there is none.
  const RedisCommand* Find(std::string_view name) const;
  // The command or subcommand that `arguments` call. If there is none, or the
  // number of arguments is wrong: null, and `why` is set.
  // REQUIRES: `arguments` is not empty.
  const RedisCommand* Resolve(Arguments arguments, Unresolved& why) const;

  // With containers and subcommands.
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
