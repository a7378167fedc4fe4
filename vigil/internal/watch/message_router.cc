#include "vigil/internal/watch/message_router.h"

#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "engine/base/seeded_hash.h"
#include "engine/concurrency/mutex.h"
#include "vigil/internal/tasks/callback_gate.h"

namespace vigil {

struct MessageRouter::Subscriber {
  Subscriber(std::string_view name, Now asked, Callback callback)
      : channel(name), now(std::move(asked)), call(std::move(callback)) {}

  void Offer(const Position& at, std::string_view message) {
    if (!start) start = now();
    if (start && at > *start) gate.Pass([&] { call(message); });
  }

  const std::string channel;
  const Now now;
  CallbackGate gate;
  const Callback call;
  // Only messages after this position are delivered. Used only on the executor's thread.
  std::optional<Position> start;
};

struct MessageRouter::State {
  using Subscribers = std::vector<std::shared_ptr<Subscriber>>;

  explicit State(ChangeStream::Facts log_facts) : facts(std::move(log_facts)) {}

  void Route(uint64_t of_stream, const ChangeBatch& batch) {
    const History history = facts().history;
    for (const Change& message : batch.changes) {
      for (const auto& subscriber : Find(of_stream, message.key))
        subscriber->Offer(history.PositionAt(message.index), message.value);
    }
  }

  Subscribers Find(uint64_t of_stream, const std::string& channel) {
    MutexLock lock(mu);
    const auto found = channels.find(channel);
    if (of_stream != streams || found == channels.end()) return {};
    return found->second;
  }

  void Remove(const std::shared_ptr<Subscriber>& subscriber) {
    subscriber->gate.Close();
    // Declared before the lock, so that the stream is cancelled after `mu` is released. Cancelling
    // waits for Route(), which needs `mu`.
    Subscription unused;
    MutexLock lock(mu);
    const auto found = channels.find(subscriber->channel);
    std::erase(found->second, subscriber);
    if (found->second.empty()) channels.erase(found);
    if (channels.empty()) unused = std::move(stream);
  }

  const ChangeStream::Facts facts;
  Mutex mu;
  std::unordered_map<std::string, Subscribers, SeededHash> channels ABSL_GUARDED_BY(mu);
  Subscription stream ABSL_GUARDED_BY(mu);
  // The number of streams started so far, which identifies the current stream. A stream that is
  // ending must not deliver messages that its successor also delivers.
  uint64_t streams ABSL_GUARDED_BY(mu) = 0;
};

MessageRouter::MessageRouter(ChangeStream& changes, ChangeStream::Facts facts, AskNow ask_now,
                             ExceptionBarrier exceptions)
    : changes_(changes),
      ask_now_(std::move(ask_now)),
      exceptions_(std::move(exceptions)),
      state_(std::make_shared<State>(std::move(facts))) {}

absl::StatusOr<Subscription> MessageRouter::Subscribe(std::string_view channel, Callback callback) {
  const auto added =
      std::make_shared<Subscriber>(channel, ask_now_(WatchOptions().timeout),
                                   exceptions_.Around("Subscribe", std::move(callback)));
  MutexLock lock(state_->mu);
  if (state_->channels.empty()) {
    absl::StatusOr<Subscription> stream =
        changes_.Watch({.kinds = ChangeKind::kPublished, .from_local_data = true},
                       std::bind_front(&State::Route, state_, ++state_->streams));
    if (!stream.ok()) return stream.status();
    state_->stream = *std::move(stream);
  }
  state_->channels[added->channel].push_back(added);
  return Subscription([state = state_, added] { state->Remove(added); });
}

}  // namespace vigil
