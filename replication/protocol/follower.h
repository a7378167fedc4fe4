// Follower: a node that follows a master, member or not, as it introduced itself.
#ifndef VIGIL_REPLICATION_PROTOCOL_FOLLOWER_H_
#define VIGIL_REPLICATION_PROTOCOL_FOLLOWER_H_

#include <vector>

#include "replication/protocol/configuration.h"

namespace vigil::replication {

// Those options of a node that matter to a change of members.
struct OpenedWith {
  std::vector<Member> listed = {};  // see Options::listed
  bool memory_only = false;
  bool autopilot = false;  // it wants a vote, and may have moved
  Policy policy = {};      // that it asks for
};

struct Follower : Member {
  OpenedWith opened = {};
  uint32_t protocol = kProtocol;  // the newest that it knows
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_FOLLOWER_H_
