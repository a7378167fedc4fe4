// Both ends of a method with one request and one reply, on a GrpcLoop.
#ifndef VIGIL_REPLICATION_NET_GRPC_UNARY_H_
#define VIGIL_REPLICATION_NET_GRPC_UNARY_H_

#include <grpcpp/grpcpp.h>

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
  using Responder = grpc::ServerAsyncResponseWriter<Out>;

  // Asks the server for the next call.
  std::function<void(grpc::ServerContext*, In*, Responder*, void* tag)> request;
  // Fills the reply, and calls `finish` once, now or later, on any thread.
  // Until then the reply lives.
  std::function<void(const grpc::ServerContext&, const In&, Out* reply,
                     Finish finish)>
      answer;
};

// One call of a method, which deletes itself at its end.
template <typename In, typename Out>
class UnaryCall {
 public:
  // Awaits a call, and then the next one, until the server is shut down.
  static void Await(GrpcLoop& loop,
                    std::shared_ptr<const UnaryMethod<In, Out>> method) {
    auto* const call = new UnaryCall(loop, std::move(method));
    call->method_->request(&call->context_, &call->in_, &call->responder_,
                           &call->accepted_);
  }

 private:
  UnaryCall(GrpcLoop& loop, std::shared_ptr<const UnaryMethod<In, Out>> method)
      : loop_(loop), method_(std::move(method)) {}

  void OnAccepted(bool ok) {
    if (!ok) return delete this;  // the server is shut down
    Await(loop_, method_);
    // `finish` may free this call before answer() returns. StopServer() waits for
    // both.
    const GrpcLoop::ServerCall answering(loop_);
    const auto method = method_;
    method->answer(context_, in_, &out_, [this](const grpc::Status& status) {
      status.ok() ? responder_.Finish(out_, status, &finished_)
                  : responder_.FinishWithError(status, &finished_);
    });
  }

  GrpcLoop& loop_;
  const GrpcLoop::ServerCall counted_{loop_};
  const std::shared_ptr<const UnaryMethod<In, Out>> method_;
  grpc::ServerContext context_;
  In in_;
  Out out_;
  grpc::ServerAsyncResponseWriter<Out> responder_{&context_};
  GrpcEvent accepted_{[this](bool ok) { OnAccepted(ok); }};
  GrpcEvent finished_{[this](bool) { delete this; }};
};

// Takes the calls of a method until the server is shut down. `request`: the
// function of the AsyncService with that name.
template <typename Service, typename Base, typename In, typename Out>
void ServeUnary(GrpcLoop& loop, Service& service,
                void (Base::*request)(grpc::ServerContext*, In*,
                                      grpc::ServerAsyncResponseWriter<Out>*,
                                      grpc::CompletionQueue*,
                                      grpc::ServerCompletionQueue*, void*),
                decltype(UnaryMethod<In, Out>::answer) answer) {
  UnaryMethod<In, Out> method{
      .request =
          [&service, request, queue = loop.queue()](auto* context, auto* in,
                                                    auto* out, void* tag) {
            (service.*request)(context, in, out, queue, queue, tag);
          },
      .answer = std::move(answer)};
  UnaryCall<In, Out>::Await(
      loop, std::make_shared<const UnaryMethod<In, Out>>(std::move(method)));
}

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_GRPC_UNARY_H_
