// Both ends of the replication stream with gRPC's blocking calls, for tests and benchmarks that
// play a peer themselves.
#ifndef VIGIL_TESTS_SUPPORT_GRPC_BLOCKING_H_
#define VIGIL_TESTS_SUPPORT_GRPC_BLOCKING_H_

#include <grpcpp/grpcpp.h>
#include <grpcpp/support/method_handler.h>
#include <grpcpp/support/sync_stream.h>

#include <functional>
#include <memory>

#include "proto/replication.pb.h"
#include "replication/net/grpc_writer.h"  // for gRPC's code for protobuf

namespace vigil::test {

inline constexpr char kSyncMethod[] = "/vigil.v1.Replication/Sync";

using ReplicaEnd = grpc::ClientReaderWriter<v1::FromReplica, v1::FromMaster>;
using MasterEnd = grpc::ServerReaderWriter<v1::FromMaster, v1::FromReplica>;

inline std::unique_ptr<ReplicaEnd> OpenSync(const std::shared_ptr<grpc::Channel>& channel,
                                            grpc::ClientContext& context) {
  using Factory = grpc::internal::ClientReaderWriterFactory<v1::FromReplica, v1::FromMaster>;
  return std::unique_ptr<ReplicaEnd>(Factory::Create(
      channel.get(), {kSyncMethod, grpc::internal::RpcMethod::BIDI_STREAMING}, &context));
}

// Accepts everybody, and calls `serve` on a thread of gRPC's.
class BlockingSyncService final : public grpc::Service {
 public:
  explicit BlockingSyncService(const std::function<void(MasterEnd&)>& serve) {
    using Handler = grpc::internal::BidiStreamingHandler<Service, v1::FromReplica, v1::FromMaster>;
    const auto handle = [serve](Service*, grpc::ServerContext*, MasterEnd* stream) {
      serve(*stream);
      return grpc::Status::OK;
    };
    AddMethod(new grpc::internal::RpcServiceMethod(
        kSyncMethod, grpc::internal::RpcMethod::BIDI_STREAMING, new Handler(handle, this)));
  }
};

}  // namespace vigil::test

#endif  // VIGIL_TESTS_SUPPORT_GRPC_BLOCKING_H_
