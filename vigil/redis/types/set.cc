// The commands of sets.
#include "vigil/types/set.h"

#include <cstdint>
#include <string>
#include <vector>

#include "vigil/redis/resp/text.h"
#include "vigil/redis/types/arguments.h"
#include "vigil/redis/types/groups.h"
#include "vigil/redis/types/members.h"

namespace vigil::redis {
namespace {

SetHandle<> SetOf(Call& call, size_t i = 1) { return call.data().UnorderedSet(call.Key(i)); }

// Returns the keys in the arguments [begin, end), and records a lookup of each key (see Call::Key).
Arguments OtherSets(Call& call, size_t begin, size_t end) {
  for (size_t i = begin; i < end; ++i) call.Key(i);
  return call.arguments.subspan(begin, end - begin);
}

void ReplyAsSet(Call& call, const std::vector<std::string>& members) {
  call.reply.Set(members.size());
  for (const std::string& member : members) call.reply.Bulk(member);
}

void SAdd(Call& call) {
  if (ReplyCount(call, SetOf(call).AddMany(call.arguments.subspan(2))))
    call.Notify(EventClass::kSet, "sadd", call[1]);
}

void SRem(Call& call) {
  if (ReplyCount(call, SetOf(call).RemoveMany(call.arguments.subspan(2))))
    NotifyRemoval(call, EventClass::kSet, "srem", call[1]);
}

void SMove(Call& call) {
  const bool was_there = SetOf(call, 2).Contains(call[3]).value_or(false);
  if (!ReplyCount(call, SetOf(call).MoveTo(call[2], call[3])) || call[1] == call[2]) return;
  NotifyRemoval(call, EventClass::kSet, "srem", call[1]);
  if (!was_there) call.Notify(EventClass::kSet, "sadd", call[2]);
}

void SPop(Call& call) {
  if (call.size() > 3) return call.reply.Error(kSyntaxError);
  const auto count = ParsePopCount(call);
  if (!count) return;
  const auto popped = SetOf(call).PopMany(*count);
  if (!call.Check(popped)) return;
  const std::vector<std::string>& members = popped->value;
  if (!members.empty()) NotifyRemoval(call, EventClass::kSet, "spop", call[1]);
  if (call.size() == 3) return ReplyAsSet(call, members);
  if (members.empty()) {
    call.reply.Null();
  } else {
    call.reply.Bulk(members[0]);
  }
}

void SCard(Call& call) { ReplyCount(call, SetOf(call).Size()); }

void SIsMember(Call& call) { ReplyCount(call, SetOf(call).Contains(call[2])); }

void SMIsMember(Call& call) {
  const auto found = SetOf(call).ContainsMany(call.arguments.subspan(2));
  if (!call.Check(found)) return;
  call.reply.Array(found->size());
  for (const bool each : *found) call.reply.Integer(each);
}

void SScan(Call& call) {
  if (const auto scan = ParseScan(call, ValueType::kSet))
    ReplyScanOfNames(call, SetOf(call).Scan(*scan));
}

void SRandMember(Call& call) {
  if (call.size() > 3) return call.reply.Error(kSyntaxError);
  if (const auto sample = ParseSample(call, {}))
    ReplySampleOfNames(call, SetOf(call).Sample(*sample));
}

template <auto combine>
void SCombine(Call& call) {
  const auto members = (SetOf(call).*combine)(OtherSets(call, 2, call.size()));
  if (call.Check(members)) ReplyAsSet(call, *members);
}

template <auto store>
void SStore(Call& call) {
  StoreResult(call, EventClass::kSet, call.command.name, call[1],
              [&] { return (SetOf(call).*store)(call.arguments.subspan(2), {}); });
}

void SInterCard(Call& call) {
  const int64_t keys = ParseInteger(call[1]).value_or(0);
  if (keys < 1) return call.reply.Error("ERR numkeys should be greater than 0");
  const size_t end = 2 + static_cast<size_t>(keys);
  if (end > call.size())
    return call.reply.Error("ERR Number of keys can't be greater than number of args");
  if (const auto limit = ParseIntersectionLimit(call, end))
    ReplyCount(call, SetOf(call, 2).IntersectionSize(OtherSets(call, 3, end), *limit));
}

}  // namespace

void AddSetCommands(CommandTable& table) {
  using Sets = SetHandle<>;
  table.Add("set", {
                       {"sadd", -3, kGrows | kFast, SAdd, kKey},
                       {"scard", 2, kReadOnly | kFast, SCard, kKey},
                       {"sdiff", -2, kReadOnly, SCombine<&Sets::Difference>, kEachKey},
                       {"sdiffstore", -3, kGrows, SStore<&Sets::StoreDifference>, kEachKey},
                       {"sinter", -2, kReadOnly, SCombine<&Sets::Intersection>, kEachKey},
                       {"sintercard", -3, kReadOnly, SInterCard, KeySpec::Counted(1)},
                       {"sinterstore", -3, kGrows, SStore<&Sets::StoreIntersection>, kEachKey},
                       {"sismember", 3, kReadOnly | kFast, SIsMember, kKey},
                       {"smembers", 2, kReadOnly, SCombine<&Sets::Intersection>, kKey},
                       {"smismember", -3, kReadOnly | kFast, SMIsMember, kKey},
                       {"smove", 4, kWrite | kFast, SMove, kTwoKeys},
                       {"spop", -2, kWrite | kFast, SPop, kKey},
                       {"srandmember", -2, kReadOnly, SRandMember, kKey},
                       {"srem", -3, kWrite | kFast, SRem, kKey},
                       {"sscan", -3, kReadOnly, SScan, kKey},
                       {"sunion", -2, kReadOnly, SCombine<&Sets::Union>, kEachKey},
                       {"sunionstore", -3, kGrows, SStore<&Sets::StoreUnion>, kEachKey},
                   });
}

}  // namespace vigil::redis
