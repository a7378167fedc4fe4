#include "vigil/internal/watch/message_router.h"

#include <cstdint>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "engine/base/seeded_hash.h"
#include "engine/concurrency/mutex.h"
#include "vigil/internal/tasks/callback_gate.h"
#include "vigil/internal/write/log_position.h"

namespace vigil {

std::string MissedMessagesWarning(std::string_view channel) {
  return absl::StrCat("a subscriber may have missed messages of the channel '",
                      absl::Utf8SafeCHexEscape(std::string(channel)),
                      "'. Pass on_gap to Subscribe, to reload what they keep up to date");
}

// Its methods run only on the executor's thread.
struct MessageRouter::Subscriber {
  Subscriber(std::string_view name, Now asked, Callback callback, std::function<void()> gap)
      : channel(name), now(std::move(asked)), call(std::move(callback)), on_gap(std::move(gap)) {}

  void Offer(const Position& at, std::string_view message) {
    if (!start) start = now();
    if (!start || at <= *start) return Skip(at);
    ReportGap();
    gate.Pass([&] { call(message); });
  }
  // Notes that messages up to `at` are not delivered. That is a gap, unless they are certainly older
  // than the subscription.
  void Skip(const Position& at) { has_gap |= !known_start || at > *known_start; }
  void ReportGap() {
    if (std::exchange(has_gap, false)) gate.Pass(on_gap);
  }

  const std::string channel;
  const Now now;
  CallbackGate gate;
  const Callback call;
  const std::function<void()> on_gap;
  // The start, if the master has named it in time. Otherwise `start` is later than the subscription.
  const std::optional<Position> known_start = now();
  std::optional<Position> start = known_start;  // Only later messages are delivered.
  bool has_gap = false;
};

struct MessageRouter::State {
  using Subscribers = std::vector<std::shared_ptr<Subscriber>>;

  explicit State(ChangeStream::Facts log_facts) : facts(std::move(log_facts)) {}

  void Route(uint64_t of_stream, const ChangeBatch& batch) {
    const History history = facts().history;
    Subscribers with_gaps = batch.gap ? All(of_stream) : Subscribers();
    for (const auto& subscriber : with_gaps) subscriber->Skip(ToPosition(batch.position));
    for (const Change& message : batch.changes) {
      for (const auto& subscriber : Find(of_stream, message.key)) {
        subscriber->Offer(history.PositionAt(message.index), message.value);
        if (subscriber->has_gap) with_gaps.push_back(subscriber);
      }
    }
    for (const auto& subscriber : with_gaps) subscriber->ReportGap();
  }

  Subscribers All(uint64_t of_stream) {
    Subscribers all;
    MutexLock lock(mu);
    if (of_stream != streams) return all;
    for (const auto& [channel, subscribers] : channels)
      all.insert(all.end(), subscribers.begin(), subscribers.end());
    return all;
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
                             ExceptionBarrier exceptions, Logger logger)
    : changes_(changes),
      ask_now_(std::move(ask_now)),
      exceptions_(std::move(exceptions)),
      logger_(std::move(logger)),
      state_(std::make_shared<State>(std::move(facts))) {}

absl::StatusOr<Subscription> MessageRouter::Subscribe(std::string_view channel, Callback callback,
                                                      std::function<void()> on_gap, Now now) {
  if (!on_gap) {
    on_gap = [logger = logger_, name = std::string(channel)] {
      LogMessage(logger, LogSeverity::kWarning, MissedMessagesWarning(name));
    };
  }
  const auto added =
      std::make_shared<Subscriber>(channel, now ? std::move(now) : ask_now_(WatchOptions().timeout),
                                   exceptions_.Around("Subscribe", std::move(callback)),
                                   exceptions_.Around("Subscribe", std::move(on_gap)));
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
