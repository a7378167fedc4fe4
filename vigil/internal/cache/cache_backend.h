// CacheBackend: the interface through which caches use their store. A node and a client each
// implement this interface. The simulation has an implementation without threads.
//
// A "fill" is the write that stores a loaded value. A "claim" is one process' exclusive right to
// load a key (CacheOptions::once_per_group).
//
// Thread-safety: thread-safe. No method waits for a message or for the disk, unless its comment
// says so. Each `done` except that of Observe() is called exactly once. A `done` is called with no
// lock held, possibly before the method returns.
#ifndef VIGIL_INTERNAL_CACHE_CACHE_BACKEND_H_
#define VIGIL_INTERNAL_CACHE_CACHE_BACKEND_H_

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "vigil/async.h"
#include "vigil/internal/cache/cache_core.h"
#include "vigil/internal/cache/observation.h"
#include "vigil/internal/write/command.h"

namespace vigil {

class CacheBackend {
 public:
  using Observed = absl::AnyInvocable<void(std::vector<Observation>)>;

  // How long a client waits at most for the master's answer to a lookup, as documented in cache.h.
  // It is also the pause after a lookup that got no answer.
  static constexpr absl::Duration kObserveTimeout = absl::Seconds(1);

  virtual ~CacheBackend() = default;

  virtual const Clock& clock() const = 0;
  virtual CacheLimits limits() const = 0;
  virtual void Warn(const std::string& text) = 0;
  // Runs `task` on the callback thread after `delay`, unless the store closes first. The caller of
  // Post() may hold a lock.
  virtual void Post(absl::Duration delay, std::function<void()> task) = 0;
  // Returns true on the callback thread. Only the backend of a node needs to know.
  virtual bool IsCallbackThread() const { return false; }

  // --- The stored data. A client stores no data, so its data() returns null and its log_end()
  // returns nullopt.
  virtual const engine::CacheReader* data() const = 0;
  virtual std::optional<LogEnd> log_end() const = 0;
  // Returns Replicator::confirmed_at(), or {} on a client. Call this before reading the data.
  virtual MonoTime confirmed_at() const = 0;
  // Returns CacheReader::IsMergedAfter(), or false on a client.
  virtual bool IsMergedAfter(const engine::MarkId& mark, uint64_t index) const {
    return data() != nullptr && data()->IsMergedAfter(mark, index);
  }
  // Reports a hit in data(), so that the master does not evict the entry.
  virtual void NoteHit(std::string_view key) = 0;
  // Reports that this process has invalidated a key, before the invalidation reaches the stored
  // data. A node passes this on to clients that cache its entries themselves.
  virtual void NoteLocalInvalidation(std::string_view /*key*/) {}
  // Calls `done` with one observation for each query, on any thread. A node reads data()
  // immediately. A client asks the master, and waits for the answer if `may_block` is true. If the
  // master does not answer, each observation is WithoutMaster(). A client that may not block can
  // call `done` late or never, so the caller must stop waiting after kObserveTimeout.
  virtual void Observe(absl::Span<const CacheQuery> queries, bool may_block, Observed done);
  // Waits for Observe().
  Observation ObserveNow(const CacheQuery& query);
  // Returns the observation that stands in for a missing answer. It has no log position and no
  // information about invalidations.
  virtual Observation WithoutMaster() const { return {}; }

  // --- The group.
  // Returns true if the master seems reachable, so that fills and claims are worth sending.
  virtual bool reaches_master() const = 0;
  // Returns false on a master without replicas, which gains nothing by delaying a fill.
  virtual bool fills_need_messages() const { return true; }
  // Returns an error if the group is known to be unable to accept an invalidation, even after a
  // failover.
  virtual absl::Status CheckDeliverable() const = 0;
  // Returns an error if clients must not read data(), because the group has ended.
  virtual absl::Status CheckLease() const { return absl::OkStatus(); }
  virtual bool keeps_quorum_acks() const = 0;
  // Returns true if another group, without the data of the present one, may take its place.
  virtual bool may_start_over() const { return false; }
  // Returns the default Ack of a Set or an invalidation (rule 8 in README.md).
  Ack invalidation_ack() const {
    const Ack least = internal::WithInSync(keeps_quorum_acks() ? Ack::kQuorum : Ack::kMemory);
    return internal::AckForBoth(least, internal::kOfferedAck);
  }
  // Sends a fill or a claim, without waiting for an Ack. The command does not count towards the
  // limit on asynchronous operations. `done` runs on any thread.
  virtual void Send(const Command& command, Done<Outcome> done) = 0;
  // Starts `command` like HookedAsync::Execute. If the command is accepted, `done` runs on the
  // callback thread.
  virtual AsyncOperation Begin(const Command& command, Done<Outcome> done) = 0;

 protected:
  static absl::Status NoQuorumError();
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_CACHE_BACKEND_H_
