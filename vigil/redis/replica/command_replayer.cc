#include "vigil/redis/replica/command_replayer.h"

#include <string>
#include <string_view>
#include <utility>

#include "vigil/reason.h"
#include "vigil/redis/commands/groups.h"
#include "vigil/redis/lua/commands.h"
#include "vigil/redis/replica/translation.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

// The most units (single commands or MULTI blocks) that are batched into one log record. A record
// costs more than a short command, but readers wait while a record is applied.
constexpr size_t kUnitsPerRecord = 64;

// Returns an error that names the command and its key. Values are omitted, since they may be
// secret.
absl::Status CannotReplay(const CommandWords& words, std::string_view why) {
  std::string command = words[0].substr(0, 64);
  if (words.size() > 1) command += " " + words[1].substr(0, 128);
  return absl::UnimplementedError(Concat({"cannot replay ", Quoted(command), ": ", why}));
}

}  // namespace

CommandReplayer::CommandReplayer(ExternalReplica& external_replica)
    : external_replica_(external_replica), service_(&external_replica.node(), {}) {
  AddAllCommands(service_.commands());
  // Function libraries are not validated: Redis has already loaded them, and this build may lack
  // Lua.
  AddLibraryCommands(service_.commands(), /*check=*/nullptr);
}

absl::Status CommandReplayer::Apply(std::vector<Unit> units) {
  for (Unit& unit : units) {
    for (CommandWords& sent : std::exchange(unit.commands, {})) {
      for (CommandWords& words : Translate(std::move(sent)))
        unit.commands.push_back(std::move(words));
    }
  }
  return units.empty() ? absl::OkStatus() : ApplyTranslated(units);
}

absl::Status CommandReplayer::ApplyTranslated(std::span<const Unit> units) {
  const auto run_all = [&](Transaction& data, SourceOffset& next) {
    if (next.database < 0 || next.database >= service_.limits().databases)
      return CannotReplay({"SELECT", std::to_string(next.database)}, "there is no such database");
    Context context{.service = service_, .database = next.database, .data = &data};
    for (const Unit& unit : units) {
      for (const CommandWords& words : unit.commands) {
        if (absl::Status s = Run(words, context); !s.ok()) return s;
      }
      next.point.offset += unit.bytes;
    }
    next.database = context.database;
    return absl::OkStatus();
  };
  if (units.size() <= kUnitsPerRecord) {
    const absl::Status status = external_replica_.Write(run_all);
    const bool fewer_may_do =
        absl::IsUnimplemented(status) || ReasonOf(status) == Reason::kTooLarge;
    if (!fewer_may_do || units.size() == 1) return status;
  }
  const size_t half = units.size() / 2;
  const absl::Status first = ApplyTranslated(units.first(half));
  return first.ok() ? ApplyTranslated(units.subspan(half)) : first;
}

absl::Status CommandReplayer::Run(const CommandWords& words, Context& context) {
  const std::vector<std::string_view> arguments(words.begin(), words.end());
  Unresolved ignored;
  const RedisCommand* const command = service_.commands().Resolve(arguments, ignored);
  const bool is_message = command != nullptr && command->has(kPubSub) && command->is_data();
  if (command == nullptr || command->has(kRecipe) ||
      !(command->has(kWrite) || is_message || command->name == "select"))
    return CannotReplay(words, "Vigil has no such write command");
  const auto read = [&](const CommandWords& each) { return Read(each, context); };
  if (IsAmbiguous(words, external_replica_.source_offset().from_redis_6, read))
    return CannotReplay(words, "the data do not determine its result");
  std::string text;
  Reply reply(text, 2, /*bytes_max=*/0);
  Call(context, *command, arguments, reply).Run();
  if (!context.effects.abort_error.empty()) return CannotReplay(words, context.effects.abort_error);
  // A failed PUBLISH, such as one that is too long for Vigil, is ignored because it changes no
  // data.
  if (!text.starts_with('-') || is_message) return absl::OkStatus();
  return CannotReplay(words, text.substr(1, text.size() - 3));
}

Response CommandReplayer::Read(const CommandWords& words, Context& context) {
  const std::vector<std::string_view> arguments(words.begin(), words.end());
  Unresolved ignored;
  const RedisCommand* const command = service_.commands().Resolve(arguments, ignored);
  if (command == nullptr) return {.is_error = true};
  constexpr size_t kBytesMax = 256 << 20;  // A longer reply is truncated, and then fails to parse.
  std::string text;
  Reply reply(text, 2, kBytesMax);
  Call(context, *command, arguments, reply).Run();
  ResponseParser parser(kBytesMax);
  parser.Append(text);
  return parser.Next().value_or(std::nullopt).value_or(Response{.is_error = true});
}

}  // namespace vigil::redis
