// Opens the member state that is stored with the data, or creates a new one.
#ifndef VIGIL_REPLICATION_IDENTITY_H_
#define VIGIL_REPLICATION_IDENTITY_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/engine.h"
#include "replication/protocol/configuration.h"
#include "replication/protocol/member_state.h"

namespace vigil::replication {

// The group and the name of a private store that has never had others. No
// option can spell it.
inline constexpr char kUnnamed[] = "(private)";

// What the options say about this member. A private store has no group, name and
// members.
struct Identity {
  std::string group;
  std::string name;
  std::string address = {};     // for a node that joins, and so has no `members`
  std::string moved_from = {};  // its former address, if it has moved
  bool may_move = false;        // the autopilot records new addresses
  std::string data_dir;         // for messages
  Configuration members;        // version 0
  // Identifies the current boot of the machine; "-" if every record is synced
  // before it is acknowledged.
  std::string boot;
  uint32_t protocol = OwnProtocol();  // the newest that this build knows
  WallTime now = {};
  // If it is not zero, this node founds a group alone, and the group gets
  // a new lineage with this tag (TaggedLineage). It has no effect on a node that has a group.
  uint64_t lineage_tag = 0;
  bool may_rename = false;  // a node that is alone may take another name
};

// An engine::MetaCheck. kFailedPrecondition: the protocol of the stored group is too old or too new
// for this build. OpenMemberState checks that, too, but only after the storage was opened for
// writing, and after its log was read.
absl::Status CheckStoredProtocol(const engine::MetaMap& meta);

// Reads the state, or writes a first one with a new random id.
// kFailedPrecondition: the directory belongs to another group or name, or its
// group has other members, or other addresses, than the options say. A member
// that is alone may change its address, and take a name if it has none.
// If the machine went down or the disk failed after the member had last written
// unsynced data, the member is not formed.
absl::StatusOr<MemberState> OpenMemberState(engine::Engine& engine, const Identity& identity);

// When a rollback window of that length ends, which began with the first start of this build.
MonoTime RollbackUntil(const MemberState& state, absl::Duration window, const Clock& clock);

// Whether the member is the only node of its group, if its log ends at `last`.
// Then it needs nobody to be master, and nobody depends on its address.
bool IsAlone(const MemberState& state, uint64_t last);

// The address at which other nodes expect the member whose state the engine has.
// Empty: none do.
std::string ExpectedAddress(const engine::Engine& engine);

// Call this on a clean close, after everything has been synced: the member then
// stays formed whatever happens to the machine.
absl::Status MarkClean(engine::Engine& engine, MemberState state);

absl::Status SaveMemberState(engine::Engine& engine, const MemberState& state);
engine::MetaMap MemberMeta(const MemberState& state);
// The inverse of MemberMeta. kNotFound: no node has used that storage yet.
absl::StatusOr<MemberState> MemberStateIn(const engine::MetaMap& meta);
// An engine::RepairJudge. A repaired member is formed when a master has brought it up to the end of
// its log. No check of the copies is awaited: a node that lacks space refuses writes meanwhile,
// and a check finds no majority while another member is down.
bool IsRepairComplete(const engine::MetaMap& meta);

// Labels that say whose data a backup holds, if it is made now
// (engine/storage/backup_manifest.h).
absl::StatusOr<engine::MetaMap> BackupLabels(const engine::Engine& engine);
absl::StatusOr<MemberState> FromBackupLabels(const engine::MetaMap& labels);
// The state of a node that starts from a backup. It is a new node, which has
// acknowledged nothing, with the lineage, the history and the promise of the
// data. It takes part like any node whose data may be behind.
MemberState RestoredState(const MemberState& backed_up, const Identity& identity);
// What a restore writes for that state.
engine::MetaMap RestoredMeta(const MemberState& state);
// Whether the member was restored from a backup, and the group for which it was
// restored has not formed yet.
bool AwaitsRestoredGroup(const engine::Engine& engine, const MemberState& state);
// Whether the data in `engine` have ever been restored from a backup.
bool WasRestored(const engine::Engine& engine);
// Named values that belong to a node and not to its data.
std::vector<std::string> IdentityMeta();

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_IDENTITY_H_
