// InProcessForwarding: carries forwarded writes between nodes of one process, and injects faults on
// demand. It needs no port and no thread.
//
//   network.Listen("a:1", server_a);
//   forwarder_b sends over network.From("b:1")
//
// Thread-safety: thread-safe. Lifetime: it must outlive its ports. A handler must live until
// Unlisten() has returned.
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
  // Callers that wait for an answer from `address` learn that the connection broke. Returns when
  // the handler is not running and will not be called again.
  void Unlisten(const std::string& address);

  // The transport of the node at `address`.
  std::unique_ptr<ForwardTransport> From(const std::string& address);

  // While answers are to be lost or held, none goes with the log.
  // Loses the next `count` answers that have replies: the connection breaks instead.
  void LoseAnswers(int count);
  // Loses the next `count` batches before they arrive.
  void LoseRequests(int count);
  // Delays all replies while `held` is true. The sender still learns that its batches have come.
  void HoldAnswers(bool held);

  // All requests that were sent, in order.
  std::vector<ForwardRequest> requests() const;
  // Batches and answers, except those that went with the log.
  int messages() const;

 private:
  friend class InProcessForwardPort;
  struct Connection {
    std::string from;
    std::string to;
    ForwardTransport::Listener& listener;
    uint64_t last_batch = 0;
  };
  using Shared = std::shared_ptr<Connection>;

  void Send(const std::string& from, const std::string& to, const ForwardBatch& batch,
            ForwardTransport::Listener& listener);
  void Answer(const Shared& connection, ForwardAnswer answer);
  void Break(const std::function<bool(const Connection&)>& which);
  void AwaitQuiet();

  mutable Mutex mu_;
  CondVar changed_;
  std::map<std::string, ForwardHandler*> handlers_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, int> serving_ ABSL_GUARDED_BY(mu_);
  std::list<Shared> connections_ ABSL_GUARDED_BY(mu_);
  int messages_ ABSL_GUARDED_BY(mu_) = 0;
  std::vector<std::pair<Shared, ForwardAnswer>> held_ ABSL_GUARDED_BY(mu_);
  std::vector<ForwardRequest> requests_ ABSL_GUARDED_BY(mu_);
  int lose_answers_ ABSL_GUARDED_BY(mu_) = 0;
  int lose_requests_ ABSL_GUARDED_BY(mu_) = 0;
  bool holding_ ABSL_GUARDED_BY(mu_) = false;
  int telling_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace vigil

#endif  // VIGIL_TESTS_SUPPORT_FAKES_IN_PROCESS_FORWARDING_H_
