// COMMAND and its subcommands, which describe the entries of the CommandTable.
#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "engine/record/glob.h"
#include "vigil/redis/commands/groups.h"
#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

// This flag is never stored in the command table. It is derived from the command's KeySpec.
constexpr uint32_t kMovableKeys = 1u << 31;

// The names of the flags, in the order in which Redis lists them.
constexpr std::pair<uint32_t, std::string_view> kFlagNames[] = {
    {kWrite, "write"},
    {kReadOnly, "readonly"},
    {kDenyOom, "denyoom"},
    {kAdmin, "admin"},
    {kPubSub, "pubsub"},
    {kNoScript, "noscript"},
    {kBlocking, "blocking"},
    {kLoading, "loading"},
    {kStale, "stale"},
    {kSkipMonitor, "skip_monitor"},
    {kSkipSlowLog, "skip_slowlog"},
    {kFast, "fast"},
    {kNoAuth, "no_auth"},
    {kNoMandatoryKeys, "no_mandatory_keys"},
    {kNoMulti, "no_multi"},
    {kMovableKeys, "movablekeys"},
    {kAllowBusy, "allow_busy"}};

std::vector<std::string> CategoriesOf(const RedisCommand& command) {
  std::vector<std::string> names;
  for (const std::string_view name : acl::kCategoryNames) {
    if (command.categories & acl::CategoryNamed(name)) names.push_back(Concat({"@", name}));
  }
  return names;
}

void StatusSet(const std::vector<std::string>& names, Reply& reply) {
  reply.Set(names.size());
  for (const std::string& name : names) reply.Status(name);
}

// Writes the access flags of a key. The table does not say what a command does to each key, so
// every key gets the widest access that the command may need. Redis does the same for the commands
// of old modules.
void DescribeKeyUse(const RedisCommand& command, Reply& reply) {
  const std::string_view flags = command.has(kPubSub)              ? "not_key"
                                 : command.has(kWrite | kMayWrite) ? "RW access update"
                                                                   : "RO access";
  StatusSet(*SplitWords(flags), reply);
}

// One of the two steps of a Redis key specification: "begin_search" or "find_keys".
struct KeySearchStep {
  std::string_view type = "unknown";
  std::vector<std::pair<std::string_view, int>> numbers = {};
  std::string_view keyword = {};

  static KeySearchStep Index(int index) { return {"index", {{"index", index}}}; }
  static KeySearchStep Keyword(std::string_view word, int from) {
    return {"keyword", {{"startfrom", from}}, word};
  }
  static KeySearchStep Range(int last, int step, int limit = 0) {
    return {"range", {{"lastkey", last}, {"keystep", step}, {"limit", limit}}};
  }
  static KeySearchStep Counted(int step) {
    return {"keynum", {{"keynumidx", 0}, {"firstkey", 1}, {"keystep", step}}};
  }

  void Write(std::string_view name, Reply& reply) const {
    reply.Bulk(name);
    reply.Map(2);
    reply.Field("type", type);
    reply.Bulk("spec");
    reply.Map(numbers.size() + !keyword.empty());
    if (!keyword.empty()) reply.Field("keyword", keyword);
    for (const auto& [field, number] : numbers) reply.Field(field, number);
  }
};

void DescribeKeySpecs(const RedisCommand& command, Reply& reply) {
  using Step = KeySearchStep;
  const KeySpec& keys = command.keys;
  std::vector<std::pair<Step, Step>> specs;
  if (const auto [first, last, step] = keys.fixed; first != 0)
    specs.emplace_back(Step::Index(first), Step::Range(last < 0 ? last : last - first, step));
  if (keys.search == KeySpec::Search::kCounted) {
    specs.emplace_back(Step::Index(keys.from), Step::Counted(keys.counted_step));
  } else if (keys.search == KeySpec::Search::kStreams) {
    // Tell clients to search for STREAMS from its earliest possible index: the minimum argument
    // count, less 3 for STREAMS, one key and one id.
    specs.emplace_back(Step::Keyword("STREAMS", -command.arity - 3), Step::Range(-1, 1, 2));
  } else if (keys.search == KeySpec::Search::kStore) {
    for (const std::string_view word : {"STORE", "STOREDIST"})
      specs.emplace_back(Step::Keyword(word, keys.from), Step::Range(0, 1));
  } else if (keys.search == KeySpec::Search::kSort) {
    specs.emplace_back();
  }
  reply.Set(specs.size());
  for (const auto& [begin, find] : specs) {
    reply.Map(3);
    reply.Bulk("flags");
    DescribeKeyUse(command, reply);
    begin.Write("begin_search", reply);
    find.Write("find_keys", reply);
  }
}

