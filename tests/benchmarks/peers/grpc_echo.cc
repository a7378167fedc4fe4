#include "tests/benchmarks/peers/grpc_echo.h"

#include <grpcpp/grpcpp.h>

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "proto/replication.pb.h"
#include "tests/benchmarks/harness/must.h"
#include "tests/support/grpc_blocking.h"
#include "tests/support/process/child.h"
#include "tests/support/process/parent.h"

namespace vigil::bench {
namespace {

void Echo(test::MasterEnd& stream) {
  v1::FromReplica in;
  v1::FromMaster out;
  while (stream.Read(&in)) {
    *out.mutable_entries()->mutable_records() =
        std::move(*in.mutable_rewind_keys()->mutable_records());
    if (!stream.Write(out)) break;
  }
}

// Prints its port.
void Serve() {
  test::BlockingSyncService service(Echo);
  int port = 0;
  grpc::ServerBuilder builder;
  builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
  builder.RegisterService(&service);
  const std::unique_ptr<grpc::Server> server = builder.BuildAndStart();
  if (server == nullptr) return;
  process::SendLine(absl::StrCat(port, "\n"));
  server->Wait();
}

}  // namespace

struct GrpcEcho::Impl {
  std::unique_ptr<process::Child> server;
  grpc::ClientContext context;
  std::unique_ptr<test::ReplicaEnd> stream;
};

GrpcEcho::GrpcEcho() : impl_(std::make_unique<Impl>()) {
  impl_->server = Must(process::Child::Fork([] { Serve(); }));
  const auto port = impl_->server->AwaitLine();
  if (!port) Must(absl::InternalError("no gRPC server"));
  const auto channel =
      grpc::CreateChannel("127.0.0.1:" + std::string(*port), grpc::InsecureChannelCredentials());
  impl_->stream = test::OpenSync(channel, impl_->context);
}

GrpcEcho::~GrpcEcho() {
  impl_->context.TryCancel();
  impl_->stream->Finish();
}

void GrpcEcho::RoundTrip(size_t bytes) {
  v1::FromReplica out;
  out.mutable_rewind_keys()->mutable_records()->resize(bytes);
  v1::FromMaster in;
  if (!impl_->stream->Write(out) || !impl_->stream->Read(&in) ||
      in.entries().records().size() != bytes) {
    Must(absl::InternalError("the echo is not what was sent"));
  }
}

}  // namespace vigil::bench
