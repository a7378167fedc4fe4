// Redis' commands on lists.
#include "vigil/types/list.h"

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "vigil/redis/resp/text.h"
#include "vigil/redis/types/arguments.h"
#include "vigil/redis/types/groups.h"

namespace vigil::redis {
namespace {

ListHandle<> ListAt(Call& call, size_t i) { return call.data().List(call.Key(i)); }

std::optional<ListEnd> ParseListEnd(Call& call, size_t i) {
  if (Is(call[i], "left")) return ListEnd::kFront;
  if (Is(call[i], "right")) return ListEnd::kBack;
  return Refuse(call, kSyntaxError);
}

// Splits a signed number into a list end and a distance. A negative number counts from the back.
struct ListDistance {
  explicit ListDistance(int64_t number)
      : from(number < 0 ? ListEnd::kBack : ListEnd::kFront),
        steps(number < 0 ? -static_cast<uint64_t>(number) : static_cast<uint64_t>(number)) {}
  ListEnd from;
  uint64_t steps;
};

void NotifyListPush(Call& call, ListEnd end, std::string_view key) {
  call.Notify(EventClass::kList, end == ListEnd::kFront ? "lpush" : "rpush", key);
}

void NotifyListPop(Call& call, ListEnd end, std::string_view key) {
  NotifyRemoval(call, EventClass::kList, end == ListEnd::kFront ? "lpop" : "rpop", key);
}

// --- Reading

void LLen(Call& call) { ReplyCount(call, ListAt(call, 1).Size()); }

void LIndex(Call& call) {
  // Look up the key even if the index is not a number, using index 0. As in Redis, a missing key or
  // a wrong type is reported in preference to the invalid index.
  const auto value = ListAt(call, 1).Get(ParseInteger(call[2]).value_or(0));
  if (!CheckUnlessMissing(call, value)) return;
  if (!value.ok()) return call.reply.Null();
  if (call.Integer(2)) call.reply.Bulk(*value);
}

void LRange(Call& call) {
  const auto first = call.Integer(2);
  if (!first) return;
  const auto last = call.Integer(3);
  if (!last) return;
  const auto values = ListAt(call, 1).Range(*first, *last);
  if (call.Check(values)) call.reply.Bulks(*values);
}

void LPos(Call& call) {
  ListFindOptions options{.count = 1};
  bool counted = false;
  for (size_t i = 3; i < call.size(); i += 2) {
    if (i + 1 == call.size()) return call.reply.Error(kSyntaxError);
    if (Is(call[i], "rank")) {
      const auto rank = call.Integer(i + 1);
      if (!rank) return;
      if (*rank == INT64_MIN) return call.reply.Error(kNotNegatableError);
      if (*rank == 0)
        return call.reply.Error(
            "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or "
            "use negative to start from the end of the list");
      const ListDistance match(*rank);
      options.from = match.from;
      options.skip = match.steps - 1;
    } else if (Is(call[i], "count")) {
      const auto count = ParseAtLeast(call, i + 1, 0, "ERR COUNT can't be negative");
      if (!count) return;
      options.count = *count == 0 ? UINT64_MAX : *count;
      counted = true;
    } else if (Is(call[i], "maxlen")) {
      const auto within = ParseAtLeast(call, i + 1, 0, "ERR MAXLEN can't be negative");
      if (!within) return;
      options.within = *within == 0 ? UINT64_MAX : *within;
    } else {
      return call.reply.Error(kSyntaxError);
    }
  }
  const auto indexes = ListAt(call, 1).Find(call[2], options);
  if (!call.Check(indexes)) return;
  if (!counted && indexes->empty()) return call.reply.Null();
  if (counted) call.reply.Array(indexes->size());
  for (const int64_t index : *indexes) call.reply.Integer(index);
}

// --- Changing

template <ListEnd kEnd, bool kOnlyIfExists = false>
void LPush(Call& call) {
  const auto size =
      ListAt(call, 1).PushMany(kEnd, call.arguments.subspan(2), {.only_if_exists = kOnlyIfExists});
  if (ReplyCount(call, size)) NotifyListPush(call, kEnd, call[1]);
}

void LInsert(Call& call) {
  const bool after = Is(call[2], "after");
  if (!after && !Is(call[2], "before")) return call.reply.Error(kSyntaxError);
  const auto list = ListAt(call, 1);
  const auto size =
      after ? list.InsertAfter(call[3], call[4]) : list.InsertBefore(call[3], call[4]);
  if (!CheckUnlessMissing(call, size)) return;
  if (!size.ok()) return call.reply.Integer(call.Inspect(call[1]) ? -1 : 0);
  call.Notify(EventClass::kList, "linsert", call[1]);
  call.reply.Integer(static_cast<int64_t>(size->value));
}

void LSet(Call& call) {
  // Replace an index that is not a number by one that is out of range. So, as in Redis, a missing
  // key or a wrong type is reported in preference to the invalid index.
  const auto set = ListAt(call, 1).Set(ParseInteger(call[2]).value_or(INT64_MAX), call[3]);
  if (absl::IsOutOfRange(set.status()) && !call.Integer(2)) return;
  if (!call.Check(set)) return;
  call.Notify(EventClass::kList, "lset", call[1]);
  call.reply.Ok();
}

void LRem(Call& call) {
  const auto count = call.Integer(2);
  if (!count) return;
  const ListDistance matches(*count == 0 ? INT64_MAX : *count);
  const auto removed =
      ListAt(call, 1).Remove(call[3], {.from = matches.from, .count = matches.steps});
  if (ReplyCount(call, removed)) NotifyRemoval(call, EventClass::kList, "lrem", call[1]);
}

void LTrim(Call& call) {
  const auto first = call.Integer(2);
  if (!first) return;
  const auto last = call.Integer(3);
  if (!last) return;
  const auto removed = ListAt(call, 1).Trim(*first, *last);
  if (!call.Check(removed)) return;
  if (removed->value > 0 || call.Inspect(call[1]))
    NotifyRemoval(call, EventClass::kList, "ltrim", call[1]);
  call.reply.Ok();
}

// --- Popping

// Pops from the first of `keys` that exists. On failure, replies with the error and returns
// nullopt.
std::optional<PoppedValues> PopLists(Call& call, Arguments keys, ListEnd end, uint64_t count) {
  auto popped = call.data().List({keys[0], {call.database()}}).PopAny(keys.subspan(1), end, count);
  if (!call.Check(popped)) return std::nullopt;
  if (!popped->value.values.empty()) NotifyListPop(call, end, popped->value.key);
  return std::move(popped->value);
}

template <ListEnd kEnd>
void LPop(Call& call) {
  if (call.size() > 3) return call.reply.Error(WrongArityError(call.command.name));
  const bool counted = call.size() == 3;
  const auto count = ParsePopCount(call);
  if (!count) return;
  const auto popped = PopLists(call, call.arguments.subspan(1, 1), kEnd, *count);
  if (!popped) return;
  if (popped->values.empty() && popped->remaining == 0)
    return counted ? call.reply.NullArray() : call.reply.Null();
  if (counted) {
    call.reply.Bulks(popped->values);
  } else {
    call.reply.Bulk(popped->values[0]);
  }
}

template <ListEnd kEnd>
void BLPop(Call& call) {
  const auto timeout = ParseTimeout(call, call.size() - 1);
  if (!timeout) return;
  const auto popped = PopLists(call, call.arguments.subspan(1, call.size() - 2), kEnd, 1);
  if (!popped) return;
  if (popped->values.empty()) {
    call.Block(*timeout);
    return call.reply.NullArray();
  }
  call.reply.Bulks({popped->key, popped->values[0]});
}

// Implements LMPOP and BLMPOP.
void LMPop(Call& call) {
  const auto pop = ParseMultiPop(call, "left", "right");
  if (!pop) return;
  const auto popped =
      PopLists(call, pop->keys, pop->from_back ? ListEnd::kBack : ListEnd::kFront, pop->count);
  if (!popped) return;
  if (popped->values.empty()) {
    if (pop->timeout) call.Block(*pop->timeout);
    return call.reply.NullArray();
  }
  call.reply.Array(2);
  call.reply.Bulk(popped->key);
  call.reply.Bulks(popped->values);
}

void MoveBetweenLists(Call& call, ListEnd from, ListEnd to) {
  std::optional<absl::Duration> timeout;
  if (call.command.has(kBlocking)) {
    timeout = ParseTimeout(call, call.size() - 1);
    if (!timeout) return;
  }
  const auto moved = ListAt(call, 1).MoveTo(call[2], from, to);
  if (!CheckUnlessMissing(call, moved)) return;
  if (!moved.ok()) {
    if (timeout) call.Block(*timeout);
    return call.reply.Null();
  }
  NotifyListPush(call, to, call[2]);
  NotifyListPop(call, from, call[1]);
  call.reply.Bulk(moved->value);
}

// Implements LMOVE and BLMOVE.
void LMove(Call& call) {
  const auto from = ParseListEnd(call, 3);
  if (!from) return;
  if (const auto to = ParseListEnd(call, 4)) MoveBetweenLists(call, *from, *to);
}

// Implements RPOPLPUSH and BRPOPLPUSH.
void RPopLPush(Call& call) { MoveBetweenLists(call, ListEnd::kBack, ListEnd::kFront); }

}  // namespace

void AddListCommands(CommandTable& table) {
  constexpr ListEnd kLeft = ListEnd::kFront;
  constexpr ListEnd kRight = ListEnd::kBack;
  table.Add("list", {
                        {"blmove", 6, kGrows | kBlocking, LMove, kTwoKeys},
                        {"blmpop", -5, kWrite | kBlocking, LMPop, KeySpec::Counted(2)},
                        {"blpop", -3, kWrite | kBlocking, BLPop<kLeft>, {1, -2, 1}},
                        {"brpop", -3, kWrite | kBlocking, BLPop<kRight>, {1, -2, 1}},
                        {"brpoplpush", 4, kGrows | kBlocking, RPopLPush, kTwoKeys},
                        {"lindex", 3, kReadOnly, LIndex, kKey},
                        {"linsert", 5, kGrows, LInsert, kKey},
                        {"llen", 2, kReadOnly | kFast, LLen, kKey},
                        {"lmove", 5, kGrows, LMove, kTwoKeys},
                        {"lmpop", -4, kWrite, LMPop, KeySpec::Counted(1)},
                        {"lpop", -2, kWrite | kFast, LPop<kLeft>, kKey},
                        {"lpos", -3, kReadOnly, LPos, kKey},
                        {"lpush", -3, kGrows | kFast, LPush<kLeft>, kKey},
                        {"lpushx", -3, kGrows | kFast, LPush<kLeft, true>, kKey},
                        {"lrange", 4, kReadOnly, LRange, kKey},
                        {"lrem", 4, kWrite, LRem, kKey},
                        {"lset", 4, kGrows, LSet, kKey},
                        {"ltrim", 4, kWrite, LTrim, kKey},
                        {"rpop", -2, kWrite | kFast, LPop<kRight>, kKey},
                        {"rpoplpush", 3, kGrows, RPopLPush, kTwoKeys},
                        {"rpush", -3, kGrows | kFast, LPush<kRight>, kKey},
                        {"rpushx", -3, kGrows | kFast, LPush<kRight, true>, kKey},
                    });
}

}  // namespace vigil::redis