void Describe(const RedisCommand& command, Reply& reply) {
  std::vector<std::string> flags;
  for (const auto& [flag, name] : kFlagNames) {
    // Omit "readonly" for the FUNCTION subcommands. Redis does the same, because it does not count
    // function libraries as data.
    if (flag == kReadOnly && command.name.starts_with("function|")) continue;
    if (flag == kMovableKeys ? command.keys.movable() : command.has(flag)) flags.emplace_back(name);
  }
  reply.Array(10);
  reply.Bulk(command.name);
  reply.Integer(command.arity);
  StatusSet(flags, reply);
  const KeyRange& fixed = command.keys.fixed;
  for (const int index : {fixed.first, fixed.last, fixed.step}) reply.Integer(index);
  StatusSet(CategoriesOf(command), reply);
  reply.Set(0);  // Vigil has no command tips.
  DescribeKeySpecs(command, reply);
  reply.Array(command.subcommands.size());
  for (const RedisCommand* each : command.subcommands) Describe(*each, reply);
}

// Returns the command's group in Redis' manual. Most groups are named like their ACL category.
std::string_view GroupOf(const RedisCommand& command) {
  if (!command.subcommands.empty()) return GroupOf(*command.subcommands.back());
  const std::string_view category = command.category;
  if (command.has(kPubSub)) return "pubsub";
  if (category.empty() || command.has(kRecipe) || command.name.starts_with("command"))
    return "server";
  if (category == "keyspace" || category.find(' ') != category.npos) return "generic";
  if (category == "sortedset") return "sorted-set";
  return category == "transaction" ? "transactions" : category;
}

// Describes the arguments as far as they can be inferred from the arity and the KeySpec. For SET,
// redis-cli then shows the hint "SET key arg [arg ...]".
void DocumentArguments(const RedisCommand& command, Reply& reply) {
  const int first = command.is_subcommand() ? 2 : 1;
  const int required = std::abs(command.arity);
  std::vector<std::string_view> names(required + (command.arity < 0), "arg");
  if (!command.has(kPubSub)) {
    const KeyRange& keys = command.keys.fixed;
    const int last = keys.last < 0 ? required + keys.last : keys.last;
    for (int i = keys.first; i > 0 && i <= last && i < required; i += keys.step) names[i] = "key";
  }
  reply.Array(names.size() - first);
  for (int i = first; i < std::ssize(names); ++i) {
    reply.Map(i < required ? 2 : 3);
    reply.Field("name", names[i]);
    reply.Field("type", names[i] == "key" ? "key" : "string");
    if (i < required) continue;
    reply.Bulk("flags");
    StatusSet({"optional", "multiple"}, reply);
  }
}

void Document(const std::vector<const RedisCommand*>& commands, Reply& reply) {
  reply.Map(commands.size());
  for (const RedisCommand* command : commands) {
    std::string page = command->name;
    std::ranges::replace(page, '|', '-');
    reply.Bulk(command->name);
    reply.Map(3);
    reply.Field("summary", "See https://redis.io/commands/" + page);
    reply.Field("group", GroupOf(*command));
    if (command->subcommands.empty()) {
      reply.Bulk("arguments");
      DocumentArguments(*command, reply);
    } else {
      reply.Bulk("subcommands");
      Document(command->subcommands, reply);
    }
  }
}

