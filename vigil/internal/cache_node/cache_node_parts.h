// CacheNodeParts: all that a CacheNode owns, and the order of its shutdown.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_INTERNAL_CACHE_NODE_CACHE_NODE_PARTS_H_
#define VIGIL_INTERNAL_CACHE_NODE_CACHE_NODE_PARTS_H_

#include <mutex>
#include <optional>

#include "engine/base/out_of_memory.h"
#include "vigil/internal/cache_node/cache_node_backend.h"
#include "vigil/internal/cache_node/supervisor.h"
#include "vigil/internal/node/node_impl.h"
#include "vigil/internal/tasks/exit_hook.h"

namespace vigil {

class CacheNodeParts {
 public:
  static CacheNodeParts& Of(const CacheNode& node) { return *node.parts_; }

  explicit CacheNodeParts(const CacheNodeOptions& options)
      : backend(options),
        store(backend, options),
        supervisor(options, backend, store),
        close_timeout_(options.close_timeout) {}

  const CallGuard& guard() const { return backend.caches()->guard(); }
  bool InCallback() const { return backend.IsCallbackThread(); }

  // A callback cannot wait for the callback thread, so it passes false.
  absl::Status Close(bool ends_callbacks) {
    std::call_once(close_once_, [&] {
      // 1. Deliver the invalidations, for which the node may still join a group.
      closed_ = backend.caches()->Drain(close_timeout_ / 4);
      // 2. Leave the group. That ends the writes in flight, for which a callback may be waiting.
      closed_.Update(CatchOutOfMemory([&] { return supervisor.Stop(); }));
      // 3. End the other calls, and the callback thread.
      if (ends_callbacks) backend.EndCallbacks();
    });
    return closed_;
  }

  // Closes the node during exit(), when a callback may never return.
  void Halt() {
    EndWithin(close_timeout_, backend.reporter().logger(),
              [this, in_callback = InCallback()] { Close(!in_callback).IgnoreError(); });
    backend.reporter().Close(kReportGrace);
  }

  CacheNodeBackend backend;
  ReplaceableStore store;
  Supervisor supervisor;
  std::optional<ExitHook> exit_hook;

 private:
  const absl::Duration close_timeout_;
  std::once_flag close_once_;
  absl::Status closed_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_NODE_CACHE_NODE_PARTS_H_
