// KeyHandle: what works on keys of several types, and the rarer commands of strings. See
// handle.h for what holds for all handles.
//
//   node->Key("cart:42").CopyTo({"cart:42", 3});  // into database 3
//   node->Key("users").Sort({.by = "user:*->age", .get = {"user:*->name"}, .count = 10});
#ifndef VIGIL_TYPES_KEY_H_
#define VIGIL_TYPES_KEY_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "vigil/types/handle.h"

#pragma GCC visibility push(default)
namespace vigil {

struct CopyOptions {
  bool replace = false;  // overwrite the destination if it exists
  Ack ack = Ack::Default();
  Duration timeout = absl::Seconds(5);
};

// In a *pattern*, the element takes the place of the first `*`. "age:*" is then the value
// of a string, and "user:*->age" a field of a hash. A sort with such a pattern holds up all
// other keys, and in a transaction it needs TransactOptions::all_keys.
struct SortOptions {
  // Sort by this pattern, not by the elements. A missing value is 0, or the first text.
  // Without a `*`, a list or a sorted set keeps its order, and a set is sorted as text.
  std::optional<std::string> by = {};
  // Return these patterns for each element, in place of it. "#" is the element.
  std::vector<std::string> get = {};
  uint64_t offset = 0;  // how many of the sorted elements to skip
  uint64_t count = UINT64_MAX;
  bool reverse = false;
  bool as_text = false;  // compare bytes, not numbers

  static auto Members(auto& self) {
    return std::tie(self.by, self.get, self.offset, self.count, self.reverse,
                    self.as_text);
  }
};

struct CommonSubsequence {
  // Bytes that follow each other in both strings.
  struct Run {
    int64_t offset = 0;
    int64_t other_offset = 0;
    int64_t size = 0;

    static auto Members(auto& self) {
      return std::tie(self.offset, self.other_offset, self.size);
    }
  };

  std::vector<Run> runs;  // from the front
  std::string bytes;      // of all runs

  static auto Members(auto& self) { return std::tie(self.runs, self.bytes); }
};

template <typename Target = WriteCommands>
class KeyHandle : public Handle<Target> {
 public:
  using Handle<Target>::Handle;

  // Copies the value and its expiry (COPY). As in every KeyName, the database of `to` is 0
  // unless it is given. False: this key does not exist, or `to` does and is not replaced.
  // kInvalidArgument: `to` is this key, or the value does not fit into a batch.
  WriteOf<Target, bool> CopyTo(const KeyName& to,
                               const CopyOptions& options = {}) const {
    return this->Write({"key.copy", {&to.name, 1}, to.database}, options,
                       options.replace, false);
  }
  // Likewise, and deletes this key (MOVE). Within a database use Rename, which takes a
  // collection of any size.
  WriteOf<Target, bool> MoveTo(const KeyName& to,
                               const CopyOptions& options = {}) const {
    return this->Write({"key.copy", {&to.name, 1}, to.database}, options,
                       options.replace, true);
  }

  // --- For a list, a set or a sorted set.

  // Its elements in order (SORT_RO). nullopt: a pattern of `get` names nothing.
  // kInvalidArgument: what it shall compare as a number is none.
  ReadOf<Target, std::vector<std::optional<std::string>>> Sort(
      const SortOptions& how = {}) const {
    if (Joins(how)) return this->Read("sort.read_joined", how);
    return this->Read("sort.read", how);
  }
  // Replaces the key `list` by these values, with "" for nullopt, and returns their number
  // (SORT with STORE). If there are none, it deletes that key.
  WriteOf<Target, uint64_t> SortInto(std::string_view list,
                                     const SortOptions& how = {},
                                     const AckOptions& options = {}) const {
    if (Joins(how))
      return this->Write({"sort.store_joined", {&list, 1}}, options, how);
    return this->Write({"sort.store", {&list, 1}}, options, how);
  }

  // --- For a string. nullopt: there is no such key.

  // GETDEL. Unlike a pop it fails if its Ack is missed: a token is not given out twice.
  WriteOf<Target, std::optional<std::string>> GetAndDelete(
      const AckOptions& options = {}) const {
    return this->Write("string.get_and_delete", options);
  }
  // With the effect of WriteCommands::Expire and ExpireAt (GETEX).
  WriteOf<Target, std::optional<std::string>> GetAndExpire(
      Duration ttl, const AckOptions& options = {}) const {
    return this->Write("string.get_and_expire", options, internal::Expiry(ttl));
  }
  WriteOf<Target, std::optional<std::string>> GetAndExpireAt(
      absl::Time at, const AckOptions& options = {}) const {
    return this->Write("string.get_and_expire", options,
                       internal::Expiry(absl::InfiniteDuration(), at));
  }
  // As WriteCommands::IncrementFloat, with more digits than a double has (INCRBYFLOAT).
  WriteOf<Target, std::string> IncrementDecimal(
      std::string_view delta, const AckOptions& options = {}) const {
    return this->Write("string.increment_decimal", options, delta);
  }
  // LCS. A missing key is an empty string. Time and memory grow with the product of the two
  // sizes; from about 2^27 on that is Reason::kTooLarge.
  ReadOf<Target, CommonSubsequence> LongestCommonSubsequence(
      std::string_view other_key) const {
    return this->Read({"string.common_subsequence", {&other_key, 1}});
  }

 private:
  // Whether it reads other keys.
  static bool Joins(const SortOptions& how) {
    const auto has_star = [](const std::string& pattern) {
      return pattern.find('*') != std::string::npos;
    };
    return (how.by && has_star(*how.by)) ||
           std::ranges::any_of(how.get, has_star);
  }
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_KEY_H_
