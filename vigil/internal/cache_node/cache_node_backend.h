// CacheNodeBackend: the parts of a CacheNode that outlive its inner nodes. These are the caches,
// the log, the callback thread and the listeners to keys.
//
// Thread-safety: thread-safe. Lifetime: it outlives every inner node.
#ifndef VIGIL_INTERNAL_CACHE_NODE_CACHE_NODE_BACKEND_H_
#define VIGIL_INTERNAL_CACHE_NODE_CACHE_NODE_BACKEND_H_

#include <atomic>
#include <memory>
#include <utility>

#include "engine/base/random.h"
#include "engine/concurrency/executor.h"
#include "engine/keyspace/key_waiters.h"
#include "vigil/cache_node.h"
#include "vigil/internal/cache/cache_service.h"
#include "vigil/internal/cache/replaceable_backend.h"
#include "vigil/internal/watch/reporter.h"
#include "vigil/internal/write/ack_waiter.h"

namespace vigil {

class CacheNodeBackend final : public ReplaceableBackend {
 public:
  explicit CacheNodeBackend(const CacheNodeOptions& options)
      : max_memory_(options.max_memory),
        max_object_memory_(options.max_object_memory),
        reporter_(Options{.logger = options.logger}) {}
  ~CacheNodeBackend() override {
    EndCallbacks();
    caches_->objects().Clear();
  }

  const std::shared_ptr<CacheService>& caches() const { return caches_; }
  const Reporter& reporter() const { return reporter_; }
  Executor& executor() { return executor_; }
  const std::shared_ptr<engine::KeyWaiters>& listeners() const { return listeners_; }

  // Sets the memory for local values, which shrinks while the inner node copies a group's entries.
  void set_free_memory(size_t bytes) { free_memory_ = bytes; }
  // Cancels the waiting calls, and waits for their callbacks. Idempotent.
  // REQUIRES: there is no inner node, and the caller is not a callback.
  void EndCallbacks() {
    caches_->Stop();
    answers_.Stop();
    executor_.Stop();
  }

  const Clock& clock() const override { return clock_; }
  void Warn(const std::string& text) override {
    LogMessage(reporter_.logger(), LogSeverity::kWarning, text);
  }
  void Post(absl::Duration delay, std::function<void()> task) override {
    executor_.PostAfter(delay, std::move(task));
  }
  bool IsCallbackThread() const override { return executor_.IsCurrentThread(); }
  void NoteLocalInvalidation(std::string_view key) override {
    const bool is_entry = engine::MarkId::Of(key).scope == engine::CacheScope::kEntry;
    listeners_->OnCacheChange(is_entry ? key : engine::kAnyCacheEntry);
  }
  absl::StatusOr<HookedAsync::Answer> Accept(absl::AnyInvocable<void(absl::Status)> done) override {
    auto permit = answers_.AcquirePermit();
    if (!permit.ok()) return permit.status();
    return HookedAsync::Answer(answers_.Answering(*std::move(permit), std::move(done)));
  }

 private:
  bool closed() const override { return caches_->stopped(); }
  CacheLimits LocalLimits() const override {
    return CacheLimits::OfNode({}, max_memory_, free_memory_, max_object_memory_);
  }

  const size_t max_memory_;
  const size_t max_object_memory_;
  std::atomic<size_t> free_memory_{max_memory_};
  const SystemClock clock_{};
  const Reporter reporter_;
  Executor executor_{{.exceptions = reporter_.exceptions()}};
  Signal no_disk_;
  // Only limits the asynchronous calls and delivers their results. The inner node waits for Acks.
  AckWaiter answers_{[] { return AckProgress{}; }, no_disk_, &executor_, clock_,
                     Options().max_async_operations};
  const std::shared_ptr<engine::KeyWaiters> listeners_ = std::make_shared<engine::KeyWaiters>();
  const std::shared_ptr<CacheService> caches_ =
      std::make_shared<CacheService>(*this, RandomFromSystem());
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_NODE_CACHE_NODE_BACKEND_H_
