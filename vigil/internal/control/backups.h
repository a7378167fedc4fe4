// Backups: makes the backups of a node, one at a time; and likewise the
// checkpoints that the application asks for.
//
// Thread-safety: thread-safe. `done` runs on a thread of its own, under no
// lock.
// Lifetime: what `make` uses must outlive this object. The destructor waits for
// a running backup, however long the disk hangs.
#ifndef VIGIL_INTERNAL_CONTROL_BACKUPS_H_
#define VIGIL_INTERNAL_CONTROL_BACKUPS_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/base/limit.h"
#include "engine/engine.h"
#include "vigil/internal/tasks/exclusive_task.h"

namespace vigil {

// The label that says when a backup was begun, in milliseconds since 1970.
inline constexpr char kBackupTimeLabel[] = "made";

// Copies the data and their labels to `dir`, or leaves nothing there. Errors: as
// Admin::Backup.
absl::Status BackUpEngine(engine::Engine& engine, const std::string& dir,
                          const Limit& limit);

class Backups {
 public:
  // Makes a backup in `dir`, or leaves nothing there.
  using Make =
      std::function<absl::Status(const std::string& dir, const Limit& limit)>;

  explicit Backups(Make make_one) : make_(std::move(make_one)) {}
  ~Backups() { StopAndAwait(); }

  // As ExclusiveTask::Do and Begin. A backup that was given up leaves nothing
  // in `dir`, either.
  absl::Status MakeNow(const std::string& dir, const Limit& limit) {
    return task_.Do(limit, TaskOf(dir));
  }
  absl::StatusOr<std::shared_ptr<Cancellable>> Begin(const std::string& dir,
                                                     const Limit& limit,
                                                     ExclusiveTask::Done done) {
    return task_.Begin(limit, TaskOf(dir), std::move(done));
  }
  // As NodeAdmin::Checkpoint. `engine` must outlive this object.
  absl::Status Checkpoint(engine::Engine& engine, const Limit& limit);
  void Stop() {
    task_.Stop();
    checkpoint_.Stop();
  }
  void StopAndAwait() {
    Stop();
    task_.AwaitEnd();
    checkpoint_.AwaitEnd();
  }

 private:
  ExclusiveTask::Task TaskOf(const std::string& dir) const;

  const Make make_;
  ExclusiveTask task_{"vigil-backup", "backup"};
  ExclusiveTask checkpoint_{"vigil-save", "checkpoint"};
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONTROL_BACKUPS_H_
