// SentinelFile: saves a sentinel's state in its sentinel.conf. Saves are serialized, so that an
// older state never overwrites a newer state.
//
// Thread-safety: thread-safe. The Owner's callbacks run under this object's lock.
#ifndef VIGIL_SERVER_SENTINEL_PORT_SENTINEL_FILE_H_
#define VIGIL_SERVER_SENTINEL_PORT_SENTINEL_FILE_H_

#include <functional>
#include <string>
#include <utility>

#include "engine/concurrency/mutex.h"
#include "vigil/redis/config/rewrite.h"

namespace vigil::redis {

class SentinelFile {
 public:
  struct Owner {
    std::function<absl::Status(const Rewriter&)> rewrite;  // See ServerHost::rewrite.
    std::function<SentinelConfig()> present;
    std::function<void(const absl::Status&, absl::Status& last)> warn_once;
  };
  explicit SentinelFile(Owner owner) : owner_(std::move(owner)) {}

  // Saves the monitors as far as possible. If `changed` names a monitor, also verifies with
  // CheckMonitorSaved() that the change to that monitor will survive a restart.
  absl::Status SaveMonitors(const std::string& changed = "", bool is_new = false) {
    const MutexLock lock(mutex_);
    const SentinelConfig present = owner_.present();
    absl::Status saved = owner_.rewrite(std::bind_front(RewriteMonitors, present));
    if (saved.ok() && !changed.empty())
      saved = owner_.rewrite(std::bind_front(CheckMonitorSaved, present, changed, is_new));
    owner_.warn_once(saved, last_error_);
    return saved;
  }

  absl::Status Rewrite(const Rewriter& rewriter) {
    const MutexLock lock(mutex_);
    return owner_.rewrite(rewriter);
  }

 private:
  const Owner owner_;
  Mutex mutex_;
  absl::Status last_error_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_SENTINEL_PORT_SENTINEL_FILE_H_
