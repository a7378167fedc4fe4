#include "vigil/internal/cache/bulk_invalidation.h"

#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/out_of_memory.h"

namespace vigil {

BulkInvalidation::BulkInvalidation(std::shared_ptr<const CacheRef> ref,
                                   absl::Span<const CacheKey> keys, Ack ack)
    : ref_(std::move(ref)), ack_(ack) {
  const CacheLimits limits = ref_->service->backend().limits();
  const absl::Status deliverable = ref_->service->backend().CheckDeliverable();
  for (const KeyName key : keys) {
    // Refusing the whole list for one key would leave the old values of all others in place.
    if (const absl::Status s = limits.CheckKey(key.name); s.ok()) {
      unanswered_.emplace_back(*ref_, key.name);
    } else {
      status_ = absl::InvalidArgumentError(
          absl::StrCat(s.message(), "; the other items of the list are invalidated"));
    }
    // Without a group, fail each key at once. Only failed invalidations count towards the bound on
    // their memory, so the whole list would otherwise be held first.
    if (!deliverable.ok()) EndBatch(deliverable);
  }
}

absl::StatusOr<SharedCommand> BulkInvalidation::TakeBatch(const CacheBackend& backend) {
  if (absl::Status s = backend.CheckDeliverable(); !s.ok()) return s;
  const auto name_of = [this](size_t i) {
    return KeyName{unanswered_[i].key(), {engine::kCacheDatabase}};
  };
  const std::string value = ValueOfInvalidation(ref_->cache->source_lag());
  internal::Request request({.rule = "cache.invalidate",
                             .key = name_of(0),
                             .value = value,
                             .ack = ack_,
                             .timeout = ref_->timeout});
  const size_t bytes_max = backend.limits().batch_bytes_max;
  size_t bytes = RecordBytesOfInvalidation(unanswered_[0].key());
  for (in_flight_ = 1; in_flight_ < unanswered_.size(); ++in_flight_) {
    bytes += RecordBytesOfInvalidation(unanswered_[in_flight_].key());
    if (bytes > bytes_max) break;
    request.AddKey(name_of(in_flight_));
  }
  return CopyCommand(request.command());
}

void BulkInvalidation::EndBatch(const absl::StatusOr<Outcome>& outcome) {
  for (size_t left = outcome.ok() ? in_flight_ : unanswered_.size(); left > 0; --left) {
    const absl::StatusOr<Receipt> result = unanswered_.front().End(outcome);
    unanswered_.pop_front();
    if (result.ok()) {
      receipt_ = *result;
    } else {
      status_ = result.status();
    }
  }
}

absl::Status BulkInvalidation::Run(
    absl::FunctionRef<absl::StatusOr<Outcome>(const Command&)> execute) {
  while (!unanswered_.empty()) {
    const absl::StatusOr<SharedCommand> batch = TakeBatch(ref_->service->backend());
    EndBatch(batch.ok() ? execute(**batch) : batch.status());
  }
  return status_;
}

void BulkInvalidation::Begin(std::function<void(absl::Status)> done) {
  done_ = std::move(done);
  Continue();
}

void BulkInvalidation::Continue() {
  if (!unanswered_.empty()) {
    const absl::Status begun = CatchOutOfMemory([this] {
      absl::Status status = absl::CancelledError("the store is closing");
      ref_->service->WithBackend([&](CacheBackend& backend) { status = BeginBatch(backend); });
      return status;
    });
    if (begun.ok()) return;
    if (!CatchBadAlloc([&] { EndBatch(begun); })) status_ = OutOfMemoryError();
    unanswered_.clear();
  }
  std::exchange(done_, nullptr)(status_);
}

absl::Status BulkInvalidation::BeginBatch(CacheBackend& backend) {
  uint64_t number = 0;
  {
    const MutexLock lock(mu_);
    if (is_cancelled_) return absl::CancelledError("the call was cancelled");
    number = ++batches_;
  }
  const absl::StatusOr<SharedCommand> batch = TakeBatch(backend);
  if (!batch.ok()) return batch.status();
  const AsyncOperation begun =
      backend.Begin(**batch, [self = shared_from_this()](const absl::StatusOr<Outcome>& outcome) {
        // If memory runs out, the next batch begins with the writes that have not ended.
        CatchBadAlloc([&] { self->EndBatch(outcome); });
        self->Continue();
      });
  bool is_cancelled = false;
  {
    const MutexLock lock(mu_);
    // The answer may have come already, and have begun the next batch on another thread.
    if (number == batches_) last_batch_ = begun;
    is_cancelled = is_cancelled_;
  }
  if (is_cancelled) begun.Cancel();
  return begun.status();
}

void BulkInvalidation::Cancel(uint64_t) {
  AsyncOperation batch;
  {
    const MutexLock lock(mu_);
    is_cancelled_ = true;
    batch = last_batch_;
  }
  batch.Cancel();
}

}  // namespace vigil
