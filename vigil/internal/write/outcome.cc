#include "vigil/internal/write/outcome.h"

#include <bit>
#include <cstdint>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "engine/base/coding.h"
#include "vigil/internal/hooks.h"
#include "vigil/internal/write/expiry.h"
#include "vigil/internal/write/procedures.h"

namespace vigil {
namespace {

using engine::AppendVarint;
using engine::TakeVarint;
using engine::UnZigZag;
using engine::ZigZag;

enum ResultFlags : uint8_t {
  kApplied = 1,
  kInteger = 2,
  kReal = 4,
  kSize = 8,
  kExpiry = 16
};
constexpr uint8_t kFlagsKnown = kApplied | kInteger | kReal | kSize | kExpiry;

constexpr char kPoppedPayload[] = "vigil/popped";

enum OutcomeTail : char { kNoTail, kPreviousValue, kTuple, kPoppedTuple };

// 0: never.
uint64_t ExpiryBits(absl::Time at) {
  return at == absl::InfiniteFuture() ? 0 : ZigZag(absl::ToUnixMillis(at));
}

void Append(const OperationResult& result, std::string& out) {
  const auto real = std::bit_cast<uint64_t>(result.real);
  const uint64_t expiry = ExpiryBits(result.expires_at);
  const int flags = (result.applied ? kApplied : 0) |
                    (result.integer != 0 ? kInteger : 0) |
                    (real != 0 ? kReal : 0) | (result.size != 0 ? kSize : 0) |
                    (expiry != 0 ? kExpiry : 0);
  out.push_back(static_cast<char>(flags));
  if (result.integer != 0) AppendVarint(ZigZag(result.integer), out);
  if (real != 0) AppendVarint(real, out);
  if (result.size != 0) AppendVarint(result.size, out);
  if (expiry != 0) AppendVarint(expiry, out);
}

bool Take(std::string_view& in, OperationResult& result) {
  if (in.empty()) return false;
  const auto flags = static_cast<uint8_t>(in[0]);
  in.remove_prefix(1);
  if ((flags & ~kFlagsKnown) != 0) return false;
  result.applied = (flags & kApplied) != 0;
  uint64_t bits = 0;
  if ((flags & kInteger) != 0) {
    if (!TakeVarint(in, bits)) return false;
    result.integer = UnZigZag(bits);
  }
  if ((flags & kReal) != 0) {
    if (!TakeVarint(in, bits)) return false;
    result.real = std::bit_cast<double>(bits);
  }
  if ((flags & kSize) != 0 && !TakeVarint(in, result.size)) return false;
  if ((flags & kExpiry) != 0) {
    if (!TakeVarint(in, bits)) return false;
    result.expires_at = ToTime({UnZigZag(bits)});
  }
  return true;
}

bool TakeTail(std::string_view in, Outcome& outcome) {
  if (in.empty()) return false;
  const char tail = in[0];
  in.remove_prefix(1);
  if (tail == kTuple || tail == kPoppedTuple) {
    outcome.tuple = in;
    outcome.popped = tail == kPoppedTuple;
    return true;
  }
  if (tail != kPreviousValue) return tail == kNoTail && in.empty();
  Value value;
  uint64_t expiry = 0;
  if (!TakeVarint(in, value.version) || !TakeVarint(in, expiry)) return false;
  if (expiry != 0) value.expires_at = absl::FromUnixMillis(UnZigZag(expiry));
  value.data = std::string(in);
  outcome.previous = std::move(value);
  return true;
}

}  // namespace

Outcome ToOutcome(absl::Span<const engine::MutationResult> results) {
  Outcome outcome;
  for (const engine::MutationResult& each : results) {
    outcome.results.push_back(ToOperationResult(each));
    outcome.tuple += each.tuple;
    outcome.popped |= each.popped;
    if (each.previous)
      outcome.previous = ToValue(engine::Entry(*each.previous));
  }
  if (!results.empty()) outcome.first = outcome.results[0];
  return outcome;
}

absl::StatusOr<Outcome> Conclude(internal::Command::Kind kind,
                                 Outcome&& outcome,
                                 const absl::StatusOr<Receipt>& receipt) {
  using Kind = internal::Command::Kind;
  absl::Status missed = receipt.status();
  if (!missed.ok() && !outcome.popped) return missed;
  if (kind == Kind::kCall) {
    absl::StatusOr<std::string> result =
        ProcedureAnswer::Decode(outcome.tuple).result;
    if (!result.ok()) return result.status();
    if (!missed.ok()) missed.SetPayload(kPoppedPayload, absl::Cord(*result));
    outcome.tuple = *std::move(result);
  }
  if (!missed.ok() && kind != Kind::kOperation) return missed;
  outcome.receipt =
      missed.ok() ? *receipt : ReceiptOf(missed).value_or(Receipt{});
  return std::move(outcome);
}

std::optional<std::string> UnconfirmedResultOf(const absl::Status& status) {
  const auto result = status.GetPayload(kPoppedPayload);
  if (!result) return std::nullopt;
  return std::string(*result);
}

std::string EncodeOutcome(const Outcome& outcome) {
  std::string out;
  AppendVarint(outcome.results.size(), out);
  for (const OperationResult& each : outcome.results) Append(each, out);
  if (outcome.popped || !outcome.tuple.empty()) {
    out.push_back(outcome.popped ? kPoppedTuple : kTuple);
    return out.append(outcome.tuple);
  }
  out.push_back(outcome.previous ? kPreviousValue : kNoTail);
  if (outcome.previous) {
    AppendVarint(outcome.previous->version, out);
    AppendVarint(ExpiryBits(outcome.previous->expires_at), out);
    out.append(outcome.previous->data);
  }
  return out;
}

absl::StatusOr<Outcome> DecodeOutcome(std::string_view bytes) {
  Outcome outcome;
  uint64_t count = 0;
  // Each result takes at least one byte, so a false count allocates little.
  bool good = TakeVarint(bytes, count) && count <= bytes.size();
  if (good) outcome.results.resize(count);
  for (size_t i = 0; good && i < count; ++i)
    good = Take(bytes, outcome.results[i]);
  if (!good || !TakeTail(bytes, outcome))
    return absl::DataLossError("not the outcome of a write");
  if (count > 0) outcome.first = outcome.results[0];
  return outcome;
}

}  // namespace vigil
