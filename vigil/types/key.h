// KeyHandle: what works on keys of several types, and the rarer commands of strings. See
// handle.h for what holds for all handles.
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
  Duration timeout = absl::Seconds(5);
  // Of the destination; by default that of the handle.
  std::optional<int> database = {};
};

// In a *pattern*, the element takes the place of the first `*`. "age:*" is then the value
// of a string, and "user:*->age" a field of a hash. A sort with such a pattern holds up all
// other keys, and in a transaction it needs TransactOptions::all_keys.
struct SortOptions {
  // Sort by this pattern, not by the elements. A missing value is 0, or the first text.
  // Without a `*`, a list or a sorted set keeps its order, and a set is sorted as text.
  Owned<std::optional<std::string>> by = {};
  // Return these patterns for each element, in place of it. "#" is the element.
  Owned<std::vector<std::string>> get = {};
  uint64_t offset = 0;  // how many of the sorted elements to skip
  uint64_t count = UINT64_MAX;
  bool reverse = false;
  bool as_text = false;  // compare bytes, not numbers
};

struct CommonSubsequence {
  // Bytes that follow each other in both strings.
  struct Run {
    int64_t offset = 0;
    int64_t other_offset = 0;
    int64_t size = 0;
  };

  std::vector<Run> runs;  // from the front
  std::string bytes;      // of all runs
};

template <typename Target = WriteCommands>
class KeyHandle : public Handle {
 public:
  KeyHandle(Target& target, const KeyName& key) : Handle(target, key) {}

  // Copies the value and its expiry (COPY).
  // False: this key does not exist, or `to` does and is not replaced.
  // kInvalidArgument: `to` is this key, or the value does not fit into a batch.
  WriteOf<Target, bool> CopyTo(std::string_view to, const CopyOptions& options = {}) const;
  // Likewise, and deletes this key (MOVE). Within a database use Rename, which takes a
  // collection of any size.
  WriteOf<Target, bool> MoveTo(std::string_view to, const CopyOptions& options = {}) const;
  // Write `CopyTo("x", {.database = 3})`: {"x", 3} would be taken for three bytes.
  void CopyTo(std::pair<std::string_view, int>, const CopyOptions& = {}) const = delete;
  void MoveTo(std::pair<std::string_view, int>, const CopyOptions& = {}) const = delete;

  // --- For a list, a set or a sorted set.

  // Its elements in order (SORT_RO). nullopt: a pattern of `get` names nothing.
  // kInvalidArgument: what it shall compare as a number is none.
  ReadOf<Target, std::vector<std::optional<std::string>>> Sort(const SortOptions& how = {}) const;
  // Replaces the key `list` by these values, with "" for nullopt, and returns their number
  // (SORT with STORE). If there are none, it deletes that key.
  WriteOf<Target, uint64_t> SortInto(std::string_view list, const SortOptions& how = {},
                                     const AckOptions& options = {}) const;

  // --- For a string. kNotFound: there is no such key.

  // GETDEL. Unlike a pop it fails if its Ack is missed: a token is not given out twice.
  WriteOf<Target, std::string> GetAndDelete(const AckOptions& options = {}) const;
  // With the effect of WriteCommands::Expire and ExpireAt (GETEX).
  WriteOf<Target, std::string> GetAndExpire(Duration ttl, const AckOptions& options = {}) const;
  WriteOf<Target, std::string> GetAndExpireAt(absl::Time at, const AckOptions& options = {}) const;
  // As WriteCommands::IncrementFloat, with more digits than a double has (INCRBYFLOAT).
  WriteOf<Target, std::string> IncrementDecimal(std::string_view delta,
                                                const AckOptions& options = {}) const;
  // LCS. A missing key is an empty string. Time and memory grow with the product of the two
  // sizes; from about 2^27 on that is Reason::kTooLarge.
  ReadOf<Target, CommonSubsequence> LongestCommonSubsequence(std::string_view other_key) const;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_KEY_H_
