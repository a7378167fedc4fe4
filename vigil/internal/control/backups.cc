#include "vigil/internal/control/backups.h"

#include <filesystem>
#include <system_error>

#include "engine/base/clock.h"
#include "replication/identity.h"
#include "vigil/internal/config/absolute_paths.h"

namespace vigil {

absl::Status BackUpEngine(engine::Engine& engine, const std::string& dir,
                          const Limit& limit) {
  const auto labels = replication::BackupLabels(engine);
  if (!labels.ok()) return labels.status();
  engine::MetaMap dated = *labels;
  dated[kBackupTimeLabel] = std::to_string(SystemClock().Wall().ms);
  if (absl::Status s = engine.Backup(dir, dated, limit); !s.ok()) return s;
  const auto after = replication::BackupLabels(engine);
  if (!after.ok()) return after.status();
  if (*after == *labels) return absl::OkStatus();
  // The labels may not describe the log that was copied.
  std::error_code ignored;
  std::filesystem::remove_all(dir, ignored);
  return absl::AbortedError(
      "this node's epoch or role changed while the backup was made; try again");
}

absl::Status Backups::Checkpoint(engine::Engine& engine, const Limit& limit) {
  if (engine.memory_only()) {
    return absl::FailedPreconditionError(
        "a node without data_dir has no disk to write a checkpoint to");
  }
  return checkpoint_.Do(limit, {.work = [&engine](const Limit&) {
                          const absl::Status written = engine.Checkpoint();
                          return written.ok() ? engine.Sync() : written;
                        }});
}

ExclusiveTask::Task Backups::TaskOf(const std::string& given) const {
  const std::string dir = AbsolutePath(given);
  return {.work = [this, dir](const Limit& until) { return make_(dir, until); },
          .undo =
              [dir] {
                std::error_code ignored;
                std::filesystem::remove_all(dir, ignored);
              }};
}

}  // namespace vigil
