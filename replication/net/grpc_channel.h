// UnaryChannel: calls the unary methods of any node. It keeps one authenticated connection per
// node, and retries a call whose session token was rejected.
//
//   1. If the connection has no session token, the channel authenticates to get one.
//   2. The channel sends the request with the token.
//   3. If the peer rejects the token, the channel authenticates again and resends the request.
//
// A session token becomes invalid when it expires, when the peer restarts, and when the credentials
// or the connection change. A retry is safe, because the peer has not processed the request. If TLS
// is optional, a call that made the wrong choice between TLS and plaintext is also retried once, so
// that the caller does not consider the peer dead. No other call is retried.
//
// Later calls show whether the current connection has died silently: after several unanswered calls
// in a row, the channel dials again, unless they may have waited behind a large message. A former
// connection may still carry a long poll, so new calls also send a keep-alive there, at most twice a
// second. If that connection is stuck in its handshakes, or silent although it carries no large
// message, its calls are cancelled instead.
//
// Thread-safety: thread-safe.
// Lifetime: `loop` and `credentials` must outlive the channel. Everything that `done` uses must
// live until Close() has returned.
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
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "replication/auth/credentials.h"
#include "replication/net/grpc_connection.h"
#include "replication/net/grpc_loop.h"
#include "replication/net/grpc_unary.h"

namespace vigil::replication {

class UnaryChannel {
 public:
  using Done = std::function<void(const GrpcConnection& used, UnaryResult)>;
  // Returns the arguments for a new connection, given the timeout of the call that needs it.
  using MakeArguments = std::function<grpc::ChannelArguments(absl::Duration timeout)>;

  // The channel reconnects when the credentials change. `message_bytes_max` and the result of
  // `arguments` are passed to MakeChannel().
  UnaryChannel(
      GrpcLoop& loop, const Credentials& credentials, size_t message_bytes_max,
      MakeArguments arguments = [](absl::Duration) { return grpc::ChannelArguments(); });
  ~UnaryChannel();

  // Starts a call without blocking. `done` is called once, on a thread of the loop with no lock
  // held, at the latest shortly after `timeout`. Returns an ID for Cancel(). After Close(), returns
  // 0 and never calls `done`.
  uint64_t Call(const std::string& address, std::string path, std::string request,
                absl::Duration timeout, Done done);
  void Cancel(uint64_t call);

  // Marks the connection to `address` as suspect. Until a call succeeds, each call resolves the
  // address again, and reconnects if the endpoint has changed.
  void MarkSuspect(const std::string& address);
  // Closes the connection once its calls have ended. The next call dials again, without gRPC's
  // back-off. If `only` is set, does nothing unless `only` is still the current connection.
  void Disconnect(const std::string& address, const GrpcConnection* only = nullptr);
  // Cancels all calls, and waits for their `done` callbacks to return. Idempotent.
  void Close();

 private:
  struct Peer;
  struct Pending;

  std::shared_ptr<Peer> PeerAt(const std::string& address, absl::Duration timeout)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  Pending& AddCall(std::shared_ptr<Peer> peer, std::string path, std::string request,
                   absl::Duration timeout, Done done) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Returns true if `peer` is silent, and none of its calls can be transferring a large message.
  bool IsDead(const Peer& peer) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Returns true if `peer` is silent, and no call that is still in flight can have caused that.
  bool NeedsRedial(Peer& peer, MonoTime now) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void KeepFormerConnectionsAlive();
  void Begin(Pending& call);
  void Authenticate(Pending& call);
  void Send(Pending& call, const std::string& session_token);
  // Restarts `call` on a new connection. Returns false if the call has been cancelled.
  bool Redial(Pending& call);
  void End(Pending& call, UnaryResult result);

  GrpcLoop& loop_;
  const Credentials& credentials_;
  const size_t message_bytes_max_;
  const MakeArguments arguments_;
  Mutex mu_;
  CondVar ended_;
  std::map<std::string, std::shared_ptr<Peer>> peers_ ABSL_GUARDED_BY(mu_);
  std::map<uint64_t, std::unique_ptr<Pending>> calls_ ABSL_GUARDED_BY(mu_);
  uint64_t last_number_ ABSL_GUARDED_BY(mu_) = 0;
  MonoTime keep_alives_at_ ABSL_GUARDED_BY(mu_);
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_GRPC_CHANNEL_H_
