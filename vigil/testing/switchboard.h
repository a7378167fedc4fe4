// Switchboard: carries calls, each a request and its answer, between the nodes and clients of one
// process. Requests and answers are closures, so it serves any protocol.
//
//   Caller::Call ─▶ the listener's thread: the request ─▶ the caller's thread: the answer
//        └─ a cut, a time-out, the end of either side ──▶ the caller's thread: the fault
//
// Thread-safety: thread-safe. Lifetime: it must outlive its callers.
// Invariants: a call ends exactly once. Unless a delay is shortened, requests to one address arrive
// in order, and calls that fail together report their faults in order.
#ifndef VIGIL_TESTING_SWITCHBOARD_H_
#define VIGIL_TESTING_SWITCHBOARD_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "engine/concurrency/executor.h"
#include "engine/concurrency/mutex.h"
#include "vigil/internal/node/node_network.h"

namespace vigil {

class Switchboard {
 public:
  enum class Fault {
    kRefused,      // The request was not sent, because nobody listens at the address.
    kUnreachable,  // The request was not sent, because the route is cut.
    kLost,         // The request may have arrived, but no answer will.
  };
  // Sends an answer, as a closure that runs on the caller's thread. If `last` is true, the call
  // ends with this answer.
  using Respond = std::function<void(std::function<void()>, bool last)>;
  using Request = std::function<void(const NodeNetwork::Handlers&, Respond)>;

  class Caller {
   public:
    Caller(Switchboard& board, std::string address) : board_(board), address_(std::move(address)) {}
    ~Caller() { Close(); }

    // Starts a call and returns its number. After Close(), returns 0 and runs neither callback.
    uint64_t Call(const std::string& to, absl::Duration timeout, Request request,
                  std::function<void(Fault)> failed);
    // Returns true if a call would be sent now, and the faults of all earlier calls have been
    // reported.
    bool IsConnected(const std::string& to) const;
    void Cancel(uint64_t call);
    void CancelAllExceptTo(const std::string& to);
    // Cancels all calls, and waits until they have ended. Idempotent.
    void Close();

   private:
    friend class Switchboard;

    Switchboard& board_;
    const std::string address_;
    // Guarded by the mutex of the board.
    bool closed_ = false;
    int outstanding_ = 0;
    int unreported_faults_ = 0;
    Executor thread_{{.thread = "vigil-net"}};
  };

  // Serves the requests to `address` with `handlers`. Requests wait while `clock` is paused.
  void Listen(const std::string& address, const NodeNetwork::Handlers& handlers,
              const Clock& clock);
  // Fails the calls to `address`, and waits for the request that is running.
  void Unlisten(const std::string& address);
  void SetFaults(const std::string& a, const std::string& b, bool cut, absl::Duration delay);

 private:
  struct Listener {
    NodeNetwork::Handlers handlers;
    const Clock& clock;
    Executor thread{{.thread = "vigil-net"}};
  };
  struct OpenCall {
    Caller& caller;
    std::string to;
    std::function<void(Fault)> failed;
  };
  struct RouteFaults {
    bool cut = false;
    absl::Duration delay;
  };

  // Runs `task` on `thread` after the delay that is configured between `from` and `to`.
  void Transmit(const std::string& from, const std::string& to, Executor& thread,
                std::function<void()> task) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Deliver(uint64_t call, const Request& request, const Listener& listener);
  void Fail(uint64_t call, Fault fault) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Lose(absl::FunctionRef<bool(const OpenCall&)> which) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Tell(uint64_t call, bool is_fault, bool last, std::function<void()> tell)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  Mutex mu_;
  CondVar ended_;
  std::map<std::string, std::unique_ptr<Listener>> listeners_ ABSL_GUARDED_BY(mu_);
  // The faults of each route, keyed by the two addresses in sorted order.
  std::map<std::pair<std::string, std::string>, RouteFaults> routes_ ABSL_GUARDED_BY(mu_);
  std::map<uint64_t, OpenCall> calls_ ABSL_GUARDED_BY(mu_);
  uint64_t last_call_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace vigil

#endif  // VIGIL_TESTING_SWITCHBOARD_H_
