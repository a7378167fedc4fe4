#include "engine/mutation/mutation.h"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "absl/strings/str_cat.h"
#include "engine/base/decimal.h"
#include "engine/base/reason.h"
#include "engine/record/patch.h"

namespace vigil::engine {
namespace {

absl::Status CheckKey(std::string_view key, const MutationLimits& limits) {
  if (key.size() > limits.key_bytes_max) {
    return TooLargeError(absl::StrCat("the key has ", key.size(),
                                      " bytes; key_bytes_max is ",
                                      limits.key_bytes_max));
  }
  return absl::OkStatus();
}

absl::Status CheckValue(uint64_t bytes, const MutationLimits& limits) {
  if (bytes > limits.value_bytes_max) {
    return TooLargeError(absl::StrCat("the value has ", bytes,
                                      " bytes; value_bytes_max is ",
                                      limits.value_bytes_max));
  }
  return absl::OkStatus();
}

// Allows nothing before or after the number, as in Redis.
bool Parse(std::string_view text, int64_t& number) {
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, number);
  return parsed.ec == std::errc() && parsed.ptr == end;
}

void Sets(Effect& effect, std::string_view value, WallTime expires_at) {
  effect.type = RecordType::kSet;
  effect.value = value;
  effect.expires_at = expires_at;
}

void Builds(Effect& effect, std::string value, WallTime expires_at) {
  effect.built = std::move(value);
  Sets(effect, effect.built, expires_at);
}

// The present value with `edit`: as a patch if it is large, and that is shorter.
void Edits(Effect& effect, const KeyState& present, const Patch::Edit& edit,
           WallTime expires_at, const MutationLimits& limits) {
  const size_t size =
      std::max<size_t>(present.value.size(), edit.offset + edit.bytes.size());
  if (present.value.size() > limits.patch_above_bytes) {
    Builds(effect, Patch::Encode(present.version, edit), expires_at);
    effect.type = RecordType::kPatch;
    if (effect.value.size() < size) return;
    effect.built.clear();
  }
  if (edit.bytes.empty()) return Sets(effect, present.value, expires_at);
  std::string value;
  value.reserve(size);
  value.append(present.value).resize(size);
  std::ranges::copy(edit.bytes, value.data() + edit.offset);
  Builds(effect, std::move(value), expires_at);
}

absl::Status Increment(const Mutation& mutation, const KeyState& present,
                       const MutationLimits& limits, Effect& effect,
                       MutationResult& result) {
  int64_t sum = 0;
  // Leading zeros and "-0" are refused, too: it reads only what an
  // increment writes.
  if (present.exists &&
      (!Parse(present.value, sum) || std::to_string(sum) != present.value)) {
    return WithReason(
        Reason::kNotAnInteger,
        absl::InvalidArgumentError("the value is not a 64-bit integer"));
  }
  result.integer = sum;
  result.expires_at = present.expires_at;
  if (__builtin_add_overflow(sum, mutation.delta, &sum)) {
    return absl::OutOfRangeError("the sum is not a 64-bit integer");
  }
  result.applied = sum <= mutation.max;
  if (!result.applied) return absl::OkStatus();
  std::string text = std::to_string(sum);
  if (absl::Status s = CheckValue(text.size(), limits); !s.ok()) return s;
  result.integer = sum;
  if (!present.exists) result.expires_at = mutation.expires_at;
  Builds(effect, std::move(text), result.expires_at);
  return absl::OkStatus();
}

absl::Status NotAFloat(const char* why) {
  return WithReason(Reason::kNotAFloat, absl::InvalidArgumentError(why));
}

absl::Status IncrementFloat(const Mutation& mutation, const KeyState& present,
                            const MutationLimits& limits, Effect& effect,
                            MutationResult& result) {
  const auto value = ParseDecimal(present.exists ? present.value : "0");
  if (!value) return NotAFloat("the value is not a number");
  // As text, a delta may have more digits than a double.
  const auto delta = mutation.value.empty() ? ToDecimal(mutation.delta_float)
                                            : ParseDecimal(mutation.value);
  if (!delta) return NotAFloat("the delta is not a number");
  const long double sum = *value + *delta;
  if (!std::isfinite(sum)) {
    return absl::OutOfRangeError("increment would produce NaN or Infinity");
  }
  std::string text = FormatDecimal(sum);
  if (absl::Status s = CheckValue(text.size(), limits); !s.ok()) return s;
  result.real = ToDouble(text);
  Builds(effect, std::move(text), present.expires_at);
  return absl::OkStatus();
}

absl::Status Append(const Mutation& mutation, const KeyState& present,
                    const MutationLimits& limits, Effect& effect,
                    MutationResult& result) {
  result.size = present.value.size() + mutation.value.size();
  if (absl::Status s = CheckValue(result.size, limits); !s.ok()) return s;
  Edits(effect, present, {present.value.size(), mutation.value},
        present.expires_at, limits);
  return absl::OkStatus();
}

// REQUIRES: Validate() was OK, so neither the end nor the size is
// over the limit.
absl::Status SetRange(const Mutation& mutation, const KeyState& present,
                      const MutationLimits& limits, Effect& effect,
                      MutationResult& result) {
  result.size = present.value.size();
  // As in Redis, an empty value creates no key.
  if (mutation.value.empty()) return absl::OkStatus();
  const uint64_t end = mutation.offset + mutation.value.size();
  result.size = std::max<uint64_t>(present.value.size(), end);
  Edits(effect, present, {mutation.offset, mutation.value}, present.expires_at,
        limits);
  return absl::OkStatus();
}

bool MayExpire(Mutation::ExpireIf condition, WallTime present, WallTime next) {
  // Zero is "never", which is later than any time.
  const bool never = present == WallTime{};
  const bool next_never = next == WallTime{};
  switch (condition) {
    case Mutation::ExpireIf::kAlways:
      return true;
    case Mutation::ExpireIf::kNever:
      return never;
    case Mutation::ExpireIf::kAlready:
      return !never;
    case Mutation::ExpireIf::kGreater:
      return !never && (next_never || next > present);
    case Mutation::ExpireIf::kLess:
      return !next_never && (never || next < present);
  }
  return false;
}

void Expire(const Mutation& mutation, const KeyState& present, WallTime now,
            const MutationLimits& limits, Effect& effect,
            MutationResult& result) {
  const bool never = mutation.expires_at == WallTime{};
  const bool again = mutation.expires_at == present.expires_at;
  // As in Redis, persisting a key without an expiry is not applied, but setting
  // the present expiry once more is. That takes no record.
  result.applied =
      present.exists && !(never && again) &&
      MayExpire(mutation.expire_if, present.expires_at, mutation.expires_at);
  if (!result.applied || again) return;
  if (!never && mutation.expires_at <= now) {
    effect.type = RecordType::kDelete;
  } else {
    Edits(effect, present, {}, mutation.expires_at, limits);
  }
}

// Whether it works on a key of any type.
bool IsGeneric(const Mutation& mutation) {
  using Kind = Mutation::Kind;
  return !mutation.want_previous &&
         (mutation.kind == Kind::kSet || mutation.kind == Kind::kDelete ||
          mutation.kind == Kind::kExpire || mutation.kind == Kind::kCheck);
}

}  // namespace

