// GrpcServerStream: the server end of a bidirectional stream, on a GrpcLoop.
//
//   Await ─▶ OnCall ─▶ OnMessage ... ─▶ OnEnd
//               └── an error is returned to the client; OnEnd is not called
//
// Thread-safety: the virtual functions are called on threads of the loop, one at a time. The other
// functions are thread-safe.
// Lifetime: the object keeps itself alive until the call has ended. Other owners may keep it
// longer, but can no longer send.
#ifndef VIGIL_REPLICATION_NET_GRPC_SERVER_STREAM_H_
#define VIGIL_REPLICATION_NET_GRPC_SERVER_STREAM_H_

#include <grpcpp/grpcpp.h>
#include <grpcpp/support/async_stream.h>

#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "engine/base/out_of_memory.h"
#include "engine/concurrency/mutex.h"
#include "replication/net/grpc_authentication.h"
#include "replication/net/grpc_credentials.h"
#include "replication/net/grpc_loop.h"
#include "replication/net/grpc_service.h"
#include "replication/net/grpc_writer.h"

namespace vigil::replication {

template <typename In, typename Out>
class GrpcServerStream : public std::enable_shared_from_this<GrpcServerStream<In, Out>> {
 public:
  using Rpc = grpc::ServerAsyncReaderWriter<Out, In>;
  using Writer = GrpcWriter<Rpc, Out>;

  virtual ~GrpcServerStream() = default;

  // Registers this object to serve the next call of the method.
  // REQUIRES: a shared_ptr owns this object.
  void Await() {
    self_ = this->shared_from_this();
    grpc::ServerCompletionQueue* const queue = method_.loop->queue();
    method_.service.RequestAsyncBidiStreaming(method_.number, &call_->context, &call_->rpc, queue,
                                              queue, &accepted_);
  }

 protected:
  // The stream pauses reading while at least `unsent_max` messages are waiting to be sent.
  GrpcServerStream(const GrpcService::Method& method, size_t unsent_max)
      : method_(method),
        unsent_max_(unsent_max),
        writer_(*method.loop),
        call_(std::make_unique<Call>(*method.loop)) {}

  // Called when a call arrives. Returning an error rejects the call.
  virtual absl::Status OnCall(grpc::ServerContext& context) = 0;
  // Handles a message. Blocking here applies back-pressure to the peer. Returning an error ends the
  // stream.
  virtual absl::Status OnMessage(In message) = 0;
  // Called after the last incoming message. Queued outgoing messages are still sent, unless the
  // stream is cancelled.
  virtual void OnEnd(const absl::Status& /*why*/) {}

  Writer& writer() { return writer_; }

  // Authenticates the caller; call it in OnCall. Once the access is revoked, the caller's next
  // message ends the stream.
  absl::Status Authorize(Authenticator& authenticator, const grpc::ServerContext& context,
                         Access needed) {
    const absl::StatusOr<AccessGrant> grant = authenticator.Grant(context, needed);
    if (grant.ok()) grant_ = *grant;
    return grant.status();
  }
  bool is_member() const { return grant_ && grant_->is_member; }
  bool is_revoked() const { return grant_ && grant_->is_revoked(); }

  // Ends the stream soon. Does not block. Idempotent.
  void Cancel() {
    writer_.Close();
    MutexLock lock(mu_);
    if (call_ != nullptr) call_->context.TryCancel();
  }

 private:
  struct Call {
    explicit Call(GrpcLoop& loop) : counted(loop) {}
    const GrpcLoop::ServerCall counted;
    grpc::ServerContext context;
    std::optional<UnauthenticatedCalls::Entry> refused;
    Rpc rpc{&context};
    In in;
  };

  void OnAccepted(bool ok) {
    if (!ok) {  // the server is shut down
      const auto last = std::move(self_);
      return;
    }
    method_.await(method_);
    // Open the writer first, because OnCall may call Send(), which blocks until the writer is open.
    writer_.Open(call_->rpc);
    if (const absl::Status status = OnCall(call_->context); !status.ok()) {
      call_->refused.emplace(method_.loop->unauthenticated_calls(), call_->context);
      return call_->rpc.Finish(ToGrpc(status), &finished_);
    }
    Read();
  }

  void Read() { call_->rpc.Read(&call_->in, &read_); }

  void OnRead(bool ok) {
    absl::Status status;
    if (ok) {
      status = CatchOutOfMemory(
          [this] { return is_revoked() ? RevokedError() : OnMessage(std::move(call_->in)); });
      call_->in.Clear();
      if (status.ok()) return writer_.AwaitRoom(unsent_max_, [this] { Read(); });
    }
    CatchBadAlloc([&] { OnEnd(status); });
    writer_.Finish([this, status] { call_->rpc.Finish(ToGrpc(status), &finished_); });
  }

  // Frees the call even if this object has other owners, because the server cannot shut down while
  // the call exists.
  void OnFinished() {
    const auto last = std::move(self_);
    MutexLock lock(mu_);
    call_ = nullptr;
  }

  const GrpcService::Method& method_;
  const size_t unsent_max_;
  Writer writer_;
  std::optional<AccessGrant> grant_;
  GrpcEvent accepted_{[this](bool ok) { OnAccepted(ok); }};
  GrpcEvent read_{[this](bool ok) { OnRead(ok); }};
  GrpcEvent finished_{[this](bool) { OnFinished(); }};
  std::shared_ptr<GrpcServerStream> self_;
  Mutex mu_;
  // The event handlers use `call_` without the lock, which is safe because only they free it.
  std::unique_ptr<Call> call_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_GRPC_SERVER_STREAM_H_
