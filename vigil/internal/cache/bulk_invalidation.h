// BulkInvalidation: one InvalidateMany or InvalidateTags. All its keys are invalid in this process
// from the start. They travel to the master in batches, one write after the other, so that other
// writes pass between them. After the first error no further batch is sent, and the process keeps
// the remaining invalidations like any that has failed.
//
// Thread-safety: Cancel() is thread-safe. Call either Run() or Begin(), once.
// Lifetime: Begin() requires that a shared_ptr owns the object, and keeps it alive until the end.
#ifndef VIGIL_INTERNAL_CACHE_BULK_INVALIDATION_H_
#define VIGIL_INTERNAL_CACHE_BULK_INVALIDATION_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "engine/concurrency/mutex.h"
#include "vigil/internal/cache/invalidating_write.h"
#include "vigil/internal/steps.h"

namespace vigil {

class BulkInvalidation final : public Cancellable,
                               public std::enable_shared_from_this<BulkInvalidation> {
 public:
  // Invalidates `keys` in this process. REQUIRES: the store is still alive.
  BulkInvalidation(std::shared_ptr<const CacheRef> ref, absl::Span<const CacheKey> keys, Ack ack);

  // Sends each batch through `execute`, which waits for the Ack.
  absl::Status Run(absl::FunctionRef<absl::StatusOr<Outcome>(const Command&)> execute);
  // Sends the batches without blocking. `done` is called exactly once, on any thread.
  void Begin(std::function<void(absl::Status)> done);
  void Cancel(uint64_t) override;

  // Returns the receipt of the last batch. REQUIRES: the call has ended with OK.
  const Receipt& receipt() const { return receipt_; }

 private:
  // Returns the write for the next batch, or the reason why the group cannot take it.
  absl::StatusOr<SharedCommand> TakeBatch(const CacheBackend& backend);
  void EndBatch(const absl::StatusOr<Outcome>& outcome);
  void Continue();
  absl::Status BeginBatch(CacheBackend& backend);

  const std::shared_ptr<const CacheRef> ref_;
  const Ack ack_;
  // The next five members belong to the thread that sends a batch or handles its answer.
  std::deque<InvalidatingWrite> unanswered_;
  size_t in_flight_ = 0;  // The batch consists of so many writes at the front of `unanswered_`.
  absl::Status status_;
  Receipt receipt_;
  std::function<void(absl::Status)> done_;

  Mutex mu_;
  bool is_cancelled_ ABSL_GUARDED_BY(mu_) = false;
  uint64_t batches_ ABSL_GUARDED_BY(mu_) = 0;
  AsyncOperation last_batch_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_BULK_INVALIDATION_H_
