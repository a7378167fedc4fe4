// EventLoop: one thread, and the connections that it serves. A connection stays on
// its loop, which runs its commands, too: a request is read, run and answered
// without a change of threads.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_REDIS_NET_EVENT_LOOP_H_
#define VIGIL_REDIS_NET_EVENT_LOOP_H_

#include <functional>
#include <memory>
#include <optional>
#include <unordered_set>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "engine/concurrency/thread.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/redis/net/asio.h"
#include "vigil/redis/net/login_budget.h"
#include "vigil/redis/net/moved_client.h"
#include "vigil/redis/net/sockets.h"
#include "vigil/redis/session/ack_batch.h"

namespace vigil::redis {

class EventLoop {
 public:
  // Throws std::system_error if the process lacks descriptors.
  explicit EventLoop(Service& service) : service_(service) {}
  ~EventLoop() { Stop(); }

  absl::Status Start();
  // Waits until nothing else is scheduled on io(). Returns the connections whose sessions can be
  // handed off, and closes the others.
  std::vector<MovedClient> Stop();

  asio::io_context& io() { return io_; }
  // `tls` is null for a plain connection. REQUIRES: not stopped.
  void Adopt(AcceptedSocket socket, std::shared_ptr<asio::ssl::context> tls,
             std::unique_ptr<LoginBudget::Share> login = nullptr);
  void Adopt(MovedClient client);

 private:
  class Connection;

  Service& service_;
  asio::io_context io_{1};
  asio::executor_work_guard<asio::io_context::executor_type> work_{io_.get_executor()};
  const Timer opens_reactor_{io_};  // now, while the failure can be reported
  // For the loop's thread only.
  AckBatch acks_{service_,
                 [this](std::function<void()> task) { asio::post(io_, std::move(task)); }};
  std::unordered_set<std::shared_ptr<Connection>> connections_;
  bool stopping_ = false;
  std::optional<Thread> thread_;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_NET_EVENT_LOOP_H_
