#include "vigil/background.h"

#include <memory>
#include <utility>

#include "engine/base/thread.h"
#include "vigil/internal/config/absolute_paths.h"
#include "vigil/internal/watch/reporter.h"

namespace vigil {
namespace {

// The thread never hangs: each of these calls leaves the disk to a BlockingTask.
template <typename Call, typename Done>
void InBackground(Call call, Done done) {
  const auto answer = std::make_shared<Done>(std::move(done));
  auto thread = Thread::Start("vigil-await", [call = std::move(call), answer] {
    auto result = call();
    if (!*answer) return;
    ExceptionsWithoutNode().Run("an asynchronous call",
                                [&] { (*answer)(std::move(result)); });
  });
  if (thread.ok()) return thread->Detach();
  if (*answer) (*answer)(thread.status());
}

}  // namespace

void OpenAsync(const Options& options, const WorkOptions& work,
               Async::Done<std::unique_ptr<Node>> done) {
  InBackground([work, fixed = WithAbsolutePaths(
                          options)] { return Node::Open(fixed, work); },
               std::move(done));
}

void VerifyBackupAsync(const std::string& dir, const OnWork& on_work,
                       const WorkOptions& options,
                       Async::Done<BackupInfo> done) {
  InBackground([=, from = AbsolutePath(
                       dir)] { return VerifyBackup(from, on_work, options); },
               std::move(done));
}

void RestoreBackupAsync(const std::string& dir, const Options& node,
                        const OnWork& on_work, const WorkOptions& options,
                        Async::Done<BackupInfo> done) {
  InBackground(
      [=, from = AbsolutePath(dir), to = WithAbsolutePaths(node)] {
        return RestoreBackup(from, to, on_work, options);
      },
      std::move(done));
}

void ReadDroppedWritesAsync(
    const std::string& file,
    const std::function<void(const DroppedWrite&)>& visit,
    const WorkOptions& options, Async::StatusDone done) {
  InBackground(
      [=, path = AbsolutePath(file)] {
        return ReadDroppedWrites(path, visit, options);
      },
      std::move(done));
}

}  // namespace vigil
