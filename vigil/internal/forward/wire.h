// Converts forwarded writes to and from the protobuf messages of proto/forwarding.proto. Only the
// form of a received message is checked here; the Writer checks its meaning.
#ifndef VIGIL_INTERNAL_FORWARD_WIRE_H_
#define VIGIL_INTERNAL_FORWARD_WIRE_H_

#include "absl/status/statusor.h"
#include "proto/forwarding.pb.h"
#include "vigil/internal/forward/forward_transport.h"

namespace vigil {

// The first overload converts one write, and the second converts a whole batch.
void ToProto(const ForwardRequest& from, v1::ForwardRequest* to);
void ToProto(const ForwardBatch& from, v1::ForwardRequest* to);

// Converts one write, and moves the command's bytes out of `from`. Returns kInvalidArgument if the
// message is not valid.
absl::StatusOr<ForwardRequest> FromProto(v1::ForwardRequest&& from);

struct ReceivedBatch {
  ForwardBatch batch;     // The valid writes.
  ForwardAnswer refused;  // A kRefused reply for each of the other writes.
};
// Converts a batch. If `refusal` is an error, every write is refused with that error. Returns
// kInvalidArgument if the message cannot be split into writes, or has more than kSessionSlots
// writes.
absl::StatusOr<ReceivedBatch> BatchFromProto(v1::ForwardRequest&& from,
                                             const absl::Status& refusal = {});

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_WIRE_H_
