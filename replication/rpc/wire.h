// Converts between plain values and the protobuf messages of
// proto/replication.proto. Checks the form of what comes from outside.
// The cores check its meaning, and trust nobody.
#ifndef VIGIL_REPLICATION_RPC_WIRE_H_
#define VIGIL_REPLICATION_RPC_WIRE_H_

#include <string>

#include "absl/status/statusor.h"
#include "proto/replication.pb.h"
#include "replication/protocol/member_messages.h"
#include "replication/protocol/message.h"

namespace vigil::replication {

// Names and addresses are single words. Removes everything else from one that
// comes from outside, so that it can be stored and printed as a word.
std::string ReadWord(const std::string& from);

using RepeatedSharedOption =
    google::protobuf::RepeatedPtrField<v1::SharedOption>;
void ToProto(const SharedOptions& from, RepeatedSharedOption* to);
// Reads no more than the bounds of shared_options.h.
SharedOptions FromProto(const RepeatedSharedOption& from);

void ToProto(const Epoch& from, v1::Epoch* to);
void ToProto(const Position& from, v1::Position* to);
void ToProto(const Configuration& from, v1::Configuration* to);
void ToProto(const MemberView& from, v1::MemberView* to);
void ToProto(const FenceRequest& from, v1::FenceRequest* to);
void ToProto(const FenceReply& from, v1::FenceReply* to);
void ToProto(const PromoteRequest& from, v1::PromoteRequest* to);
void ToProto(const PromoteReply& from, v1::PromoteReply* to);
void ToProto(const ReplicaOfRequest& from, v1::ReplicaOfRequest* to);
void ToProto(const ReplicaOfReply& from, v1::ReplicaOfReply* to);

Epoch FromProto(const v1::Epoch& from);
Position FromProto(const v1::Position& from);
Configuration FromProto(const v1::Configuration& from);
MemberView FromProto(const v1::MemberView& from);
FenceRequest FromProto(const v1::FenceRequest& from);
FenceReply FromProto(const v1::FenceReply& from);
PromoteRequest FromProto(const v1::PromoteRequest& from);
PromoteReply FromProto(const v1::PromoteReply& from);
ReplicaOfRequest FromProto(const v1::ReplicaOfRequest& from);
ReplicaOfReply FromProto(const v1::ReplicaOfReply& from);

// False: a message of this kind is not sent in this direction.
bool ToProto(const Message& from, v1::FromReplica* to);
bool ToProto(Message from, v1::FromMaster* to);  // moves the bytes
// kInvalidArgument: the message has no known kind. kDataLoss: its checksum
// shows that it is damaged. Moves the bytes.
absl::StatusOr<Message> FromProto(v1::FromReplica&& from);
absl::StatusOr<Message> FromProto(v1::FromMaster&& from);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_RPC_WIRE_H_
