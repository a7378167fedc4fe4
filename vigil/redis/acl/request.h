// AccessRequest: one call of a command, as far as rights are concerned. Pure.
#ifndef VIGIL_REDIS_ACL_REQUEST_H_
#define VIGIL_REDIS_ACL_REQUEST_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "vigil/redis/resp/request_parser.h"

namespace vigil::redis::acl {

// In Redis' order. Bit i of Categories stands for the i-th.
inline constexpr std::string_view kCategoryNames[] = {
    "keyspace", "read",   "write",       "set",       "sortedset",  "list",        "hash",
    "string",   "bitmap", "hyperloglog", "geo",       "stream",     "pubsub",      "admin",
    "fast",     "slow",   "blocking",    "dangerous", "connection", "transaction", "scripting"};
using Categories = uint32_t;

// In any case, without the @. 0: there is no such category.
Categories CategoryNamed(std::string_view name);

// What a command does to a key. kAny: it learns only its existence, type or size, which
// each pattern allows.
enum Permission : uint8_t { kAny = 0, kRead = 1, kWrite = 2, kReadWrite = 3 };

struct KeyAccess {
  Permission first = kAny;
  Permission others = kAny;
};
// `command` is in lower case. `writes`: it is of the category @write, or may be.
KeyAccess KeyAccessOf(std::string_view command, Arguments arguments, bool writes);

// It refers to the command's name and arguments.
struct AccessRequest {
  struct Key {
    std::string_view name;
    Permission access;
  };

  std::string_view command;  // "get", "config|set"
  Categories categories = 0;
  std::string_view first_argument = {};
  absl::InlinedVector<Key, 4> keys = {};
  bool reads_any_key = false;
  Arguments channels = {};
  bool channels_are_patterns = false;
};

struct Denial {
  // In the order in which they are checked.
  enum Reason : uint8_t { kCommand = 0, kKey = 1, kChannel = 2 };

  Reason reason;
  size_t position;          // among the keys or the channels
  std::string_view object;  // the command, key or channel
};

}  // namespace vigil::redis::acl

#endif  // VIGIL_REDIS_ACL_REQUEST_H_
