// Makes, verifies and restores backups.
#include "vigil/backup.h"

#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <system_error>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "engine/command/duration_check.h"
#include "engine/concurrency/clock.h"
#include "engine/record/element_effect.h"
#include "engine/rocksdb/backup.h"
#include "engine/rocksdb/log_history.h"
#include "engine/rocksdb/storage.h"
#include "engine/stats/task_registry.h"
#include "replication/identity.h"
#include "replication/protocol/version.h"
#include "vigil/internal/config/headroom.h"
#include "vigil/internal/config/layer_options.h"
#include "vigil/internal/config/option_files.h"
#include "vigil/internal/log_history.h"
#include "vigil/internal/node/node_admin.h"
#include "vigil/internal/node/node_impl.h"
#include "vigil/internal/server_node.h"
#include "vigil/internal/tasks/blocking_task.h"
#include "vigil/internal/tasks/callback_gate.h"
#include "vigil/internal/watch/change_cursor.h"
#include "vigil/internal/watch/reporter.h"

namespace vigil {
namespace {

// Returns a task listener that calls `on_progress`, for a task that runs without a node.
engine::TaskRegistry::Listener ListenerOf(const OnProgress& on_progress) {
  if (!on_progress) return nullptr;
  return [on_progress, exceptions = ExceptionsWithoutNode()](const TaskStatus& work) {
    exceptions.Run("on_progress", [&] { on_progress(work); });
  };
}

// The label that says when a backup was begun, in milliseconds since 1970.
constexpr char kBackupTimeLabel[] = "made";

// The node's metadata key for the time at which its last backup ended, in milliseconds since 1970.
constexpr char kLastBackupMeta[] = "last_backup";

std::optional<absl::Time> ParseUnixMillis(const std::string& text) {
  int64_t ms = 0;
  if (!absl::SimpleAtoi(text, &ms)) return std::nullopt;
  return absl::FromUnixMillis(ms);
}

absl::Time BackupTimeIn(const engine::MetaMap& labels) {
  const auto label = labels.find(kBackupTimeLabel);
  if (label == labels.end()) return absl::InfinitePast();
  return ParseUnixMillis(label->second).value_or(absl::InfinitePast());
}

BackupInfo ToInfo(const replication::MemberState& state, const engine::BackupManifest& manifest) {
  return {.group = state.group == replication::kUnnamed ? "" : state.group,
          .lineage = ToString(state.lineage),
          .position = ToLogPosition(state.history.PositionAt(manifest.last_index)),
          .files = manifest.files.size(),
          .bytes = manifest.bytes(),
          .created_at = BackupTimeIn(manifest.labels),
          .keys = engine::KeysIn(manifest.labels)};
}

replication::MemberState RestoredStateOf(const replication::MemberState& source,
                                         const Options& node) {
  return replication::RestoredState(source, {.group = node.group,
                                             .name = node.node_id,
                                             .data_dir = node.data_dir,
                                             .members = ToConfiguration(node),
                                             .boot = "restored"});
}

absl::Status WriteIdentity(const replication::MemberState& backed_up, const Options& node) {
  auto storage = engine::OpenRocksDbStorage(node.data_dir);
  if (!storage.ok()) return storage.status();
  const replication::MemberState state = RestoredStateOf(backed_up, node);
  for (const auto& [name, value] : replication::RestoredMeta(state)) {
    if (absl::Status s = (*storage)->WriteMeta(name, value); !s.ok()) return s;
  }
  return absl::OkStatus();
}

void Remove(const std::string& dir) {
  std::error_code ignored;
  std::filesystem::remove_all(dir, ignored);
}

// Copies the data to `dir`, with labels that identify the group, the node and its epochs. If the
// labels change during the copy, removes the backup and returns kAborted.
absl::Status BackUpEngine(engine::Engine& engine, const std::string& dir, const Limit& limit) {
  const auto labels = replication::BackupLabels(engine);
  if (!labels.ok()) return labels.status();
  engine::MetaMap dated = *labels;
  dated[kBackupTimeLabel] = std::to_string(SystemClock().Wall().ms);
  if (absl::Status s = engine.Backup(dir, dated, limit); !s.ok()) return s;
  const auto after = replication::BackupLabels(engine);
  if (!after.ok()) return after.status();
  if (*after == *labels) return absl::OkStatus();
  // Discard the backup, because the labels have changed and may not describe the log that was
  // copied.
  Remove(dir);
  return absl::AbortedError(
      "this node's epoch or role changed while the backup was made; try again");
}

// Returns false until the node has caught up with its group for the first time, even if the node
// has restarted on the way.
bool HasDataToBackUp(const NodeParts& node) {
  // A node that has only unloaded its data for a full sync still has them on its disk.
  const bool is_unloaded = node.engine->loading() && node.engine->last_index() > 0;
  if (!node.presence->HasData() && !is_unloaded) return false;
  return node.replicator->has_caught_up() || !replication::AwaitsFirstCatchUp(*node.engine);
}

// Returns the member state that a directory has stored, unless its group is newer than this build.
absl::StatusOr<replication::MemberState> StoredStateOf(const engine::LogHistory& history) {
  absl::StatusOr<replication::MemberState> state = replication::MemberStateIn(history.meta());
  if (!state.ok()) return state;
  const replication::Configuration& group = state->configurations.newest();
  const std::string why =
      replication::TooOld(state->name, replication::OwnProtocol(), group.protocol);
  if (group.version == 0 || why.empty()) return state;
  return absl::FailedPreconditionError(why);
}

absl::Status CheckSameGroup(const std::string& dir, const replication::MemberState& source,
                            const Options& node) {
  if (node.is_private() || source.group == replication::kUnnamed || source.group == node.group)
    return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("'", dir, "' belongs to group '", source.group, "', not '", node.group, "'"));
}

// What a restore reads from: a backup, or a data_dir that this version does not open.
struct RestoreSource {
  replication::MemberState state;
  engine::BackupManifest manifest;  // For a data_dir, only `last_index` is set.
  // True if the restore cannot copy the files, and builds a new database from their records.
  bool migrates = false;

