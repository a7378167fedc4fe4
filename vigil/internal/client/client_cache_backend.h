// ClientCacheBackend: the CacheBackend of a client, which observes the data of the master.
//
// Without an answer the client is like a node that is cut off: it has no position, and caches for
// itself. It then asks only now and then, so that its calls do not wait again and again.
//
// Thread-safety: thread-safe. Lifetime: it is one of the `parts`.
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
  void NoteHit(std::string_view) override {}
  void Observe(absl::Span<const CacheQuery> queries, bool may_block, Observed done) override;

  bool reaches_master() const override { return !is_cut_off_; }
  absl::Status CheckDeliverable() const override;
  bool keeps_quorum_acks() const override;
  void Send(const Command& command, Done<Outcome> done) override;
  AsyncOperation Begin(const Command& command, Done<Outcome> done) override;

  // Call it when the master has confirmed a write that names a key of a cache.
  void OnInvalidated() { ++contacts_; }

 private:
  // Blocks.
  std::vector<Observation> AskMaster(absl::Span<const CacheQuery> queries);
  absl::Status AskOnce(absl::Span<const CacheQuery> queries, std::vector<Observation>& seen);
  // Whether this caller may wait for the master.
  bool MayAsk();
  Observation WithoutMaster() const { return {.end = {.index = contacts_}}; }

  ClientParts& parts_;
  const SystemClock clock_;
  // How often the master has answered a read or an invalidation. The client may have learned of an invalidation each time,
  // so a load without a position is good only until this changes.
  std::atomic<uint64_t> contacts_{0};
  std::atomic<bool> is_cut_off_{false};
  std::atomic<int64_t> ask_again_ns_{0};  // while it is cut off
  std::atomic<bool> is_shared_{true};
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CLIENT_CLIENT_CACHE_BACKEND_H_
