// GrpcLoop: does all network work of a node, one event after the other.
//
//   poller:    waits for an event ─▶ does what it asks for ─▶ waits ...
//   watchdog:  checks now and then whether the poller is stuck; sleeps if no events come
//   the rest:  begins writes (grpc_writer.h), or asks the poller, with Post()
//
// gRPC has one queue for the events of all calls here, and one thread that
// polls it. If two threads poll, gRPC lets one of them watch the sockets; it
// wakes the other one for each event that is not its own, and to hand over the
// watching. If several threads use one connection, gRPC gives the work to a
// further one. Each of these thread switches takes as long as a small message.
//
// An event's handler may block, for example on a hanging disk. The watchdog then
// becomes the poller, so the other calls go on (loop_handoff.h). So a handler
// may run while an earlier one of the same stream is still returning. A handler
// holds up the others for about as long as eight events take to come: 10 to 330 ms.
// With a short down_after there are more pings, so the watchdog is quicker.
//
// Thread-safety: thread-safe.
// Lifetime: all calls to other nodes must have ended before it is destroyed.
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

// What to do when an operation on the queue has ended. The tag of the operation
// is the address of its GrpcEvent.
struct GrpcEvent {
  std::function<void(bool ok)> done;
};

class GrpcLoop {
 public:
  GrpcLoop();
  ~GrpcLoop();

  grpc::ServerCompletionQueue* queue() { return queue_.get(); }
  // All connections of a node share what it knows about hosts.
  Resolver& resolver() { return resolver_; }
  UnauthenticatedCalls& unauthenticated_calls() { return unauthenticated_calls_; }

  // Describe the server here, and then start it, once. False: it cannot listen.
  grpc::ServerBuilder& builder() { return builder_; }
  bool StartServer(const std::vector<GrpcService*>& services);
  // Refuses new calls from other nodes, cancels those under way, and waits for
  // their handlers. Idempotent.
  void StopServer();

  // A call from another node, with its context: StopServer() waits for its end.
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
  // Whether the caller is that thread, in a handler. Such a thread must not wait
  // for another event: nobody would process it for a while.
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
  // gRPC uses it until the queue has ended.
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
  std::thread::id watchdog_ ABSL_GUARDED_BY(mu_);  // of no thread: there is none
  bool ended_ ABSL_GUARDED_BY(mu_) = false;
  std::vector<Thread> threads_ ABSL_GUARDED_BY(mu_);

  Mutex alarm_mu_;
  grpc::Alarm alarm_ ABSL_GUARDED_BY(alarm_mu_);  // wakes the poller for posted_
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_GRPC_LOOP_H_