absl::Status WrongTypeError() {
  return WithReason(
      Reason::kWrongType,
      absl::InvalidArgumentError("the key holds a value of another type"));
}

absl::Status TooLargeError(const std::string& why) {
  return WithReason(Reason::kTooLarge, absl::InvalidArgumentError(why));
}

absl::Status Validate(const Mutation& mutation, const MutationLimits& limits) {
  if (mutation.kind == Mutation::Kind::kRule)
    return absl::OkStatus();  // see RuleCall
  if (absl::Status s = CheckKey(mutation.key, limits); !s.ok()) return s;
  if (mutation.kind == Mutation::Kind::kRename)
    return CheckKey(mutation.value, limits);
  if (absl::Status s = CheckValue(mutation.value.size(), limits); !s.ok())
    return s;
  if (mutation.kind != Mutation::Kind::kSetRange || mutation.value.empty())
    return absl::OkStatus();
  // Checked before memory is allocated. The offset comes first, because the
  // sum may overflow.
  if (absl::Status s = CheckValue(mutation.offset, limits); !s.ok()) return s;
  return CheckValue(mutation.offset + mutation.value.size(), limits);
}

bool Holds(const Mutation& mutation, const KeyState& present) {
  if (mutation.version && *mutation.version != present.version) return false;
  switch (mutation.existence) {
    case Mutation::Existence::kAny:
      return true;
    case Mutation::Existence::kAbsent:
      return !present.exists;
    case Mutation::Existence::kPresent:
      return present.exists;
  }
  return false;
}

std::optional<Entry> PreviousOf(const Mutation& mutation,
                                const KeyState& present) {
  if (!mutation.want_previous || !present.exists) return std::nullopt;
  return Entry{std::string(present.value), present.version, present.expires_at};
}

absl::Status Decide(const Mutation& mutation, const KeyState& present,
                    WallTime now, const MutationLimits& limits, Effect& effect,
                    MutationResult& result) {
  if (present.type != ValueType::kString && !IsGeneric(mutation))
    return WrongTypeError();
  if (!Holds(mutation, present)) return absl::OkStatus();
  result.applied = true;
  switch (mutation.kind) {
    case Mutation::Kind::kSet:
      Sets(effect, mutation.value,
           mutation.keep_expiry ? present.expires_at : mutation.expires_at);
      return absl::OkStatus();
    case Mutation::Kind::kDelete:
      result.applied = present.exists;
      if (present.exists) effect.type = RecordType::kDelete;
      return absl::OkStatus();
    case Mutation::Kind::kExpire:
      Expire(mutation, present, now, limits, effect, result);
      return absl::OkStatus();
    case Mutation::Kind::kIncrement:
      return Increment(mutation, present, limits, effect, result);
    case Mutation::Kind::kIncrementFloat:
      return IncrementFloat(mutation, present, limits, effect, result);
    case Mutation::Kind::kAppend:
      return Append(mutation, present, limits, effect, result);
    case Mutation::Kind::kSetRange:
      return SetRange(mutation, present, limits, effect, result);
    case Mutation::Kind::kCheck:
      return absl::OkStatus();
    case Mutation::Kind::kRename:
    case Mutation::Kind::kPublish:
    case Mutation::Kind::kRule:
    case Mutation::Kind::kReplay:
      break;
  }
  return absl::InvalidArgumentError("this is not a mutation of one key");
}

}  // namespace vigil::engine
