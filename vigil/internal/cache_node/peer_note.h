// PeerNote: what a CacheNode says about itself in Pong::note.
//
// The text is "cache-node", the fields in their order and in decimal, and then the addresses. The
// leases are in milliseconds. A later release may add words after the fields, because a word that
// is no address is ignored.
//
// Pure. Thread-safety: thread-compatible.
#ifndef VIGIL_INTERNAL_CACHE_NODE_PEER_NOTE_H_
#define VIGIL_INTERNAL_CACHE_NODE_PEER_NOTE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "replication/protocol/position.h"
#include "vigil/internal/cache_node/group_lease.h"

namespace vigil {

struct PeerNote {
  // If the addresses do not fit into a note, `id` chooses a part of them.
  std::string Encode() const;
  static std::optional<PeerNote> Decode(const std::string& text);
  friend bool operator==(const PeerNote&, const PeerNote&) = default;

  // A node without a group sets these bits in its id while it is not a candidate.
  static constexpr uint64_t kNoCandidate = 0xffff'ffff'0000'0000;

  uint64_t id = 0;  // Random. Apart from kNoCandidate, it lasts as long as the CacheNode.
  bool has_group = false;
  Lineage lineage = {};  // Zero unless the group has a quorum and can be joined through this node.
  // The id of the node that may found a group with this node's support, or zero.
  uint64_t vote = 0;
  // The lineage that the node has or joins, even if the node invites nobody. Zero if unknown.
  Lineage member_of = lineage;
  // What is left of the lease of that group.
  absl::Duration short_lease = GroupLease::kShort;
  absl::Duration long_lease = GroupLease::kLong;
  bool is_refused = false;  // True if the node has no group, and an address refuses its probes.
  // Set if the node has a registry: what is left of the group's lease there, and
  // RegistryValue::sequence of the last write that the node knows of. The text is "registry=MS/SEQUENCE".
  std::optional<std::pair<absl::Duration, uint64_t>> registry = {};
  std::vector<std::string> listed = {};  // The present answer of the node's name server, or empty.
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_NODE_PEER_NOTE_H_
