#include "vigil/redis/acl/request.h"

#include <iterator>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis::acl {
namespace {

// By default, a read command needs read access to its keys, and a write command needs both read and
// write access. The commands in this table need less. Each row gives the access to the first key,
// the access to the other keys, and the command names.
constexpr std::pair<KeyAccess, std::string_view> kLesserAccess[] = {
    {{kAny, kAny},
     "exists hexists hlen hstrlen llen memory|usage object|encoding object|freq object|idletime "
     "object|refcount scard sismember strlen touch type watch xlen zcard"},
    {{kWrite, kWrite},
     "append cache.clear cache.guard cache.invalidate cache.invalidatetag cache.set del expire "
     "expireat geoadd "
     "hdel hexpire hexpireat hmset hpersist hpexpire hpexpireat hset hsetnx linsert lpush lpushx "
     "lrem lset ltrim mset msetnx persist pexpire pexpireat pfadd psetex restore rpush rpushx "
     "hsetex msetex queue.push sadd setex setnx setrange srem unlink xack xadd xautoclaim xclaim "
     "xdel xgroup|create xgroup|createconsumer xgroup|delconsumer xgroup|destroy xgroup|setid "
     "xsetid xtrim zadd zrem zremrangebylex zremrangebyrank zremrangebyscore"},
    {{kWrite, kRead},
     "bitop geosearchstore sdiffstore sinterstore sunionstore zdiffstore zinterstore zrangestore "
     "zunionstore"},
    {{kRead, kWrite}, "copy georadius georadiusbymember sort"},
    {{kRead, kRead}, "xreadgroup"},
    {{kReadWrite, kWrite}, "blmove brpoplpush lmove rename renamenx rpoplpush smove"},
    {{kReadWrite, kRead}, "pfmerge"}};

Permission AccessOfSet(Arguments arguments) {
  for (size_t i = 3; i < arguments.size(); ++i) {
    if (Is(arguments[i], "get")) return kReadWrite;
  }
  return kWrite;
}

Permission AccessOfBitField(Arguments arguments) {
  size_t i = 2;
  while (i < arguments.size() && (Is(arguments[i], "get") || Is(arguments[i], "overflow")))
    i += Is(arguments[i], "get") ? 3 : 2;
  return i == arguments.size() ? kRead : kReadWrite;
}

}  // namespace

Categories CategoryNamed(std::string_view name) {
  for (size_t i = 0; i < std::size(kCategoryNames); ++i) {
    if (Is(name, kCategoryNames[i])) return 1u << i;
  }
  return 0;
}

KeyAccess KeyAccessOf(std::string_view command, Arguments arguments, bool writes) {
  static const auto* const lesser = [] {
    auto* const map = new absl::flat_hash_map<std::string_view, KeyAccess>;
    for (const auto& [access, names] : kLesserAccess) {
      for (const std::string_view name : SplitAtSpaces(names)) map->emplace(name, access);
    }
    return map;
  }();
  if (command == "set") return {AccessOfSet(arguments)};
  if (command == "bitfield") return {AccessOfBitField(arguments)};
  if (const auto found = lesser->find(command); found != lesser->end()) return found->second;
  const Permission all = writes ? kReadWrite : kRead;
  return {all, all};
}

}  // namespace vigil::redis::acl
