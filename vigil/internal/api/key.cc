#include "vigil/types/key.h"

#include <algorithm>

#include "vigil/internal/api/handle_call.h"
#include "vigil/internal/hooks.h"

namespace vigil {
namespace {

// Returns true if the sort reads other keys, because a `by` or `get` pattern contains '*'.
bool Joins(const SortOptions& how) {
  const auto has_star = [](const std::string& pattern) {
    return pattern.find('*') != std::string::npos;
  };
  return (how.by && has_star(*how.by)) || std::ranges::any_of(how.get, has_star);
}

}  // namespace

auto TupleMembers(MaybeConst<SortOptions> auto& s) {
  return std::tie(s.by, s.get, s.offset, s.count, s.reverse, s.as_text);
}
auto TupleMembers(MaybeConst<CommonSubsequence::Run> auto& s) {
  return std::tie(s.offset, s.other_offset, s.size);
}
auto TupleMembers(MaybeConst<CommonSubsequence> auto& s) { return std::tie(s.runs, s.bytes); }

template <typename Target>
WriteOf<Target, bool> KeyHandle<Target>::CopyTo(OneString to, const CopyOptions& options) const {
  return WriteCall(*this, {"key.copy", {&to, 1}, options.database}, options, options.replace,
                   false);
}

template <typename Target>
WriteOf<Target, bool> KeyHandle<Target>::MoveTo(OneString to, const CopyOptions& options) const {
  return WriteCall(*this, {"key.copy", {&to, 1}, options.database}, options, options.replace, true);
}

template <typename Target>
ReadOf<Target, std::vector<std::optional<std::string>>> KeyHandle<Target>::Sort(
    const SortOptions& how) const {
  if (Joins(how)) return ReadCall(*this, "sort.read_joined", how);
  return ReadCall(*this, "sort.read", how);
}

template <typename Target>
WriteOf<Target, uint64_t> KeyHandle<Target>::SortInto(OneString list, const SortOptions& how,
                                                      const AckOptions& options) const {
  if (Joins(how)) return WriteCall(*this, {"sort.store_joined", {&list, 1}}, options, how);
  return WriteCall(*this, {"sort.store", {&list, 1}}, options, how);
}

template <typename Target>
WriteOf<Target, std::string> KeyHandle<Target>::GetAndDelete(const AckOptions& options) const {
  return WriteCall(*this, "string.get_and_delete", options).OrNotFound();
}

template <typename Target>
WriteOf<Target, std::string> KeyHandle<Target>::GetAndExpire(Duration ttl,
                                                             const AckOptions& options) const {
  return WriteCall(*this, "string.get_and_expire", options, internal::Expiry(ttl)).OrNotFound();
}

template <typename Target>
WriteOf<Target, std::string> KeyHandle<Target>::GetAndExpireAt(absl::Time at,
                                                               const AckOptions& options) const {
  return WriteCall(*this, "string.get_and_expire", options,
                   internal::Expiry(absl::InfiniteDuration(), at))
      .OrNotFound();
}

absl::StatusOr<WriteResult<std::string>> IncrementDecimal(const KeyHandle<>& key,
                                                          std::string_view delta) {
  return WriteCall(key, "string.increment_decimal", AckOptions(), delta);
}

absl::StatusOr<CommonSubsequence> LongestCommonSubsequence(const KeyHandle<>& key,
                                                           std::string_view other_key) {
  return ReadCall(key, {"string.common_subsequence", {&other_key, 1}});
}

template class KeyHandle<WriteCommands>;
template class KeyHandle<Async>;

}  // namespace vigil
