// Calls any method of a node with any bytes.
#ifndef VIGIL_TESTS_CLUSTER_NETWORK_GENERIC_CALL_H_
#define VIGIL_TESTS_CLUSTER_NETWORK_GENERIC_CALL_H_

#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include <memory>
#include <string>

#include "absl/time/clock.h"

namespace vigil::test {

inline grpc::ByteBuffer BufferOf(const std::string& bytes) {
  const grpc::Slice slice(bytes);
  return grpc::ByteBuffer(&slice, 1);
}

struct CallResult {
  int messages = 0;
  grpc::Status status;
  std::string last;  // of the messages
};

inline CallResult Call(const std::shared_ptr<grpc::Channel>& channel, const std::string& method,
                       const grpc::ByteBuffer& request, const std::string& pass,
                       bool compress = false, const std::string& token = {}) {
  grpc::GenericStub stub(channel);
  grpc::ClientContext context;
  context.set_deadline(absl::ToChronoTime(absl::Now() + absl::Seconds(30)));
  if (!pass.empty()) context.AddMetadata("vigil-pass-bin", pass);
  if (!token.empty()) context.AddMetadata("authorization", "Bearer " + token);
  if (compress) context.set_compression_algorithm(GRPC_COMPRESS_GZIP);
  grpc::CompletionQueue queue;
  const auto next = [&] {
    void* tag = nullptr;
    bool ok = false;
    return queue.Next(&tag, &ok) && ok;
  };
  void* const tag = &queue;
  const auto call = stub.PrepareCall(&context, method, &queue);
  CallResult result;
  call->StartCall(tag);
  if (next()) {
    call->WriteLast(request, grpc::WriteOptions(), tag);
    next();
    for (grpc::ByteBuffer in;;) {
      call->Read(&in, tag);
      if (!next()) break;
      ++result.messages;
      grpc::Slice bytes;
      if (in.DumpToSingleSlice(&bytes).ok()) result.last.assign(bytes.begin(), bytes.end());
    }
  }
  call->Finish(&result.status, tag);
  next();
  return result;
}

}  // namespace vigil::test

#endif  // VIGIL_TESTS_CLUSTER_NETWORK_GENERIC_CALL_H_
