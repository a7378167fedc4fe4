// SentinelFile: saves a sentinel's state in its sentinel.conf, so that no older state
// overwrites a newer one.
//
// Thread-safety: thread-safe. Its lock is held while the three functions run.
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
    std::function<absl::Status(const Rewriter&)> rewrite;  // as Host::rewrite
    std::function<SentinelConfig()> present;
    std::function<void(const absl::Status&, absl::Status& last)> warn_once;
  };
  explicit SentinelFile(Owner owner) : owner_(std::move(owner)) {}

  // Saves what it can. The arguments, of CheckMonitorSaved, name a change that must last.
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
