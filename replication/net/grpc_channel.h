// UnaryChannel: calls the unary methods of any node. It keeps a connection to
// each, authenticates on it, and repeats a call whose pass is void.
//
//   Call ─ no pass ─▶ Authenticate ─▶ Send ─▶ done
//     └─ the connection's pass ─────────▲ │
//                     Authenticate ◀──────┘ the pass is void
//
// A pass becomes void when it expires, when the peer restarts, and when the
// credentials or the connection change. The peer has then not looked at the
// request. Where TLS is optional, a call that has found a peer of the other kind begins again,
// once: so its caller does not take that peer for dead. No other call is repeated.
//
// Thread-safety: thread-safe.
// Lifetime: `loop` and `credentials` must outlive it. What `done` uses must live
// until Close() has returned.
#ifndef VIGIL_REPLICATION_NET_GRPC_CHANNEL_H_
#define VIGIL_REPLICATION_NET_GRPC_CHANNEL_H_

#include <grpcpp/grpcpp.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/time/time.h"
#include "engine/concurrency/mutex.h"
#include "replication/auth/credentials.h"
#include "replication/net/grpc_connection.h"
#include "replication/net/grpc_loop.h"
#include "replication/net/grpc_unary.h"

namespace vigil::replication {

class UnaryChannel {
 public:
  using Done = std::function<void(const GrpcConnection& used, UnaryResult)>;

  // When the credentials change, it connects anew. The last two are as for
  // MakeChannel().
  UnaryChannel(GrpcLoop& loop, const Credentials& credentials, size_t message_bytes_max,
               grpc::ChannelArguments arguments = {});
  ~UnaryChannel();

  // Does not block. `done` is called once, on a thread of the loop and under no
  // lock, at the latest a moment after `timeout`. Returns the number for Cancel(),
  // or 0 after Close(): then `done` is not called.
  uint64_t Call(const std::string& address, std::string path, std::string request,
                absl::Duration timeout, Done done);
  void Cancel(uint64_t call);

  // Until a call succeeds, each one checks whether the node has another endpoint
  // now, and then dials that.
  void Doubt(const std::string& address);
  // Closes the connection when its calls have ended. The next call dials again,
  // without gRPC's back-off. With `only`: unless that one is replaced already.
  void Disconnect(const std::string& address, const GrpcConnection* only = nullptr);
  // Cancels all calls, and waits for their `done`. Idempotent.
  void Close();

 private:
  struct Peer;
  struct Pending;

  std::shared_ptr<Peer> PeerAt(const std::string& address) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Begin(Pending& call);
  void Authenticate(Pending& call);
  void Send(Pending& call, const std::string& pass);
  // Replaces `call` by one on a new connection. False: it is cancelled.
  bool Redial(Pending& call);
  void End(Pending& call, UnaryResult result);

  GrpcLoop& loop_;
  const Credentials& credentials_;
  const size_t message_bytes_max_;
  const grpc::ChannelArguments arguments_;
  Mutex mu_;
  CondVar ended_;
  std::map<std::string, std::shared_ptr<Peer>> peers_ ABSL_GUARDED_BY(mu_);
  std::map<uint64_t, std::unique_ptr<Pending>> calls_ ABSL_GUARDED_BY(mu_);
  uint64_t last_number_ ABSL_GUARDED_BY(mu_) = 0;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_GRPC_CHANNEL_H_
