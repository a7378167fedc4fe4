// A KeySpec says which arguments of a command are keys. A command locks these keys, and cannot use
// other keys unless it has the flag kAllKeys.
//
//   {1, 1, 1}                  GET key
//   {1, -1, 2}                 MSET key value [key value ...]
//   {1, -2, 1}                 BLPOP key [key ...] timeout
//   KeySpec::Counted(1)        LMPOP numkeys key [key ...] ...; SINTERCARD, ZUNION
//   KeySpec::Counted(2)        BLMPOP timeout numkeys key [key ...] ...; EVAL
//   KeySpec::CountedPairs()    MSETEX numkeys key value [key value ...] ...
//   KeySpec::StoreCounted()    ZUNIONSTORE destination numkeys key [key ...] ...
//   KeySpec::Streams()         XREAD ... STREAMS key [key ...] id [id ...]; XREADGROUP
//   KeySpec::StoreOption(6)    GEORADIUS key x y radius unit ... [STORE[DIST] key]
//   KeySpec::Sort()            SORT key [BY pattern] [GET pattern] [STORE key]; SORT_RO
//   KeySpec::Copy()            COPY source destination [DB database]
//   KeySpec::Move()            MOVE key database
//
// A KeySpec is safe to use on any arguments. Malformed arguments yield fewer keys. So a command
// must reject a bad numkeys or an unknown option before it accesses the keys that follow.
#ifndef VIGIL_REDIS_DISPATCH_KEY_SPEC_H_
#define VIGIL_REDIS_DISPATCH_KEY_SPEC_H_

#include <cstdint>
#include <optional>

#include "vigil/redis/resp/request_parser.h"

namespace vigil::redis {

// A range of argument indexes. A negative `last` counts from the end.
struct KeyRange {
  int first = 0;  // 0 means that the range is empty.
  int last = 0;
  int step = 0;

  template <typename Visit>
  void ForEach(Arguments arguments, Visit visit) const {
    if (first == 0) return;
    const auto size = static_cast<int64_t>(arguments.size());
    const int64_t end = last < 0 ? size + last : last;
    for (int64_t i = first; i <= end && i < size; i += step)
      visit(arguments[static_cast<size_t>(i)]);
  }
};

struct KeySpec {
  // The ways to find keys and databases that are not at fixed argument indexes.
  enum class Search { kNone, kCounted, kStreams, kStore, kSort, kCopy, kMove };
  struct Found {
    KeyRange keys = {};
    // True if any key may be used, because a SORT pattern derives key names from the data.
    bool all_keys = false;
    // A second database in which the last fixed key is used (COPY, MOVE). The database may not
    // exist.
    std::optional<int64_t> database = {};
  };

  constexpr KeySpec() = default;
  constexpr KeySpec(int first, int last, int step) : fixed{first, last, step} {}
  constexpr KeySpec(KeyRange range, Search how = Search::kNone, int search_from = 0)
      : fixed(range), search(how), from(search_from) {}

  static constexpr KeySpec Counted(int numkeys_at) {
    return {KeyRange{}, Search::kCounted, numkeys_at};
  }
  static constexpr KeySpec CountedPairs() {
    KeySpec spec = Counted(1);
    spec.counted_step = 2;
    return spec;
  }
  static constexpr KeySpec StoreCounted() { return {{1, 1, 1}, Search::kCounted, 2}; }
  static constexpr KeySpec Streams() { return {KeyRange{}, Search::kStreams, 1}; }
  static constexpr KeySpec StoreOption(int options_at) {
    return {{1, 1, 1}, Search::kStore, options_at};
  }
  static constexpr KeySpec Sort() { return {{1, 1, 1}, Search::kSort, 2}; }
  static constexpr KeySpec Copy() { return {{1, 2, 1}, Search::kCopy, 3}; }
  static constexpr KeySpec Move() { return {{1, 1, 1}, Search::kMove, 2}; }

  // Returns true if the command may have keys outside `fixed`. Redis calls this `movablekeys`.
  bool movable() const {
    return search != Search::kNone && search != Search::kCopy && search != Search::kMove;
  }
  Found Find(Arguments arguments) const;

  KeyRange fixed;
  Search search = Search::kNone;
  int from = 0;  // The index of the argument at which the search begins.
  int counted_step = 1;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_DISPATCH_KEY_SPEC_H_
