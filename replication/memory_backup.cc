#include "replication/memory_backup.h"

#include <cstddef>
#include <memory>

#include "absl/status/statusor.h"
#include "engine/base/out_of_memory.h"
#include "replication/protocol/member_state.h"

namespace vigil::replication {

absl::Status RestoreFromMemory(const engine::Engine& backup, engine::Engine& engine,
                               const Identity& identity, NodeId id) {
  constexpr size_t kChunkBytes = size_t{1} << 20;
  const absl::StatusOr<engine::MetaMap> labels = BackupLabels(backup);
  if (!labels.ok()) return labels.status();
  absl::StatusOr<MemberState> state = FromBackupLabels(*labels);
  if (!state.ok()) return state.status();
  state->history.TrimTo(backup.last_index());
  MemberState restored = RestoredState(*state, identity);
  restored.id = id;
  return CatchOutOfMemory([&]() -> absl::Status {
    const std::unique_ptr<engine::SnapshotIterator> snapshot = backup.NewSnapshotIterator();
    absl::Status status = engine.BeginStaging(backup.last_index(), 0, snapshot->hash_seed());
    while (status.ok() && !snapshot->done())
      status = engine.StageEntries(snapshot->Next(kChunkBytes));
    return status.ok() ? engine.CommitStaging(RestoredMeta(restored)) : status;
  });
}

}  // namespace vigil::replication
