// MemberState: what a member persists besides its data: its identity, its promise (the highest
// epoch that it has accepted), and the epochs of its log. The member writes each change to disk
// before it replies to anybody.
#ifndef VIGIL_REPLICATION_PROTOCOL_MEMBER_STATE_H_
#define VIGIL_REPLICATION_PROTOCOL_MEMBER_STATE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "engine/concurrency/clock.h"
#include "replication/protocol/configuration_log.h"
#include "replication/protocol/position.h"

namespace vigil::replication {

struct MemberState {
  std::string group;
  std::string name;
  NodeId id;
  Lineage lineage;
  Epoch promise;
  History history;
  ConfigurationLog configurations;
  // A configuration that this master is about to append, somewhere after the index `after`. The
  // exact index is known only once the record is in the log. This is set only during the append, or
  // after a crash that interrupted the append.
  struct Appending {
    uint64_t after = 0;
    Configuration configuration;
    friend bool operator==(const Appending&, const Appending&) = default;
  };
  std::optional<Appending> appending;
  // True if the member has lost nothing that it acknowledged. False before the member has a
  // lineage, and after the machine went down with unsynced data.
  bool formed = false;
  // True if the data directory is an outdated copy: a master found that the member lacks
  // acknowledged records although `formed` was true. The member may also have forgotten promises
  // and votes, so it no longer counts towards quorums (protocol.md, "Identities in doubt"). It
  // follows as an observer, and gets a new identity at its next start.
  bool old_copy = false;
  // True if the group was recovered without this member. `old_copy` is then set too, but the member
  // does not follow, because it may have the only copy of some committed writes.
  bool expelled = false;
  // True if the member has copied keys from another node's memory, and no consistency check has
  // confirmed them since. The member would share any corruption of that node, so it does not count
  // as an independent copy.
  bool unverified = false;
  // The machine's boot ID at the time when unsynced data may have been written. It is "-" if
  // everything is synced, either after a clean close or because every write is synced.
  std::string boot = "-";
  // The newest protocol supported by the build that last opened this state, and the time at which a
  // build with that protocol first opened it.
  uint32_t build_protocol = 0;
  WallTime build_since = {};

  friend bool operator==(const MemberState&, const MemberState&) = default;
};

// The lowest bits of a lineage (Redis' replication ID) are a tag, like the version bits of a UUID.
// The founder of a group can use the tag to tell all later nodes where the first data came from,
// for example from a backup. A lineage without a tag has its lowest bit set.
inline constexpr uint64_t kLineageTagMask = 7;
inline Lineage TaggedLineage(NodeId founder, uint64_t tag) {
  return {(founder.value & ~kLineageTagMask) | (tag & kLineageTagMask)};
}
// Returns the new lineage of a node that detaches from its group. It keeps the tag and the highest
// 16 bits, so that the two groups can recognize their common origin.
inline Lineage DetachedLineage(Lineage before, NodeId node) {
  return {before.value ^ (node.value >> 16 & ~kLineageTagMask)};
}

std::string EncodeMemberState(const MemberState& state);
// Returns kDataLoss if `bytes` is not a valid member state.
absl::StatusOr<MemberState> DecodeMemberState(std::string_view bytes);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_MEMBER_STATE_H_
