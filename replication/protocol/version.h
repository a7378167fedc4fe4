// The version of everything that nodes send each other: the stream, the records
// in it, the sentinels' questions and forwarded writes. proto/README.md says when
// it changes.
#ifndef VIGIL_REPLICATION_PROTOCOL_VERSION_H_
#define VIGIL_REPLICATION_PROTOCOL_VERSION_H_

#include <cstdint>
#include <string>

namespace vigil::replication {

inline constexpr uint32_t kProtocol = 8;

// The oldest protocol that a group may use: that of version 0.4.
inline constexpr uint32_t kOldestProtocol = 7;

// The protocol that this build announces: kProtocol.
uint32_t OwnProtocol();

// Why this node or client does not talk to a peer of that protocol; empty: it does. The
// previous and the next one are welcome, or there could be no rolling upgrades.
std::string ProtocolRefusal(uint32_t theirs);

// Why the node `name` could not read the log of its group; empty: it can.
std::string TooOld(const std::string& name, uint32_t of_node, uint32_t of_group);

// Why this version cannot take part in a group of that protocol; empty: it can.
std::string UnfinishedUpgrade(uint32_t of_group);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_VERSION_H_
