// The version of everything that nodes send each other: the stream, the records
// in it, the sentinels' questions and forwarded writes. proto/README.md says when
// it changes.
#ifndef VIGIL_REPLICATION_PROTOCOL_VERSION_H_
#define VIGIL_REPLICATION_PROTOCOL_VERSION_H_

#include <cstdint>
#include <string>

namespace vigil::replication {

// The oldest that this version can still speak: that of 0.1.
inline constexpr uint32_t kOldestProtocol = 3;
// That of 0.2: collections, procedures, and more conditions for writes.
inline constexpr uint32_t kCollectionsProtocol = 4;
inline constexpr uint32_t kProtocol = kCollectionsProtocol;

// The protocol that this build announces: kProtocol.
uint32_t OwnProtocol();

// Why this node does not talk to a peer of that version; empty: it does. The next
// version is welcome, because it will have to speak this one: otherwise there
// could be no rolling upgrade to it.
std::string ProtocolRefusal(uint32_t theirs);

// Why the node `name` could not read the log of its group; empty: it can.
std::string TooOld(const std::string& name, uint32_t of_node,
                   uint32_t of_group);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_VERSION_H_
