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

// MSETEX count key value ... [NX | XX] [PXAT time | KEEPTTL]
std::vector<CommandWords> TranslateMSetEx(const CommandWords& words) {
  const int64_t count = ParseInteger(words[1]).value_or(0);
  if (count < 1 || count >= std::ssize(words) / 2) return {words};
  const auto end = words.begin() + 2 + 2 * count;
  CommandWords set = {"set", "", ""};
  for (auto at = end; at != words.end(); ++at) {
    // Each is copied for each key, so they must be few and short.
    if (at - end > 2 || at->size() > 20) return {words};
    if (!IsOneOf(*at, {"nx", "xx"})) set.push_back(*at);
  }
  std::vector<CommandWords> sets;
  for (auto at = words.begin() + 2; at != end; at += 2)
    std::copy_n(at, 2, sets.emplace_back(set).begin() + 1);
  return sets;
}

// HSETEX key, and in any order: [FNX | FXX] [PXAT time | KEEPTTL] FIELDS count field value ...
std::vector<CommandWords> TranslateHSetEx(const CommandWords& words) {
  CommandWords set = {"hset", words[1]};
  CommandWords expire = {"hpexpireat", words[1], "", "fields"};
  for (size_t i = 2; i < words.size(); ++i) {
    const bool more = i + 1 < words.size();
    if (more && Is(words[i], "fields")) {
      const auto count =
          static_cast<size_t>(ParseInteger(words[++i]).value_or(-1));
      if (count > (words.size() - i - 1) / 2) return {words};
      expire.push_back(words[i]);
      for (const size_t last = i + 2 * count; i < last; i += 2) {
        set.insert(set.end(), {words[i + 1], words[i + 2]});
        expire.push_back(words[i + 1]);
      }
    } else if (more && Is(words[i], "pxat")) {
      expire[2] = words[++i];
    } else if (Is(words[i], "keepttl")) {
      set[0] = kSetFieldsKeepingTtl;
    } else if (!IsOneOf(words[i], {"nx", "xx", "fnx", "fxx"})) {
      return {words};
    }
  }
  if (expire[2].empty()) return {set};
  return {set, expire};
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
  // Scripts and functions arrive as their effects. PFCOUNT has only filled a cache.
  // The last two concern only what XADD IDMP remembers.
  if (IsOneOf(words[0], {"ping", "replconf", "script", "function", "pfcount",
                         "xcfgset", "xidmprecord"}))
    return {};
  if (words.size() >= 4) {
    if (Is(words[0], "msetex")) return TranslateMSetEx(words);
    if (Is(words[0], "hsetex")) return TranslateHSetEx(words);
    if (Is(words[0], "restore")) return TranslateRestore(std::move(words));
    if (Is(words[0], "set")) DropSetComparison(words);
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
