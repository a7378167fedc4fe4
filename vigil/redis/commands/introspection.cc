// COMMAND, which answers from the table.
#include <algorithm>
#include <cstdint>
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

// No row of the table has it: it follows from the KeySpec.
constexpr uint32_t kMovableKeys = 1u << 31;

// In Redis' order.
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

std::vector<std::string> CategoriesOf(const Command& command) {
  const std::pair<std::string_view, bool> implied[] = {
      {"keyspace", false},
      {"read", command.has(kReadOnly) && command.category != "scripting"},
      {"write", command.has(kWrite)},
      {"set", false},
      {"sortedset", false},
      {"list", false},
      {"hash", false},
      {"string", false},
      {"bitmap", false},
      {"hyperloglog", false},
      {"geo", false},
      {"stream", false},
      {"pubsub", command.has(kPubSub)},
      {"admin", command.has(kAdmin)},
      {"fast", command.has(kFast)},
      {"slow", !command.has(kFast)},
      {"blocking", command.has(kBlocking)},
      {"dangerous", command.has(kAdmin | kDangerous)},
      {"connection", false},
      {"transaction", false},
      {"scripting", false}};
  const std::vector<std::string> named = *SplitWords(command.category);
  std::vector<std::string> categories;
  for (const auto& [name, holds] : implied) {
    if (holds || std::ranges::count(named, name) > 0)
      categories.push_back(Concat({"@", name}));
  }
  return categories;
}

void Describe(const Command& command, Reply& reply) {
  const auto statuses = [&reply](const auto& names) {
    reply.Set(names.size());
    for (const auto& name : names) reply.Status(name);
  };
  std::vector<std::string_view> flags;
  for (const auto& [flag, name] : kFlagNames) {
    if (flag == kMovableKeys ? command.keys.movable() : command.has(flag))
      flags.push_back(name);
  }
  reply.Array(10);
  reply.Bulk(command.name);
  reply.Integer(command.arity);
  statuses(flags);
  const KeyRange& fixed = command.keys.fixed;
  for (const int index : {fixed.first, fixed.last, fixed.step})
    reply.Integer(index);
  statuses(CategoriesOf(command));
  reply.Set(0);  // tips
  reply.Set(0);  // key specifications
  reply.Array(command.subcommands.size());
  for (const Command* each : command.subcommands) Describe(*each, reply);
}

std::vector<const Command*> TopLevelCommands(Call& call) {
  std::vector<const Command*> commands;
  for (const Command& each : call.service().commands().all()) {
    if (!each.is_subcommand()) commands.push_back(&each);
  }
  return commands;
}

void CommandInfo(Call& call) {
  std::vector<const Command*> commands;
  if (call.size() <= 2) commands = TopLevelCommands(call);
  for (size_t i = 2; i < call.size(); ++i)
    commands.push_back(call.service().commands().Find(call[i]));
  call.reply.Array(commands.size());
  for (const Command* each : commands)
    each ? Describe(*each, call.reply) : call.reply.Null();
}

void CommandCount(Call& call) {
  call.reply.Integer(std::ssize(TopLevelCommands(call)));
}

void CommandList(Call& call) {
  const bool filtered = call.size() == 5 && Is(call[2], "filterby") &&
                        (Is(call[3], "module") || Is(call[3], "aclcat") ||
                         Is(call[3], "pattern"));
  if (call.size() > 2 && !filtered) return call.reply.Error(kSyntaxError);
  const std::string wanted =
      absl::AsciiStrToLower(std::string(call.arguments.back()));
  constexpr size_t kNameBytesMax = 64;
  engine::Glob glob(wanted, kNameBytesMax);
  std::vector<std::string_view> names;
  for (const Command& each : call.service().commands().all()) {
    if (!filtered || (Is(call[3], "pattern") && glob.Matches(each.name)) ||
        (Is(call[3], "aclcat") &&
         std::ranges::count(CategoriesOf(each), "@" + wanted) > 0))
      names.push_back(each.name);
  }
  call.reply.Bulks(names);
}

void CommandGetKeys(Call& call) {
  const CommandTable& table = call.service().commands();
  const Arguments words = call.arguments.subspan(2);
  std::string ignored;
  const Command* command = table.Resolve(words, ignored);
  const bool callable = command != nullptr;
  if (!callable) command = table.Find(words[0]);
  if (command == nullptr)
    return call.reply.Error("ERR Invalid command specified");
  if ((command->keys.fixed.first == 0 && !command->keys.movable()) ||
      command->has(kPubSub))
    return call.reply.Error("ERR The command has no key arguments");
  if (!callable)
    return call.reply.Error(
        "ERR Invalid number of arguments specified for command");
  std::vector<std::string_view> keys;
  command->ForEachKey(words,
                      [&](std::string_view key) { keys.push_back(key); });
  call.reply.Bulks(keys);
}

}  // namespace

void AddIntrospectionCommands(CommandTable& table) {
  constexpr uint32_t kFlags = kPure | kLoading | kStale;
  table.Add("connection", {
                              {"command", -1, kFlags, CommandInfo},
                              {"command|count", 2, kFlags, CommandCount},
                              {"command|getkeys", -4, kFlags, CommandGetKeys},
                              {"command|info", -2, kFlags, CommandInfo},
                              {"command|list", -2, kFlags, CommandList},
                          });
}

}  // namespace vigil::redis
