#include "vigil/internal/cache_node/message_relay.h"

#include <atomic>
#include <map>
#include <string>
#include <utility>

#include "engine/concurrency/fork.h"
#include "engine/concurrency/mutex.h"
#include "vigil/internal/tasks/callback_gate.h"
#include "vigil/internal/watch/message_router.h"

namespace vigil {

struct MessageRelay::Subscriber : std::enable_shared_from_this<Subscriber> {
  // Subscribes on `node`. The subscriber outlives the result.
  std::function<absl::StatusOr<Subscription>(Store& node, bool has_caught_up)> start;
  std::function<void(std::string_view)> callback;
  std::function<void()> on_gap;
  CallbackGate gate;
  std::atomic<bool> has_queued_gap{false};
};

struct MessageRelay::State {
  explicit State(Executor& executor) : callbacks(executor) {}

  void QueueMessage(Subscriber& to, std::string_view message) {
    constexpr size_t kTaskBytes = 128;
    if (queued_bytes >= kQueuedBytesMax) return QueueGap(to);
    auto deliver = [this, subscriber = to.shared_from_this(), text = std::string(message)] {
      queued_bytes -= kTaskBytes + text.size();
      subscriber->gate.Pass([&] { subscriber->callback(text); });
    };
    queued_bytes += kTaskBytes + message.size();
    callbacks.Post(std::move(deliver));
  }

  void QueueGap(Subscriber& to) {
    if (to.has_queued_gap.exchange(true)) return;
    callbacks.Post([subscriber = to.shared_from_this()] {
      subscriber->has_queued_gap = false;
      subscriber->gate.Pass(subscriber->on_gap);
    });
  }

  // A node refuses a subscription only for invalid options.
  Subscription Start(Subscriber& subscriber, bool has_caught_up) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu) {
    if (node == nullptr) return {};
    absl::StatusOr<Subscription> started = subscriber.start(*node, has_caught_up);
    return started.ok() ? *std::move(started) : Subscription();
  }

  Executor& callbacks;
  std::atomic<size_t> queued_bytes{0};
  // The callbacks of the inner node do not take this lock, so it may be held while they are cancelled.
  Mutex mu;
  Store* node ABSL_GUARDED_BY(mu) = nullptr;
  std::map<Subscriber*, Subscription> on_node ABSL_GUARDED_BY(mu);
};

MessageRelay::MessageRelay(Executor& callbacks, Logger logger)
    : logger_(std::move(logger)), state_(std::make_shared<State>(callbacks)) {}

void MessageRelay::Attach(Store& node) {
  const MutexLock lock(state_->mu);
  state_->node = &node;
  for (auto& [subscriber, subscription] : state_->on_node) {
    subscription = state_->Start(*subscriber, /*has_caught_up=*/false);
    state_->QueueGap(*subscriber);
  }
}

void MessageRelay::Detach() {
  const MutexLock lock(state_->mu);
  state_->node = nullptr;
  for (auto& [subscriber, subscription] : state_->on_node) subscription.Cancel();
}

Subscription MessageRelay::Subscribe(SubscribeRequest request, bool has_caught_up) {
  if (!request.on_gap) {
    request.on_gap = [logger = logger_, channel = request.channel] {
      LogMessage(logger, LogSeverity::kWarning, MissedMessagesWarning(channel));
    };
  }
  const ExceptionBarrier& exceptions = state_->callbacks.exceptions();
  const auto added = std::make_shared<Subscriber>();
  added->callback = exceptions.Around("Subscribe", std::move(request.callback));
  added->on_gap = exceptions.Around("Subscribe", std::move(request.on_gap));
  added->start = [&state = *state_, &self = *added, channel = request.channel](Store& node,
                                                                               bool is_current) {
    return Hooks(node.async())
        .subscribe({channel, std::bind_front(&State::QueueMessage, &state, std::ref(self)),
                    std::bind_front(&State::QueueGap, &state, std::ref(self))},
                   is_current);
  };
  return Add(added, has_caught_up);
}

Subscription MessageRelay::Watch(const WatchOptions& options,
                                 std::function<void(const ChangeBatch&)> callback) {
  const auto added = std::make_shared<Subscriber>();
  added->start = [options, callback](Store& node, bool) { return node.Watch(options, callback); };
  added->on_gap = [callback = std::move(callback)] {
    ChangeBatch batch;
    batch.gap.emplace();
    callback(batch);
  };
  return Add(added, /*has_caught_up=*/false);
}

Subscription MessageRelay::Add(const std::shared_ptr<Subscriber>& added, bool has_caught_up) {
  Subscription result([state = state_, added, origin = ForkDetector()] {
    if (origin.forked()) return;
    added->gate.Close();
    const MutexLock lock(state->mu);
    state->on_node.erase(added.get());
  });
  const MutexLock lock(state_->mu);
  state_->on_node.emplace(added.get(), state_->Start(*added, has_caught_up));
  return result;
}

}  // namespace vigil
