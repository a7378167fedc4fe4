// The protocol version. It covers everything that nodes send each other: the replication stream,
// its records, the sentinels' requests and forwarded writes. proto/README.md says when the version
// changes.
#ifndef VIGIL_REPLICATION_PROTOCOL_VERSION_H_
#define VIGIL_REPLICATION_PROTOCOL_VERSION_H_

#include <cstdint>
#include <string>

namespace vigil::replication {

inline constexpr uint32_t kProtocol = 9;

// The oldest protocol that a group may use. Directories and backups name this protocol if their
// group had not finished its upgrade to kProtocol.
inline constexpr uint32_t kOldestProtocol = 8;

// The protocol that this build announces: kProtocol.
uint32_t OwnProtocol();

// Returns the reason why this build cannot talk to a peer with protocol `theirs`, or "" if it can.
// The previous and the next protocol are accepted, to allow rolling upgrades.
std::string ProtocolRefusal(uint32_t theirs);

// Returns an error message if the protocol of the node `name` is too old for its group's log, and
// otherwise "".
std::string TooOld(const std::string& name, uint32_t of_node, uint32_t of_group);

// Returns an error message if the group's protocol is too old for this build, and otherwise "".
std::string UnfinishedUpgrade(uint32_t of_group);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_VERSION_H_
