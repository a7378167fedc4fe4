#include "vigil/redis/replica/ambiguity.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

// Far enough from the limit that one can add to it.
int64_t ClampedInteger(const std::string& word, int64_t least) {
  return std::clamp<int64_t>(ParseInteger(word).value_or(0), least,
                             INT64_MAX / 4);
}

// SORT breaks ties by the elements, except with both ALPHA and BY.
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
  // Of the result, and of its two neighbours.
  const Response weights =
      read({"sort_ro", sort[1], "by", by, "get", by, "alpha", order, "limit",
            std::to_string(offset - 1),
            std::to_string(count < 0 ? count : (offset > 0) + count + 1)});
  return weights.is_error ||
         std::ranges::adjacent_find(weights.words) != weights.words.end();
}

// Whether COUNT leaves out a place that Redis may have preferred. The options of `store` begin
// at `i`. `search` is the beginning of the command that only reads.
bool CutsAmongEqualPlaces(const CommandWords& store, size_t i,
                          CommandWords search, ReadCommand read) {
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
  const Response found = read(search);  // member, distance, member, ...
  if (found.words.size() <= 2 * count) return found.is_error;
  return any || found.words[2 * count - 1] == found.words.back();
}

// A range of members is defined only if all scores are equal.
bool HasSeveralScores(const std::string& key, ReadCommand read) {
  const Response first = read({"zrange", key, "0", "0", "withscores"});
  const Response last = read({"zrange", key, "-1", "-1", "withscores"});
  if (first.words.size() != 2 || last.words.size() != 2)
    return first.is_error || last.is_error;
  return first.words[1] != last.words[1];
}

}  // namespace

bool IsAmbiguous(const CommandWords& write, bool from_redis_6,
                 ReadCommand read) {
  if (write.size() < 4) return false;
  const std::string& name = write[0];
  if (Is(name, "sort")) return SortsEqualWeights(write, read);
  if (Is(name, "geosearchstore"))
    return CutsAmongEqualPlaces(write, 3, {"geosearch", write[2]}, read);
  if (Is(name, "georadius") || Is(name, "georadiusbymember"))
    return CutsAmongEqualPlaces(write, 3, {name + "_ro", write[1], write[2]},
                                read);
  // Redis 6 keeps a deleted entry pending when it is claimed. Later versions, and Vigil, drop it.
  if (from_redis_6 && Is(name, "xclaim") && write.size() > 5) {
    const std::string& id = write[5];
    return !read({"xpending", write[1], write[2], id, id, "1"}).words.empty() &&
           read({"xrange", write[1], id, id}).words.empty();
  }
  if (Is(name, "zremrangebylex")) return HasSeveralScores(write[1], read);
  return Is(name, "zrangestore") &&
         std::any_of(
             write.begin() + 3, write.end(),
             [](const std::string& word) { return Is(word, "bylex"); }) &&
         HasSeveralScores(write[2], read);
}

}  // namespace vigil::redis
