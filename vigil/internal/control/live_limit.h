// LiveLimit: the shell around GroupLimit. It tells the engine what is in force, and
// the other nodes and the disk what is recorded.
//
// Thread-safety: thread-safe, but Tick() has one caller at a time. Only AwaitSaved(), Save()
// and Stop() wait for the disk.
// Lifetime: the ports outlive it.
#ifndef VIGIL_INTERNAL_CONTROL_LIVE_LIMIT_H_
#define VIGIL_INTERNAL_CONTROL_LIVE_LIMIT_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "engine/base/clock.h"
#include "engine/base/logger.h"
#include "engine/base/mutex.h"
#include "engine/base/worker.h"
#include "engine/engine.h"
#include "replication/protocol/member.h"
#include "sentinel/monitor.h"
#include "vigil/internal/control/group_limit.h"
#include "vigil/status.h"

namespace vigil {

class LiveLimit {
 public:
  struct Ports {
    engine::Engine& engine;
    const replication::MemberPort& member;
    sentinel::Monitor* monitor;  // null in a private store
    const Clock& clock;
    Logger logger;
  };
  LiveLimit(const Options& opened, Ports ports);

  // Learns what the sentinel has heard. Call it whenever the member's role or
  // promise has changed, so that it knows all that before a promotion.
  void Advance();
  // The engine has got `options` already. Returns whether to call AwaitSaved().
  bool Change(const Options& options, const OptionChanges& changes);
  // Waits until the group has saved the record. Errors: see NodeAdmin::SetOptions.
  absl::Status AwaitSaved();
  // Ends those waits, and all later ones.
  void EndWaits();
  // Writes the record to the disk, if it has changed. REQUIRES: no Tick() yet.
  absl::Status Save();
  // Advances, has the record saved, and logs a new warning. Call it regularly.
  void Tick();
  // Saves for the last time.
  void Stop();

  // Corrects the policy, and adds the warning.
  void Report(MemoryStatus& status) const;

 private:
  void Publish() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const Ports ports_;
  std::string logged_;  // the last warning
  mutable Mutex mu_;
  GroupLimit core_ ABSL_GUARDED_BY(mu_);
  std::string published_ ABSL_GUARDED_BY(mu_);
  std::string saved_ ABSL_GUARDED_BY(mu_);  // or tried to
  std::string on_disk_ ABSL_GUARDED_BY(mu_);
  std::vector<GroupLimit::Peer> peers_ ABSL_GUARDED_BY(mu_);
  bool evicts_ ABSL_GUARDED_BY(mu_) = false;  // as the engine was told
  bool waits_ended_ ABSL_GUARDED_BY(mu_) = false;
  CondVar advanced_;
  // The thread that ticks must not wait for a disk that is full. Last: it uses the rest.
  Worker saver_{
      "vigil-save", [this] {
        Save().IgnoreError();  // the engine reports a disk that has failed
        return Worker::kIdle;
      }};
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONTROL_LIVE_LIMIT_H_
