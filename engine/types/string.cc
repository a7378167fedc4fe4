// The rules of strings that are more than one Mutation.
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <string>
#include <vector>

#include "engine/types/invocation.h"

namespace vigil::engine {
namespace {

void GetStringAnd(Invocation& op, const Mutation& then) {
  const auto key = op.FindString(op.key(0));
  if (!key || !key->exists) return op.out.Add(false);
  op.out.Add(true, key->value);
  if (!op.out.full()) op.Mutate(op.key(0), then);
}

// ─▶ optional value
void StringGetAndDelete(Invocation& op) {
  GetStringAnd(op, {.kind = Mutation::Kind::kDelete});
}

// whether it expires, whether from now on, milliseconds ─▶ optional value
void StringGetAndExpire(Invocation& op) {
  const bool expires = op.in.Bool();
  const int64_t base = op.in.Bool() ? op.now().ms : 0;
  // The time zero would be "never".
  const WallTime at{base +
                    std::clamp(op.in.Integer(), 1 - base, INT64_MAX - base)};
  GetStringAnd(op, {.kind = Mutation::Kind::kExpire,
                    .expires_at = expires ? at : WallTime{}});
}

// delta ─▶ sum, both as text
void StringIncrementDecimal(Invocation& op) {
  if (op.Mutate(op.key(0), {.kind = Mutation::Kind::kIncrementFloat,
                            .value = op.in.String(),
                            .delta_float = NAN}))
    op.out.Add(op.Find(op.key(0)).value);
}

// The two keys stay locked while so many cells are filled. Redis' limit.
constexpr size_t kLcsCellsMax = (512 << 20) / 4;

// Bytes that follow each other in both values.
struct CommonRun {
  size_t in_a;
  size_t in_b;
  size_t size;
};

// The textbook's table of the lengths for all prefixes, walked back from its end.
// So the last run comes first. Of equally long answers it finds Redis'.
std::vector<CommonRun> CommonRuns(std::string_view a, std::string_view b) {
  // The shorter value has fewer than 2^14 bytes.
  std::vector<uint16_t> table((a.size() + 1) * (b.size() + 1));
  const auto cell = [&](size_t i, size_t j) -> uint16_t& {
    return table[i * (b.size() + 1) + j];
  };
  for (size_t i = 1; i <= a.size(); ++i) {
    for (size_t j = 1; j <= b.size(); ++j) {
      cell(i, j) = a[i - 1] == b[j - 1]
                       ? static_cast<uint16_t>(cell(i - 1, j - 1) + 1)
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
      cell(i - 1, j) > cell(i, j - 1) ? --i : --j;
    }
    in_run = same;
  }
  return runs;
}

// Two keys ─▶ list of (offset, offset in the other, size), the subsequence
void StringCommonSubsequence(Invocation& op) {
  const auto a = op.FindString(op.key(0)), b = op.FindString(op.key(1));
  if (!a || !b) return;
  if ((a->value.size() + 1) * (b->value.size() + 1) > kLcsCellsMax) {
    return op.Fail(
        TooLargeError("Insufficient memory, transient memory for LCS exceeds "
                      "proto-max-bulk-len"));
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

constexpr Rule kStringRules[] = {
    {"string.get_and_delete", Rule::kWrites, StringGetAndDelete},
    {"string.get_and_expire", Rule::kWrites, StringGetAndExpire},
    {"string.increment_decimal", Rule::kWrites, StringIncrementDecimal},
    {"string.common_subsequence", Rule::kReads, StringCommonSubsequence},
};

}  // namespace

absl::Span<const Rule> StringRules() { return kStringRules; }

}  // namespace vigil::engine
