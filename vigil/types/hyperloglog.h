// HyperLogLogHandle: estimates how many distinct elements it was given, in about 12 KiB at most,
// with a standard error of 0.81 %. See handle.h for what holds for all handles.
//
//   node->HyperLogLog("visitors:monday").Add(address);
//   auto both_days = node->HyperLogLog("visitors:monday").Count({"visitors:tuesday"});
//
// The value is a string in Redis' format, so Redis computes the same counts from it. Further
// errors:
//   kInvalidArgument  a key holds a string that is not a HyperLogLog
//   kOutOfRange       a key holds a corrupt HyperLogLog
#ifndef VIGIL_TYPES_HYPERLOGLOG_H_
#define VIGIL_TYPES_HYPERLOGLOG_H_

#include <cstdint>
#include <string_view>

#include "vigil/types/handle.h"

#pragma GCC visibility push(default)
namespace vigil {

template <typename Target = WriteCommands>
class HyperLogLogHandle : public Handle {
 public:
  HyperLogLogHandle(Target& target, const KeyName& key) : Handle(target, key) {}
  using Strings = Items<std::string_view>;

  // These add elements, and return whether the key was created or changed (PFADD).
  WriteOf<Target, bool> Add(OneString element, const AckOptions& options = {}) const;
  WriteOf<Target, bool> AddMany(Strings elements, const AckOptions& options = {}) const;
  // Returns the estimated size of the union of this key and `other_keys` (PFCOUNT).
  ReadOf<Target, uint64_t> Count(Strings other_keys = {}) const;
  // Merges `other_keys` into this key, and returns the new estimate (PFMERGE). The key keeps its
  // expiry.
  WriteOf<Target, uint64_t> Merge(Strings other_keys, const AckOptions& options = {}) const;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_HYPERLOGLOG_H_
