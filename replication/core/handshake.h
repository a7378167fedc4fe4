// The master's answer to a Hello: a pure decision.
//
//   continue  the replica's log is a prefix of the master's, which still holds
//             the next record
//   rewind    after a common part, the replica's log has records that the
//             master's does not have
//   full      the master no longer holds the next record, or the logs have
//             nothing in common, or the replica cannot rewind, or it is empty
//             and the log is long: it gets the whole state. If it has staged a
//             part of it, and the master's log still reaches back to that, the
//             full sync is resumed
//   refused   this node is not the master that the replica asks for, or the
//             replica does not belong to the group: another group name, another
//             lineage, an outdated protocol, or a member at another address
//
// A read replica may ask another replica instead (relay.h). That one answers
// only `continue` or `full`. It refuses a replica that has records which it
// lacks itself: its master may have them, so they must not be dropped.
//
// A node that the configuration does not name may follow, too: as a newcomer,
// which has no vote and is never promoted. A member that lost its identity is a
// newcomer.
#ifndef VIGIL_REPLICATION_CORE_HANDSHAKE_H_
#define VIGIL_REPLICATION_CORE_HANDSHAKE_H_

#include <variant>

#include "replication/protocol/member_state.h"
#include "replication/protocol/message.h"
#include "replication/protocol/options.h"

namespace vigil::replication {

// An empty replica replays a log of up to so many records. For the same data a
// replay costs several times as much as a snapshot, and it repeats every
// overwritten value. But a full sync also waits for a tick and for the disk, which
// the members of a new group should not.
inline constexpr uint64_t kReplayedMax = 1000;

// The node that answers.
struct HandshakeFacts {
  const MemberState& state;
  bool is_master = false;
  // It is a replica that passes the master's log on (relay.h).
  bool relays = false;
  Epoch epoch;  // that it is master of, or of the master that it follows
  uint64_t last_index = 0;
  // The log holds every record from this index on.
  uint64_t log_holds_from = UINT64_MAX;
  // The log holds the records that follow the replica's staged log.
  bool log_follows_staged = false;
  // What the replica has acknowledged in this epoch.
  uint64_t acknowledged = 0;
  bool may_move = false;  // see MasterRole::MayHaveMoved
  // No other member knows of its epoch. If this node were wiped, a newcomer would keep that
  // epoch, and with it the greatest position, whatever the group commits later.
  bool refuses_newcomers = false;
};

// Whether the replica's epochs mean anything to this node. Otherwise a
// forgotten node of an older group with the same name could depose the master.
bool IsOfThisGroup(const Hello& hello, const MemberState& mine);

std::variant<Welcome, Refused> DecideHandshake(const Hello& hello, const HandshakeFacts& facts);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_HANDSHAKE_H_
