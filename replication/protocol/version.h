// The version of everything that nodes send each other: the stream, the records
// in it, the sentinels' questions and forwarded writes. proto/README.md says when
// it changes.
#ifndef VIGIL_REPLICATION_PROTOCOL_VERSION_H_
#define VIGIL_REPLICATION_PROTOCOL_VERSION_H_

#include <cstdint>
#include <string>

namespace vigil::replication {

inline constexpr uint32_t kProtocol = 7;

// The first protocol whose configuration has the group's GroupLimits (policy.h). In a group with an
// older one each node obeys its own options, so nodes that differ must refuse each other.
inline constexpr uint32_t kProtocolWithLimits = 7;

// The first protocol in which a queue's job may have a rerun, which an older master would forget.
inline constexpr uint32_t kProtocolWithReruns = 7;

// The first protocol whose replicas make room in their master's SendWindow during a full sync. An
// older one would get one window for each heartbeat, and under writes never catch up.
inline constexpr uint32_t kProtocolWithSendWindow = 7;

// The protocol that this build announces: kProtocol.
uint32_t OwnProtocol();

// Why this node or client does not talk to a peer of that protocol; empty: it does. The
// previous and the next one are welcome, or there could be no rolling upgrades.
std::string ProtocolRefusal(uint32_t theirs);

// Why the node `name` could not read the log of its group; empty: it can.
std::string TooOld(const std::string& name, uint32_t of_node,
                   uint32_t of_group);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_VERSION_H_
