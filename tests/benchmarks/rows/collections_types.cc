#include "tests/benchmarks/rows/collections_types.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/substitute.h"
#include "tests/benchmarks/harness/must.h"
#include "vigil/vigil.h"

namespace vigil::bench {

Element::Element(uint64_t i) {
  const uint64_t mixed = i * 0x9e3779b97f4a7c15;  // Fibonacci hashing
  name = absl::StrCat(absl::Hex(mixed, absl::kZeroPad16));
  name[0] = 'e';  // Redis would pack a name of digits as a number
  score = static_cast<uint32_t>(mixed >> 40);
}

void CollectionType::Fill(Node& node, const std::string& key, int elements) const {
  for (int i = 0; i < elements; ++i) Must(add(node, key, Element(i)));
}

void CollectionType::Fill(Redis& redis, const std::string& key, int elements) const {
  for (int i = 0; i < elements;) {
    std::string lines;
    for (const int end = std::min(i + 500, elements); i < end; ++i) {
      const Element element(i);
      absl::SubstituteAndAppend(&lines, command + "\r\n", key, element.name, element.score);
    }
    redis.RunLines(lines);
  }
}

const CollectionType kHash = {"hash", "hset $0 $1 $1",
                              [](Node& node, const std::string& key, const Element& element) {
                                return node.Hash(key).Set(element.name, element.name).status();
                              },
                              0.8};
const CollectionType kList = {"list", "lpush $0 $1",
                              [](Node& node, const std::string& key, const Element& element) {
                                return node.List(key).PushFront(element.name).status();
                              },
                              1};
const CollectionType kSet = {"set", "sadd $0 $1",
                             [](Node& node, const std::string& key, const Element& element) {
                               return node.UnorderedSet(key).Add(element.name).status();
                             },
                             0.8};
const CollectionType kSortedSet = {
    "zset", "zadd $0 $2 $1",
    [](Node& node, const std::string& key, const Element& element) {
      return node.SortedSet(key).Add(element.name, element.score).status();
    },
    0.8};
const CollectionType kStream = {"stream", "xadd $0 * field $1",
                                [](Node& node, const std::string& key, const Element& element) {
                                  return node.Stream(key).Add({{"field", element.name}}).status();
                                },
                                1};

}  // namespace vigil::bench
