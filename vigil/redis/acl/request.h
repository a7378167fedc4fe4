// AccessRequest describes one call of a command for the purpose of an ACL check: the command, and
// the keys and channels that it uses.
#ifndef VIGIL_REDIS_ACL_REQUEST_H_
#define VIGIL_REDIS_ACL_REQUEST_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "vigil/redis/resp/request_parser.h"

namespace vigil::redis::acl {

// The names of the ACL categories, in Redis' order. Bit i of Categories stands for the i-th name.
inline constexpr std::string_view kCategoryNames[] = {
    "keyspace", "read",   "write",       "set",       "sortedset",  "list",        "hash",
    "string",   "bitmap", "hyperloglog", "geo",       "stream",     "pubsub",      "admin",
    "fast",     "slow",   "blocking",    "dangerous", "connection", "transaction", "scripting"};
using Categories = uint32_t;

// Returns the bit of the category `name`, or 0 if there is no such category. `name` is
// case-insensitive and has no leading @.
Categories CategoryNamed(std::string_view name);

// The access that a command needs to a key. kAny means that the command only learns the key's
// existence, type or size. Any matching key pattern allows kAny.
enum Permission : uint8_t { kAny = 0, kRead = 1, kWrite = 2, kReadWrite = 3 };

struct KeyAccess {
  Permission first = kAny;
  Permission others = kAny;
};
// Returns the access that a command needs to its first key and to its other keys. `command` is in
// lower case. `writes` is true if the command is in the category @write, or may write.
KeyAccess KeyAccessOf(std::string_view command, Arguments arguments, bool writes);

// Lifetime: a request points into the command's name and arguments, which must outlive it.
struct AccessRequest {
  struct Key {
    std::string_view name;
    Permission access;
  };

  std::string_view command;  // For example, "get" or "config|set".
  Categories categories = 0;
  std::string_view first_argument = {};
  absl::InlinedVector<Key, 4> keys = {};
  bool reads_any_key = false;
  Arguments channels = {};
  bool channels_are_patterns = false;
};

struct Denial {
  // The reasons are listed in the order in which they are checked.
  enum Reason : uint8_t { kCommand = 0, kKey = 1, kChannel = 2 };

  Reason reason;
  size_t index;             // The index of the denied key or channel in the request.
  std::string_view object;  // The name of the denied command, key or channel.
};

}  // namespace vigil::redis::acl

#endif  // VIGIL_REDIS_ACL_REQUEST_H_
