// The OBJECT command. Vigil uses none of Redis' encodings. So OBJECT ENCODING reports the encoding
// that Redis 7.4 would choose for the key's current content.
#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/redis/resp/text.h"
#include "vigil/redis/types/groups.h"
#include "vigil/types/hash.h"
#include "vigil/types/set.h"
#include "vigil/types/sorted_set.h"

namespace vigil::redis {
namespace {

// Returns true if `collection` has at most `max_size` elements, and `fits` accepts each element.
// Returns false if the collection is too large to read.
bool IsCompact(const auto& collection, size_t max_size, const auto& fits) {
  if (collection.Size().value_or(0) > max_size) return false;
  const auto all = collection.Sample({.count = max_size});
  return all.ok() && std::ranges::all_of(*all, fits);
}

bool HasExpiringField(const HashHandle<>& hash) {
  const auto times = hash.ExpiresAt(hash.Fields().value_or(std::vector<std::string>()));
  return times.ok() &&
         std::ranges::any_of(*times, [](const auto& at) { return at != absl::InfiniteFuture(); });
}

std::string_view EncodingOf(Call& call, const KeyName& key, const ValueView& value) {
  const RedisServerOptions::Encodings limits = call.service().options()->encodings;
  const auto short_field = [&](const auto& entry) {
    const auto& [field, text] = entry;
    return std::max(field.size(), text.size()) <= limits.max_hash_value_bytes;
  };
  const auto short_member = [&](const ScoredMember& each) {
    return each.member.size() <= limits.max_sorted_set_value_bytes;
  };
  const auto integer = [](std::string_view text) { return ParseInteger(text).has_value(); };
  const auto short_text = [&](std::string_view text) {
    return text.size() <= limits.max_set_value_bytes;
  };
  constexpr size_t kListPackBytesMax = 8 << 10;  // Redis' default size limit for a listpack.
  Transaction& data = call.data();
  switch (value.type) {
    case ValueType::kHash:
      if (!IsCompact(data.Hash(key), limits.max_hash_entries, short_field)) return "hashtable";
      return HasExpiringField(data.Hash(key)) ? "listpackex" : "listpack";
    case ValueType::kSet:
      if (IsCompact(data.UnorderedSet(key), limits.max_intset_entries, integer)) return "intset";
      return IsCompact(data.UnorderedSet(key), limits.max_set_entries, short_text) ? "listpack"
                                                                                   : "hashtable";
    case ValueType::kSortedSet:
      return IsCompact(data.SortedSet(key), limits.max_sorted_set_entries, short_member)
                 ? "listpack"
                 : "skiplist";
    case ValueType::kList:
      return data.Inspect(key.name, {key.database})->memory_bytes <= kListPackBytesMax
                 ? "listpack"
                 : "quicklist";
    case ValueType::kStream:
      return "stream";
    case ValueType::kString:
      break;
  }
  constexpr size_t kEmbeddedBytesMax = 44;
  if (integer(value.data)) return "int";
  return value.data.size() <= kEmbeddedBytesMax ? "embstr" : "raw";
}

void ObjectEncoding(Call& call) {
  const auto value = call.Get(call[2]);
  if (!value) return call.reply.Null();
  call.reply.Bulk(EncodingOf(call, {call[2], {call.database()}}, *value));
}

void ObjectRefCount(Call& call) {
  if (call.Inspect(call[2])) {
    call.reply.Integer(1);
  } else {
    call.reply.Null();
  }
}

void ObjectIdleTime(Call& call) {
  const auto key = call.Inspect(call[2]);
  if (!key) return call.reply.Null();
  if (key->frequency) {
    return call.reply.Error("ERR An LFU maxmemory policy is selected, idle time not tracked.");
  }
  call.reply.Integer(absl::ToInt64Seconds(key->idle.value_or(absl::ZeroDuration())));
}

void ObjectFreq(Call& call) {
  const auto key = call.Inspect(call[2]);
  if (!key) return call.reply.Null();
  if (key->frequency) return call.reply.Integer(*key->frequency);
  call.reply.Error("ERR An LFU maxmemory policy is not selected, access frequency not tracked.");
}

}  // namespace

void AddObjectCommands(CommandTable& table) {
  table.Add("keyspace", {
                            {"object|encoding", 3, kReadOnly, ObjectEncoding, kSecondKey},
                            {"object|freq", 3, kReadOnly, ObjectFreq, kSecondKey},
                            {"object|idletime", 3, kReadOnly, ObjectIdleTime, kSecondKey},
                            {"object|refcount", 3, kReadOnly, ObjectRefCount, kSecondKey},
                        });
}

}  // namespace vigil::redis
