#include "vigil/internal/forward/answer_coding.h"

#include <tuple>
#include <utility>

#include "engine/base/reason.h"
#include "engine/base/tuple.h"

namespace vigil {
namespace {

// The number of an added field (tuple.h).
constexpr uint64_t kReachedInSyncField = 8;

// Returns the fields of a reply in wire order. A later version may append fields.
auto SentMembers(auto& reply, auto& codes, auto& message) {
  return std::tuple(
      std::tie(reply.call, codes.kind, codes.code, codes.reason, message, reply.duplicate,
               reply.receipt.epoch, reply.receipt.index, codes.level, codes.replicas, reply.outcome,
               reply.popped, reply.record, reply.changed, reply.receipt.leader),
      internal::Added{kReachedInSyncField, codes.in_sync});
}

void AppendAnswer(const ForwardAnswer& answer, std::string& bytes) {
  internal::TupleWriter out(bytes);
  out.Add(answer.batch);
  std::string one;
  for (const ForwardReply& reply : answer.replies) {
    const ReplyCodes codes = ReplyCodes::Of(reply);
    const std::string_view message(reply.status.message().data(), reply.status.message().size());
    one.clear();
    internal::TupleWriter(one).Add(SentMembers(reply, codes, message));
    out.Item(one);
  }
  out.End();
}

}  // namespace

ReplyCodes ReplyCodes::Of(const ForwardReply& reply) {
  return {.kind = static_cast<uint32_t>(reply.kind),
          .code = static_cast<uint32_t>(reply.status.code()),
          .reason = static_cast<uint32_t>(engine::ReasonIn(reply.status)),
          .level = static_cast<uint32_t>(internal::DurabilityOf(reply.receipt.reached)),
          .replicas = reply.receipt.reached.replicas(),
          .in_sync = internal::AwaitsInSync(reply.receipt.reached)};
}

bool ReplyCodes::ReadInto(ForwardReply& reply, std::string_view message) const {
  using enum ForwardReply::Kind;
  if (kind == 0 || kind > static_cast<uint32_t>(kOutOfOrder) ||
      code > static_cast<uint32_t>(absl::StatusCode::kUnauthenticated) ||
      level > static_cast<uint32_t>(Ack::kQuorumDurable))
    return false;
  reply.kind = static_cast<ForwardReply::Kind>(kind);
  reply.receipt.reached =
      internal::WithInSync(internal::AckOf(static_cast<Ack::Level>(level), replicas), in_sync);
  reply.status = engine::WithReason(
      engine::ToReason(reason),
      absl::Status(static_cast<absl::StatusCode>(code), {message.data(), message.size()}));
  // If a reply reports a failure but has an OK status, substitute an error, so that the caller
  // cannot mistake it for a success.
  if (reply.kind != kDone && reply.kind != kUncommitted && reply.status.ok())
    reply.status = absl::UnknownError("the master gave no reason");
  return true;
}

std::string EncodeAnswer(const ForwardAnswer& answer) {
  std::string bytes;
  AppendAnswer(answer, bytes);
  return bytes;
}

std::optional<ForwardAnswer> DecodeAnswer(std::string_view bytes) {
  internal::TupleReader in(bytes);
  ForwardAnswer answer{.batch = in.Unsigned()};
  while (!in.done()) {
    if (!in.More()) return answer;
    ForwardReply& reply = answer.replies.emplace_back();
    ReplyCodes codes;
    std::string_view message;
    auto members = SentMembers(reply, codes, message);
    internal::TupleReader(in.String()).Read(members);
    if (!codes.ReadInto(reply, message)) break;
  }
  return std::nullopt;  // A reply was invalid, or the input was truncated.
}

std::string EncodeAttachment(const SessionId& session, const ForwardAnswer& answer) {
  std::string bytes;
  internal::TupleWriter(bytes).Add(session.high, session.low);
  AppendAnswer(answer, bytes);
  return bytes;
}

std::optional<ForwardAnswer> DecodeAttachment(const SessionId& session, std::string_view bytes) {
  internal::TupleReader in(bytes);
  if (SessionId{in.Unsigned(), in.Unsigned()} != session) return std::nullopt;
  return DecodeAnswer(in.rest());
}

}  // namespace vigil
