// Attachment: sends this process' requests to the *owner*, the process that runs a shared node
// (owner.h). Each call uses a connection exclusively, and then returns the connection to a pool.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_C_ATTACHMENT_H_
#define VIGIL_C_ATTACHMENT_H_

#include <atomic>
#include <optional>
#include <string>
#include <vector>

#include "engine/concurrency/mutex.h"
#include "vigil/c/owner.h"
#include "vigil/c/owner_connection.h"
#include "vigil/c/request.h"

namespace vigil::c {

// The result of one attempt to reach the owner.
struct Attempt {
  absl::Status status;
  // True if no owner was reached and nothing was applied, so the call can be retried. `status` says
  // why.
  bool repeat = false;
  // True if this process must start a *host*, a vigil-host process that becomes the owner. That is
  // needed if no owner is listening.
  bool needs_host = false;
  // After a successful Connect, says how the owner's options or version differ, if they do.
  std::string warning = {};
};

class Attachment {
 public:
  // `config` and `closed` must outlive this object. Setting `closed` ends all waits.
  Attachment(const NodeConfig& config, const std::atomic<bool>& closed)
      : config_(config), closed_(closed) {}

  // Connects to the owner, and stores the connection in `connection`. Fails if the owner runs
  // another node.
  Attempt Connect(MonoTime deadline, std::optional<OwnerConnection>& connection);
  // Sends `request` to the owner. If the answer to a write is lost, the result is kDeadlineExceeded
  // and the write must not be retried.
  Attempt Run(const ApiRequest& request, MonoTime deadline, TakeResult take);
  void CloseIdle();

 private:
  std::optional<OwnerConnection> TakeIdle();
  OwnerConnection::Wait WaitFor(MonoTime deadline) const;

  const NodeConfig& config_;
  const std::atomic<bool>& closed_;
  Mutex mutex_;
  std::vector<OwnerConnection> idle_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace vigil::c

#endif  // VIGIL_C_ATTACHMENT_H_
