// The rules (command implementations) of strings. If a rule can be part of a vigil::Batch, its
// result is decoded as a vigil::OperationResult, whose trailing fields may be omitted. So a result
// that begins with `true` means that the operation was applied.
#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "engine/base/decimal.h"
#include "engine/types/updates.h"

namespace vigil::engine {
namespace {

// Arguments: a Condition, whether to return the previous value, whether to keep the expiry, expiry.
// Result: whether the write was applied, the optional previous Value.
[[gnu::noinline, gnu::flatten]] void SetWithOptions(Invocation& op) {
  const Condition condition(op.in);
  const bool returns = op.in.Bool(), keeps = op.in.Bool();
  const WallTime expires_at = ReadExpiryOfValue(op, keeps);
  const KeyRef key = op.Locate();
  // A plain overwrite does not read the key. In a transaction that runs on a replica and is
  // validated by the master, the read would cause needless conflicts.
  const bool is_blind = condition.always_holds() && !returns && !keeps;
  const KeyState present = is_blind ? KeyState{} : op.Peek(key);
  if (returns && present.type != ValueType::kString) return op.Fail(WrongTypeError());
  const bool holds = op.Require(condition.HoldsFor(present));
  op.out.Add(holds);
  if (returns && present.exists) {
    op.CountWork(present.value.size());
    op.out.Add(true, present.value, present.version, ToTime(present.expires_at));
  }
  if (holds) op.Set(key, op.value(), keeps ? present.expires_at : expires_at);
}

[[gnu::flatten]] void StringSet(Invocation& op) {
  if (!op.in.done()) return SetWithOptions(op);
  op.out.Add(true);
  op.Set(op.Locate(), op.value(), {});
}

// Arguments: delta, the largest allowed sum, the expiry for a new key. Result: an OperationResult.
void StringIncrement(Invocation& op) {
  const int64_t delta = op.in.Integer(), most = op.in.Integer();
  WallTime expires_at = ReadExpiryOfValue(op, /*keep=*/false);
  const KeyRef key = op.Locate();
  const auto present = op.PeekString(key);
  const auto sum = present ? AddInteger(op, *present, delta) : std::nullopt;
  if (!sum) return;
  const bool holds = op.Require(*sum <= most);
  if (present->exists || !holds) expires_at = present->expires_at;
  if (holds) op.Set(key, std::to_string(*sum), expires_at);
  op.out.Add(holds, /*size*/ 0, holds ? *sum : *sum - delta);
  if (expires_at != WallTime{}) op.out.Add(expires_at.ms);
}

// Adds a decimal number. Arguments: the delta, as text if `as_text` and otherwise as a double.
// Result: the sum as text if `as_text`, and otherwise an OperationResult.
template <bool as_text>
void StringIncrementDecimal(Invocation& op) {
  const KeyRef key = op.Locate();
  const auto present = op.PeekString(key);
  if (!present) return;
  const std::optional<std::string> sum =
      AddDecimal(op, *present, as_text ? ParseDecimal(op.in.String()) : ToDecimal(op.in.Real()));
  if (!sum) return;
  op.Set(key, *sum, present->expires_at);
  if (as_text) {
    op.out.Add(*sum);
  } else {
    op.out.Add(OperationResult{.applied = true, .real = ToDouble(*sum)});
  }
}

// Appends the command's value. Result: true (applied), the new size.
void StringAppend(Invocation& op) {
  const KeyRef key = op.Locate();
  const auto present = op.PeekString(key);
  if (!present) return;
  op.Edit(key, *present, {{present->value.size(), op.value()}});
  op.out.Add(true, present->value.size() + op.value().size());
}

// Writes the command's value at an offset. Arguments: offset. Result: true (applied), the new size.
void StringSetRange(Invocation& op) {
  const Patch::Edit edit{op.in.Unsigned(), op.value()};
  const KeyRef key = op.Locate();
  const auto present = op.PeekString(key);
  if (!present) return;
  // As in Redis, an empty value creates no key.
  if (edit.empty()) return op.out.Add(true, present->value.size());
  op.Edit(key, *present, {edit});
  op.out.Add(true, edit.SizeAfter(present->value.size()));
}

// Adds the key's optional value to the result, and returns the key's state if it exists.
std::optional<KeyState> ReturnString(Invocation& op) {
  const auto key = op.FindString(op.key(0));
  op.out.Add(key && key->exists);
  if (!key || !key->exists) return std::nullopt;
  op.out.Add(key->value);
  return key;
}

// Result: optional value.
void StringGetAndDelete(Invocation& op) {
  if (ReturnString(op)) op.Delete(op.Locate());
}

// Arguments: expiry. Result: optional value.
void StringGetAndExpire(Invocation& op) {
  if (const auto present = ReturnString(op))
    ExpireKey(op, op.Locate(), *present, ReadExpiry(op), ExpireIf::kAlways);
}

// The maximum size of the LCS table, as in Redis. Both keys stay locked while it is filled.
constexpr size_t kLcsCellsMax = (512 << 20) / 4;

// A run of consecutive bytes that both values have.
struct CommonRun {
  size_t in_a;
  size_t in_b;
  size_t size;
};

// Finds a longest common subsequence by dynamic programming. The table is walked back from its end,
// so the last run comes first. Ties are broken as in Redis.
std::vector<CommonRun> CommonRuns(std::string_view a, std::string_view b) {
  // 16 bits suffice: with kLcsCellsMax, the shorter value has fewer than 2^14 bytes.
  std::vector<uint16_t> table((a.size() + 1) * (b.size() + 1));
  const auto cell = [&](size_t i, size_t j) -> uint16_t& { return table[i * (b.size() + 1) + j]; };
  for (size_t i = 1; i <= a.size(); ++i) {
    for (size_t j = 1; j <= b.size(); ++j) {
      cell(i, j) = a[i - 1] == b[j - 1] ? static_cast<uint16_t>(cell(i - 1, j - 1) + 1)
                                        : std::max(cell(i - 1, j), cell(i, j - 1));
    }
  }
  std::vector<CommonRun> runs;
  bool in_run = false;
  for (size_t i = a.size(), j = b.size(); i > 0 && j > 0;) {
    const bool same = a[i - 1] == b[j - 1];
    if (same) {
      if (!in_run) runs.push_back({});
      runs.back() = {--i, --j, runs.back().size + 1};
    } else {
      if (cell(i - 1, j) > cell(i, j - 1)) {
        --i;
      } else {
        --j;
      }
    }
    in_run = same;
  }
  return runs;
}

// Takes two keys. Result: list of (offset in the first, offset in the second, size), the
// subsequence.
void StringCommonSubsequence(Invocation& op) {
  const auto a = op.FindString(op.key(0)), b = op.FindString(op.key(1));
  if (!a || !b) return;
  if ((a->value.size() + 1) * (b->value.size() + 1) > kLcsCellsMax) {
    return op.Fail(
        TooLargeError("Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len"));
  }
  const std::vector<CommonRun> runs = CommonRuns(a->value, b->value);
  std::string common;
  for (auto run = runs.rbegin(); run != runs.rend(); ++run) {
    op.out.Item(run->in_a, run->in_b, run->size);
    common += a->value.substr(run->in_a, run->size);
  }
  op.out.End();
  op.out.Add(common);
}

// Result: the fields of vigil::Value.
void StringGet(Invocation& op) {
  const std::optional<KeyState> found = op.FindString(op.key(0));
  if (!found) return;
  if (!found->exists) return op.Fail(absl::NotFoundError("no such key"));
  op.out.Add(found->value, found->version, ToTime(found->expires_at));
}

constexpr Rule kStringRules[] = {
    {"string.get", "", Rule::kReads, StringGet},
    {"string.set", "2(i)bb(i)(i)", Rule::kWrites, StringSet, OperationKind::kSet},
    {"string.increment", "ii(i)(i)", Rule::kWrites, StringIncrement, OperationKind::kIncrement},
    {"string.increment_float", "d", Rule::kWrites, StringIncrementDecimal<false>,
     OperationKind::kIncrementFloat},
    {"string.increment_decimal", "s", Rule::kWrites, StringIncrementDecimal<true>,
     OperationKind::kIncrementFloat},
    {"string.append", "", Rule::kWrites, StringAppend, OperationKind::kAppend},
    {"string.set_range", "i", Rule::kWrites, StringSetRange, OperationKind::kSetRange},
    {"string.get_and_delete", "", Rule::kWrites, StringGetAndDelete},
    {"string.get_and_expire", "(i)(i)", Rule::kWrites, StringGetAndExpire},
    {"string.common_subsequence", "", Rule::kReads, StringCommonSubsequence},
};

}  // namespace

absl::Span<const Rule> StringRules() { return kStringRules; }

}  // namespace vigil::engine
