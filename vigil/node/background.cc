#include "vigil/background.h"

#include <utility>

#include "engine/base/thread.h"

namespace vigil {
namespace {

// The thread never hangs: each of these calls leaves the disk to a BlockingTask.
template <typename Call, typename Done>
void InBackground(Call call, Done done) {
  Thread("vigil-await", [call = std::move(call), done = std::move(done)] {
    auto result = call();
    if (done) done(std::move(result));
  }).Detach();
}

}  // namespace

void OpenAsync(const Options& options, const WorkOptions& work,
               Async::Done<std::unique_ptr<Node>> done) {
  InBackground([=] { return Node::Open(options, work); }, std::move(done));
}

void VerifyBackupAsync(const std::string& dir, const OnWork& on_work,
                       const WorkOptions& options,
                       Async::Done<BackupInfo> done) {
  InBackground([=] { return VerifyBackup(dir, on_work, options); },
               std::move(done));
}

void RestoreBackupAsync(const std::string& dir, const Options& node,
                        const OnWork& on_work, const WorkOptions& options,
                        Async::Done<BackupInfo> done) {
  InBackground([=] { return RestoreBackup(dir, node, on_work, options); },
               std::move(done));
}

void ReadDroppedWritesAsync(
    const std::string& file,
    const std::function<void(const DroppedWrite&)>& visit,
    const WorkOptions& options, std::function<void(absl::Status)> done) {
  InBackground([=] { return ReadDroppedWrites(file, visit, options); },
               std::move(done));
}

}  // namespace vigil
