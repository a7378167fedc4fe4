// EventQueue: the events that wait for the monitor's thread, or for a witness.
//
// Its length is bounded: the core has few requests in flight, the monitor limits the requests from
// peers, and several calls of Nudge() count as one.
//
// Thread-safety: thread-safe.
// Lifetime: callbacks share it, so it may outlive the monitor.
#ifndef VIGIL_SENTINEL_EVENT_QUEUE_H_
#define VIGIL_SENTINEL_EVENT_QUEUE_H_

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "engine/base/reason.h"
#include "engine/concurrency/mutex.h"
#include "sentinel/protocol/step.h"
#include "sentinel/protocol/transport.h"

namespace vigil::sentinel {

class EventQueue {
 public:
  // `on_put` is called under the queue's lock, and not after Close().
  explicit EventQueue(std::function<void()> on_put = {}) : on_put_(std::move(on_put)) {}

  void Put(Event event) {
    MutexLock lock(mu_);
    if (closed_) return;
    events_.push_back(std::move(event));
    changed_.NotifyOne();
    if (on_put_) on_put_();
  }

  bool empty() {
    MutexLock lock(mu_);
    return events_.empty();
  }

  // Makes Take() return TimePassed, so that the waiting thread runs the sentinel now.
  void Nudge() {
    MutexLock lock(mu_);
    nudged_ = true;
    changed_.NotifyOne();
  }

  // Waits for the next event and returns it. Returns TimePassed after a Nudge() or at `deadline`,
  // and nullopt if the queue is closed.
  std::optional<Event> Take(MonoTime deadline) {
    MutexLock lock(mu_);
    while (events_.empty() && !nudged_ && !closed_) {
      if (!changed_.WaitUntil(mu_, deadline)) break;
    }
    if (closed_) return std::nullopt;
    if (events_.empty()) {
      nudged_ = false;
      return TimePassed{};
    }
    Event event = std::move(events_.front());
    events_.pop_front();
    return event;
  }

  void Close() {
    MutexLock lock(mu_);
    closed_ = true;
    events_.clear();
    changed_.NotifyAll();
  }

 private:
  const std::function<void()> on_put_;
  Mutex mu_;
  CondVar changed_;
  std::deque<Event> events_ ABSL_GUARDED_BY(mu_);
  bool nudged_ ABSL_GUARDED_BY(mu_) = false;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
};

// Asks a peer, and puts the outcome into `queue`.
inline void Send(const Ask& ask, Transport& transport, const std::shared_ptr<EventQueue>& queue) {
  transport.Ask(ask.address, ask.question, ask.timeout,
                [queue, to = ask.to, round = ask.round,
                 topic = TopicOf(ask.question.body)](AskResult result) {
                  if (result.answer.ok() && TopicOf(*result.answer) == topic) {
                    queue->Put(Answered{to, round, *std::move(result.answer)});
                    return;
                  }
                  std::string why = result.answer.ok()
                                        ? "it answered another question"
                                        : std::string(result.answer.status().message());
                  queue->Put(AskFailed{to, topic, round, result.failure, std::move(why),
                                       engine::ReasonIn(result.answer.status())});
                });
}

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_EVENT_QUEUE_H_
