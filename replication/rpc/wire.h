// Converts between plain values and the protobuf messages of proto/replication.proto. Only the
// format of incoming messages is checked here. The state machines in core/ validate their meaning.
#ifndef VIGIL_REPLICATION_RPC_WIRE_H_
#define VIGIL_REPLICATION_RPC_WIRE_H_

#include <functional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "proto/replication.pb.h"
#include "replication/protocol/member_messages.h"
#include "replication/protocol/message.h"
#include "replication/rpc/proto_fields.h"

namespace vigil::replication {

// Returns false if this kind of message is never sent in this direction.
// REQUIRES: `to` is empty.
bool ToProto(const Message& from, v1::FromReplica* to);
bool ToProto(Message from, v1::FromMaster* to);  // Moves the payload instead of copying it.
// Returns kInvalidArgument if the kind of message is unknown, and kDataLoss if its checksum does
// not match. Moves the payload out of `from`.
absl::StatusOr<Message> FromProto(v1::FromReplica&& from);
absl::StatusOr<Message> FromProto(v1::FromMaster&& from);

// --- Types that other services also send

// Sanitizes a received name or address, so that it can be stored and printed as a single word.
// Removes spaces and non-printable characters, and limits the length.
std::string ReadWord(const std::string& from);
// Like ReadWord, but keeps spaces. Used for text that goes into logs and events.
std::string ReadSentence(std::string_view from);
Role ReadRole(v1::Role from);
v1::Role WriteRole(Role from);
Mode ReadMode(uint32_t from);
GroupLimits ReadLimits(const v1::Policy::Limits& from);
inline uint32_t WriteMode(Mode from) { return static_cast<uint32_t>(from); }

#define F VIGIL_PROTO_FIELD
#define AS VIGIL_PROTO_FIELD_AS

VIGIL_PROTO_FIELDS(v1::Epoch, F(number), F(leader))
VIGIL_PROTO_FIELDS(v1::Position, F(epoch), F(index))
VIGIL_PROTO_FIELDS(v1::Member, F(name, ReadWord), F(address, ReadWord), F(id))
VIGIL_PROTO_FIELDS(v1::Policy::Retention, F(value), F(opened))
VIGIL_PROTO_FIELDS(v1::Policy::Limits, F(databases), F(max_key_bytes), F(max_value_bytes))
VIGIL_PROTO_FIELDS(v1::Policy, F(mode, ReadMode, WriteMode), F(max_memory), F(spared),
                   F(founded_ms), F(limits, ReadLimits))
VIGIL_PROTO_FIELDS(v1::Configuration, F(version), F(members), F(before), F(readers), F(recovery),
                   F(protocol), F(policy), F(taken_over))
VIGIL_PROTO_FIELDS(v1::MemberView, F(name, ReadWord), F(address, ReadWord), F(id), F(lineage),
                   F(role, ReadRole, WriteRole), F(epoch), F(master, ReadWord), F(linked),
                   F(promise), F(position), F(commit), F(formed), F(exact), F(healthy), F(old_copy),
                   F(nonce), F(priority), F(configuration), F(history_epoch),
                   AS(application_unhealthy, application_healthy, std::logical_not<bool>(),
                      std::logical_not<bool>()),
                   F(interim), F(memory_only), F(lacks_configuration),
                   F(possible_loss, ReadSentence), F(listed), F(leap), F(announced),
                   F(preferred, ReadWord))

VIGIL_PROTO_FIELDS(v1::FenceRequest, F(epoch), F(wiped))
VIGIL_PROTO_FIELDS(v1::FenceReply, F(promised), F(view))
VIGIL_PROTO_FIELDS(v1::PromoteRequest, F(epoch), F(position), F(nonce), F(all_members),
                   F(configuration), F(interim), F(next_configuration),
                   F(possible_loss, ReadSentence), F(leap), F(preferred, ReadWord))
VIGIL_PROTO_FIELDS(v1::PromoteReply, F(promoted), F(refusal), F(view))
VIGIL_PROTO_FIELDS(v1::ReplicaOfRequest, F(epoch), F(master_name, ReadWord),
                   F(master_address, ReadWord), F(master_id))
VIGIL_PROTO_FIELDS(v1::ReplicaOfReply, F(accepted), F(view))

#undef AS
#undef F

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_RPC_WIRE_H_
