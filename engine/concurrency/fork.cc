#include "engine/concurrency/fork.h"

#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include <map>
#include <optional>

#include "engine/concurrency/mutex.h"

namespace vigil {
namespace {

using FileIdentity = std::pair<dev_t, ino_t>;

std::optional<FileIdentity> IdentityOf(int descriptor) {
  struct stat found {};
  if (fstat(descriptor, &found) != 0) return std::nullopt;
  return FileIdentity{found.st_dev, found.st_ino};
}

// The table of descriptors that a forked child closes. The lock is held during fork(), so that the
// child gets a consistent table.
class ClosedOnFork {
 public:
  // The table is never destroyed, because threads may still run while the process exits.
  static ClosedOnFork& Get() {
    static ClosedOnFork* const table = new ClosedOnFork;
    return *table;
  }

  void Add(int descriptor) {
    const std::optional<FileIdentity> file = IdentityOf(descriptor);
    MutexLock lock(mu_);
    if (file) files_[descriptor] = *file;
  }
  void Remove(int descriptor) {
    MutexLock lock(mu_);
    files_.erase(descriptor);
  }

 private:
  ClosedOnFork() { pthread_atfork(&Before, &InParent, &InChild); }

  static void Before() ABSL_NO_THREAD_SAFETY_ANALYSIS { Get().mu_.Lock(); }
  static void InParent() ABSL_NO_THREAD_SAFETY_ANALYSIS { Get().mu_.Unlock(); }
  static void InChild() ABSL_NO_THREAD_SAFETY_ANALYSIS {
    ClosedOnFork& table = Get();
    for (const auto& [descriptor, file] : table.files_) {
      if (IdentityOf(descriptor) == file) close(descriptor);
    }
    table.files_.clear();
    table.mu_.Unlock();
  }

  Mutex mu_;
  std::map<int, FileIdentity> files_ ABSL_GUARDED_BY(mu_);
};

}  // namespace

ForkDetector::ForkDetector() {
  [[maybe_unused]] static const int registered =
      pthread_atfork(nullptr, nullptr, [] { ++generation_; });
  constructed_in_ = generation_.load(std::memory_order_relaxed);
}

// The shared libvigil exports this function and CloseOnFork, because the Redis port calls them.
[[gnu::visibility("default")]] absl::Status OpenedBeforeFork() {
  return absl::FailedPreconditionError(
      "this node was opened before fork(), and works in the parent process only; nothing was "
      "applied. Fork first, and open the node in the child");
}

[[gnu::visibility("default")]] void CloseOnFork(int descriptor) {
  ClosedOnFork::Get().Add(descriptor);
}

void CancelCloseOnFork(int descriptor) { ClosedOnFork::Get().Remove(descriptor); }

}  // namespace vigil
