#include "replication/memory_backup.h"

#include <cstddef>
#include <utility>

#include "engine/base/out_of_memory.h"

namespace vigil::replication {

absl::StatusOr<std::shared_ptr<const MemoryBackup>> MemoryBackup::Of(const engine::Engine& engine) {
  constexpr size_t kChunkBytes = size_t{1} << 20;
  const absl::StatusOr<engine::MetaMap> labels = BackupLabels(engine);
  if (!labels.ok()) return labels.status();
  absl::StatusOr<MemberState> state = FromBackupLabels(*labels);
  if (!state.ok()) return state.status();
  auto backup = std::make_shared<MemoryBackup>();
  backup->state_ = *std::move(state);
  backup->last_index_ = engine.last_index();
  backup->state_.history.TrimTo(backup->last_index_);
  const bool is_copied = CatchBadAlloc([&] {
    const std::unique_ptr<engine::SnapshotIterator> snapshot = engine.NewSnapshotIterator();
    backup->hash_seed_ = snapshot->hash_seed();
    while (!snapshot->done())
      backup->entries_.emplace_back(snapshot->Next(kChunkBytes)).shrink_to_fit();
  });
  if (!is_copied) return OutOfMemoryError();
  return backup;
}

absl::Status MemoryBackup::Restore(engine::Engine& engine, const Identity& identity,
                                   NodeId id) const {
  MemberState restored = RestoredState(state_, identity);
  restored.id = id;
  return CatchOutOfMemory([&]() -> absl::Status {
    if (absl::Status s = engine.BeginStaging(last_index_, 0, hash_seed_); !s.ok()) return s;
    for (const std::string& entries : entries_) {
      if (absl::Status s = engine.StageEntries(entries); !s.ok()) return s;
    }
    return engine.CommitStaging(RestoredMeta(restored));
  });
}

}  // namespace vigil::replication
