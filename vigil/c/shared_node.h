// SharedNode: the node of a directory, as one process sees it.
//
//   Open ─┬─ it gets the OwnerLock ──────────────▶ owner ──▶ closed
//         └─ somebody has it ──▶ attached ── the lock ─┘       ▲
//                                  └───────────────────────────┘
//
// While it is attached, the thread `vigil-standby` tries the lock twenty times a second. So the node
// returns even if this process calls nothing. An owner never becomes attached.
//
// Thread-safety: thread-safe.
// Lifetime: Close it before the destructor. A forked child may only call forked() and ForChild().
#ifndef VIGIL_C_SHARED_NODE_H_
#define VIGIL_C_SHARED_NODE_H_

#include <atomic>
#include <functional>
#include <memory>

#include "engine/concurrency/fork.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/worker.h"
#include "vigil/c/attachment.h"
#include "vigil/c/owner.h"
#include "vigil/c/request.h"

namespace vigil::c {

class SharedNode {
 public:
  // `on_owned` is called when a node has been opened in this process.
  explicit SharedNode(
      NodeConfig config, std::function<void()> on_owned = [] {})
      : config_(std::move(config)), on_owned_(std::move(on_owned)) {}

  // Returns as the owner, or attached to one that has answered.
  absl::Status Open(absl::Duration timeout);

  bool forked() const { return fork_.forked(); }
  // The view of a forked child, which is attached for good.
  absl::StatusOr<std::unique_ptr<SharedNode>> ForChild() const;

  bool is_owner() const { return owner_ != nullptr; }
  // While there is no owner, these wait for one, within their time-out.
  absl::Status Run(const ApiRequest& request, TakeResult take);
  absl::StatusOr<int> Connect(absl::Duration timeout);

  void StopStandby();
  // Each caller returns only when the node has ended, and gets the same result.
  absl::Status Close();

 private:
  // Calls `attempt`, with the owner if this process is it, until that is not to be repeated.
  absl::Status Repeat(absl::Duration timeout,
                      absl::FunctionRef<Attempt(Owner*, MonoTime)> attempt);
  absl::Status NoOwnerError(const absl::Status& last);
  absl::Status TryToOwn();
  MonoTime StandBy();

  const NodeConfig config_;
  const std::function<void()> on_owned_;
  const ForkDetector fork_;
  std::atomic<bool> closed_ = false;
  std::atomic<int> calls_ = 0;  // under way
  std::atomic<Owner*> owner_ = nullptr;
  Attachment attachment_{config_, closed_};
  Mutex closing_;
  absl::Status outcome_ ABSL_GUARDED_BY(closing_);
  Mutex mutex_;
  absl::Status takeover_ ABSL_GUARDED_BY(mutex_);  // of the last try
  Worker standby_{"vigil-standby", [this] { return StandBy(); }};
};

}  // namespace vigil::c

#endif  // VIGIL_C_SHARED_NODE_H_
