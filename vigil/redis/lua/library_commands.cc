// FUNCTION LOAD, RESTORE, DELETE, FLUSH and DUMP. These commands only manage stored source texts,
// and need no Lua.
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/lua/commands.h"
#include "vigil/redis/lua/script.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

// Returns the library's name from the first line of `source`, "#!lua name=NAME". On failure,
// replies with an error and returns nullopt.
std::optional<std::string> ReadLibraryName(Call& call, std::string_view source) {
  constexpr std::string_view kInvalid = "ERR Invalid library metadata";
  constexpr std::string_view kOption = "name=";
  if (!source.starts_with("#!")) return Refuse(call, "ERR Missing library metadata");
  const size_t end = source.find('\n');
  const auto words = SplitWords(source.substr(0, end));
  if (end == source.npos || !words) return Refuse(call, kInvalid);
  std::optional<std::string> name;
  for (const std::string& word : std::span(*words).subspan(1)) {
    if (!Is(word.substr(0, kOption.size()), kOption))
      return Refuse(call, "ERR Invalid metadata value given: " + word);
    if (name)
      return Refuse(call, "ERR Invalid metadata value, name argument was given multiple times");
    name = word.substr(kOption.size());
  }
  if (!name) return Refuse(call, "ERR Library name was not given");
  if (!lua::IsFunctionName(*name)) return Refuse(call, Concat({"ERR ", lua::kFunctionNameRule}));
  if (const std::string engine = words->front().substr(2); !Is(engine, "lua"))
    return Refuse(call, "ERR Engine '" + engine + "' not found");
  // Reject a name that rdb::LibraryName(), which names the stored libraries, would read
  // differently. That happens if the name contains escape sequences.
  if (*name != rdb::LibraryName(source)) return Refuse(call, kInvalid);
  return name;
}

// Stores both sets of libraries. A library in `added` replaces one of the same name in `kept`. On
// failure, replies with an error and returns false.
bool StoreLibraries(Call& call, rdb::Libraries kept, rdb::Libraries added,
                    const CheckLibraries& check) {
  std::erase_if(kept, [&](auto& each) { return added.contains(each.first); });
  if (check && !check(call, kept, added)) return false;
  kept.merge(added);
  return call.Check(rdb::SetLibraries(call.data(), kept));
}

void FunctionLoad(const CheckLibraries& check, const LoadNewLibrary& load_new, Call& call) {
  for (size_t i = 2; i + 1 < call.size(); ++i) {
    if (!Is(call[i], "replace"))
      return call.reply.Error(Concat({"ERR Unknown option given: ", call[i]}));
  }
  const std::string_view source = call.arguments.back();
  const std::optional<std::string> name = ReadLibraryName(call, source);
  if (!name || (load_new && load_new(call, *name, source))) return;
  const auto present = rdb::GetLibraries(call.data());
  if (!call.Check(present)) return;
  if (call.size() == 3 && present->contains(*name))
    return call.reply.Error("ERR Library '" + *name + "' already exists");
  if (StoreLibraries(call, *present, {{*name, std::string(source)}}, check)) call.reply.Bulk(*name);
}

void FunctionRestore(const CheckLibraries& check, Call& call) {
  if (call.size() > 4) return call.reply.Error(SubcommandError("function", call[1]));
  const std::string_view policy = call.size() == 4 ? call[3] : "append";
  if (!Is(policy, "append") && !Is(policy, "replace") && !Is(policy, "flush"))
    return call.reply.Error(
        "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
  const auto sources = rdb::ReadLibraries(call[2]);
  const auto present = Is(policy, "flush") ? rdb::Libraries() : rdb::GetLibraries(call.data());
  if (!call.Check(sources) || !call.Check(present)) return;
  rdb::Libraries added;
  for (const std::string& source : *sources) {
    const std::optional<std::string> name = ReadLibraryName(call, source);
    if (!name) return;
    if (!added.emplace(*name, source).second)
      return call.reply.Error("ERR Library '" + *name + "' already exists");
    if (Is(policy, "append") && present->contains(*name))
      return call.reply.Error("ERR Library " + *name + " already exists");
  }
  if (StoreLibraries(call, *present, added, check)) call.reply.Ok();
}

void FunctionDelete(Call& call) {
  auto present = rdb::GetLibraries(call.data());
  if (!call.Check(present)) return;
  if (present->erase(std::string(call[2])) == 0) return call.reply.Error("ERR Library not found");
  if (call.Check(rdb::SetLibraries(call.data(), *present))) call.reply.Ok();
}

void FunctionFlush(Call& call) {
  if (call.size() > 3) return call.reply.Error(SubcommandError("function", call[1]));
  if (call.size() == 3 && !Is(call[2], "sync") && !Is(call[2], "async"))
    return call.reply.Error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
  if (call.Check(rdb::SetLibraries(call.data(), {}))) call.reply.Ok();
}

void FunctionDump(Call& call) {
  const auto present = rdb::GetLibraries(call.data());
  if (call.Check(present)) call.reply.Bulk(rdb::LibrariesPayload(*present));
}

}  // namespace

void AddLibraryCommands(CommandTable& table, const CheckLibraries& check,
                        const LoadNewLibrary& load_new) {
  // These commands need kAllKeys, because the key that holds the libraries is not among their
  // arguments.
  constexpr uint32_t kFlags = kAllKeys | kNoScript;
  table.Add("scripting", {{"function|delete", 3, kFlags | kWrite, FunctionDelete},
                          {"function|dump", 2, kFlags | kReadOnly, FunctionDump},
                          {"function|flush", -2, kFlags | kWrite, FunctionFlush},
                          {"function|load", -3, kFlags | kWrite | kDenyOom,
                           std::bind_front(FunctionLoad, check, load_new)},
                          {"function|restore", -3, kFlags | kWrite | kDenyOom,
                           std::bind_front(FunctionRestore, check)}});
}

}  // namespace vigil::redis