  bool is_backup() const { return !manifest.files.empty(); }
};

absl::StatusOr<RestoreSource> ReadDataDirSource(const std::string& dir) {
  const auto history = engine::LogHistory::Open(dir);
  if (!history.ok()) return history.status();
  const auto state = StoredStateOf(**history);
  if (!state.ok()) return state.status();
  RestoreSource source{.state = *state, .manifest = {}, .migrates = true};
  source.manifest.last_index = (*history)->last_index();
  const uint32_t protocol = state->configurations.At(source.manifest.last_index).protocol;
  if ((*history)->has_old_format() || protocol < replication::kOldestProtocol) return source;
  return absl::FailedPreconditionError(absl::StrCat(
      "'", dir,
      "' holds no backup. It is a data_dir that this version opens as it is. To copy it for a new "
      "group, run `vigil-cli restore` with `--to-index last`"));
}

absl::StatusOr<RestoreSource> ReadRestoreSource(const std::string& dir) {
  if (engine::IsDataDir(dir)) return ReadDataDirSource(dir);
  const auto manifest = engine::ReadBackupManifest(dir);
  if (!manifest.ok()) return manifest.status();
  const auto state = replication::FromBackupLabels(manifest->labels);
  if (!state.ok()) return state.status();
  // A member state in an old format names no build, so its build_protocol is 0.
  return RestoreSource{.state = *state,
                       .manifest = *manifest,
                       .migrates = state->build_protocol < replication::kOldestProtocol};
}

// Verifies the checksums of a backup's files, and then opens its database, or that of a data_dir.
absl::StatusOr<std::unique_ptr<engine::LogHistory>> OpenVerified(const std::string& dir,
                                                                 const RestoreSource& source,
                                                                 engine::TaskRegistry& tasks,
                                                                 const Limit& limit) {
  if (source.is_backup()) {
    if (const auto files = engine::VerifyBackup(dir, tasks, limit); !files.ok())
      return files.status();
  }
  return engine::LogHistory::Open(dir);
}

// Makes every check of the source that Restore() makes, so that the two functions agree.
absl::StatusOr<BackupInfo> VerifyFiles(const std::string& dir, engine::TaskRegistry& tasks,
                                       const Limit& limit) {
  const auto source = ReadRestoreSource(dir);
  if (!source.ok()) return source.status();
  const auto history = OpenVerified(dir, *source, tasks, limit);
  if (!history.ok()) return history.status();
  if (source->migrates) {
    if (absl::Status s = (*history)->Verify(limit); !s.ok()) return s;
  }
  return ToInfo(source->state, source->manifest);
}

absl::Status Migrate(const std::string& dir, const RestoreSource& source, const Options& node,
                     engine::TaskRegistry& tasks, const Limit& limit) {
  if (absl::Status s = CheckSameGroup(dir, source.state, node); !s.ok()) return s;
  const auto history = OpenVerified(dir, source, tasks, limit);
  if (!history.ok()) return history.status();
  return (*history)->CopyUpTo((*history)->last_index(), node.data_dir,
                              replication::RestoredMeta(RestoredStateOf(source.state, node)),
                              limit);
}

absl::Status CopyBackup(const std::string& dir, const RestoreSource& source, const Options& node,
                        engine::TaskRegistry& tasks, const Limit& limit) {
  std::vector<std::string> dropped = replication::IdentityMeta();
  dropped.push_back(kSentinelMeta);
  // Do not restore the time of the last backup. That time refers to an earlier backup of the
  // original node.
  dropped.push_back(kLastBackupMeta);
  engine::MetaMap expected;
  if (!node.is_private()) expected["group"] = node.group;
  const auto manifest = engine::RestoreBackup({.backup_dir = dir,
                                               .data_dir = node.data_dir,
                                               .expected_labels = std::move(expected),
                                               .dropped_meta = std::move(dropped)},
                                              tasks, limit);
  if (!manifest.ok()) return manifest.status();
  // Record which group and node the restored directory belongs to. A crash before this point is
  // safe, because Node::Open refuses a directory that has data but no such identity.
  absl::Status written = WriteIdentity(source.state, node);
  if (!written.ok()) Remove(node.data_dir);
  return written;
}

absl::StatusOr<BackupInfo> Restore(const std::string& dir, const Options& node,
                                   engine::TaskRegistry& tasks, const Limit& limit) {
  const auto source = ReadRestoreSource(dir);
  if (!source.ok()) return source.status();
  const absl::Status restored = source->migrates ? Migrate(dir, *source, node, tasks, limit)
                                                 : CopyBackup(dir, *source, node, tasks, limit);
  if (!restored.ok()) return restored;
  return ToInfo(source->state, source->manifest);
}

absl::Status CheckRestoreOptions(const Options& node) {
  if (absl::Status valid = node.Validate(); !valid.ok()) return valid;
  if (node.data_dir.empty()) {
    return absl::InvalidArgumentError("data_dir is empty; allowed: a directory");
  }
  if (!node.join.empty()) {
    return absl::InvalidArgumentError(
        "join is set; allowed: empty, with all members of the new group in members. The nodes may "
        "then be opened with join. Nothing was restored");
  }
  return absl::OkStatus();
}

struct Task {
  const char* thread;
  const char* what;
  std::function<void()> undo;
};
using Doing = std::function<absl::StatusOr<BackupInfo>(engine::TaskRegistry&, const Limit&)>;

// Runs `doing` on a new thread, and waits until it returns, times out or is cancelled.
absl::StatusOr<BackupInfo> Bounded(const Task& task, const TaskOptions& options,
                                   const OnProgress& on_progress, Doing doing) {
  if (absl::Status s = internal::CheckDuration("timeout", options.timeout); !s.ok()) return s;
  if (absl::Status s = CheckHeadroom(kStorageFootprint); !s.ok()) return s;
  const auto gate = std::make_shared<CallbackGate>();
  const auto info = std::make_shared<BackupInfo>();
  const OnProgress guarded = CallbackGate::Guard(gate, on_progress);
  const auto blocking = BlockingTask::Begin(
      task.thread, task.what, Limit::In(options.timeout, options.cancel),
      [info, guarded, doing = std::move(doing)](const Limit& limit) {
        const SystemClock clock;
        engine::TaskRegistry tasks(clock, ListenerOf(guarded));
        const absl::StatusOr<BackupInfo> done = doing(tasks, limit);
        if (done.ok()) *info = *done;
        return done.status();
      },
      task.undo);
  const absl::Status done = blocking->Await();
  gate->Close();
  if (!done.ok()) return done;
  return *info;
}

}  // namespace

