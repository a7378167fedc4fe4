#include "vigil/redis/replica/translation.h"

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

bool IsOneOf(std::string_view word, std::initializer_list<std::string_view> keywords) {
  return std::ranges::any_of(keywords, [&](std::string_view each) { return Is(word, each); });
}

// --- Conditions. Redis replicates a command only if the command had an effect. So the command's
// conditions were met, and can be dropped.

// Removes the comparison from "SET key value [IFEQ value] ...".
void DropSetComparison(CommandWords& words) {
  for (auto at = words.begin() + 3; at + 1 < words.end(); ++at) {
    if (!IsOneOf(*at, {"ifeq", "ifne", "ifdeq", "ifdne"})) continue;
    words.erase(at, at + 2);
    return;
  }
}

// Removes unsupported options from XADD or XTRIM. This includes LIMIT: Redis replaces an
// approximate trim threshold with the exact result before it replicates the command, but leaves the
// LIMIT in.
//
// Returns false if the command must be skipped. That is the case for an XADD with the IDMP option
// whose id is still "*": Redis found the entry to be a duplicate, and did not add it.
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

// Removes the conditions from HSETEX. After the key, the conditions, the expiry and "FIELDS count
// field value ..." may come in any order. Only Valkey has NX and XX.
void DropFieldConditions(CommandWords& words) {
  for (size_t i = 2; i < words.size();) {
    if (IsOneOf(words[i], {"nx", "xx", "fnx", "fxx"})) {
      words.erase(words.begin() + i);
    } else if (Is(words[i++], "fields") && i < words.size()) {
      i += 1 + 2 * std::clamp<int64_t>(ParseInteger(words[i]).value_or(0), 0, INT32_MAX);
    }
  }
}

// Splits "RESTORE key time payload ... ABSTTL" into RESTORE and PEXPIREAT. RESTORE alone would skip
// a key that has expired, although a later command may still extend the key's lifetime.
std::vector<CommandWords> TranslateRestore(CommandWords words) {
  const bool is_absolute = std::any_of(words.begin() + 4, words.end(),
                                       [](const std::string& word) { return Is(word, "absttl"); });
  std::vector<CommandWords> commands(1);
  if (is_absolute && words[2] != "0")
    commands.push_back({"pexpireat", words[1], std::exchange(words[2], "0")});
  commands[0] = std::move(words);
  return commands;
}

// --- Ambiguity

// Parses `word` as an integer of at least `least`. The result is capped so that additions cannot
// overflow.
int64_t ClampedInteger(const std::string& word, int64_t least) {
  return std::clamp<int64_t>(ParseInteger(word).value_or(0), least, INT64_MAX / 4);
}

// Returns true if the result of `sort` depends on the order of elements with equal weights. SORT
// breaks ties by comparing the elements, except when it has both ALPHA and BY.
bool SortsEqualWeights(const CommandWords& sort, ReadCommand read) {
  std::string by, order = "asc";
  int64_t offset = 0, count = -1;
  bool as_text = false;
  for (size_t i = 2; i < sort.size(); ++i) {
    const std::string& word = sort[i];
    as_text |= Is(word, "alpha");
    if (Is(word, "asc") || Is(word, "desc")) order = word;
    if (Is(word, "get") || Is(word, "store")) ++i;
    if (Is(word, "by") && i + 1 < sort.size()) by = sort[++i];
    if (Is(word, "limit") && i + 2 < sort.size()) {
      offset = ClampedInteger(sort[++i], 0);
      count = ClampedInteger(sort[++i], -1);
    }
  }
  if (!as_text || by.find('*') == by.npos) return false;
  // Fetch the weights of the result, and of the elements just before and after the result.
  const Response weights = read({"sort_ro", sort[1], "by", by, "get", by, "alpha", order, "limit",
                                 std::to_string(offset - 1),
                                 std::to_string(count < 0 ? count : (offset > 0) + count + 1)});
  return weights.is_error || std::ranges::adjacent_find(weights.words) != weights.words.end();
}

