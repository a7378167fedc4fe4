#include "vigil/redis/types/lcs.h"

#include <algorithm>
#include <cstdint>
#include <vector>

#include "vigil/redis/resp/text.h"
#include "vigil/types/key.h"

namespace vigil::redis {
namespace {

using CommonRun = CommonSubsequence::Run;

void ReplyRuns(Reply& reply, const std::vector<CommonRun>& runs,
               bool with_size) {
  reply.Array(runs.size());
  for (const CommonRun& run : runs) {
    reply.Array(with_size ? 3 : 2);
    for (const int64_t first : {run.offset, run.other_offset}) {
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
    if (call.Inspect(key).value_or(KeyInfo{}).type != ValueType::kString)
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
  auto found = call.data()
                   .Key({call[1], call.database()})
                   .LongestCommonSubsequence(call[2]);
  if (!call.Check(found)) return;
  auto& [runs, common] = *found;
  if (length) return reply.Integer(std::ssize(common));
  if (!indexes) return reply.Bulk(common);
  std::erase_if(runs,
                [&](const CommonRun& run) { return run.size < size_min; });
  std::ranges::reverse(runs);
  reply.Map(2);
  reply.Bulk("matches");
  ReplyRuns(reply, runs, with_size);
  reply.Field("len", std::ssize(common));
}

}  // namespace vigil::redis
