// Converts forwarded writes to and from the protobuf messages of
// proto/forwarding.proto. Only the form of a received message is checked
// here; the Writer checks its meaning.
#ifndef VIGIL_INTERNAL_FORWARD_WIRE_H_
#define VIGIL_INTERNAL_FORWARD_WIRE_H_

#include "absl/status/statusor.h"
#include "proto/forwarding.pb.h"
#include "vigil/internal/forward/forward_transport.h"

namespace vigil {

// One write of a batch.
void ToProto(const ForwardRequest& from, v1::ForwardRequest* to);
void ToProto(const ForwardBatch& from, v1::ForwardRequest* to);

// kInvalidArgument: not a valid message. It moves the bytes out of `from`.
absl::StatusOr<ForwardRequest> FromProto(v1::ForwardRequest&& from);

struct ReceivedBatch {
  ForwardBatch batch;     // the writes that are valid
  ForwardAnswer refused;  // a reply for each of the others
};
// If `refusal` is an error, every write gets it. kInvalidArgument: the writes cannot be told
// apart, or are more than a session has slots.
absl::StatusOr<ReceivedBatch> BatchFromProto(v1::ForwardRequest&& from,
                                             const absl::Status& refusal = {});

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_WIRE_H_
