// Converts the requests and replies of the admin service to and from the bytes of their messages,
// and answers gRPC's server reflection. Thread-safe.
#ifndef VIGIL_INTERNAL_RPC_WIRE_H_
#define VIGIL_INTERNAL_RPC_WIRE_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "vigil/internal/rpc/admin_message.h"

namespace vigil::admin {

// In these functions, the type of `like` selects the method, and its contents are ignored. The
// decoders return kInvalidArgument if `bytes` is not a valid message. An enum of a reply may have
// a value that only a later version knows. A request with such a value is not valid.
std::string EncodeRequest(const Request& request);
absl::StatusOr<Request> DecodeRequest(const Request& like, std::string_view bytes);
// REQUIRES: `reply` has the reply type of `like`.
std::string EncodeReply(const Request& like, const Reply& reply);
absl::StatusOr<Reply> DecodeReply(const Request& like, std::string_view bytes);

// Takes a serialized ServerReflectionRequest, and returns the serialized ServerReflectionResponse.
std::string Reflect(std::string_view request);

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_WIRE_H_
