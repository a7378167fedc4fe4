// An EventLoop is one thread and the connections that the thread serves. A connection stays on one
// loop, which also runs the connection's commands. So a request is read, executed and answered
// without switching threads.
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
  // Throws std::system_error if the process is out of file descriptors.
  explicit EventLoop(Service& service) : service_(service) {}
  ~EventLoop() { Stop(absl::InfinitePast()); }

  absl::Status Start();
  // Stops the loop, and waits for its thread to finish the pending handlers. Returns the
  // connections that can be handed to another server, and closes the others. Until `deadline`
  // (SteadyNow()), it waits for the fate of the pops whose replies are held.
  std::vector<MovedClient> Stop(absl::Time deadline);

  asio::io_context& io() { return io_; }
  // Starts serving a connection. `tls` is null for a connection without TLS.
  // REQUIRES: Stop() has not been called.
  void Adopt(AcceptedSocket socket, std::shared_ptr<asio::ssl::context> tls,
             std::unique_ptr<LoginBudget::Share> login = nullptr);
  void Adopt(MovedClient client);

 private:
  class Connection;

  Service& service_;
  asio::io_context io_{1};
  asio::executor_work_guard<asio::io_context::executor_type> work_{io_.get_executor()};
  // Makes asio open its epoll descriptor in the constructor, where a failure can be reported.
  const Timer opens_reactor_{io_};
  // The members from here to `stopping_` are used only on the loop's thread.
  AckBatch acks_{service_,
                 [this](std::function<void()> task) { asio::post(io_, std::move(task)); }};
  std::unordered_set<std::shared_ptr<Connection>> connections_;
  bool stopping_ = false;
  std::optional<Thread> thread_;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_NET_EVENT_LOOP_H_
