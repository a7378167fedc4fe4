#include "vigil/internal/forward/wire.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "engine/base/tuple.h"
#include "replication/protocol/version.h"
#include "replication/rpc/wire.h"

namespace vigil {
namespace {

absl::Status NotAForwardMessage() {
  return absl::InvalidArgumentError("not a message about a forwarded write");
}

// INT64_MAX and INT64_MIN stand for infinite durations.
absl::Duration FromNanoseconds(int64_t from) {
  if (from == INT64_MAX) return absl::InfiniteDuration();
  if (from == INT64_MIN) return -absl::InfiniteDuration();
  return absl::Nanoseconds(from);
}

void WriteOpenAck(Ack from, v1::OpenAck& to) {
  to.set_durability(static_cast<uint32_t>(internal::DurabilityOf(from)));
  to.set_replicas(from.replicas());
  to.set_waits(static_cast<uint32_t>(internal::AckAccess::Waits(from)));
}

// An unknown level stays unknown, so that DecodeCommand() refuses it.
Ack ReadOpenAck(const v1::OpenAck& from) {
  using internal::AckAccess;
  const auto level = static_cast<Ack::Level>(std::min<uint32_t>(from.durability(), INT16_MAX));
  return AckAccess::Make(level, from.replicas(),
                         static_cast<int>(from.waits() & AckAccess::kResolvedWaits));
}

}  // namespace

void ToProto(const ForwardRequest& from, v1::ForwardRequest* to) {
  to->set_call(from.call);
  to->set_protocol(replication::OwnProtocol());
  to->set_session_high(from.session.high);
  to->set_session_low(from.session.low);
  to->set_slot(from.slot);
  to->set_sequence(from.sequence);
  replication::WriteProto(from.epoch, *to->mutable_epoch());
  to->set_in_doubt(from.in_doubt);
  to->set_time_left(absl::ToInt64Nanoseconds(from.time_left));
  const Command& command = *from.command;
  to->clear_open_ack();
  if (internal::DependsOnOffer(command.ack)) WriteOpenAck(command.ack, *to->mutable_open_ack());
  to->set_command(EncodeCommand(command));
  to->set_receipt_leader(command.receipt.leader);
  to->clear_versions();
  for (const auto& [index, epoch_id] : command.versions) {
    v1::ReadVersion& version = *to->add_versions();
    version.set_index(index);
    version.set_epoch_id(epoch_id);
  }
  to->set_awaits_in_sync(internal::AwaitsInSync(command.ack));
  const WriteId predecessor = from.predecessor.value_or(WriteId{});
  to->set_predecessor_slot(predecessor.slot);
  to->set_predecessor_sequence(predecessor.sequence);
}

absl::StatusOr<ForwardRequest> FromProto(v1::ForwardRequest&& from) {
  if (const auto why = replication::ProtocolRefusal(from.protocol()); !why.empty())
    return absl::UnimplementedError("the master refuses this client: " + why);
  const std::optional<Ack> open_ack =
      from.has_open_ack() ? std::optional(ReadOpenAck(from.open_ack())) : std::nullopt;
  std::vector<Version> versions;
  for (const v1::ReadVersion& version : from.versions())
    versions.emplace_back(version.index(), version.epoch_id());
  auto command = DecodeCommand(std::move(*from.mutable_command()), from.receipt_leader(),
                               from.awaits_in_sync(), open_ack, std::move(versions));
  if (!command.ok()) return command.status();
  if (from.slot() >= kSessionSlots || from.sequence() == 0 ||
      from.predecessor_slot() >= kSessionSlots)
    return NotAForwardMessage();
  ForwardRequest to;
  to.call = from.call();
  to.session = {from.session_high(), from.session_low()};
  to.slot = from.slot();
  to.sequence = from.sequence();
  replication::ReadProto(from.epoch(), to.epoch);
  to.in_doubt = from.in_doubt();
  to.time_left = FromNanoseconds(from.time_left());
  to.command = *std::move(command);
  if (from.predecessor_sequence() != 0)
    to.predecessor = WriteId{from.predecessor_slot(), from.predecessor_sequence()};
  return to;
}

void ToProto(const ForwardBatch& from, v1::ForwardRequest* to) {
  v1::ForwardRequest other;
  for (const ForwardRequest& request : from.requests) {
    const bool first = &request == from.requests.data();
    ToProto(request, first ? to : &other);
    if (!first) internal::TupleWriter(*to->mutable_rest()).Add(other.SerializeAsString());
  }
  to->set_batch(from.number);
  to->set_replica(from.replica);
  to->set_completes_quorum(from.completes_quorum);
  to->set_repeat(from.repeat);
  to->set_round_trip(absl::ToInt64Nanoseconds(from.round_trip));
}

absl::StatusOr<ReceivedBatch> BatchFromProto(v1::ForwardRequest&& from,
                                             const absl::Status& refusal) {
  ReceivedBatch to{.batch = {.number = from.batch(),
                             .replica = from.replica(),
                             .completes_quorum = from.completes_quorum(),
                             .repeat = from.repeat(),
                             .round_trip = FromNanoseconds(from.round_trip())},
                   .refused = {}};
  const auto take = [&](v1::ForwardRequest& each) {
    const uint64_t call = each.call();
    if (call == 0) return;
    absl::StatusOr<ForwardRequest> request = refusal.ok() ? FromProto(std::move(each)) : refusal;
    if (request.ok()) return to.batch.requests.push_back(*std::move(request));
    to.refused.replies.push_back(
        {.call = call, .kind = ForwardReply::Kind::kRefused, .status = request.status()});
  };
  take(from);  // This moves only the command out of `from`, so from.rest() stays valid.
  v1::ForwardRequest other;
  internal::TupleReader rest(from.rest());
  for (uint32_t writes = 1; !rest.done(); ++writes) {
    const std::string_view bytes = rest.String();
    if (writes == kSessionSlots ||
        !other.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
      return NotAForwardMessage();
    take(other);
  }
  return to;
}

}  // namespace vigil
