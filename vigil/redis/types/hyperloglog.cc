// The commands of the group "hyperloglog".
#include "vigil/types/hyperloglog.h"

#include <cstdint>

#include "absl/strings/str_cat.h"
#include "vigil/reason.h"
#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/types/groups.h"

namespace vigil::redis {
namespace {

// Like Call::Check(), but uses Redis' error codes for a string that is not a HyperLogLog
// (WRONGTYPE) and for a corrupt HyperLogLog (INVALIDOBJ).
bool CheckHyperLogLog(Call& call, const absl::Status& status) {
  const bool foreign = absl::IsInvalidArgument(status) && ReasonOf(status) == Reason::kNone;
  if (!foreign && !absl::IsOutOfRange(status)) return call.Check(status);
  return Reject(call, absl::StrCat(foreign ? "WRONGTYPE " : "INVALIDOBJ ", status.message()));
}

void PfAdd(Call& call) {
  const auto changed = call.data().HyperLogLog(call.Key(1)).AddMany(call.arguments.subspan(2));
  if (!CheckHyperLogLog(call, changed.status())) return;
  if (changed->value) call.Notify(EventClass::kString, "pfadd", call[1]);
  call.reply.Integer(changed->value);
}

void PfCount(Call& call) {
  // Call::Key() records each further key as read, for CLIENT TRACKING.
  for (size_t i = 2; i < call.size(); ++i) call.Key(i);
  const auto count = call.data().HyperLogLog(call.Key(1)).Count(call.arguments.subspan(2));
  if (CheckHyperLogLog(call, count.status())) call.reply.Integer(static_cast<int64_t>(*count));
}

void PfMerge(Call& call) {
  const auto merged = call.data().HyperLogLog(call.Key(1)).Merge(call.arguments.subspan(2));
  if (!CheckHyperLogLog(call, merged.status())) return;
  call.Notify(EventClass::kString, "pfadd", call[1]);
  call.reply.Ok();
}

}  // namespace

void AddHyperLogLogCommands(CommandTable& table) {
  table.Add("hyperloglog", {
                               {"pfadd", -2, kGrows | kFast, PfAdd, kKey},
                               {"pfcount", -2, kReadOnly, PfCount, kEachKey},
                               {"pfmerge", -2, kGrows, PfMerge, kEachKey},
                           });
}

}  // namespace vigil::redis
