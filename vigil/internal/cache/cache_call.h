// CacheCall: one Get, GetIfPresent or GetMany, from its first miss to its result. Blocking and
// asynchronous calls differ only in the thread that calls Advance(). Each key goes its own way:
//
//        ┌─────────────── the load was abandoned, or its tags need a test ───────────────┐
//        ▼                                                                               │
//   to observe ─▶ observing ─┬─ another caller is loading ─────────────────────────▶ waiting ─▶ done
//        ▲                   ├─ nobody is ───────────────────────────▶ to load ──────────▲        ▲
//        │                   ├─ nobody is, once_per_group ─▶ claiming ─┬──▲                       │
//        │                   └─ a value, or a miss without a loader ───│──────────────────────────┘
//        └──────────────── pausing ◀─ another process is loading ──────┘
//
// Thread-safety: Advance() has one caller at a time. Cancel() is thread-safe.
// Lifetime: owned by a shared_ptr. When it ends, it abandons the loads that it has not begun.
#ifndef VIGIL_INTERNAL_CACHE_CACHE_CALL_H_
#define VIGIL_INTERNAL_CACHE_CACHE_CALL_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "vigil/internal/cache/cache_service.h"
#include "vigil/internal/cache/loader_run.h"
#include "vigil/internal/steps.h"
#include "vigil/untyped_cache.h"

namespace vigil {

class CacheCall final : public Cancellable, public std::enable_shared_from_this<CacheCall> {
 public:
  struct Request {
    std::function<internal::UntypedCache::Parse> parse;
    internal::CacheLoader loader;  // empty: it does not load
    bool many = false;             // kNotFound is no error
  };

  CacheCall(std::shared_ptr<const CacheRef> ref, Request request)
      : ref_(std::move(ref)), request_(std::move(request)) {}

  // `index` is for Request::parse. kFailedPrecondition: this thread is in the loader of the key.
  absl::Status AddKey(size_t index, std::string_view key);

  // Call one of these two, once. Run() runs the loader on this thread.
  absl::Status Run();
  // `done` is called exactly once, on any thread.
  void Begin(std::function<void(absl::Status)> done);
  void Cancel(uint64_t) override;

 private:
  enum class State {
    kToObserve,
    kObserving,
    kClaiming,
    kPausing,
    kToLoad,
    kWaiting,
    kDone,
  };
  // An answer that another thread may bring.
  template <typename T>
  struct Reply {
    T value = {};
    std::atomic<bool> is_ready{false};
  };
  struct Key {
    size_t index;
    KeyRead read;
    State state = State::kToObserve;
    CacheDecision decision = {};
    bool owns_load = false;
    bool has_waited = false;  // so it counts as a miss
    std::shared_ptr<Reply<bool>> claim = nullptr;
    MonoTime until = {};  // of kClaiming and kPausing
  };

  // Does all that can be done now. Returns the call's result, or sets time_.wake_at.
  std::optional<absl::Status> Advance();
  // Returns whether anything has changed.
  bool Step(CacheBackend& backend);
  void Observe(CacheBackend& backend);
  void Decide(Key& key, Observation seen, CacheBackend& backend);
  void TakeClaim(Key& key);
  void LoadAll();
  void TakeResult(Key& key);
  void TimeOut(Key& key);

  // Returns false if the entry does not parse.
  bool Serve(Key& key, const engine::CacheEntry& entry, NamedCache::Answer counted_as);
  bool ServeStale(Key& key);
  void Fail(Key& key, const absl::Status& why) { Conclude(key, why, NamedCache::kMiss); }
  void Conclude(Key& key, const absl::Status& status, NamedCache::Answer counted_as);
  // Ends the key's part in its load.
  void Leave(Key& key);
  void Resume();
  void End();
  bool Any(State state) const;

  const std::shared_ptr<const CacheRef> ref_;
  Request request_;
  std::vector<Key> keys_;
  absl::Status status_;
  const uint64_t number_ = ref_->service->NewCallNumber();
  std::function<void(absl::Status)> done_;  // empty in a blocking call
  std::shared_ptr<Reply<std::vector<Observation>>> observations_;
  std::atomic<bool> cancelled_{false};
  // As of the last step. The time-out counts only the time in which the call waits.
  struct {
    MonoTime now;
    WallTime wall;
    std::optional<MonoTime> deadline;
    MonoTime wake_at;
  } time_;
};

// Calls `parse`. A codec that throws counts as one that cannot parse the bytes.
bool ParsesAsValue(absl::FunctionRef<internal::UntypedCache::Parse> parse, size_t index,
                   std::string& bytes);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_CACHE_CALL_H_
