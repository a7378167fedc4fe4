// ClientCacheBackend: the CacheBackend of a client. It reads cache entries from the master.
//
// If the master does not answer, the client behaves like a node that is cut off from its group. It
// has no log position, and caches values only locally. It then retries the master only
// occasionally, so that not every call waits for a timeout.
//
// Thread-safety: thread-safe. Lifetime: owned by the ClientParts passed to the constructor.
#ifndef VIGIL_INTERNAL_CLIENT_CLIENT_CACHE_BACKEND_H_
#define VIGIL_INTERNAL_CLIENT_CLIENT_CACHE_BACKEND_H_

#include <atomic>
#include <cstdint>
#include <vector>

#include "vigil/internal/cache/cache_backend.h"

namespace vigil {

class ClientParts;

class ClientCacheBackend final : public CacheBackend {
 public:
  explicit ClientCacheBackend(ClientParts& parts) : parts_(parts) {}

  const Clock& clock() const override { return clock_; }
  CacheLimits limits() const override;
  void Warn(const std::string& text) override;
  void Post(absl::Duration delay, std::function<void()> task) override;

  const engine::CacheReader* data() const override { return nullptr; }
  std::optional<LogEnd> log_end() const override { return std::nullopt; }
  MonoTime confirmed_at() const override { return {}; }
  void NoteHit(std::string_view) override {}
  void Observe(absl::Span<const CacheQuery> queries, bool may_block, Observed done) override;
  Observation WithoutMaster() const override { return {.end = {.index = contacts_}}; }

  bool reaches_master() const override { return !is_cut_off_; }
  absl::Status CheckDeliverable() const override;
  bool keeps_quorum_acks() const override;
  void Send(const Command& command, Done<Outcome> done) override;
  AsyncOperation Begin(const Command& command, Done<Outcome> done) override;

  // Invalidates the values that were loaded while the master was unreachable. Call this after each
  // successful write to a cache key.
  void OnInvalidated() { ++contacts_; }

 private:
  // Sends `queries` to the master, and blocks until the answers arrive or time out.
  std::vector<Observation> AskMaster(absl::Span<const CacheQuery> queries);
  absl::Status AskOnce(absl::Span<const CacheQuery> queries, std::vector<Observation>& seen);
  // Returns true if this call may contact the master. While the client is cut off, only one call
  // per retry interval may do so.
  bool MayAsk();

  ClientParts& parts_;
  const SystemClock clock_;
  // The number of reads and invalidations that the master has answered. A value that is loaded
  // while the master is unreachable is stamped with this count in place of a log position. The
  // client cannot tell whether such a value is older than an invalidation, so the value is valid
  // only until the count changes, at the next contact with the master.
  std::atomic<uint64_t> contacts_{0};
  std::atomic<bool> is_cut_off_{false};
  // While the client is cut off, the monotonic time at which it may contact the master again.
  std::atomic<int64_t> ask_again_ns_{0};
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CLIENT_CLIENT_CACHE_BACKEND_H_
