// LockChecker: checks what the holders of locks report, in any order: no token has two holders, and
// each holder's time ends before that of the next higher token begins. So tokens never fall.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_LOCK_CHECKER_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_LOCK_CHECKER_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "absl/strings/str_cat.h"

namespace vigil::chaos {

// Times are nanoseconds of the machine's monotonic clock, which all processes share.
struct Held {
  static constexpr std::string_view kVerb = "held";
  std::string lock;
  uint64_t token = 0;
  uint64_t from = 0;   // it had been acquired by then; tells holders apart
  uint64_t until = 0;  // it had not been lost by then
  auto Fields() { return std::tie(lock, token, from, until); }
};

class LockChecker {
 public:
  // Returns what is wrong, if anything.
  std::optional<std::string> OnHeld(const Held& report) {
    auto& holders = locks_[report.lock];
    const auto [at, is_new] = holders.emplace(report.token, report);
    acquisitions_ += is_new;
    Held& held = at->second;
    const std::string what = absl::StrCat(held.lock, ": token ", held.token);
    if (held.from != report.from) return what + " has two holders";
    held.until = std::max(held.until, report.until);
    for (auto later = std::next(at); later != holders.end(); ++later) {
      if (held.until > later->second.from)
        return absl::StrCat(what, " was held after ", later->first);
    }
    for (auto earlier = holders.begin(); is_new && earlier != at; ++earlier) {
      if (earlier->second.until > held.from)
        return absl::StrCat(what, " was held before the end of ", earlier->first);
    }
    return std::nullopt;
  }
  uint64_t acquisitions() const { return acquisitions_; }

 private:
  std::map<std::string, std::map<uint64_t, Held>> locks_;
  uint64_t acquisitions_ = 0;
};

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_LOCK_CHECKER_H_
