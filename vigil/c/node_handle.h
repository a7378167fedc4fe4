// NodeHandle: the node behind a vigil_node, as one process sees it.
//
// Thread-safety: thread-safe.
// Lifetime: Close it before the destructor. A forked child may only call forked() and ForChild().
#ifndef VIGIL_C_NODE_HANDLE_H_
#define VIGIL_C_NODE_HANDLE_H_

#include <atomic>
#include <memory>

#include "engine/concurrency/fork.h"
#include "engine/concurrency/mutex.h"
#include "vigil/c/attachment.h"
#include "vigil/c/host_monitor.h"
#include "vigil/c/owner.h"
#include "vigil/c/request.h"

namespace vigil::c {

class NodeHandle {
 public:
  explicit NodeHandle(NodeConfig config) : config_(std::move(config)) {}

  // Opens the node in this process. For a shared node, connects instead to the host process that
  // runs the node (host.h).
  absl::Status Open();

  bool forked() const { return fork_.forked(); }
  absl::StatusOr<std::unique_ptr<NodeHandle>> ForChild() const;

  // If a shared node has no host process, Run and Connect wait for a host until their time-out.
  absl::Status Run(const ApiRequest& request, TakeResult take);
  absl::StatusOr<int> Connect(absl::Duration timeout);

  // Calls `work` unless the node is closed. Close cancels the waits of `work`, and then waits for it.
  // Refuses a shared node, with a text about caches.
  absl::Status WithOwner(absl::FunctionRef<absl::Status(Owner&)> work);
  const std::atomic<bool>& closed() const { return closed_; }

  // Closes the node. Concurrent callers all wait until the node is closed, and get the same result.
  absl::Status Close();

 private:
  absl::Status Embed();
  // Calls `attempt` until it no longer asks for a retry, or until the time-out. Its Owner argument
  // is null unless the node runs in this process.
  absl::Status Repeat(absl::Duration timeout, absl::FunctionRef<Attempt(Owner*, MonoTime)> attempt);

  const NodeConfig config_;
  const ForkDetector fork_;
  std::atomic<bool> closed_ = false;
  std::atomic<int> calls_ = 0;  // The number of calls in progress.
  std::atomic<Owner*> owner_ = nullptr;
  Attachment attachment_{config_, closed_};
  Mutex closing_;
  absl::Status outcome_ ABSL_GUARDED_BY(closing_);
  HostMonitor monitor_{config_, attachment_};
};

}  // namespace vigil::c

#endif  // VIGIL_C_NODE_HANDLE_H_
