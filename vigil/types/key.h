// KeyHandle: operations that work on keys of several types, and the less common string commands.
// handle.h describes what all handles have in common.
//
//   node->Key("cart:42").CopyTo("cart:42", {.database = 3});
//   node->Key("users").Sort({.by = "user:*->age", .get = {"user:*->name"}, .count = 10});
#ifndef VIGIL_TYPES_KEY_H_
#define VIGIL_TYPES_KEY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "vigil/types/handle.h"

#pragma GCC visibility push(default)
namespace vigil {

struct CopyOptions {
  bool replace = false;  // overwrite the destination if it exists
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};
  // The database of the destination. Defaults to the handle's database.
  std::optional<int> database = {};
};

// A *pattern* looks up a value for each element, by substituting the element for the first `*`.
// "age:*" refers to a string key, and "user:*->age" to a field of a hash. A sort with such a
// pattern locks all keys, and in a transaction it needs TransactOptions::all_keys.
struct SortOptions {
  // If set, sorts by the values of this pattern in place of the elements. A missing value counts as
  // 0, or sorts first with `as_text`. If the pattern has no `*`, a list or a sorted set keeps its
  // order, and a set is sorted as text.
  Owned<std::optional<std::string>> by = {};
  // If not empty, the values of these patterns are returned in place of each element. "#" stands
  // for the element itself.
  Owned<std::vector<std::string>> get = {};
  uint64_t offset = 0;  // how many of the sorted elements to skip
  uint64_t count = UINT64_MAX;
  bool reverse = false;
  bool as_text = false;  // compare bytes, not numbers
};

template <typename Target = WriteCommands>
class KeyHandle : public Handle {
 public:
  KeyHandle(Target& target, const KeyName& key) : Handle(target, key) {}

  // Copies the value and its expiry to the key `to` (COPY). Returns false if this key does not
  // exist, or if `to` exists and options.replace is false. Returns kInvalidArgument if `to` is this
  // key, or if the value exceeds the size limit of a batch.
  WriteOf<Target, bool> CopyTo(OneString to, const CopyOptions& options = {}) const;
  // Like CopyTo, but also deletes this key (MOVE). Within one database use Rename, which accepts a
  // collection of any size.
  WriteOf<Target, bool> MoveTo(OneString to, const CopyOptions& options = {}) const;
  // These are deleted because {"x", 3} would otherwise become a string_view of three bytes. Write
  // `CopyTo("x", {.database = 3})`.
  void CopyTo(std::pair<std::string_view, int>, const CopyOptions& = {}) const = delete;
  void MoveTo(std::pair<std::string_view, int>, const CopyOptions& = {}) const = delete;

  // --- Operations on a list, a set or a sorted set.

  // Returns the sorted elements (SORT_RO), with nullopt where a `get` pattern finds no value.
  // Returns kInvalidArgument if a numeric sort meets a value that is not a number.
  ReadOf<Target, std::vector<std::optional<std::string>>> Sort(const SortOptions& how = {}) const;
  // Replaces the key `list` with the result of Sort, using "" for nullopt, and returns the number
  // of values (SORT with STORE). If the result is empty, `list` is deleted.
  WriteOf<Target, uint64_t> SortInto(OneString list, const SortOptions& how = {},
                                     const AckOptions& options = {}) const;

  // --- Operations on a string. The GetAnd methods return kNotFound if there is no such key.

  // Returns the value and deletes the key (GETDEL). If the deletion does not reach its Ack, the
  // call returns an error and no value, whereas a pop would return its element. A failover could
  // undo such a deletion, and a one-time token would then be handed out twice.
  WriteOf<Target, std::string> GetAndDelete(const AckOptions& options = {}) const;
  // These return the value, and set its expiry like WriteCommands::Expire and ExpireAt (GETEX).
  WriteOf<Target, std::string> GetAndExpire(Duration ttl, const AckOptions& options = {}) const;
  WriteOf<Target, std::string> GetAndExpireAt(absl::Time at, const AckOptions& options = {}) const;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_KEY_H_
