// The asynchronous forms of the calls that need no open node. (The others are in
// async.h.)
//
//   vigil::OpenAsync(options, {}, [](auto node) { ... });
//
// Each returns at once, and does what the call without "Async" does, with the
// same results and errors. `done` is called exactly once, on a thread that the
// library starts for this call: at the latest when WorkOptions::timeout has
// passed, or WorkOptions::cancel is requested. It may block, and may be empty.
// What it throws there is caught, and written to standard error.
// If the system refuses that thread, `done` gets kResourceExhausted on the
// caller's, before the call returns.
//
// Thread-safety: thread-safe.
// Lifetime: the arguments are copied. Wait for `done` before main() returns.
#ifndef VIGIL_BACKGROUND_H_
#define VIGIL_BACKGROUND_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "vigil/async.h"
#include "vigil/backup.h"
#include "vigil/dropped_writes.h"
#include "vigil/node.h"
#include "vigil/options.h"
#include "vigil/work.h"

#pragma GCC visibility push(default)
namespace vigil {

// As Node::Open. `done` owns the node, and may destroy it.
void OpenAsync(const Options& options, const WorkOptions& work,
               Async::Done<std::unique_ptr<Node>> done);

void VerifyBackupAsync(const std::string& dir, const OnWork& on_work,
                       const WorkOptions& options,
                       Async::Done<BackupInfo> done);

void RestoreBackupAsync(const std::string& dir, const Options& node,
                        const OnWork& on_work, const WorkOptions& options,
                        Async::Done<BackupInfo> done);

void ReadDroppedWritesAsync(
    const std::string& file,
    const std::function<void(const DroppedWrite&)>& visit,
    const WorkOptions& options, Async::StatusDone done);

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_BACKGROUND_H_