std::vector<const RedisCommand*> TopLevelCommands(Call& call) {
  std::vector<const RedisCommand*> commands;
  for (const RedisCommand& each : call.service().commands().all()) {
    if (!each.is_subcommand()) commands.push_back(&each);
  }
  return commands;
}

// Returns the commands that the call names, with null for each unknown name. Returns all top-level
// commands if the call names none.
std::vector<const RedisCommand*> NamedCommands(Call& call) {
  std::vector<const RedisCommand*> commands;
  if (call.size() <= 2) commands = TopLevelCommands(call);
  for (size_t i = 2; i < call.size(); ++i)
    commands.push_back(call.service().commands().Find(call[i]));
  return commands;
}

void CommandDocs(Call& call) {
  std::vector<const RedisCommand*> commands = NamedCommands(call);
  std::erase(commands, nullptr);
  Document(commands, call.reply);
}

void CommandInfo(Call& call) {
  const std::vector<const RedisCommand*> commands = NamedCommands(call);
  call.reply.Array(commands.size());
  for (const RedisCommand* each : commands) {
    if (each) {
      Describe(*each, call.reply);
    } else {
      call.reply.Null();
    }
  }
}

void CommandCount(Call& call) { call.reply.Integer(std::ssize(TopLevelCommands(call))); }

void CommandList(Call& call) {
  const bool filtered = call.size() == 5 && Is(call[2], "filterby") &&
                        (Is(call[3], "module") || Is(call[3], "aclcat") || Is(call[3], "pattern"));
  if (call.size() > 2 && !filtered) return call.reply.Error(kSyntaxError);
  const std::string wanted = absl::AsciiStrToLower(std::string(call.arguments.back()));
  constexpr size_t kNameBytesMax = 64;
  engine::Glob glob(wanted, kNameBytesMax);
  std::vector<std::string_view> names;
  for (const RedisCommand& each : call.service().commands().all()) {
    if (!filtered || (Is(call[3], "pattern") && glob.Matches(each.name)) ||
        (Is(call[3], "aclcat") && (each.categories & acl::CategoryNamed(wanted)) != 0))
      names.push_back(each.name);
  }
  call.reply.Bulks(names);
}

template <bool with_flags>
void CommandGetKeys(Call& call) {
  const CommandTable& table = call.service().commands();
  const Arguments words = call.arguments.subspan(2);
  Unresolved ignored;
  const RedisCommand* command = table.Resolve(words, ignored);
  const bool callable = command != nullptr;
  if (!callable) command = table.Find(words[0]);
  if (command == nullptr) return call.reply.Error("ERR Invalid command specified");
  if ((command->keys.fixed.first == 0 && !command->keys.movable()) || command->has(kPubSub))
    return call.reply.Error("ERR The command has no key arguments");
  if (!callable) return call.reply.Error("ERR Invalid number of arguments specified for command");
  std::vector<std::string_view> keys;
  command->ForEachKey(words, [&](std::string_view key) { keys.push_back(key); });
  const bool bad_count = command->keys.search == KeySpec::Search::kCounted &&
                         command->keys.Find(words).keys.first == 0;
  if ((keys.empty() || bad_count) && !command->has(kNoMandatoryKeys))
    return call.reply.Error("ERR Invalid arguments specified for command");
  call.reply.Array(keys.size());
  for (const std::string_view key : keys) {
    if (with_flags) call.reply.Array(2);
    call.reply.Bulk(key);
    if (with_flags) DescribeKeyUse(*command, call.reply);
  }
}

}  // namespace

void AddIntrospectionCommands(CommandTable& table) {
  constexpr uint32_t kFlags = kPure | kLoading | kStale;
  table.Add("connection", {
                              {"command", -1, kFlags, CommandInfo},
                              {"command|count", 2, kFlags, CommandCount},
                              {"command|docs", -2, kFlags, CommandDocs},
                              {"command|getkeys", -3, kFlags, CommandGetKeys<false>},
                              {"command|getkeysandflags", -3, kFlags, CommandGetKeys<true>},
                              {"command|info", -2, kFlags, CommandInfo},
                              {"command|list", -2, kFlags, CommandList},
                          });
}

}  // namespace vigil::redis
