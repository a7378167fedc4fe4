// Forest: reads all collections out of raw cells, without the product's Tree, and checks:
//
// - Every page is reachable from exactly one head or orphan, and every timer from its hash.
// - Counts, separators, `page_bytes` and `next_page` are right. Leaves are equally deep.
// - The second tree of a hash or a sorted set agrees with the first.
#ifndef VIGIL_TESTS_SUPPORT_COLLECTIONS_FOREST_H_
#define VIGIL_TESTS_SUPPORT_COLLECTIONS_FOREST_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "tests/support/collections/plain_value.h"

namespace vigil::engine {

class Engine;

struct RawCell {
  std::string value = {};
  uint64_t version = 0;
  WallTime expires_at = {};
  ValueType type = ValueType::kString;

  std::string Text() const;
  bool operator==(const RawCell&) const = default;
};
// By physical database; the hidden ones, and cells that have expired, too.
using RawCells = std::map<PlainKey, RawCell>;

RawCells CellsOf(const Engine& engine);

struct Forest {
  explicit Forest(const RawCells& cells);
  // One key, by physical database. Its defects are not told.
  static PlainValue ValueOf(const RawCells& cells, const PlainKey& key);

  std::string defect;  // the first; empty: there is none
  PlainValues values;  // by the application's database numbers
  size_t orphans = 0;
};

// The application's name for a key of a physical database.
PlainKey LogicalKey(const RawCells& cells, const PlainKey& key);

}  // namespace vigil::engine

#endif  // VIGIL_TESTS_SUPPORT_COLLECTIONS_FOREST_H_
