#include "replication/identity.h"

#include <algorithm>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "engine/base/random.h"
#include "replication/dropped/dropped_files.h"

namespace vigil::replication {
namespace {

constexpr std::string_view kMetaName = "member";
// The metadata entry that marks data restored from a backup. Its name sorts before kMetaName, so it
// is written first, and an interrupted restore never leaves a member state without it.
constexpr char kRestoredMeta[] = "from_backup";
constexpr char kFirstCatchUpMeta[] = "first_catch_up";
constexpr std::string_view kAllSynced = "-";
constexpr char kGroupLabel[] = "group";
constexpr char kStateLabel[] = "member_state_2";
// Version 0.6 uses this label instead for a group that still has protocol 8.
constexpr char kProtocol8StateLabel[] = "member_state";

bool IsPrivate(const Identity& identity) { return identity.group.empty(); }

void TakeNames(const Identity& identity, MemberState& state) {
  if (!IsPrivate(identity)) {
    state.group = identity.group;
    state.name = identity.name;
  } else if (state.group.empty()) {
    state.group = state.name = kUnnamed;
  }
}

Configuration FirstMembers(const Identity& identity, const MemberState& state) {
  if (!IsPrivate(identity)) return identity.members;
  return {.members = {{.name = state.name}}};
}

// Returns an error if the stored state does not match the options.
absl::Status CheckFits(const MemberState& state, bool alone, const Identity& identity) {
  const std::string prefix = absl::StrCat("data_dir '", identity.data_dir, "' belongs to ");
  if (IsPrivate(identity)) {
    if (alone) return absl::OkStatus();
    return absl::FailedPreconditionError(
        absl::StrCat(prefix, "node_id '", state.name, "' of group '", state.group,
                     "', which has other nodes. Open it with its group, node_id and members"));
  }
  const bool named = state.group != kUnnamed;
  if (named && state.group != identity.group) {
    return absl::FailedPreconditionError(
        absl::StrCat(prefix, "group '", state.group, "', not to '", identity.group, "'"));
  }
  if (named && state.name != identity.name && !(alone && identity.may_rename)) {
    return absl::FailedPreconditionError(
        absl::StrCat(prefix, "node_id '", state.name, "', not to '", identity.name, "'"));
  }
  const Configuration& recorded = state.configurations.newest();
  if (alone) {
    if (recorded.version != 1 || identity.members.size() <= 1) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrCat(
        prefix, "a group of one; the options say ", ToString(identity.members),
        ". Open it as the only member, open the others with join, and call AddMember for each"));
  }
  if (identity.may_move) return absl::OkStatus();
  const Member* const self = recorded.Find(state.id);
  // Accept a node whose recorded address equals `moved_from`. It has been moved, but its log does
  // not have the configuration with the new address yet.
  if (self != nullptr && !identity.moved_from.empty() && self->address == identity.moved_from)
    return absl::OkStatus();
  // Compare the member list in the options only with the first configuration, because membership
  // changes make the list obsolete. Also skip a configuration that does not name this node. It
  // belongs to the older group whose backup was restored, and this node's log has not yet reached
  // its own group's configuration.
  if (recorded.version == 1 && recorded.Find(state.id) != nullptr && identity.members.size() > 0 &&
      !SameMembers(recorded, identity.members)) {
    return absl::FailedPreconditionError(absl::StrCat(prefix, "a group of the members ",
                                                      ToString(recorded), "; the options say ",
                                                      ToString(identity.members)));
  }
  // The member's own address must always match. The group could not reach the member elsewhere, and
  // a copy of its directory would acknowledge writes in its name.
  const Member* const given = identity.members.Find(state.name);
  const std::string& address = given ? given->address : identity.address;
  if (self != nullptr && !address.empty() && address != self->address) {
    return absl::FailedPreconditionError(absl::StrCat(
        prefix, "the member at ", self->address, "; the options say ", address,
        ". Give it the former in members (listen may differ). To move it, call MoveMember on the "
        "master, and set moved_from; or give all nodes the option autopilot"));
  }
  return absl::OkStatus();
}

// Sets the members of a node that has no recorded configuration yet. They normally come from the
// options. Options with `join` have no member list, so a restored member then keeps the list that
// was given to the restore.
absl::Status TakeFirstMembers(const Identity& identity, bool restored, MemberState& state) {
  const Member* const self = state.configurations.newest().Find(state.name);
  if (Configuration first = state.configurations.newest();
      first.size() == 1 && first.Find(state.id) != nullptr && !IsPrivate(identity)) {
    // The node has detached from its old group, and stopped before its new group wrote a record.
    // Keep the node as the only member, at its current address.
    first.members = {{state.name, identity.address, state.id}};
    state.configurations = first;
  } else if (identity.lineage_tag != 0) {
    state.configurations = Configuration{.members = {{state.name, identity.address}}};
    state.lineage = TaggedLineage(state.id, identity.lineage_tag);
  } else if (!restored || IsPrivate(identity) || identity.members.size() > 0 || self == nullptr) {
    state.configurations = FirstMembers(identity, state);
  } else if (self->address != identity.address) {
    return absl::FailedPreconditionError(absl::StrCat(
        "data_dir '", identity.data_dir, "' was restored for a member at ", self->address,
        "; the options say ", identity.address, ". Open it at that address, or restore it again"));
  }
  return absl::OkStatus();
}

constexpr size_t kScanBytes = 1 << 20;

// If the process ended while appending a configuration, searches the log for that configuration,
// and adds it to `state` if found.
absl::Status FindAppended(engine::Engine& engine, MemberState& state) {
  if (!state.appending.has_value()) return absl::OkStatus();
  const auto appending = *std::exchange(state.appending, std::nullopt);
  for (uint64_t next = appending.after + 1; next <= engine.last_index();) {
    const auto slice = engine.ReadLog(next, kScanBytes);
    if (!slice.ok() || slice->records.empty()) {
      return absl::DataLossError(
          absl::StrCat("data_dir does not contain the list of members: record ", next,
                       " is no longer in its log"));
    }
    for (auto& entry : ConfigurationsIn(slice->records)) {
      if (entry.configuration != appending.configuration) continue;
      state.configurations.Append(entry.index, std::move(entry.configuration));
      return absl::OkStatus();
    }
    next = slice->last + 1;
  }
  return absl::OkStatus();
}

// Returns an error if a build with the protocol `own` cannot be a node of `group`.
absl::Status CheckProtocol(const MemberState& state, const Configuration& group, uint32_t own) {
  if (group.version == 0) return absl::OkStatus();
  std::string why = TooOld(state.name, own, group.protocol);
  // Refuse a group protocol that is too old for this build, but only if the saved build_protocol
  // is at most kOldestProtocol. If it is higher, the group has been upgraded already, and this node
  // stopped while it was still replaying configurations from before the upgrade.
  if (why.empty() && state.build_protocol <= kOldestProtocol && group.protocol < kOldestProtocol) {
    why = absl::StrCat(
        "the data_dir belongs to a group of protocol ", group.protocol,
        ", and must be migrated. The directory is not damaged, and nothing was changed. Stop all "
        "nodes, and run `vigil-cli restore OLD_DIR NEW_DIR` to make a directory for this version");
  }
  return why.empty() ? absl::OkStatus() : absl::FailedPreconditionError(why);
}

// Drops the configurations beyond the end of the log. A member that may have lost records keeps
// them, because it may have acknowledged them. They warn a later election that the member list in
// this node's log is outdated.
void DropLostConfigurations(uint64_t last, MemberState& state) {
  if (state.formed || state.configurations.At(last).version == 0) state.configurations.TrimTo(last);
}

}  // namespace

