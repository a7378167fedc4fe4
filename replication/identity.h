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

// The group name and node name of a private store that has never been named. It is not a valid name
// in the options.
inline constexpr char kUnnamed[] = "(private)";

// Describes this member according to its options. For a private store, `group`, `name` and
// `members` are empty.
struct Identity {
  std::string group;
  std::string name;
  std::string address = {};     // Needed for a joining node, whose `members` is empty.
  std::string moved_from = {};  // The node's former address, if it has moved.
  bool may_move = false;        // True if the autopilot records new addresses.
  std::string data_dir;         // Used only in error messages.
  Configuration members;        // The members from the options, with version 0.
  // Identifies the current boot of the machine; "-" if every record is synced before it is
  // acknowledged.
  std::string boot;
  uint32_t protocol = OwnProtocol();  // The newest protocol that this build supports.
  WallTime now = {};
  // If nonzero, this node founds a group alone, and this tag is embedded in the group's new lineage
  // (Redis' replication ID; see TaggedLineage). It has no effect on a node that has a group.
  uint64_t lineage_tag = 0;
  bool may_rename = false;  // True if the only node of a group may change its name.
};

// An engine::MetaCheck. Returns kFailedPrecondition if the stored group's protocol is too old or
// too new for this build. OpenMemberState makes the same check, but only after the storage has been
// opened for writing and its log has been read.
absl::Status CheckStoredProtocol(const engine::MetaMap& meta);

// Reads the member state, or creates one with a new random ID.
//
// Returns kFailedPrecondition if the directory belongs to another group or node name, or if the
// stored members or addresses differ from the options. However, the only node of a group may change
// its address, and may take a name if it has none.
//
// Clears MemberState::formed, which says that the member has every record that it acknowledged, if
// the machine went down or the disk failed while the member may have had unsynced data.
absl::StatusOr<MemberState> OpenMemberState(engine::Engine& engine, const Identity& identity);

// Returns the end of the rollback window, which lasts for `window` from the first start with this
// build's protocol.
MonoTime RollbackUntil(const MemberState& state, absl::Duration window, const Clock& clock);

// True if the member is the only node of its group, given that its log ends at `last`. Such a
// member can become master by itself, and no other node depends on its address.
bool IsAlone(const MemberState& state, uint64_t last);

// Returns the address at which other nodes expect the member stored in `engine`, or "" if no other
// node knows the member.
std::string ExpectedAddress(const engine::Engine& engine);

// Call this on a clean close, after everything has been synced. A later reboot then does not clear
// MemberState::formed.
absl::Status MarkClean(engine::Engine& engine, MemberState state);

absl::Status SaveMemberState(engine::Engine& engine, const MemberState& state);
engine::MetaMap MemberMeta(const MemberState& state);
// The inverse of MemberMeta. Returns kNotFound if no node has used the storage yet.
absl::StatusOr<MemberState> MemberStateIn(const engine::MetaMap& meta);
// An engine::RepairJudge. Returns true once the repaired member has caught up with a master
// (MemberState::formed). It does not wait for a consistency check, for two reasons: a node that is
// short of space would refuse writes meanwhile, and a check finds no majority while another member
// is down.
bool IsRepairComplete(const engine::MetaMap& meta);

// Returns the labels that identify the group and the node in a backup made now
// (engine/storage/backup_manifest.h).
absl::StatusOr<engine::MetaMap> BackupLabels(const engine::Engine& engine);
absl::StatusOr<MemberState> FromBackupLabels(const engine::MetaMap& labels);
// Returns the state of a node that starts from a backup. The node has a new identity and has
// acknowledged nothing, but keeps the backup's lineage, history and promise. The group treats it
// like any node whose data may be behind.
MemberState RestoredState(const MemberState& backed_up, const Identity& identity);
// Returns the metadata that a restore writes for `state`.
engine::MetaMap RestoredMeta(const MemberState& state);
// True if the member was restored from a backup, and its new group has not recorded a configuration
// yet.
bool AwaitsRestoredGroup(const engine::Engine& engine, const MemberState& state);
// Whether the data in `engine` have ever been restored from a backup.
bool WasRestored(const engine::Engine& engine);
// Returns the names of the metadata entries that belong to the node rather than to its data.
std::vector<std::string> IdentityMeta();

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_IDENTITY_H_
