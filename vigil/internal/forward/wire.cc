#include "vigil/internal/forward/wire.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "engine/base/reason.h"
#include "replication/protocol/version.h"
#include "replication/rpc/wire.h"

namespace vigil {
namespace {

absl::Status Foreign() {
  return absl::InvalidArgumentError("not a message about a forwarded write");
}

// Reads an enumeration whose values go from 0 to `last`.
template <typename Enum>
bool Read(uint32_t from, Enum last, Enum& to) {
  to = static_cast<Enum>(from);
  return from <= static_cast<uint32_t>(last);
}

// Invalid numbers stay invalid: the Writer knows which databases exist.
uint32_t ToDatabase(int from) { return static_cast<uint32_t>(from); }
int FromDatabase(uint32_t from) { return static_cast<int>(from); }

// The ends of the range mean infinite.
int64_t ToNanoseconds(absl::Duration from) {
  return absl::ToInt64Nanoseconds(from);
}
absl::Duration FromNanoseconds(int64_t from) {
  if (from == INT64_MAX) return absl::InfiniteDuration();
  if (from == INT64_MIN) return -absl::InfiniteDuration();
  return absl::Nanoseconds(from);
}

// Rounded up: a key lives at least as long as requested.
int64_t ToMilliseconds(absl::Time from) {
  if (from == absl::InfinitePast()) return INT64_MIN;
  const int64_t floor = absl::ToUnixMillis(from);
  return absl::FromUnixMillis(floor) < from ? floor + 1 : floor;
}
absl::Time FromMilliseconds(int64_t from) {
  return from == INT64_MIN ? absl::InfinitePast() : absl::FromUnixMillis(from);
}

void ToProto(const Operation& from, v1::WriteOperation* to) {
  to->set_kind(static_cast<uint32_t>(from.kind));
  to->set_database(ToDatabase(from.database));
  to->mutable_key()->assign(from.key);
  to->mutable_value()->assign(from.value);
  to->set_ttl(ToNanoseconds(from.ttl));
  if (from.expires_at != absl::InfiniteFuture())
    to->set_expires_at(ToMilliseconds(from.expires_at));
  to->set_keep_ttl(from.keep_ttl);
  to->set_when(static_cast<uint32_t>(from.when));
  if (from.if_version) to->set_if_version(*from.if_version);
  to->set_delta(from.delta);
  if (from.max != INT64_MAX) to->set_max(from.max);
  to->set_delta_float(from.delta_float);
  to->set_offset(from.offset);
}

// All but the key and the value.
bool FromProto(const v1::WriteOperation& from, Operation& to) {
  to.database = FromDatabase(from.database());
  to.ttl = FromNanoseconds(from.ttl());
  if (from.has_expires_at())
    to.expires_at = FromMilliseconds(from.expires_at());
  to.keep_ttl = from.keep_ttl();
  if (from.has_if_version()) to.if_version = from.if_version();
  to.delta = from.delta();
  if (from.has_max()) to.max = from.max();
  to.delta_float = from.delta_float();
  to.offset = from.offset();
  return Read(from.kind(), Operation::kLastKind, to.kind) &&
         Read(from.when(), When::kIfPresent, to.when);
}

void ToProto(const Receipt& from, v1::Receipt* to) {
  to->set_epoch(from.epoch);
  to->set_index(from.index);
  to->set_level(static_cast<uint32_t>(from.reached.level));
  to->set_replicas(from.reached.replicas);
}

bool FromProto(const v1::Receipt& from, Receipt& to) {
  to.epoch = from.epoch();
  to.index = from.index();
  to.reached.replicas = from.replicas();
  return Read(from.level(), Ack::kQuorumDurable, to.reached.level);
}

void ToProto(const Command& from, v1::WriteCommand* to) {
  to->set_kind(static_cast<uint32_t>(from.kind));
  to->set_ack_level(static_cast<uint32_t>(from.ack.level));
  to->set_ack_replicas(from.ack.replicas);
  to->set_database(ToDatabase(from.database));
  ForEachOperation(from, [to](const Operation& each) {
    ToProto(each, to->add_operations());
  });
  to->set_return_previous(from.operation.return_previous);
  to->set_expire_if(static_cast<uint32_t>(from.operation.expire_if));
  to->set_ttl(ToNanoseconds(from.ttl));
  to->set_other_database(ToDatabase(from.other_database));
  ToProto(from.receipt, to->mutable_receipt());
  to->set_lease(from.lease);
  to->set_all_keys(from.all_keys);
}

// Null: not a valid command.
std::shared_ptr<const Command> CommandFromProto(v1::WriteCommand&& from) {
  Command to;
  // On the wire, these two options of a single operation are in the command.
  Operation defaults{.return_previous = from.return_previous()};
  if (!Read(from.kind(), Command::kLastKind, to.kind) || from.kind() == 0 ||
      !Read(from.ack_level(), Ack::kQuorumDurable, to.ack.level) ||
      !Read(from.expire_if(), ExpireIf::kLess, defaults.expire_if) ||
      !FromProto(from.receipt(), to.receipt)) {
    return nullptr;
  }
  if (!to.has_one_operation()) defaults = {};
  to.ack.replicas = from.ack_replicas();
  to.database = FromDatabase(from.database());
  to.ttl = FromNanoseconds(from.ttl());
  to.other_database = FromDatabase(from.other_database());
  to.lease = from.lease();
  to.all_keys = from.all_keys();
  OperationList operations;
  for (v1::WriteOperation& each : *from.mutable_operations()) {
    Operation operation = defaults;
    if (!FromProto(each, operation)) return nullptr;
    operations.Add(operation, std::move(*each.mutable_key()),
                   std::move(*each.mutable_value()));
  }
  return OwningCommand(to, std::move(operations));
}

}  // namespace

std::string EncodeCommand(const Command& command) {
  v1::WriteCommand message;
  ToProto(command, &message);
  return message.SerializeAsString();
}

std::shared_ptr<const Command> DecodeCommand(const std::string& bytes) {
  v1::WriteCommand message;
  if (!message.ParseFromString(bytes)) return nullptr;
  return CommandFromProto(std::move(message));
}

void ToProto(const ForwardRequest& from, v1::ForwardRequest* to) {
  to->set_protocol(replication::OwnProtocol());
  to->set_session_high(from.session.high);
  to->set_session_low(from.session.low);
  to->set_slot(from.slot);
  to->set_sequence(from.sequence);
  replication::WriteProto(from.epoch, *to->mutable_epoch());
  to->set_in_doubt(from.in_doubt);
  to->set_time_left(ToNanoseconds(from.time_left));
  ToProto(*from.command, to->mutable_command());
}

absl::StatusOr<ForwardRequest> FromProto(v1::ForwardRequest&& from) {
  if (const auto why = replication::ProtocolRefusal(from.protocol());
      !why.empty())
    return absl::UnimplementedError("the master refuses this client: " + why);
  auto command = CommandFromProto(std::move(*from.mutable_command()));
  if (!command || from.slot() >= kSessionSlots || from.sequence() == 0)
    return Foreign();
  ForwardRequest to;
  to.session = {from.session_high(), from.session_low()};
  to.slot = from.slot();
  to.sequence = from.sequence();
  replication::ReadProto(from.epoch(), to.epoch);
  to.in_doubt = from.in_doubt();
  to.time_left = FromNanoseconds(from.time_left());
  to.command = std::move(command);
  return to;
}

void ToProto(const ForwardReply& from, v1::ForwardReply* to) {
  to->set_kind(static_cast<uint32_t>(from.kind));
  to->set_duplicate(from.duplicate);
  to->set_code(static_cast<uint32_t>(from.status.code()));
  to->set_words(std::string(from.status.message()));
  to->set_reason(static_cast<uint32_t>(engine::ReasonIn(from.status)));
  ToProto(from.receipt, to->mutable_receipt());
  to->set_outcome(from.outcome);
  to->set_popped(from.popped);
}

absl::StatusOr<ForwardReply> FromProto(v1::ForwardReply&& from) {
  ForwardReply to;
  absl::StatusCode code = absl::StatusCode::kOk;
  if (!Read(from.kind(), ForwardReply::Kind::kBackPressure, to.kind) ||
      from.kind() == 0 ||
      !Read(from.code(), absl::StatusCode::kUnauthenticated, code) ||
      !FromProto(from.receipt(), to.receipt)) {
    return Foreign();
  }
  to.duplicate = from.duplicate();
  to.popped = from.popped();
  to.status = engine::WithReason(engine::ToReason(from.reason()),
                                 absl::Status(code, from.words()));
  // Only kDone can be a success, whatever the master has sent.
  if (to.kind != ForwardReply::Kind::kDone && to.status.ok())
    to.status = absl::UnknownError("the master gave no reason");
  to.outcome = std::move(*from.mutable_outcome());
  return to;
}

}  // namespace vigil