absl::Status CheckStoredProtocol(const engine::MetaMap& meta) {
  const absl::StatusOr<MemberState> state = MemberStateIn(meta);
  // Leave it to OpenMemberState to report a corrupt state.
  if (!state.ok()) return absl::OkStatus();
  return CheckProtocol(*state, state->configurations.newest(), OwnProtocol());
}

absl::StatusOr<MemberState> OpenMemberState(engine::Engine& engine, const Identity& identity) {
  const std::string bytes = engine.ReadMeta(kMetaName);
  const bool disk_failed = engine.HasFailureMark();
  MemberState state;
  if (bytes.empty()) {
    if (engine.last_index() != 0) {
      return absl::DataLossError(
          "data_dir holds data, but the identity that belongs to it is gone");
    }
    TakeNames(identity, state);
    state.id = NodeId{RandomFromSystem()};
    state.configurations = FirstMembers(identity, state);
  } else {
    absl::StatusOr<MemberState> read = DecodeMemberState(bytes);
    if (!read.ok()) return read.status();
    state = *std::move(read);
    const bool alone = IsAlone(state, engine.last_index());
    if (absl::Status s = CheckFits(state, alone, identity); !s.ok()) return s;
    TakeNames(identity, state);
    if (absl::Status s = FindAppended(engine, state); !s.ok()) return s;
    // After a reboot or a disk failure, note that the member may have lost acknowledged records,
    // unless all were synced. After a failed write or sync the kernel may drop unsynced pages, as a
    // power cut does.
    if (state.boot != kAllSynced && (state.boot != identity.boot || disk_failed)) {
      state.formed = false;
    }
    // An outdated copy of a directory gets a new identity. The group then treats the node as a
    // member that has lost its data.
    if (state.old_copy && !state.expelled) {
      state.id = NodeId{RandomFromSystem()};
      state.old_copy = false;
    }
    DropLostConfigurations(engine.last_index(), state);
    const Configuration& group = state.configurations.At(engine.last_index());
    if (absl::Status s = CheckProtocol(state, group, identity.protocol); !s.ok()) return s;
  }
  if (state.configurations.newest().version == 0) {
    const bool restored = AwaitsRestoredGroup(engine, state);
    if (absl::Status s = TakeFirstMembers(identity, restored, state); !s.ok()) return s;
  }
  state.boot = identity.boot;
  if (std::exchange(state.build_protocol, identity.protocol) != identity.protocol)
    state.build_since = identity.now;
  if (absl::Status saved = SaveMemberState(engine, state); !saved.ok()) {
    return saved;
  }
  // Clear the disk failure marker only after the saved state reflects the failure.
  if (disk_failed) {
    if (absl::Status s = engine.ClearFailureMark(); !s.ok()) return s;
  }
  return state;
}

