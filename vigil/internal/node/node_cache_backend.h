// NodeCacheBackend: the CacheBackend of a node.
//
// Thread-safe. Lifetime: all that `Ports` refers to must outlive it.
#ifndef VIGIL_INTERNAL_NODE_NODE_CACHE_BACKEND_H_
#define VIGIL_INTERNAL_NODE_NODE_CACHE_BACKEND_H_

#include <functional>
#include <utility>

#include "engine/base/logger.h"
#include "engine/concurrency/executor.h"
#include "engine/engine.h"
#include "replication/replicator.h"
#include "sentinel/protocol/status.h"
#include "vigil/internal/cache/cache_backend.h"
#include "vigil/internal/node/command_executor.h"

namespace vigil {

class NodeCacheBackend final : public CacheBackend {
 public:
  struct Ports {
    const engine::Engine& engine;
    const replication::Replicator& replicator;
    CommandExecutor& commands;
    Executor& callbacks;
    const Clock& clock;
    Logger logger;
    // Returns the status of this node's sentinel, or an empty status in a private store.
    std::function<sentinel::Status()> sentinel_status;
    AckDelivery delivery = AckDelivery::kPosted;  // Applies to Begin().
    size_t max_object_memory = 0;                 // See Options.
  };
  explicit NodeCacheBackend(Ports ports) : ports_(std::move(ports)) {}

  const Clock& clock() const override { return ports_.clock; }
  CacheLimits limits() const override {
    return CacheLimits::OfNode(ports_.engine.limits(), ports_.engine.max_memory(),
                               ports_.engine.free_memory(), ports_.max_object_memory);
  }
  void Warn(const std::string& text) override {
    LogMessage(ports_.logger, LogSeverity::kWarning, text);
  }
  void Post(absl::Duration delay, std::function<void()> task) override {
    ports_.callbacks.PostAfter(delay, std::move(task));
  }
  bool IsCallbackThread() const override { return ports_.callbacks.IsCurrentThread(); }

  const engine::CacheReader* data() const override { return &ports_.engine.caches(); }
  std::optional<LogEnd> log_end() const override { return ports_.replicator.log_end(); }
  MonoTime confirmed_at() const override { return ports_.replicator.confirmed_at(); }
  void NoteHit(std::string_view key) override {
    ports_.commands.recent_reads().Note({key, {engine::kCacheDatabase}});
  }
  void NoteLocalInvalidation(std::string_view key) override;

  bool reaches_master() const override;
  bool fills_need_messages() const override {
    return !ports_.replicator.write_terms().epoch || ports_.replicator.has_followers();
  }
  absl::Status CheckDeliverable() const override;
  absl::Status CheckLease() const override { return ports_.commands.admission().CheckLease(); }
  bool keeps_quorum_acks() const override { return ports_.replicator.write_terms().strict; }
  void Send(const Command& command, Done<Outcome> done) override {
    ports_.commands.Send(command, std::move(done));
  }
  AsyncOperation Begin(const Command& command, Done<Outcome> done) override {
    return ports_.commands.Begin(command, std::move(done), ports_.delivery);
  }

 private:
  bool LacksQuorum() const;

  const Ports ports_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_NODE_NODE_CACHE_BACKEND_H_
