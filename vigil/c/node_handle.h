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

  // Opens the node in this process; or, if it is shared, attaches to its host.
  absl::Status Open();

  bool forked() const { return fork_.forked(); }
  absl::StatusOr<std::unique_ptr<NodeHandle>> ForChild() const;

  // While there is no host, these wait for one, within their time-out.
  absl::Status Run(const ApiRequest& request, TakeResult take);
  absl::StatusOr<int> Connect(absl::Duration timeout);

  // Each caller returns only when the node has ended, and gets the same result.
  absl::Status Close();

 private:
  absl::Status Embed();
  // Calls `attempt`, with the owner if this process is it, until that is not to be repeated.
  absl::Status Repeat(absl::Duration timeout, absl::FunctionRef<Attempt(Owner*, MonoTime)> attempt);

  const NodeConfig config_;
  const ForkDetector fork_;
  std::atomic<bool> closed_ = false;
  std::atomic<int> calls_ = 0;  // under way
  std::atomic<Owner*> owner_ = nullptr;
  Attachment attachment_{config_, closed_};
  Mutex closing_;
  absl::Status outcome_ ABSL_GUARDED_BY(closing_);
  HostMonitor monitor_{config_, attachment_};
};

}  // namespace vigil::c

#endif  // VIGIL_C_NODE_HANDLE_H_