MonoTime RollbackUntil(const MemberState& state, absl::Duration window, const Clock& clock) {
  const absl::Duration passed =
      absl::Milliseconds(clock.Wall().ms) - absl::Milliseconds(state.build_since.ms);
  // Clamp the elapsed time at zero, because the wall clock may have been set back.
  return clock.Mono() + (window - std::max(passed, absl::ZeroDuration()));
}

bool IsAlone(const MemberState& state, uint64_t last) {
  const auto is_alone_in = [&](const Configuration& configuration) {
    if (configuration.everybody().size() != 1) return false;
    return configuration.version == 0 ? configuration.Find(state.name) != nullptr
                                      : configuration.Find(state.id) != nullptr;
  };
  return !state.appending && is_alone_in(state.configurations.At(last)) &&
         is_alone_in(state.configurations.newest());
}

std::string ExpectedAddress(const engine::Engine& engine) {
  // Leave it to OpenMemberState to report a corrupt state.
  const auto state = DecodeMemberState(engine.ReadMeta(kMetaName));
  if (!state.ok() || IsAlone(*state, engine.last_index())) return {};
  for (const Member& member : state->configurations.newest().everybody()) {
    if (member.id == state->id) return member.address;
  }
  return {};
}

absl::Status MarkClean(engine::Engine& engine, MemberState state) {
  state.boot = std::string(kAllSynced);
  return SaveMemberState(engine, state);
}

