// MemberState: what a member keeps on disk besides its data: its identity, its
// promise, and the epochs of its log. It answers nobody before a change is on
// disk.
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
  // A configuration that this master is about to append after index `after`.
  // Its own index is known only when it is in the log. On disk only during the
  // append, or after a crash in it.
  struct Appending {
    uint64_t after = 0;
    Configuration configuration;
    friend bool operator==(const Appending&, const Appending&) = default;
  };
  std::optional<Appending> appending;
  // The member lost nothing that it acknowledged. False before it has a
  // lineage, and after the machine went down with unsynced data.
  bool formed = false;
  // A master has found that the member lacks records which it has acknowledged,
  // although it took itself for formed. It may have forgotten promises and votes
  // as well, so its identity counts for nothing from then on (protocol.md). It follows
  // as an observer, and gets a new identity at its next start.
  bool old_copy = false;
  // Its group was recovered without it. It is an old copy, but does not follow: its data may
  // be the only ones with writes of a quorum.
  bool expelled = false;
  // It has copied keys from another node's memory, and no check has confirmed them since. It would
  // have that node's damage, so it does not count as a second opinion.
  bool unverified = false;
  // The boot of the machine during which unsynced data may have been written;
  // "-" if everything is synced (after a clean close, or because every write
  // is).
  std::string boot = "-";
  // The newest protocol of the build that opened this state last, and when such a build first did.
  uint32_t build_protocol = 0;
  WallTime build_since = {};

  friend bool operator==(const MemberState&, const MemberState&) = default;
};

// The lowest bits of a lineage are a tag, like the version bits of a UUID. The founder of a group
// can use it to tell all later nodes where the first data came from. A lineage that was made
// without a tag is odd.
inline constexpr uint64_t kLineageTagMask = 7;
inline Lineage TaggedLineage(NodeId founder, uint64_t tag) {
  return {(founder.value & ~kLineageTagMask) | (tag & kLineageTagMask)};
}
// The lineage of a node that has detached keeps the tag and the highest 16 bits, so that the two
// groups can tell that they have a common past.
inline Lineage DetachedLineage(Lineage before, NodeId node) {
  return {before.value ^ (node.value >> 16 & ~kLineageTagMask)};
}

std::string EncodeMemberState(const MemberState& state);
// kDataLoss: the bytes are not a member state.
absl::StatusOr<MemberState> DecodeMemberState(std::string_view bytes);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_MEMBER_STATE_H_
