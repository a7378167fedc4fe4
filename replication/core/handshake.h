// Decides how a master answers a replica's Hello. The decision is a pure function with four
// outcomes:
//
//   continue  The replica's log is a prefix of the master's log, and the master still holds the
//             next record. The master sends the log from there.
//   rewind    After a common prefix, the replica's log has records that the master's log lacks.
//             The replica undoes them.
//   full      The replica gets the whole data set. This happens if the master no longer holds the
//             next record, if the logs have nothing in common, if the replica cannot rewind, or if
//             the replica is empty and the log is long. An interrupted full sync is resumed if the
//             master still holds the log from the point of the interruption.
//   refused   This node is not the master that the replica asks for, or the replica does not belong
//             to the group: it has another group name, another lineage or an outdated protocol, or
//             it is a member at another address.
//
// A read replica may send its Hello to another replica instead (relay.h). A relaying replica never
// offers a rewind. It refuses a sender that has records that the relay lacks, because the master
// may have these records and they must not be dropped.
//
// A node that is not in the configuration may also follow, as a joining node. It has no vote and is
// never promoted. A member that has lost its identity is treated as a joining node.
#ifndef VIGIL_REPLICATION_CORE_HANDSHAKE_H_
#define VIGIL_REPLICATION_CORE_HANDSHAKE_H_

#include <string_view>
#include <variant>

#include "replication/protocol/member_state.h"
#include "replication/protocol/message.h"
#include "replication/protocol/options.h"

namespace vigil::replication {

// An empty replica replays a log of up to this many records, and otherwise gets a full sync. A
// replay costs several times as much as a snapshot of the same data, and repeats every overwritten
// value. But a full sync has to wait for a tick and for the disk, which would slow the start of a
// new group.
inline constexpr uint64_t kReplayedMax = 1000;

// The state of the node that answers the Hello.
struct HandshakeFacts {
  const MemberState& state;
  bool is_master = false;
  // True if this node is a replica that can relay the master's log (relay.h).
  bool relays = false;
  Epoch epoch;  // The epoch of this master, or of the master that this node follows.
  uint64_t last_index = 0;
  // The log holds every record from this index on.
  uint64_t log_holds_from = UINT64_MAX;
  // True if the log has the records needed to resume the replica's full sync (Hello::staged).
  bool log_follows_staged = false;
  // The last index that the replica has acknowledged in this epoch.
  uint64_t acknowledged = 0;
  bool may_move = false;  // True if the sender's address may differ from the recorded one.
  // True if nodes outside the configuration must be refused. This applies in a group of two, after
  // witnesses (external monitors) have promoted this master while the other member is down. Only
  // the master then knows the new epoch. If it lost its data, the other member could continue in a
  // lower epoch. Logs are compared by epoch first, so a joining node with records of the higher
  // epoch would then seem to have the newest log, whatever the group commits later.
  bool refuses_joining_nodes = false;
  std::string_view refusal_when_alone = {};  // See Options::refusal_when_alone.
  size_t other_followers =
      0;  // How many nodes other than the sender have a stream from this master.
  size_t nodes_max = kNodesMax;  // See Options::nodes_max.
};

// True if the sender has this group's name, and holds no data of another lineage (Redis'
// replication ID). Only then are its epochs comparable with this node's. Without this check, a
// forgotten node of an older group with the same name could depose the master.
bool IsOfThisGroup(const Hello& hello, const MemberState& mine);

std::variant<Welcome, Refused> DecideHandshake(const Hello& hello, const HandshakeFacts& facts);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_HANDSHAKE_H_
