// Converts between the plain values of messages.h and the protobuf messages of
// proto/sentinel.proto. Messages from outside are validated here: their
// kind must be known, their names well-formed, and their numbers small enough to be incremented.
#ifndef VIGIL_SENTINEL_RPC_WIRE_H_
#define VIGIL_SENTINEL_RPC_WIRE_H_

#include "absl/status/statusor.h"
#include "proto/sentinel.pb.h"
#include "sentinel/protocol/messages.h"

namespace vigil::sentinel {

// REQUIRES: `to` is empty.
void ToProto(const Question& from, v1::Question* to);
void ToProto(const Answer& from, v1::Answer* to);

// Return kInvalidArgument, with the reason, if the message is invalid.
absl::StatusOr<Question> FromProto(const v1::Question& from);
absl::StatusOr<Answer> FromProto(const v1::Answer& from);

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_RPC_WIRE_H_