absl::Status SaveMemberState(engine::Engine& engine, const MemberState& state) {
  return engine.WriteMeta(kMetaName, EncodeMemberState(state));
}

absl::StatusOr<MemberState> MemberStateIn(const engine::MetaMap& meta) {
  const auto bytes = meta.find(std::string(kMetaName));
  if (bytes == meta.end()) return absl::NotFoundError("no member state");
  return DecodeMemberState(bytes->second);
}

bool IsRepairComplete(const engine::MetaMap& meta) {
  const absl::StatusOr<MemberState> state = MemberStateIn(meta);
  return state.ok() && state->formed;
}

absl::StatusOr<engine::MetaMap> BackupLabels(const engine::Engine& engine) {
  const std::string bytes = engine.ReadMeta(kMetaName);
  const absl::StatusOr<MemberState> state = DecodeMemberState(bytes);
  if (!state.ok()) return state.status();
  const std::string group = state->group == kUnnamed ? "" : state->group;
  return engine::MetaMap{{kGroupLabel, group}, {kStateLabel, bytes}};
}

absl::StatusOr<MemberState> FromBackupLabels(const engine::MetaMap& labels) {
  const auto it = labels.find(labels.contains(kStateLabel) ? kStateLabel : kProtocol8StateLabel);
  if (it == labels.end()) {
    return absl::FailedPreconditionError("the backup names no group and node");
  }
  absl::StatusOr<MemberState> state = DecodeMemberState(it->second);
  if (!state.ok() || state->configurations.newest().protocol <= kProtocol) return state;
  return absl::FailedPreconditionError(
      "the backup was made by a newer version of Vigil; use that version for it");
}

MemberState RestoredState(const MemberState& backed_up, const Identity& identity) {
  MemberState state;
  TakeNames(identity, state);
  state.id = NodeId{RandomFromSystem()};
  state.configurations = FirstMembers(identity, state);
  state.boot = identity.boot;
  state.lineage = backed_up.lineage;
  state.history = backed_up.history;
  state.formed = false;
  // Keep the highest accepted epoch, so that new epochs are higher than all epochs in the backup.
  state.promise = backed_up.promise;
  return state;
}

engine::MetaMap RestoredMeta(const MemberState& state) {
  engine::MetaMap meta = MemberMeta(state);
  meta[kRestoredMeta] = "yes";
  return meta;
}

bool AwaitsRestoredGroup(const engine::Engine& engine, const MemberState& state) {
  const Configuration& members = state.configurations.newest();
  return members.version == 0 && members.size() > 0 && WasRestored(engine);
}

bool WasRestored(const engine::Engine& engine) { return !engine.ReadMeta(kRestoredMeta).empty(); }

absl::Status TrackFirstCatchUp(engine::Engine& engine) {
  const absl::StatusOr<MemberState> state = DecodeMemberState(engine.ReadMeta(kMetaName));
  const bool was_formed = state.ok() && (state->formed || state->old_copy);
  const bool awaits = engine.last_index() == 0 || (AwaitsFirstCatchUp(engine) && !was_formed);
  if (awaits == AwaitsFirstCatchUp(engine)) return absl::OkStatus();
  return engine.WriteMeta(kFirstCatchUpMeta, awaits ? "pending" : "");
}

bool AwaitsFirstCatchUp(const engine::Engine& engine) {
  return !engine.ReadMeta(kFirstCatchUpMeta).empty();
}

std::vector<std::string> IdentityMeta() {
  return {std::string(kMetaName), kDroppedMeta, kRestoredMeta, kFirstCatchUpMeta};
}

engine::MetaMap MemberMeta(const MemberState& state) {
  return {{std::string(kMetaName), EncodeMemberState(state)}};
}

}  // namespace vigil::replication
