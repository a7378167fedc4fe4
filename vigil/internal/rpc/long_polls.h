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
  bool Add(const PollRequest& request, Answer answer);

  void OnEvent(Event event);

  // Of what `report` returns.
  void OnChange();

  // No answer is given after this. Idempotent.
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
  // Held by each waiting poll. Last: it uses the rest.
  Worker worker_{"vigil-poll", [this] { return AnswerDue(); }};
};

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_LONG_POLLS_H_
