#include "vigil/redis/types/lcs.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

// The two keys stay locked while so many cells are filled. Redis' limit.
constexpr size_t kLcsCellsMax = (512 << 20) / 4;

// Bytes that follow each other in both values.
struct CommonRun {
  int64_t in_a;
  int64_t in_b;
  int64_t size;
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
      runs.back() = {static_cast<int64_t>(--i), static_cast<int64_t>(--j),
                     runs.back().size + 1};
    } else {
      cell(i - 1, j) > cell(i, j - 1) ? --i : --j;
    }
    in_run = same;
  }
  return runs;
}

void ReplyRuns(Reply& reply, const std::vector<CommonRun>& runs,
               bool with_size) {
  reply.Array(runs.size());
  for (const CommonRun& run : runs) {
    reply.Array(with_size ? 3 : 2);
    for (const int64_t first : {run.in_a, run.in_b}) {
      reply.Array(2);
      reply.Integer(first);
      reply.Integer(first + run.size - 1);
    }
    if (with_size) reply.Integer(run.size);
  }
}

}  // namespace

void Lcs(Call& call) {
  Reply& reply = call.reply;
  for (const std::string_view key : {call[1], call[2]}) {
    if (call.data().Inspect(key, {call.database()}).value_or(KeyInfo{}).type !=
        ValueType::kString)
      return reply.Error("ERR The specified keys must contain string values");
  }
  bool length = false, indexes = false, with_size = false;
  int64_t size_min = 0;
  for (size_t i = 3; i < call.size(); ++i) {
    if (Is(call[i], "len")) {
      length = true;
    } else if (Is(call[i], "idx")) {
      indexes = true;
    } else if (Is(call[i], "withmatchlen")) {
      with_size = true;
    } else if (Is(call[i], "minmatchlen") && i + 1 < call.size()) {
      const auto number = call.Integer(++i);
      if (!number) return;
      size_min = *number;
    } else {
      return reply.Error(kSyntaxError);
    }
  }
  if (length && indexes) {
    return reply.Error(
        "ERR If you want both the length and indexes, please just use IDX.");
  }
  const std::string a(call.Get(call[1]).value_or(ValueView{}).data);
  const std::string_view b = call.Get(call[2]).value_or(ValueView{}).data;
  if ((a.size() + 1) * (b.size() + 1) > kLcsCellsMax) {
    return reply.Error(
        "ERR Insufficient memory, transient memory for LCS exceeds "
        "proto-max-bulk-len");
  }
  std::vector<CommonRun> runs = CommonRuns(a, b);
  std::string common;
  for (auto run = runs.rbegin(); run != runs.rend(); ++run)
    common.append(a, static_cast<size_t>(run->in_a),
                  static_cast<size_t>(run->size));
  if (length) return reply.Integer(std::ssize(common));
  if (!indexes) return reply.Bulk(common);
  std::erase_if(runs,
                [&](const CommonRun& run) { return run.size < size_min; });
  reply.Map(2);
  reply.Bulk("matches");
  ReplyRuns(reply, runs, with_size);
  reply.Bulk("len");
  reply.Integer(std::ssize(common));
}

}  // namespace vigil::redis