absl::Status NodeAdminImpl::Backup(const std::string& dir, const TaskOptions& options) {
  if (guard_.refuses()) return guard_.Refusal();
  if (absl::Status s = internal::CheckDuration("timeout", options.timeout); !s.ok()) return s;
  const std::string to = AbsolutePath(dir);
  const Limit limit = Limit::In(options.timeout, options.cancel);
  engine::Engine& engine = *parts_.engine;
  if (!engine.memory_only() && !HasDataToBackUp(parts_)) return DataPresence::NotCaughtUp();
  const auto back_up = [&engine, to](const Limit& until) {
    const absl::Status room = engine.CheckRoomForBackup(to, until);
    return room.ok() ? BackUpEngine(engine, to, until) : room;
  };
  const absl::Status made = parts_.backups.Do(limit, back_up,
                                              /*undo=*/std::bind_front(Remove, to));
  // The time of the backup is recorded only now, when the backup can no longer be undone. The
  // backup is valid even if the time cannot be recorded because the node's own disk is full or has
  // failed. The node's status reports such a disk anyway.
  if (!made.ok() || !engine.shortage().ok()) return made;
  const auto record = [&engine, now = parts_.clock.Wall()](const Limit&) {
    return engine.WriteMeta(kLastBackupMeta, std::to_string(now.ms));
  };
  parts_.backups.Do(Limit::In(absl::Seconds(1), options.cancel), record).IgnoreError();
  return made;
}

