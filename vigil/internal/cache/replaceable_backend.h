// ReplaceableBackend: the CacheBackend of a CacheNode. It passes each call on to the backend of the
// inner node, which can be replaced while the caches are in use. Without an inner node it acts like
// an empty node that is cut off, so that the caches are local (rules 5 to 7 in README.md).
//
// Writes need no data, so they use an inner node before the reads do:
//
//   The inner node is   Reads               Invalidations and Sets
//   missing             are local           wait if HoldWrites() says so, and otherwise fail at once
//   connected           are local           go to the master of the group that the node joins
//   attached            use the node's data the same
//
// The writes of the shared state take the same way (cache_node/replaceable_store.h).
//
// A subclass supplies the clock, the log and the callback thread, which outlive the inner node.
//
// Thread-safety: thread-safe, except that one thread at a time calls HoldWrites(), Connect(),
// Attach(), Detach() and the setters. No read waits for any of these.
#ifndef VIGIL_INTERNAL_CACHE_REPLACEABLE_BACKEND_H_
#define VIGIL_INTERNAL_CACHE_REPLACEABLE_BACKEND_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "engine/concurrency/mutex.h"
#include "engine/concurrency/rcu_pointer.h"
#include "vigil/internal/cache/cache_backend.h"
#include "vigil/internal/steps.h"

namespace vigil {

class CacheService;

class ReplaceableBackend : public CacheBackend {
 public:
  // Is called exactly once, on any thread, and must only signal.
  using Answered = std::function<void(absl::StatusOr<Outcome>)>;

  // While `holds` is true and no backend is connected, a write waits for one within its timeout.
  // Passing false fails the writes that wait. Initially false.
  void HoldWrites(bool holds);
  // Lets the writes of `service` use `inner`, whose Begin() must not need the callback thread for
  // its answer. `lineage` is that of the group which `inner` joins, or {} if it is unknown. Unless the
  // previous backend had the same lineage, acknowledged writes that this process still keeps are sent
  // again. REQUIRES: no backend is connected.
  void Connect(CacheBackend& inner, CacheService& service, Lineage lineage = {});
  // Lets the reads use `inner`, too. Calls Connect() if necessary.
  // REQUIRES: no backend is attached, and a quorum has confirmed the data of `inner`.
  void Attach(CacheBackend& inner, CacheService& service);
  // Returns when no thread uses the connected backend, if there is one. The caller must then end the
  // writes that are in flight there, before it connects another backend.
  void Detach(CacheService& service);
  // From `end` on, the reads are local and no write succeeds, as if no backend were connected.
  // Initially there is no end.
  void SetLeaseEnd(MonoTime end);
  // From `end` on, no write succeeds either. But the reads still see the attached data, which count as
  // last confirmed at `end`. Initially there is no end.
  void SetRegistryLeaseEnd(MonoTime end);
  // Returns the present time, or {} if there is no lease, so that a private cache reads no clock.
  MonoTime NowIfLeased() const {
    return leases_end_.load() == MonoTime::InfiniteFuture() ? MonoTime{} : clock().Mono();
  }
  bool has_lease() const { return HasLease(NowIfLeased()); }
  // Returns the attached backend, or null. Detach() waits until the result is destroyed.
  RcuPointer<CacheBackend>::Reader inner() const;
  // Like inner(), but returns null unless the node has both leases at `now`, a result of NowIfLeased().
  RcuPointer<CacheBackend>::Reader leased_inner(MonoTime now) const {
    return inner_.Read(/*is_allowed=*/HasLease(now));
  }

  // Returns kUnavailable unless a backend is attached, and the node has both leases. A cache can do
  // with less, but the shared state may be read only then.
  absl::Status CheckReadable() const;
  // Returns what the caller learns of a call that the inner node has ended with `status`.
  absl::Status WithoutEndOfNode(absl::Status status) const;

  // Like Begin(), but without the callback thread. `done` also gets a refusal.
  AsyncOperation BeginInline(const Command& command, Answered done);
  // Like Begin(), but blocks until the command has ended.
  absl::StatusOr<Outcome> Execute(const Command& command);
  // Like HookedAsync::Accept().
  virtual absl::StatusOr<HookedAsync::Answer> Accept(
      absl::AnyInvocable<void(absl::Status)> done) = 0;
  // Like Accept(), for a result of any type. `done` may be empty.
  template <typename T>
  absl::StatusOr<std::function<void(absl::StatusOr<T>)>> Posting(Done<T> done) {
    const auto result = std::make_shared<absl::StatusOr<T>>();
    absl::StatusOr<HookedAsync::Answer> post =
        Accept([result, done = std::move(done)](const absl::Status&) mutable {
          if (done) done(std::move(*result));
        });
    if (!post.ok()) return post.status();
    return std::function([result, post = *std::move(post)](absl::StatusOr<T> value) {
      *result = std::move(value);
      post(absl::OkStatus());
    });
  }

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
  bool may_start_over() const final { return true; }
  void Send(const Command& command, Done<Outcome> done) final;
  AsyncOperation Begin(const Command& command, Done<Outcome> done) final;

 private:
  class HeldWrite;

  bool HasLease(MonoTime now) const { return now == MonoTime{} || now < leases_end_.load(); }
  // Returns the limits while no backend is attached.
  virtual CacheLimits LocalLimits() const = 0;
  // Returns true if no backend will be attached again.
  virtual bool closed() const { return false; }
  // Makes `command` wait for Connect(). Returns null, and does nothing, if it should not wait.
  std::shared_ptr<HeldWrite> Hold(const Command& command, const Answered& done);
  // Begins `command` on the connected backend, or fails it if there is none.
  AsyncOperation BeginOnConnected(const Command& command, Answered done);
  absl::StatusOr<Outcome> WithoutEndOfNode(absl::StatusOr<Outcome> outcome) const;

  RcuPointer<CacheBackend> inner_;
  RcuPointer<CacheBackend> connected_;  // Published only while mu_ is held and held_ is empty.
  Lineage lineage_;                     // The argument of the last Connect().
  mutable Mutex mu_;
  bool holds_writes_ ABSL_GUARDED_BY(mu_) = false;
  std::vector<std::shared_ptr<HeldWrite>> held_ ABSL_GUARDED_BY(mu_);  // Oldest first.
  // Counts the calls of Attach() and Detach(). While the reads are local, this is the index of the
  // log's end, so that a value which was loaded in one local period is not served in the next.
  std::atomic<uint64_t> switches_{0};
  std::atomic<MonoTime> lease_end_{MonoTime::InfiniteFuture()};
  std::atomic<MonoTime> registry_lease_end_{MonoTime::InfiniteFuture()};
  std::atomic<MonoTime> leases_end_{MonoTime::InfiniteFuture()};  // The earlier of those two.
};

// Returns the write that clears all caches, whatever their names.
SharedCommand ClearAllCommand(const CacheBackend& backend);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_REPLACEABLE_BACKEND_H_
