// MessageRelay: the subscriptions of a CacheNode, which outlive its inner nodes. The relay subscribes
// anew on each inner node that is attached, and then reports a gap.
//
//   inner node ─ its own thread ─▶ a bounded queue ─▶ the CacheNode's callback thread
//
// The inner node never calls the application, because its replacement would then wait for a callback.
//
// Thread-safety: thread-safe.
// Lifetime: `callbacks` outlives it. A subscription may outlive both.
#ifndef VIGIL_INTERNAL_CACHE_NODE_MESSAGE_RELAY_H_
#define VIGIL_INTERNAL_CACHE_NODE_MESSAGE_RELAY_H_

#include <cstddef>
#include <functional>
#include <memory>

#include "absl/status/statusor.h"
#include "engine/base/logger.h"
#include "engine/concurrency/executor.h"
#include "vigil/internal/steps.h"
#include "vigil/store.h"

namespace vigil {

class MessageRelay {
 public:
  // While the queued messages take this much memory, further ones are dropped, and reported as a gap.
  static constexpr size_t kQueuedBytesMax = 16 << 20;

  MessageRelay(Executor& callbacks, Logger logger);

  // One thread at a time calls these two. Detach() returns when no subscription uses the node.
  void Attach(Store& node);
  void Detach();

  // Does not wait for the master. See HookedAsync::subscribe.
  Subscription Subscribe(SubscribeRequest request, bool has_caught_up);
  // For the Redis port. `callback` must not block, and is called on two threads.
  // REQUIRES: `options` are valid.
  Subscription Watch(const WatchOptions& options, std::function<void(const ChangeBatch&)> callback);

 private:
  struct Subscriber;
  struct State;

  Subscription Add(const std::shared_ptr<Subscriber>& added, bool has_caught_up);

  const Logger logger_;
  const std::shared_ptr<State> state_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_NODE_MESSAGE_RELAY_H_
