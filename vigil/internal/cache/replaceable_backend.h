// ReplaceableBackend: the CacheBackend of a CacheNode. It passes each call on to the backend of the
// inner node, which can be replaced while the caches are in use. Without an inner node it acts like
// an empty node that is cut off, so that the caches are local (rules 5 to 7 in README.md).
//
// A subclass supplies the clock, the log and the callback thread, which outlive the inner node.
//
// Thread-safety: thread-safe, except that one thread calls Attach() and Detach(). No call waits for
// either of the two.
#ifndef VIGIL_INTERNAL_CACHE_REPLACEABLE_BACKEND_H_
#define VIGIL_INTERNAL_CACHE_REPLACEABLE_BACKEND_H_

#include <atomic>
#include <cstdint>
#include <functional>

#include "engine/concurrency/rcu_pointer.h"
#include "vigil/internal/cache/cache_backend.h"
#include "vigil/internal/steps.h"

namespace vigil {

class CacheService;

class ReplaceableBackend : public CacheBackend {
 public:
  // Lets `service` use `inner`, whose Begin() must not need the callback thread for its answer.
  // REQUIRES: no backend is attached, and a quorum has confirmed the data of `inner`.
  void Attach(CacheBackend& inner, CacheService& service);
  // Returns when no thread uses the attached backend, if there is one. The caller must then end the
  // writes that are in flight there.
  void Detach(CacheService& service);
  // Returns the attached backend, or null. Detach() waits until the result is destroyed.
  RcuPointer<CacheBackend>::Reader inner() const { return inner_.Read(); }

  // Like Begin(), but blocks until the command has ended.
  absl::StatusOr<Outcome> Execute(const Command& command);
  // Like HookedAsync::Accept().
  virtual absl::StatusOr<HookedAsync::Answer> Accept(
      absl::AnyInvocable<void(absl::Status)> done) = 0;

  CacheLimits limits() const final;
  // The data can only be reached through inner().
  const engine::CacheReader* data() const final { return nullptr; }
  void NoteHit(std::string_view key) final;
  std::optional<LogEnd> log_end() const final;
  MonoTime confirmed_at() const final;
  bool IsMergedAfter(const engine::MarkId& mark, uint64_t index) const final;
  void Observe(absl::Span<const CacheQuery> queries, bool may_block, Observed done) final;
  bool reaches_master() const final;
  bool fills_need_messages() const final;
  absl::Status CheckDeliverable() const final;
  bool keeps_quorum_acks() const final { return true; }
  void Send(const Command& command, Done<Outcome> done) final;
  AsyncOperation Begin(const Command& command, Done<Outcome> done) final;

 private:
  // Returns the limits while no backend is attached.
  virtual CacheLimits LocalLimits() const = 0;
  // Returns true if no backend will be attached again.
  virtual bool closed() const { return false; }
  // Begins `command`. `done` is called exactly once, on any thread, and must only signal.
  AsyncOperation BeginInline(const Command& command,
                             std::function<void(absl::StatusOr<Outcome>)> done);

  RcuPointer<CacheBackend> inner_;
  // Counts the calls of Detach(). Without a backend this is the index of the log's end, so that a
  // value which was loaded in one local period is not served in the next.
  std::atomic<uint64_t> detachments_{0};
};

// Returns the write that clears all caches, whatever their names.
SharedCommand ClearAllCommand(const CacheBackend& backend);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_REPLACEABLE_BACKEND_H_
