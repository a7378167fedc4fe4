// InProcessForwarding: carries forwarded writes between nodes of one process,
// and injects faults on demand. It needs no port and no thread.
//
//   network.Listen("a:1", server_a);
//   forwarder_b sends over network.From("b:1")
//
// Thread-safety: thread-safe. Lifetime: it must outlive its ports. A handler
// must live until Unlisten() has returned.
#ifndef VIGIL_TESTS_SUPPORT_FAKES_IN_PROCESS_FORWARDING_H_
#define VIGIL_TESTS_SUPPORT_FAKES_IN_PROCESS_FORWARDING_H_

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/concurrency/mutex.h"
#include "vigil/internal/forward/forward_transport.h"

namespace vigil {

class InProcessForwarding {
 public:
  void Listen(const std::string& address, ForwardHandler& handler);
  // Callers that wait for an answer from `address` learn that the connection
  // broke. Returns when the handler is not running and will not be called
  // again.
  void Unlisten(const std::string& address);

  // The transport of the node at `address`.
  std::unique_ptr<ForwardTransport> From(const std::string& address);

  // Loses the next `count` answers: the connection breaks instead.
  void LoseAnswers(int count);
  // Loses the next `count` requests before they arrive.
  void LoseRequests(int count);
  // Delays all answers while `held` is true.
  void HoldAnswers(bool held);

  // All requests that were sent, in order.
  std::vector<ForwardRequest> requests() const;

 private:
  friend class InProcessForwardPort;
  struct Call {
    std::string from;
    std::string to;
    ForwardTransport::Answered answered;  // empty: already called
  };
  using Calls = std::list<std::shared_ptr<Call>>;

  void Send(const std::string& from, const std::string& to,
            const ForwardRequest& request, ForwardTransport::Answered answered);
  void Answer(const std::shared_ptr<Call>& call, const ForwardReply& reply);
  // Breaks the connections of the calls for which `which` returns true.
  void Break(const std::function<bool(const Call&)>& which);
  void AwaitQuiet();

  mutable Mutex mu_;
  CondVar changed_;
  std::map<std::string, ForwardHandler*> handlers_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, int> serving_ ABSL_GUARDED_BY(mu_);
  Calls calls_ ABSL_GUARDED_BY(mu_);
  std::vector<std::pair<std::shared_ptr<Call>, ForwardReply>> held_
      ABSL_GUARDED_BY(mu_);
  std::vector<ForwardRequest> requests_ ABSL_GUARDED_BY(mu_);
  int lose_answers_ ABSL_GUARDED_BY(mu_) = 0;
  int lose_requests_ ABSL_GUARDED_BY(mu_) = 0;
  bool holding_ ABSL_GUARDED_BY(mu_) = false;
  int telling_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace vigil

#endif  // VIGIL_TESTS_SUPPORT_FAKES_IN_PROCESS_FORWARDING_H_
