// Messages that gRPC passes on as bytes, and the path of a method.
#ifndef VIGIL_INTERNAL_RPC_GRPC_BYTES_H_
#define VIGIL_INTERNAL_RPC_GRPC_BYTES_H_

#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/slice.h>

#include <string>

#include "absl/strings/str_cat.h"
#include "vigil/internal/rpc/admin_message.h"

namespace vigil::admin {

inline grpc::ByteBuffer ToBuffer(const std::string& bytes) {
  const grpc::Slice slice(bytes);
  return grpc::ByteBuffer(&slice, 1);
}

inline std::string FromBuffer(const grpc::ByteBuffer& buffer) {
  grpc::Slice slice;
  if (!buffer.DumpToSingleSlice(&slice).ok()) return {};
  return {slice.begin(), slice.end()};
}

inline std::string PathOf(const Request& request) {
  const Method method = MethodOf(request);
  return absl::StrCat("/", method.service, "/", method.name);
}

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_GRPC_BYTES_H_
