// Opens, creates and restores a node's MemberState (protocol/member_state.h), which is stored in
// the engine's metadata. The state includes the node's ID, its group's members, and these fields:
//   lineage   identifies the data set, like Redis' replication ID
//   history   says which epoch (Raft's term) wrote which part of the log
//   promise   the highest epoch that the node has accepted, like Raft's currentTerm
//   formed    true if the node still has every record that it acknowledged
#ifndef VIGIL_REPLICATION_IDENTITY_H_
#define VIGIL_REPLICATION_IDENTITY_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/engine.h"
#include "replication/protocol/configuration.h"
#include "replication/protocol/member_state.h"

namespace vigil::replication {

// The group name and node name of a private store (a node opened without a group) that has never
// been named. It is not a valid name in the options.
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
  // The machine's current boot ID. A different ID at the next start reveals a reboot, which may
  // have lost unsynced records. It is "-" if every record is synced before it is acknowledged.
  std::string boot;
  uint32_t protocol = OwnProtocol();  // The newest protocol that this build supports.
  WallTime now = {};
  // If nonzero, this node founds a group alone, and stores this tag in the lowest bits of the new
  // lineage (TaggedLineage). The tag tells later nodes where the group's first data came from. It
  // has no effect on a node that has a group.
  uint64_t lineage_tag = 0;
  bool may_rename = false;  // True if the only node of a group may change its name.
};

// An engine::MetaCheck. Returns kFailedPrecondition if the stored group's protocol is too old or
// too new for this build. OpenMemberState makes the same check, but only after the storage has been
// opened for writing and its log has been read.
absl::Status CheckStoredProtocol(const engine::MetaMap& meta);

// Reads the member state, or creates one with a new random ID.
//
// Returns kFailedPrecondition if the stored state conflicts with `identity` in any of these:
//   - The group's or the node's name. An unnamed store may take names; see also `may_rename`.
//   - The node's address, unless the node is alone, or `moved_from` or `may_move` allows the move.
//   - The member list, which is compared only while the group has its first configuration.
//   - The protocol version.
//
// Clears MemberState::formed if the machine went down or the disk failed while the member may have
// had unsynced data.
absl::StatusOr<MemberState> OpenMemberState(engine::Engine& engine, const Identity& identity);

// Returns the time until which this node keeps its group at the previous protocol, so that an
// upgrade can be rolled back. That is `window` after the first start with this build's protocol.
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
// An engine::RepairJudge, which tells the engine whether a node that started with damaged storage
// has got its data back. Returns true once the member has caught up with a master
// (MemberState::formed).
//
// It does not also wait for a consistency check of the new data. The damaged files stay on disk
// until the repair is complete, so a node that is short of space would refuse writes meanwhile. And
// while another member is down, a check may find no majority.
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
// Records whether the node has started empty, and has not caught up with a master since. Call this
// before OpenMemberState, which may forget that the node was formed.
absl::Status TrackFirstCatchUp(engine::Engine& engine);
// True if the node had not caught up for the first time when TrackFirstCatchUp() was last called.
bool AwaitsFirstCatchUp(const engine::Engine& engine);
// Returns the names of the metadata entries that belong to the node rather than to its data.
std::vector<std::string> IdentityMeta();

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_IDENTITY_H_
