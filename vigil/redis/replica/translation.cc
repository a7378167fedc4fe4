// Redis replicates a command only if it had an effect. So its conditions held, and can be dropped.
#include "vigil/redis/replica/translation.h"

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <string_view>
#include <utility>

#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

bool IsOneOf(std::string_view word,
             std::initializer_list<std::string_view> keywords) {
  return std::ranges::any_of(
      keywords, [&](std::string_view each) { return Is(word, each); });
}

// SET key value [IFEQ value] ...
void DropSetComparison(CommandWords& words) {
  for (auto at = words.begin() + 3; at + 1 < words.end(); ++at) {
    if (!IsOneOf(*at, {"ifeq", "ifne", "ifdeq", "ifdne"})) continue;
    words.erase(at, at + 2);
    return;
  }
}

// XADD or XTRIM. The master has made the threshold exact, but leaves its LIMIT in.
// False: IDMP has found a duplicate, so the entry has got no id, and was not added.
bool DropStreamOptions(CommandWords& words) {
  bool is_idempotent = false;
  for (auto at = words.begin() + 2; at != words.end();) {
    const auto left = words.end() - at;
    if (Is(*at, "keepref")) {
      at = words.erase(at);
    } else if (left >= 2 && Is(*at, "limit")) {
      at = words.erase(at, at + 2);
    } else if (left >= 3 && IsOneOf(*at, {"maxlen", "minid"})) {
      at += at[1] == "=" ? 3 : 2;
    } else if (left >= 3 && IsOneOf(*at, {"idmp", "idmpauto"})) {
      is_idempotent = true;
      at = words.erase(at, at + (Is(*at, "idmp") ? 3 : 2));
    } else if (Is(*at, "nomkstream")) {
      ++at;
    } else {
      return !is_idempotent || *at != "*";
    }
  }
  return true;
}

// HSETEX key, and in any order: conditions, an expiry, FIELDS count field value ...
// Only Valkey has NX and XX.
void DropFieldConditions(CommandWords& words) {
  for (size_t i = 2; i < words.size();) {
    if (IsOneOf(words[i], {"nx", "xx", "fnx", "fxx"})) {
      words.erase(words.begin() + i);
    } else if (Is(words[i++], "fields") && i < words.size()) {
      i += 1 + 2 * std::clamp<int64_t>(ParseInteger(words[i]).value_or(0), 0,
                                       INT32_MAX);
    }
  }
}

// RESTORE key time payload ... ABSTTL would leave out a key whose time is over, which a later
// command may still prolong.
std::vector<CommandWords> TranslateRestore(CommandWords words) {
  const bool is_absolute =
      std::any_of(words.begin() + 4, words.end(),
                  [](const std::string& word) { return Is(word, "absttl"); });
  std::vector<CommandWords> commands(1);
  if (is_absolute && words[2] != "0")
    commands.push_back({"pexpireat", words[1], std::exchange(words[2], "0")});
  commands[0] = std::move(words);
  return commands;
}

}  // namespace

std::vector<CommandWords> Translate(CommandWords words) {
  // Scripts arrive as their effects. PFCOUNT has only filled a cache.
  // The last two concern only what XADD IDMP remembers.
  if (IsOneOf(words[0], {"ping", "replconf", "script", "pfcount", "xcfgset",
                         "xidmprecord"}))
    return {};
  if (words.size() >= 4) {
    if (Is(words[0], "restore")) return TranslateRestore(std::move(words));
    if (Is(words[0], "set")) DropSetComparison(words);
    if (Is(words[0], "hsetex")) DropFieldConditions(words);
    if (IsOneOf(words[0], {"xadd", "xtrim"}) && !DropStreamOptions(words))
      return {};
    if (Is(words[0], "hgetdel")) {  // key FIELDS count field ...
      words[0] = "hdel";
      words.erase(words.begin() + 2, words.begin() + 4);
    }
  }
  std::vector<CommandWords> one;
  one.push_back(std::move(words));
  return one;
}

}  // namespace vigil::redis
