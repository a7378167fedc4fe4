// Both ends of a method with one request and one reply, on a GrpcLoop.
#ifndef VIGIL_REPLICATION_NET_GRPC_UNARY_H_
#define VIGIL_REPLICATION_NET_GRPC_UNARY_H_

#include <grpcpp/grpcpp.h>
#include <grpcpp/support/async_unary_call.h>

#include <cstddef>
#include <functional>
#include <memory>
#include <utility>

#include "replication/net/grpc_loop.h"

namespace vigil::replication {

// Begins a call that the stub has prepared on the loop's queue. `reply` must
// live until `done` is called, on a thread of the loop.
template <typename Reply>
void CallUnary(std::unique_ptr<grpc::ClientAsyncResponseReader<Reply>> call,
               Reply& reply, std::function<void(const grpc::Status&)> done) {
  struct UnderWay {
    std::unique_ptr<grpc::ClientAsyncResponseReader<Reply>> call;
    std::function<void(const grpc::Status&)> done;
    grpc::Status status;
    GrpcEvent finished;
  };
  auto* const under_way =
      new UnderWay{std::move(call), std::move(done), {}, {}};
  under_way->finished.done = [under_way](bool) {
    // Free the call first: done() may free its context.
    const std::function<void(const grpc::Status&)> then =
        std::move(under_way->done);
    const grpc::Status status = std::move(under_way->status);
    delete under_way;
    then(status);
  };
  under_way->call->StartCall();
  under_way->call->Finish(&reply, &under_way->status, &under_way->finished);
}

template <typename In, typename Out>
struct UnaryMethod {
  using Finish = std::function<void(const grpc::Status&)>;

  // An error refuses the call.
  std::function<grpc::Status(const grpc::ServerContext&)> admit;
  // A request is parsed only if it is admitted and no larger: as objects it can
  // take thirty times its size.
  size_t request_bytes_max = 0;
  // Fills the reply, and calls `finish` once, now or later, on any thread.
  // Until then the reply lives.
  std::function<void(grpc::ServerContext&, const In&, Out* reply,
                     Finish finish)>
      answer;
};

using RawResponder = grpc::ServerAsyncResponseWriter<grpc::ByteBuffer>;

// One call of a method, which deletes itself at its end.
template <typename In, typename Out>
class UnaryCall {
 public:
  struct Method : UnaryMethod<In, Out> {
    // Asks the server for the next call.
    std::function<void(grpc::ServerContext*, grpc::ByteBuffer*, RawResponder*,
                       void* tag)>
        request;
  };

  // Awaits a call, and then the next one, until the server is shut down.
  static void Await(GrpcLoop& loop, std::shared_ptr<const Method> method) {
    auto* const call = new UnaryCall(loop, std::move(method));
    call->method_->request(&call->context_, &call->request_, &call->responder_,
                           &call->accepted_);
  }

 private:
  UnaryCall(GrpcLoop& loop, std::shared_ptr<const Method> method)
      : loop_(loop), method_(std::move(method)) {}

  void OnAccepted(bool ok) {
    if (!ok) return delete this;  // the server is shut down
    Await(loop_, method_);
    // Finish() may free this call before answer() returns. StopServer() waits for
    // both.
    const GrpcLoop::ServerCall answering(loop_);
    const auto method = method_;
    grpc::Status status = method->admit(context_);
    if (status.ok()) status = Parse();
    request_.Clear();
    if (!status.ok()) return Finish(status);
    method->answer(context_, in_, &out_,
                   [this](const grpc::Status& answered) { Finish(answered); });
  }

  grpc::Status Parse() {
    if (request_.Length() > method_->request_bytes_max)
      return {grpc::StatusCode::RESOURCE_EXHAUSTED, "the request is too large"};
    grpc::Slice bytes;
    if (!request_.DumpToSingleSlice(&bytes).ok() ||
        !in_.ParseFromArray(bytes.begin(), static_cast<int>(bytes.size()))) {
      return {grpc::StatusCode::INVALID_ARGUMENT, "the request is malformed"};
    }
    return grpc::Status::OK;
  }

  void Finish(const grpc::Status& status) {
    if (!status.ok()) return responder_.FinishWithError(status, &finished_);
    const grpc::Slice reply(out_.SerializeAsString());
    responder_.Finish(grpc::ByteBuffer(&reply, 1), status, &finished_);
  }

  GrpcLoop& loop_;
  const GrpcLoop::ServerCall counted_{loop_};
  const std::shared_ptr<const Method> method_;
  grpc::ServerContext context_;
  grpc::ByteBuffer request_;
  In in_;
  Out out_;
  RawResponder responder_{&context_};
  GrpcEvent accepted_{[this](bool ok) { OnAccepted(ok); }};
  GrpcEvent finished_{[this](bool) { delete this; }};
};

// Takes the calls of a method until the server is shut down. `request`: the
// function with that name of the generated WithRawMethod class. An AsyncService
// would parse the request of anybody.
template <typename In, typename Out, typename Service, typename Base>
void ServeUnary(GrpcLoop& loop, Service& service,
                void (Base::*request)(grpc::ServerContext*, grpc::ByteBuffer*,
                                      RawResponder*, grpc::CompletionQueue*,
                                      grpc::ServerCompletionQueue*, void*),
                UnaryMethod<In, Out> method) {
  using Call = UnaryCall<In, Out>;
  typename Call::Method served{
      std::move(method), [&service, request, queue = loop.queue()](
                             auto* context, auto* in, auto* out, void* tag) {
        (service.*request)(context, in, out, queue, queue, tag);
      }};
  Call::Await(loop, std::make_shared<typename Call::Method>(std::move(served)));
}

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_GRPC_UNARY_H_
