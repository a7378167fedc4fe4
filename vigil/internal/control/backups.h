// How a node makes a backup of itself.
#ifndef VIGIL_INTERNAL_CONTROL_BACKUPS_H_
#define VIGIL_INTERNAL_CONTROL_BACKUPS_H_

#include <string>

#include "absl/status/status.h"
#include "engine/base/limit.h"
#include "engine/engine.h"
#include "vigil/internal/control/exclusive_task.h"

namespace vigil {

// The label that says when a backup was begun, in milliseconds since 1970.
inline constexpr char kBackupTimeLabel[] = "made";

// Has `task` copy the data and their labels to `dir`. A backup that fails, or is given up,
// leaves nothing there. `engine` must outlive the task's thread. Errors: as Admin::Backup.
absl::Status MakeBackup(ExclusiveTask& task, engine::Engine& engine,
                        const std::string& dir, const Limit& limit);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONTROL_BACKUPS_H_
