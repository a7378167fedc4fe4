// Comparison: in what two replies may differ. See ../forms/README.md.
#ifndef VIGIL_TESTS_REDIS_DIFFERENTIAL_COMPARISON_H_
#define VIGIL_TESTS_REDIS_DIFFERENTIAL_COMPARISON_H_

#include <string>
#include <vector>

namespace vigil::redis {

using Words = std::vector<std::string>;

struct Comparison {
  enum Rule {
    kExactly,
    kAnyOrder,
    kPairs,
    kCursor,
    kShape,
    kType,
    kFloats,
    kSeconds,
    kMilliseconds
  };

  bool Alike(const std::string& ours, const std::string& theirs) const;

  Rule rule = kExactly;
  std::vector<Words> masks = {};  // each is the steps of a path
};

// An array, set or map that is not null.
bool IsAggregate(const std::string& reply);

}  // namespace vigil::redis

#endif  // VIGIL_TESTS_REDIS_DIFFERENTIAL_COMPARISON_H_
