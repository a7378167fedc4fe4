#include "engine/types/updates.h"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "engine/base/decimal.h"
#include "engine/base/reason.h"
#include "engine/command/duration_check.h"

namespace vigil::engine {
namespace {

std::nullopt_t FailAs(Invocation& op, Reason reason, const char* why) {
  op.Fail(WithReason(reason, absl::InvalidArgumentError(why)));
  return std::nullopt;
}

std::nullopt_t FailAsOverflow(Invocation& op, const char* why) {
  op.Fail(absl::OutOfRangeError(why));
  return std::nullopt;
}

// An expiry argument: a time to live or an absolute time, in milliseconds.
struct GivenExpiry {
  explicit GivenExpiry(TupleReader& in) { in.Read(ttl), in.Read(at); }

  // Returns the absolute time. Zero means never, so a given time is raised to at least 1 ms.
  WallTime Time(Invocation& op) const {
    if (!ttl && !at) return {};
    const int64_t base = ttl ? op.now().ms : 0;
    return {base + std::clamp(ttl ? *ttl : *at, 1 - base, INT64_MAX - base)};
  }

  std::optional<int64_t> ttl, at;
};

bool MayExpire(ExpireIf when, WallTime present, WallTime next) {
  // Zero is "never", which is later than any time.
  const bool never = present == WallTime{};
  const bool next_never = next == WallTime{};
  switch (when) {
    case ExpireIf::kAlways:
      return true;
    case ExpireIf::kNoExpiry:
      return never;
    case ExpireIf::kHasExpiry:
      return !never;
    case ExpireIf::kGreater:
      return !never && (next_never || next > present);
    case ExpireIf::kLess:
      return !next_never && (never || next < present);
  }
  return false;
}

}  // namespace

std::optional<int64_t> AddInteger(Invocation& op, const KeyState& present, int64_t delta) {
  int64_t sum = 0;
  const std::string_view text = present.exists ? present.value : "0";
  std::from_chars(text.data(), text.data() + text.size(), sum);
  // As in Redis, accept only the canonical form: no spaces and no leading zeros.
  if (std::to_string(sum) != text)
    return FailAs(op, Reason::kNotAnInteger, "the value is not a 64-bit integer");
  if (__builtin_add_overflow(sum, delta, &sum))
    return FailAsOverflow(op, "the sum is not a 64-bit integer");
  return sum;
}

std::optional<std::string> AddDecimal(Invocation& op, const KeyState& present,
                                      std::optional<long double> delta) {
  const auto value = ParseDecimal(present.exists ? present.value : "0");
  if (!value) return FailAs(op, Reason::kNotAFloat, "the value is not a number");
  if (!delta) return FailAs(op, Reason::kNotAFloat, "the delta is not a number");
  if (!std::isfinite(*value + *delta))
    return FailAsOverflow(op, "increment would produce NaN or Infinity");
  return FormatDecimal(*value + *delta);
}

WallTime ReadExpiry(Invocation& op) { return GivenExpiry(op.in).Time(op); }

WallTime ReadExpiryOfValue(Invocation& op, bool keep) {
  const GivenExpiry given(op.in);
  if (given.ttl && *given.ttl <= 0) {
    const absl::Duration ttl = absl::Milliseconds(*given.ttl);
    op.Fail(ttl == internal::kNotADuration ? internal::NotADurationError("ttl") : CheckTtl(ttl));
  }
  if (given.ttl.has_value() + given.at.has_value() + keep > 1) {
    op.Fail(absl::InvalidArgumentError("more than one of ttl, expires_at and keep_ttl is given"));
  }
  return given.Time(op);
}

ExpiryChange DecideExpiry(Invocation& op, const KeyState& present, WallTime next, ExpireIf when) {
  const bool never = next == WallTime{};
  if (!present.exists || !MayExpire(when, present.expires_at, next))
    return ExpiryChange::kNotApplied;
  if (next == present.expires_at) return never ? ExpiryChange::kNotApplied : ExpiryChange::kSame;
  return !never && next <= op.expiry_cutoff() ? ExpiryChange::kDeletion : ExpiryChange::kNewTime;
}

bool ExpireKey(Invocation& op, const KeyRef& key, const KeyState& present, WallTime next,
               ExpireIf when) {
  const ExpiryChange change = DecideExpiry(op, present, next, when);
  if (change == ExpiryChange::kDeletion) op.Delete(key);
  if (change == ExpiryChange::kNewTime && op.MayWrite()) {
    op.CountWork(present.value.size());
    op.draft().Edit(key, {}, next);
    if (present.type != ValueType::kString)
      op.draft().Report(key, present.type, next, {ElementChange::Kind::kKeyExpiry});
  }
  return change != ExpiryChange::kNotApplied;
}

}  // namespace vigil::engine
