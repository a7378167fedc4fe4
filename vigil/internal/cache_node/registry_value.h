// RegistryValue: what a group of CacheNodes keeps in its Registry.
//
//   vigil lineage=8143 sequence=12 nonce=9907 lease_ms=20000 at=192.0.2.1:7001 at=192.0.2.2:7001
//
// Unknown words are ignored, so a later release may add some.
//
// Pure. Thread-safety: thread-compatible.
#ifndef VIGIL_INTERNAL_CACHE_NODE_REGISTRY_VALUE_H_
#define VIGIL_INTERNAL_CACHE_NODE_REGISTRY_VALUE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "replication/protocol/position.h"

namespace vigil {

struct RegistryValue {
  std::string Encode() const;
  static std::optional<RegistryValue> Decode(const std::string& text);

  Lineage lineage = {};   // Zero until the founder's inner node has drawn one.
  uint64_t sequence = 0;  // Rises with each write.
  uint64_t nonce = 0;     // Random, so that no two writes have the same text.
  // No lease of the group ends later than this long after the write. Zero if the group has released
  // the value.
  absl::Duration lease = {};
  std::vector<std::string> addresses = {};  // Those of the writer, and of some voters.
};

// Returns the text that releases the value `text`, or nullopt unless that is a value of `lineage`.
std::optional<std::string> Released(const std::optional<std::string>& text, Lineage lineage);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_NODE_REGISTRY_VALUE_H_
