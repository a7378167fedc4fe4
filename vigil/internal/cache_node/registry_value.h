// RegistryValue: what a group of CacheNodes keeps in its Registry.
//
//   vigil lineage=8143 sequence=12 nonce=9907 lease_ms=20000 at=192.0.2.1:7001 at=192.0.2.2:7001
//
// The words lock_ms, embargo_ms, token_base and index are left out while they are zero.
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
  absl::Duration lock_ttl = {};             // No lock of this group has had a longer ttl.
  // No lock of an earlier group is held later than this long after the write.
  absl::Duration embargo = {};
  uint64_t token_base = 0;  // The group's fencing tokens are its log indexes plus this number.
  uint64_t index = 0;       // The end of the group's log, when this value was written.
};

// Identifies the values of one group. A founder's first value is its *claim*, which names no lineage.
struct ValueOwner {
  bool Owns(const RegistryValue& value) const {
    return value.lineage ? value.lineage == lineage : claim != 0 && value.nonce == claim;
  }

  Lineage lineage = {};
  uint64_t claim = 0;  // On a founder, the nonce of its claim.
};

// Returns the text that releases the value `text`, or nullopt unless that is a value of `owner`.
std::optional<std::string> Released(const std::optional<std::string>& text,
                                    const ValueOwner& owner);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_NODE_REGISTRY_VALUE_H_
