// LongPolls: holds the clients' polls until this node's state changes, and keeps the recent events.
//
// A client polls again after it has received an answer. A slow client therefore costs nothing: the
// node keeps no queue for it, and the client learns how many events it has missed. Every poll is
// answered after a second at the latest, so that a client notices a frozen node.
//
// Time: the machine's monotonic clock.
// Thread-safety: thread-safe. `report` and the answers are called under no lock.
#ifndef VIGIL_INTERNAL_RPC_LONG_POLLS_H_
#define VIGIL_INTERNAL_RPC_LONG_POLLS_H_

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
  static constexpr size_t kEventsMax = 256;  // Enough for the events of a dozen failovers.
  using Answer = std::function<void(PollReply)>;

  LongPolls(uint64_t run, std::function<NodeReport()> report)
      : run_(run), report_(std::move(report)) {}

  // Add(), OnEvent() and OnChange() do not block. Add() returns false if the thread cannot be
  // started, and `answer` is then never called.
  bool Add(const PollRequest& request, Answer answer);

  void OnEvent(Event event);

  // Call this when the result of `report` may have changed.
  void OnChange();

  // Stops the thread. No poll is answered after Stop() has returned. Idempotent.
  void Stop() { worker_.Stop(); }

 private:
  struct Waiting {
    PollRequest request;
    MonoTime due;
    Answer answer;
  };

  PollReply ReplyTo(const PollRequest& request) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  MonoTime AnswerDue();

  const uint64_t run_;
  const std::function<NodeReport()> report_;
  Mutex mu_;
  uint64_t version_ ABSL_GUARDED_BY(mu_) = 0;
  std::deque<Event> events_ ABSL_GUARDED_BY(mu_);
  uint64_t next_event_ ABSL_GUARDED_BY(mu_) = 0;
  std::vector<Waiting> waiting_ ABSL_GUARDED_BY(mu_);
  // Each waiting poll keeps this thread alive with Hold(). Declared last, because the thread uses
  // the other members.
  Worker worker_{"vigil-poll", [this] { return AnswerDue(); }};
};

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_LONG_POLLS_H_
