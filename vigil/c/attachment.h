// Attachment: sends the requests of this process to the owner. Each call has a connection to itself,
// and leaves it for the next one.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_C_ATTACHMENT_H_
#define VIGIL_C_ATTACHMENT_H_

#include <optional>
#include <vector>

#include "engine/concurrency/mutex.h"
#include "vigil/c/owner.h"
#include "vigil/c/owner_connection.h"
#include "vigil/c/request.h"

namespace vigil::c {

// The result of one try.
struct Attempt {
  absl::Status status;
  // No owner was reached, and nothing was applied. `status` says why.
  bool repeat = false;
  // No owner listens, or this process must replace it.
  bool needs_host = false;
  bool replaces_host = false;
};

class Attachment {
 public:
  // Both outlive this object. `closed` ends all waits.
  Attachment(const NodeConfig& config, const std::atomic<bool>& closed)
      : config_(config), closed_(closed) {}

  // Makes `connection` a new one, to an owner that has the same options or a later revision.
  Attempt Connect(MonoTime deadline, std::optional<OwnerConnection>& connection) const;
  // A write whose answer is lost is kDeadlineExceeded, and not to be repeated.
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