absl::Status MakeFinalBackup(Node& node, const std::string& dir, const TaskOptions& work) {
  return BackUpEngine(*PartsOf(node).engine, AbsolutePath(dir),
                      Limit::In(work.timeout, work.cancel));
}

std::optional<absl::Time> LastBackupOf(const engine::Engine& engine) {
  return ParseUnixMillis(engine.ReadMeta(kLastBackupMeta));
}

absl::StatusOr<BackupInfo> VerifyBackup(const std::string& dir, const OnProgress& on_progress,
                                        const TaskOptions& options) {
  return Bounded({.thread = "vigil-verify", .what = "the check of the backup"}, options,
                 on_progress, std::bind_front(VerifyFiles, AbsolutePath(dir)));
}

absl::StatusOr<BackupInfo> RestoreBackup(const std::string& dir, const Options& node,
                                         const OnProgress& on_progress,
                                         const TaskOptions& options) {
  if (absl::Status s = CheckRestoreOptions(node); !s.ok()) return s;
  const Options to = WithAbsolutePaths(node);
  return Bounded({.thread = "vigil-restore",
                  .what = "the restore",
                  .undo = [data_dir = to.data_dir] { Remove(data_dir); }},
                 options, on_progress, std::bind_front(Restore, AbsolutePath(dir), to));
}

absl::StatusOr<RestorableRange> ReadLogHistory(const std::string& dir, uint32_t kinds,
                                               absl::FunctionRef<void(const LoggedChange&)> visit) {
  const auto history = engine::LogHistory::Open(dir);
  if (!history.ok()) return history.status();
  const absl::Status read = (*history)->ForEachChange(kinds, [&](const engine::ChangeView& change) {
    engine::ElementEffect written{.value = change.value};
    if (change.kind == ChangeKind::kElement) written = engine::ElementEffect::Decode(change.value);
    visit({change.index, change.kind, change.database, change.key, written.name, written.value});
  });
  if (!read.ok()) return read;
  return RestorableRange{(*history)->oldest_index(), (*history)->last_index()};
}

absl::Status RestoreToIndex(const std::string& dir, uint64_t index, const Options& node,
                            const TaskOptions& options) {
  if (absl::Status s = CheckRestoreOptions(node); !s.ok()) return s;
  const auto history = engine::LogHistory::Open(dir);
  if (!history.ok()) return history.status();
  const auto source = StoredStateOf(**history);
  if (!source.ok()) return source.status();
  if (absl::Status s = CheckSameGroup(dir, *source, node); !s.ok()) return s;
  replication::MemberState state = RestoredStateOf(*source, node);
  state.history.TrimTo(index);
  // Give the restored data a new lineage (the ID of a data set, like Redis' replication ID). Under
  // the old ID, any node that still has the records after `index` would count as more up to date,
  // and would bring back the writes that this restore removes. The lowest bit is set to show that
  // the ID has no tag embedded in it (see TaggedLineage).
  state.lineage = Lineage{state.id.value | 1};
  return (*history)->CopyUpTo(index, AbsolutePath(node.data_dir), replication::RestoredMeta(state),
                              Limit::In(options.timeout, options.cancel));
}

}  // namespace vigil
