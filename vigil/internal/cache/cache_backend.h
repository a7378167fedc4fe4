// CacheBackend: all that the caches of a store need from it. A node and a client each implement
// it, and so does the simulation, without threads.
//
// Thread-safety: thread-safe. Unless a method says otherwise, it does not wait for a message or for
// the disk. Each `done` is called exactly once, under no lock, perhaps before the method returns.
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

  virtual ~CacheBackend() = default;

  virtual const Clock& clock() const = 0;
  virtual CacheLimits limits() const = 0;
  virtual void Warn(const std::string& text) = 0;
  // Has `task` run on the callback thread, unless the store ends first. It is called under a lock.
  virtual void Post(absl::Duration delay, std::function<void()> task) = 0;

  // --- The stored data. A client has none of its own, so these two return null and nullopt.
  virtual const engine::CacheReader* data() const = 0;
  virtual std::optional<LogEnd> log_end() const = 0;
  // For a hit in data(), so that the master does not evict the entry.
  virtual void NoteHit(std::string_view key) = 0;
  // Tells clients that keep copies of entries about an invalidation that the data do not show yet.
  virtual void NoteLocalInvalidation(std::string_view /*key*/) {}
  // Calls `done` with one observation for each query, on any thread. A node reads data() at once.
  // A client asks the master, and waits if `may_block`. It cannot fail: without an answer, a client
  // has no position and no marks.
  virtual void Observe(absl::Span<const CacheQuery> queries, bool may_block, Observed done);

  // --- The group.
  // Whether it is worth sending fills and claims.
  virtual bool reaches_master() const = 0;
  // Not OK: the group is known not to take an invalidation, not even after a failover.
  virtual absl::Status CheckDeliverable() const = 0;
  virtual bool keeps_quorum_acks() const = 0;
  // For fills and claims: takes no permit, and waits for no Ack. `done` runs on any thread.
  virtual void Send(const Command& command, Done<Outcome> done) = 0;
  // As HookedAsync::Execute: if it is accepted, `done` runs on the callback thread.
  virtual AsyncOperation Begin(const Command& command, Done<Outcome> done) = 0;

 protected:
  static absl::Status NoQuorumError();
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_CACHE_BACKEND_H_
