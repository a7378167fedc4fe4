// GrpcLoop: the event loop that does all the network work of a node.
//
//   poller:         waits for an event ─▶ runs its handler ─▶ waits ...
//   watchdog:       periodically checks whether the poller is stuck; sleeps if no events come
//   other threads:  start writes (grpc_writer.h), or Post() work to the poller
//
// All calls share one gRPC completion queue. Only one thread polls the queue, to avoid thread
// switches, each of which costs as much as a small message. With two polling threads, gRPC would
// let the first watch the sockets, and would wake the second to hand it an event or the job of
// watching. If several threads use one connection, gRPC moves the work to yet another thread.
//
// A handler may block, for example on a hanging disk. The watchdog then becomes the poller, so that
// other calls continue (loop_handoff.h). As a result, a handler may run while an earlier handler of
// the same stream is still returning.
//
// The watchdog checks about once per eight events, so a blocked handler delays the other calls by
// between 10 and 330 ms. The sentinels' pings are events too. With a short down_after they come
// more often, and the watchdog reacts sooner.
//
// Thread-safety: thread-safe.
// Lifetime: all calls to other nodes must have ended before the loop is destroyed.
#ifndef VIGIL_REPLICATION_NET_GRPC_LOOP_H_
#define VIGIL_REPLICATION_NET_GRPC_LOOP_H_

#include <grpcpp/alarm.h>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/grpcpp.h>

#include <atomic>
#include <functional>
#include <memory>
#include <thread>
#include <vector>

#include "engine/concurrency/mutex.h"
#include "engine/concurrency/thread.h"
#include "replication/dns/resolver.h"
#include "replication/net/grpc_unauthenticated_calls.h"
#include "replication/net/loop_handoff.h"

namespace vigil::replication {

class GrpcService;

// The completion callback of an operation on the queue. The operation's gRPC tag is the address of
// its GrpcEvent.
struct GrpcEvent {
  std::function<void(bool ok)> done;
};

class GrpcLoop {
 public:
  GrpcLoop();
  ~GrpcLoop();

  grpc::ServerCompletionQueue* queue() { return queue_.get(); }
  // Returns the DNS cache that all connections of the node share.
  Resolver& resolver() { return resolver_; }
  UnauthenticatedCalls& unauthenticated_calls() { return unauthenticated_calls_; }

  // Configure the server through builder(), then call StartServer() once. StartServer() returns
  // false if the server cannot start.
  grpc::ServerBuilder& builder() { return builder_; }
  bool StartServer(const std::vector<GrpcService*>& services);
  // Refuses new calls from other nodes, cancels the calls in flight, and waits for their handlers.
  // Idempotent.
  void StopServer();

  // Counts an incoming call as in flight. StopServer() waits until every ServerCall is destroyed.
  class ServerCall {
   public:
    explicit ServerCall(GrpcLoop& loop) : loop_(loop) { loop_.Count(1); }
    ~ServerCall() { loop_.Count(-1); }
    ServerCall(const ServerCall&) = delete;
    ServerCall& operator=(const ServerCall&) = delete;

   private:
    GrpcLoop& loop_;
  };

  // Runs `work` soon, on the thread that polls.
  void Post(std::function<void()> work);
  // True if the caller is the polling thread. That thread must not wait for another event, because
  // no event is processed until the watchdog steps in.
  bool IsPolling() const { return poller_ == std::this_thread::get_id(); }

 private:
  void Count(int calls);
  void Run(bool polls);  // the body of a thread
  void Poll();
  bool RunWatchdog(bool has_polled);
  void Retire() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void RunPosted();

  Resolver resolver_;
  UnauthenticatedCalls unauthenticated_calls_;
  grpc::AsyncGenericService unknown_methods_;
  grpc::ServerBuilder builder_;
  const std::unique_ptr<grpc::ServerCompletionQueue> queue_;
  // Kept after StopServer(), because gRPC uses the server until the queue has shut down.
  std::unique_ptr<grpc::Server> server_;
  LoopHandoff handoff_;
  std::atomic<std::thread::id> poller_;
  std::atomic<bool> watchdog_sleeps_{false};  // written under mu_

  Mutex mu_;
  CondVar changed_;
  CondVar server_idle_;
  int server_calls_ ABSL_GUARDED_BY(mu_) = 0;
  std::vector<std::function<void()>> posted_ ABSL_GUARDED_BY(mu_);
  GrpcEvent posted_event_;
  std::thread::id watchdog_ ABSL_GUARDED_BY(mu_);  // A default id if there is no watchdog.
  bool ended_ ABSL_GUARDED_BY(mu_) = false;
  std::vector<Thread> threads_ ABSL_GUARDED_BY(mu_);

  Mutex alarm_mu_;
  grpc::Alarm alarm_ ABSL_GUARDED_BY(alarm_mu_);  // wakes the poller for posted_
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_GRPC_LOOP_H_
