#include "vigil/internal/control/backups.h"

#include <filesystem>
#include <functional>
#include <system_error>

#include "engine/base/clock.h"
#include "replication/identity.h"
#include "vigil/internal/config/absolute_paths.h"

namespace vigil {
namespace {

void RemoveBackup(const std::string& dir) {
  std::error_code ignored;
  std::filesystem::remove_all(dir, ignored);
}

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
  RemoveBackup(dir);
  return absl::AbortedError(
      "this node's epoch or role changed while the backup was made; try again");
}

}  // namespace

absl::Status MakeBackup(ExclusiveTask& task, engine::Engine& engine,
                        const std::string& dir, const Limit& limit) {
  const std::string path = AbsolutePath(dir);
  return task.Do(limit, std::bind_front(BackUpEngine, std::ref(engine), path),
                 std::bind_front(RemoveBackup, path));
}

}  // namespace vigil