// Returns true if it is ambiguous which members the COUNT option of the geo command `store` keeps.
// That is the case if COUNT drops some members, and either the command has the option ANY, or the
// last kept member and the first dropped member are equally far away. The options of `store` begin
// at index `i`. `search` holds the first words of the equivalent read-only command.
bool CutsAmongEqualPlaces(const CommandWords& store, size_t i, CommandWords search,
                          ReadCommand read) {
  size_t count = 0;
  bool any = false;
  for (; i < store.size(); ++i) {
    const std::string& word = store[i];
    const bool more = i + 1 < store.size();
    any |= Is(word, "any");
    if (more && Is(word, "count")) {
      count = ClampedInteger(store[++i], 0);
    } else if (Is(word, "store") || Is(word, "storedist")) {
      i += search[0] != "geosearch";
    } else {
      search.push_back(word);
      if (more && Is(word, "frommember")) search.push_back(store[++i]);
    }
  }
  if (count == 0) return false;
  search.insert(search.end(), {"withdist", "count", std::to_string(count + 1)});
  const Response found = read(search);  // The reply alternates members and distances.
  if (found.words.size() <= 2 * count) return found.is_error;
  return any || found.words[2 * count - 1] == found.words.back();
}

// Returns true if the scores in the sorted set differ. A lexicographic range is well defined only
// if all scores are equal.
bool HasSeveralScores(const std::string& key, ReadCommand read) {
  const Response first = read({"zrange", key, "0", "0", "withscores"});
  const Response last = read({"zrange", key, "-1", "-1", "withscores"});
  if (first.words.size() != 2 || last.words.size() != 2) return first.is_error || last.is_error;
  return first.words[1] != last.words[1];
}

}  // namespace

std::vector<CommandWords> Translate(CommandWords words) {
  // Drop the commands that change no data in Vigil. SCRIPT is not needed because scripts are
  // replicated as their effects. PFCOUNT only updates a cached count. XCFGSET and XIDMPRECORD only
  // affect the duplicate detection of XADD IDMP.
  if (IsOneOf(words[0], {"ping", "replconf", "script", "pfcount", "xcfgset", "xidmprecord"}))
    return {};
  if (words.size() >= 4) {
    if (Is(words[0], "restore")) return TranslateRestore(std::move(words));
    if (Is(words[0], "set")) DropSetComparison(words);
    if (Is(words[0], "hsetex")) DropFieldConditions(words);
    if (IsOneOf(words[0], {"xadd", "xtrim"}) && !DropStreamOptions(words)) return {};
    if (Is(words[0], "hgetdel")) {  // Turn "HGETDEL key FIELDS count field ..." into HDEL.
      words[0] = "hdel";
      words.erase(words.begin() + 2, words.begin() + 4);
    }
  }
  std::vector<CommandWords> one;
  one.push_back(std::move(words));
  return one;
}

bool IsAmbiguous(const CommandWords& write, bool from_redis_6, ReadCommand read) {
  if (write.size() < 4) return false;
  const std::string& name = write[0];
  if (Is(name, "sort")) return SortsEqualWeights(write, read);
  if (Is(name, "geosearchstore"))
    return CutsAmongEqualPlaces(write, 3, {"geosearch", write[2]}, read);
  if (Is(name, "georadius") || Is(name, "georadiusbymember"))
    return CutsAmongEqualPlaces(write, 3, {name + "_ro", write[1], write[2]}, read);
  // An XCLAIM from Redis 6 is ambiguous if the entry is pending but deleted from the stream. Redis
  // 6 keeps such an entry pending, whereas later versions and Vigil drop it.
  if (from_redis_6 && Is(name, "xclaim") && write.size() > 5) {
    const std::string& id = write[5];
    return !read({"xpending", write[1], write[2], id, id, "1"}).words.empty() &&
           read({"xrange", write[1], id, id}).words.empty();
  }
  if (Is(name, "zremrangebylex")) return HasSeveralScores(write[1], read);
  return Is(name, "zrangestore") &&
         std::any_of(write.begin() + 3, write.end(),
                     [](const std::string& word) { return Is(word, "bylex"); }) &&
         HasSeveralScores(write[2], read);
}

}  // namespace vigil::redis
