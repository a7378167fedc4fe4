// The five types of collection, as the suite "collections" uses them: in this process, and by
// Redis' commands.
#ifndef VIGIL_TESTS_BENCHMARKS_ROWS_COLLECTIONS_TYPES_H_
#define VIGIL_TESTS_BENCHMARKS_ROWS_COLLECTIONS_TYPES_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "tests/benchmarks/peers/redis.h"
#include "vigil/node.h"

namespace vigil::bench {

// Element number `i`. Names and scores are in no order.
struct Element {
  explicit Element(uint64_t i);

  std::string name;  // 16 bytes; in a hash also the value
  uint32_t score;
};

struct CollectionType {
  void Fill(Node& node, const std::string& key, int elements) const;
  void Fill(Redis& redis, const std::string& key, int elements) const;

  std::string name;
  // Each adds an element. In `command`, $0 is the key, $1 the name and $2 the score.
  std::string command;
  absl::Status (*add)(Node&, const std::string& key, const Element&);
  // The target at 200,000 elements, as a part of the peer's memory.
  double memory_ratio_max;
};

extern const CollectionType kHash, kList, kSet, kSortedSet, kStream;

}  // namespace vigil::bench

#endif  // VIGIL_TESTS_BENCHMARKS_ROWS_COLLECTIONS_TYPES_H_
