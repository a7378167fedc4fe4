// The hash commands. The commands for the expiry of fields are in hash_expiry.cc.
#include "vigil/types/hash.h"

#include <cmath>
#include <string_view>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "engine/base/decimal.h"
#include "vigil/internal/hooks.h"
#include "vigil/reason.h"
#include "vigil/redis/types/arguments.h"
#include "vigil/redis/types/groups.h"
#include "vigil/redis/types/members.h"

namespace vigil::redis {
namespace {

HashHandle<> HashOf(Call& call) { return call.data().Hash(call.Key(1)); }

template <bool replies_ok>
void HSet(Call& call) {
  if (call.size() % 2 != 0) return call.reply.Error(WrongArityError(call.command.name));
  absl::InlinedVector<std::pair<std::string_view, std::string_view>, 8> fields;
  for (size_t i = 2; i < call.size(); i += 2) fields.emplace_back(call[i], call[i + 1]);
  const auto added = HashOf(call).SetMany(fields);
  if (!call.Check(added)) return;
  call.Notify(EventClass::kHash, "hset", call[1]);
  if (replies_ok) {
    call.reply.Ok();
  } else {
    call.reply.Integer(static_cast<int64_t>(added->value));
  }
}

void HSetNx(Call& call) {
  if (ReplyCount(call, HashOf(call).Set(call[2], call[3], {.only_if_absent = true})))
    call.Notify(EventClass::kHash, "hset", call[1]);
}

void HDel(Call& call) {
  if (ReplyCount(call, HashOf(call).RemoveMany(call.arguments.subspan(2))))
    NotifyRemoval(call, EventClass::kHash, "hdel", call[1]);
}

void HIncrBy(Call& call) {
  const auto delta = call.Integer(3);
  if (!delta) return;
  const auto sum = HashOf(call).Increment(call[2], *delta);
  if (ReasonOf(sum.status()) == Reason::kNotAnInteger)
    return call.reply.Error("ERR hash value is not an integer");
  if (absl::IsOutOfRange(sum.status()))
    return call.reply.Error("ERR increment or decrement would overflow");
  if (!call.Check(sum)) return;
  call.Notify(EventClass::kHash, "hincrby", call[1]);
  call.reply.Integer(sum->value);
}

void HIncrByFloat(Call& call) {
  const auto delta = ParseDecimal(call[3]);
  if (!delta) return call.reply.Error("ERR value is not a valid float");
  if (std::isinf(*delta)) return call.reply.Error("ERR value is NaN or Infinity");
  const auto sum = IncrementDecimal(HashOf(call), call[2], call[3]);
  if (ReasonOf(sum.status()) == Reason::kNotAFloat)
    return call.reply.Error("ERR hash value is not a float");
  if (!call.Check(sum)) return;
  call.Notify(EventClass::kHash, "hincrbyfloat", call[1]);
  call.reply.Bulk(sum->value);
}

void HGet(Call& call) {
  const auto value = HashOf(call).Get(call[2]);
  if (CheckUnlessMissing(call, value)) {
    if (value.ok()) {
      call.reply.Bulk(*value);
    } else {
      call.reply.Null();
    }
  }
}

void HMGet(Call& call) {
  const auto values = HashOf(call).GetMany(call.arguments.subspan(2));
  if (call.Check(values)) ReplyOptionalBulks(call.reply, *values);
}

void HExists(Call& call) { ReplyCount(call, HashOf(call).Contains(call[2])); }

void HLen(Call& call) { ReplyCount(call, HashOf(call).Size()); }

void HStrlen(Call& call) {
  const auto size = HashOf(call).ValueSize(call[2]);
  if (CheckUnlessMissing(call, size)) call.reply.Integer(static_cast<int64_t>(size.value_or(0)));
}

void ReplyHashEntries(Call& call, absl::Span<const HashHandle<>::Entry> entries,
                      bool nested = false) {
  for (const auto& [field, value] : entries) {
    if (nested) call.reply.Array(2);
    call.reply.Field(field, value);
  }
}

void HGetAll(Call& call) {
  const auto entries = HashOf(call).GetAll();
  if (!call.Check(entries)) return;
  call.reply.Map(entries->size());
  ReplyHashEntries(call, *entries);
}

void HKeys(Call& call) {
  const auto fields = HashOf(call).Fields();
  if (call.Check(fields)) call.reply.Bulks(*fields);
}

void HVals(Call& call) {
  const auto values = HashOf(call).Values();
  if (call.Check(values)) call.reply.Bulks(*values);
}

void HScan(Call& call) {
  const auto scan = ParseScan(call, ValueType::kHash);
  if (!scan) return;
  if (scan->no_values) return ReplyScanOfNames(call, HashOf(call).ScanFields(*scan));
  const auto page = HashOf(call).Scan(*scan);
  if (!call.Check(page)) return;
  BeginScanReply(call, page->cursor);
  call.reply.Array(2 * page->items.size());
  ReplyHashEntries(call, page->items);
}

void HRandField(Call& call) {
  const auto sample = ParseSample(call, "withvalues");
  if (!sample) return;
  if (call.size() < 4) return ReplySampleOfNames(call, HashOf(call).SampleFields(*sample));
  const auto entries = HashOf(call).Sample(*sample);
  if (!call.Check(entries)) return;
  const bool nested = call.reply.protocol() == 3;
  call.reply.Array(nested ? entries->size() : 2 * entries->size());
  ReplyHashEntries(call, *entries, nested);
}

}  // namespace

void AddHashCommands(CommandTable& table) {
  table.Add("hash", {
                        {"hdel", -3, kWrite | kFast, HDel, kKey},
                        {"hexists", 3, kReadOnly | kFast, HExists, kKey},
                        {"hget", 3, kReadOnly | kFast, HGet, kKey},
                        {"hgetall", 2, kReadOnly, HGetAll, kKey},
                        {"hincrby", 4, kGrows | kFast, HIncrBy, kKey},
                        {"hincrbyfloat", 4, kGrows | kFast, HIncrByFloat, kKey},
                        {"hkeys", 2, kReadOnly, HKeys, kKey},
                        {"hlen", 2, kReadOnly | kFast, HLen, kKey},
                        {"hmget", -3, kReadOnly | kFast, HMGet, kKey},
                        {"hmset", -4, kGrows | kFast, HSet<true>, kKey},
                        {"hrandfield", -2, kReadOnly, HRandField, kKey},
                        {"hscan", -3, kReadOnly, HScan, kKey},
                        {"hset", -4, kGrows | kFast, HSet<false>, kKey},
                        {"hsetnx", 4, kGrows | kFast, HSetNx, kKey},
                        {"hstrlen", 3, kReadOnly | kFast, HStrlen, kKey},
                        {"hvals", 2, kReadOnly, HVals, kKey},
                    });
}

}  // namespace vigil::redis
