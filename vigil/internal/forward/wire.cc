#include "vigil/internal/forward/wire.h"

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

// The ends of the range mean infinite.
absl::Duration FromNanoseconds(int64_t from) {
  if (from == INT64_MAX) return absl::InfiniteDuration();
  if (from == INT64_MIN) return -absl::InfiniteDuration();
  return absl::Nanoseconds(from);
}

void ToProto(const Receipt& from, v1::Receipt* to) {
  to->set_epoch(from.epoch);
  to->set_index(from.index);
  to->set_level(static_cast<uint32_t>(from.reached.level()));
  to->set_replicas(from.reached.replicas());
}

bool FromProto(const v1::Receipt& from, Receipt& to) {
  to.epoch = from.epoch();
  to.index = from.index();
  Ack::Level level = Ack::kMemory;
  if (!Read(from.level(), Ack::kQuorumDurable, level)) return false;
  to.reached = internal::AckOf(level, from.replicas());
  return true;
}

}  // namespace

void ToProto(const ForwardRequest& from, v1::ForwardRequest* to) {
  to->set_protocol(replication::OwnProtocol());
  to->set_session_high(from.session.high);
  to->set_session_low(from.session.low);
  to->set_slot(from.slot);
  to->set_sequence(from.sequence);
  replication::WriteProto(from.epoch, *to->mutable_epoch());
  to->set_in_doubt(from.in_doubt);
  to->set_time_left(absl::ToInt64Nanoseconds(from.time_left));
  to->set_command(EncodeCommand(*from.command));
}

absl::StatusOr<ForwardRequest> FromProto(v1::ForwardRequest&& from) {
  if (const auto why = replication::ProtocolRefusal(from.protocol());
      !why.empty())
    return absl::UnimplementedError("the master refuses this client: " + why);
  auto command = DecodeCommand(std::move(*from.mutable_command()));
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
