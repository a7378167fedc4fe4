#include "vigil/redis/dispatch/command_table.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

// Redis quotes at most this many bytes of an unknown command in its error reply.
constexpr size_t kQuotedBytesMax = 128;

// The longest command name. It is generous because operators rename commands to long random
// strings.
constexpr size_t kCommandNameBytesMax = 256;

// Truncates `word` to `size` bytes or at its first null byte, as Redis does with printf's "%.*s".
std::string_view Shortened(std::string_view word, size_t size) {
  return word.substr(0, std::min(size, word.find('\0')));
}

std::string Upper(std::string_view word) { return absl::AsciiStrToUpper(std::string(word)); }

acl::Categories CategoriesOfRow(const RedisCommand& command) {
  const std::pair<std::string_view, bool> implied[] = {
      {"read", command.has(kReadOnly) && command.category != "scripting"},
      {"write", command.has(kWrite)},
      {"pubsub", command.has(kPubSub)},
      {"admin", command.has(kAdmin)},
      {"fast", command.has(kFast)},
      {"slow", !command.has(kFast)},
      {"blocking", command.has(kBlocking)},
      {"dangerous", command.has(kAdmin | kDangerous)}};
  acl::Categories all = 0;
  for (const auto& [name, holds] : implied) all |= holds ? acl::CategoryNamed(name) : 0;
  for (const std::string_view name : SplitAtSpaces(command.category))
    all |= acl::CategoryNamed(name);
  return all;
}

void Help(const RedisCommand& container, Reply& reply) {
  reply.Array(container.subcommands.size() + 1);
  reply.Status(Upper(container.name) + " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:");
  for (const RedisCommand* each : container.subcommands)
    reply.Status(Upper(each->name.substr(container.name.size() + 1)));
}

}  // namespace

void CommandTable::Add(std::string_view category, std::initializer_list<RedisCommand> commands) {
  for (const RedisCommand& command : commands) {
    const size_t bar = command.name.find('|');
    if (bar == std::string::npos) {
      Put(category, command);
      continue;
    }
    const std::string name = command.name.substr(0, bar);
    if (!by_name_.contains(name)) Put({}, {name, -2});
    RedisCommand* const container = by_name_[name];
    if (container->subcommands.empty()) {
      container->subcommands.push_back(
          &Put(category, {name + "|help", 2, kPure | kLoading | kStale,
                          [container](Call& call) { Help(*container, call.reply); }}));
    }
    const bool is_new = !by_name_.contains(command.name);
    const RedisCommand& added = Put(category, command);
    if (is_new) container->subcommands.push_back(&added);
  }
}

RedisCommand& CommandTable::Put(std::string_view category, RedisCommand command) {
  if (command.has(kWrite | kReadOnly | kMayWrite) && !command.has(kRecipe))
    command.flags |= kIsData;
  command.category = category;
  command.categories = CategoriesOfRow(command);
  RedisCommand* entry = nullptr;
  if (auto known = by_name_.extract(command.name)) {
    entry = known.mapped();
    command.number = entry->number;
    command.subcommands = std::move(entry->subcommands);
    *entry = std::move(command);
  } else {
    command.number = commands_.size();
    entry = &commands_.emplace_back(std::move(command));
  }
  by_name_[entry->name] = entry;
  return *entry;
}

void CommandTable::AddMissing(std::string_view names, std::string_view why) {
  for (const std::string_view name : SplitAtSpaces(names)) missing_[name] = why;
}

absl::Status CommandTable::Rename(const ConfigLines& renamings) {
  for (const ConfigLine& line : renamings) {
    const std::string& from = renamed_.emplace_back(absl::AsciiStrToLower(line.values[0]));
    const std::string& to = renamed_.emplace_back(absl::AsciiStrToLower(line.values[1]));
    const auto old = by_name_.extract(from);
    if (!old || to.empty()) continue;
    if (to.size() > kCommandNameBytesMax || !by_name_.emplace(to, old.mapped()).second)
      return line.Error("the new name is taken, or too long");
  }
  return absl::OkStatus();
}

const RedisCommand* CommandTable::Find(std::string_view name) const {
  char lower[kCommandNameBytesMax];
  if (name.size() > sizeof lower) return nullptr;
  std::transform(name.begin(), name.end(), lower, [](char c) {
    return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 'a' - 'A') : c;
  });
  const auto found = by_name_.find(std::string_view(lower, name.size()));
  return found == by_name_.end() ? nullptr : found->second;
}

const RedisCommand* CommandTable::Resolve(Arguments arguments, Unresolved& why) const {
  using Kind = Unresolved::Kind;
  const RedisCommand* command = Find(arguments[0]);
  if (command == nullptr || command->is_subcommand()) {
    why = refusal_.empty() ? Unresolved{Kind::kUnknown, UnknownCommand(arguments)}
                           : Unresolved{Kind::kRefused, std::string(refusal_)};
    return nullptr;
  }
  if (!command->subcommands.empty() && arguments.size() > 1) {
    const std::string_view name = arguments[1].substr(0, kQuotedBytesMax);
    command = Find(Concat({command->name, "|", name}));
    if (command == nullptr) {
      why = {Kind::kUnknown, Concat({"ERR unknown subcommand '", Shortened(name, name.size()),
                                     "'. Try ", Upper(arguments[0]), " HELP."})};
      return nullptr;
    }
  }
  if (command->Accepts(arguments.size())) return command;
  why = {Kind::kWrongArity, WrongArityError(command->name)};
  return nullptr;
}

std::string CommandTable::UnknownCommand(Arguments arguments) const {
  const std::string name(Shortened(arguments[0], kQuotedBytesMax));
  const std::string unknown = "ERR unknown command '" + name + "'";
  if (const auto missing = missing_.find(absl::AsciiStrToLower(name)); missing != missing_.end())
    return Concat({unknown, ": ", missing->second});
  std::string quoted;
  for (const std::string_view word : arguments.subspan(1)) {
    if (quoted.size() >= kQuotedBytesMax) break;
    quoted += Concat({"'", Shortened(word, kQuotedBytesMax - quoted.size()), "' "});
  }
  return unknown + ", with args beginning with: " + quoted;
}

}  // namespace vigil::redis
