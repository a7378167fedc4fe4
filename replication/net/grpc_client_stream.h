// GrpcClientStream: the dialling end of a bidirectional stream, on a GrpcLoop.
//
//   authenticated, if the peer demands it ─▶ connected ─▶ messages ─▶ OnEnd
//      └── no address, no connection, refused, or not in time ──────▶ OnEnd
//
// Messages that are sent before the stream has started are queued (grpc_writer.h).
//
// Thread-safety: thread-safe.
// Lifetime: the handler must outlive the stream. The destructor ends the stream and waits for
// running handler calls, so it must not be called from the handler.
#ifndef VIGIL_REPLICATION_NET_GRPC_CLIENT_STREAM_H_
#define VIGIL_REPLICATION_NET_GRPC_CLIENT_STREAM_H_

#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/support/async_stream.h>

#include <atomic>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/base/out_of_memory.h"
#include "engine/concurrency/mutex.h"
#include "replication/net/grpc_authentication.h"
#include "replication/net/grpc_connection.h"
#include "replication/net/grpc_loop.h"
#include "replication/net/grpc_unary.h"
#include "replication/net/grpc_writer.h"

namespace vigil::replication {

template <typename Out, typename In>
class GrpcClientStream {
 public:
  using Rpc = grpc::ClientAsyncReaderWriter<Out, In>;
  using Writer = GrpcWriter<Rpc, Out>;

  // Called on threads of the loop, one call at a time.
  class Handler {
   public:
    virtual ~Handler() = default;
    // Handles a message. Blocking here applies back-pressure to the peer. Returning an error ends
    // the stream.
    virtual absl::Status OnMessage(In message) = 0;
    // Called last, when the stream has ended. `why` is the error from OnMessage, or else the gRPC
    // status as described by DescribeCallFailure (grpc_credentials.h).
    virtual void OnEnd(const absl::Status& why) = 0;
  };

  // `path` names the gRPC method, such as "/vigil.v1.Replication/Sync".
  GrpcClientStream(GrpcLoop& loop, GrpcConnection connection, const char* path, Handler& handler)
      : loop_(loop),
        connection_(std::move(connection)),
        path_(path),
        handler_(handler),
        writer_(loop) {
    loop_.Post([this] { Authenticate(); });
  }

  ~GrpcClientStream() {
    Cancel();
    AwaitEnd();
  }

  Writer& writer() { return writer_; }
  const GrpcConnection& connection() const { return connection_; }
  // True if the stream has ever started. While false, no message has left this node.
  bool has_begun() const { return has_begun_; }

  // Ends the stream soon. Does not block. Idempotent.
  void Cancel() {
    writer_.Close();
    authentication_.Cancel();
    context_.TryCancel();
  }

  // Waits until OnEnd has returned. Do not call it in the handler.
  void AwaitEnd() {
    MutexLock lock(mu_);
    while (!ended_) changed_.Wait(mu_);
  }

 private:
  // How long the peer may take to authenticate this node.
  static constexpr absl::Duration kAuthenticationTimeout = absl::Seconds(10);

  void Authenticate() {
    if (connection_.channel() == nullptr) return End(connection_.Unresolved());
    if (!connection_.security().requires_authentication()) return Open({});
    RequestSessionToken(authentication_, [this](const absl::StatusOr<std::string>& session_token) {
      if (session_token.ok()) {
        Open(*session_token);
      } else {
        End(session_token.status());
      }
    });
  }

  void Open(const std::string& session_token) {
    AttachSessionToken(session_token, context_);
    rpc_ = grpc::TemplatedGenericStub<Out, In>(connection_.channel())
               .PrepareCall(&context_, path_, loop_.queue());
    rpc_->StartCall(&started_);
  }

  void OnStarted(bool connected) {
    if (connected) {
      has_begun_ = true;
      writer_.Open(*rpc_);
    }
    Read();
  }

  void Read() { rpc_->Read(&in_, &read_); }

  void OnRead(bool ok) {
    if (ok) {
      error_ = CatchOutOfMemory([this] { return handler_.OnMessage(std::move(in_)); });
      in_.Clear();
      if (error_.ok()) return Read();
    }
    writer_.Close();
    // Another thread may handle the completion of Finish() before TryCancel() runs. End() needs
    // this lock, so holding it keeps `context_` alive.
    MutexLock lock(mu_);
    // Call Finish() first, to get the peer's status if the peer has ended the call. If the peer
    // instead sent an invalid message, TryCancel() ends the call.
    rpc_->Finish(&status_, &finished_);
    context_.TryCancel();
  }

  void OnFinished() {
    connection_.SwitchKindAfter(status_);  // Chooses TLS or plaintext for the next stream.
    // Wait for any write that is still in flight.
    writer_.Finish([this] { End(error_.ok() ? connection_.DescribeFailure(status_) : error_); });
  }

  void End(const absl::Status& why) {
    writer_.Close();
    if (!has_begun_ && !absl::IsUnauthenticated(why)) connection_.Failed();
    CatchBadAlloc([&] { handler_.OnEnd(connection_.Explain(why)); });
    // Notify under the lock, because the destructor may proceed as soon as the lock is released.
    MutexLock lock(mu_);
    ended_ = true;
    changed_.NotifyAll();
  }

  GrpcLoop& loop_;
  const GrpcConnection connection_;
  const char* const path_;
  Handler& handler_;
  UnaryCaller authentication_{loop_, connection_, SystemClock().Mono() + kAuthenticationTimeout};
  Writer writer_;
  grpc::ClientContext context_;
  std::unique_ptr<Rpc> rpc_;
  In in_;
  absl::Status error_;   // The error that the handler returned.
  grpc::Status status_;  // The final status of the gRPC call.
  std::atomic<bool> has_begun_{false};
  GrpcEvent started_{[this](bool ok) { OnStarted(ok); }};
  GrpcEvent read_{[this](bool ok) { OnRead(ok); }};
  GrpcEvent finished_{[this](bool) { OnFinished(); }};

  Mutex mu_;
  CondVar changed_;
  bool ended_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_GRPC_CLIENT_STREAM_H_
