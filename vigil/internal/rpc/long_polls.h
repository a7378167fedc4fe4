// LongPolls: the clients that wait for news of this node, and its recent events.
//
// A client asks again when it has its answer. So a slow client costs nothing: no
// queue is kept for it, and it learns how many events it has missed. And because a
// poll is answered after a second in any case, the client notices a frozen node.
//
// Time: the machine's monotonic clock.
// Thread-safety: thread-safe. `report` and the answers are called under no lock.
#ifndef VIGIL_INTERNAL_RPC_LONG_POLLS_H_
#define VIGIL_INTERNAL_RPC_LONG_POLLS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <utility>
#include <vector>

#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/worker.h"
#include "vigil/internal/rpc/admin_message.h"

namespace vigil::admin {

class LongPolls {
 public:
  static constexpr size_t kEventsMax = 256;  // a dozen failovers
  using Answer = std::function<void(PollReply)>;

  LongPolls(uint64_t run, std::function<NodeReport()> report)
      : run_(run), report_(std::move(report)) {}

  // These three do not block. False: there is no thread, and no answer will come.
  bool Add(const PollRequest& request, Answer answer) {
    if (!worker_.Hold().ok()) return false;
    MutexLock lock(mu_);
    waiting_.push_back({request, SystemClock().Mono() + PollRequest::kWaitMax,
                        std::move(answer)});
    worker_.Wake();
    return true;
  }

  void OnEvent(Event event) {
    {
      MutexLock lock(mu_);
      if (events_.size() == kEventsMax) events_.pop_front();
      events_.push_back(std::move(event));
      ++next_event_;
    }
    OnChange();
  }

  // Of what `report` returns.
  void OnChange() {
    MutexLock lock(mu_);
    ++version_;
    if (!waiting_.empty()) worker_.Wake();
  }

  // No answer is given after this. Idempotent.
  void Stop() { worker_.Stop(); }

 private:
  struct Waiting {
    PollRequest request;
    MonoTime due;
    Answer answer;
  };

  PollReply ReplyTo(const PollRequest& request) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    const uint64_t seen =
        request.run == run_ ? std::min(request.next_event, next_event_) : 0;
    const uint64_t count =
        std::min<uint64_t>(next_event_ - seen, events_.size());
    return {.run = run_,
            .version = version_,
            .next_event = next_event_,
            .events = {events_.end() - static_cast<ptrdiff_t>(count),
                       events_.end()}};
  }

  MonoTime AnswerDue() {
    const MonoTime now = SystemClock().Mono();
    MonoTime next = Worker::kIdle;
    std::vector<std::pair<Answer, PollReply>> due;
    {
      MutexLock lock(mu_);
      for (Waiting& each : std::exchange(waiting_, {})) {
        if (each.due <= now || each.request.run != run_ ||
            each.request.version != version_) {
          due.emplace_back(std::move(each.answer), ReplyTo(each.request));
        } else {
          next = std::min(next, each.due);
          waiting_.push_back(std::move(each));
        }
      }
    }
    if (due.empty()) return next;
    const NodeReport report =
        report_();  // only now: it is as new as the version
    for (auto& [answer, reply] : due) {
      reply.report = report;
      answer(std::move(reply));
      worker_.Release();
    }
    return next;
  }

  const uint64_t run_;
  const std::function<NodeReport()> report_;
  Mutex mu_;
  uint64_t version_ ABSL_GUARDED_BY(mu_) = 0;
  std::deque<Event> events_ ABSL_GUARDED_BY(mu_);
  uint64_t next_event_ ABSL_GUARDED_BY(mu_) = 0;
  std::vector<Waiting> waiting_ ABSL_GUARDED_BY(mu_);
  // Held by each waiting poll. Last: it uses the rest.
  Worker worker_{"vigil-poll", [this] { return AnswerDue(); }};
};

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_LONG_POLLS_H_
