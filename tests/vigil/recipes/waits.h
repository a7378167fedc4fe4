// What the tests of the recipes share. No case depends on how quick the machine is: a time is
// either too long to end, or the case holds whenever it ends.
#ifndef VIGIL_TESTS_VIGIL_RECIPES_WAITS_H_
#define VIGIL_TESTS_VIGIL_RECIPES_WAITS_H_

#include <latch>
#include <stop_token>
#include <vector>

#include "vigil/testing.h"

namespace vigil {

inline constexpr absl::Duration kForever = absl::InfiniteDuration();
inline constexpr absl::Duration kSoon = absl::Milliseconds(20);

inline void AwaitStop(const std::stop_token& token) {
  std::latch stopped(1);
  const std::stop_callback on_stop(token, [&] { stopped.count_down(); });
  stopped.wait();
}

inline void NoFailover(Options& options) {
  options.sentinel.down_after = options.sentinel.failover_timeout = absl::Seconds(20);
}

// The master, a replica and a client.
inline std::vector<Store*> EachWay(testing::Group& group) {
  return {&group[group.master()], &group[group.replicas()[0]], &group.Connect()};
}

}  // namespace vigil

#endif  // VIGIL_TESTS_VIGIL_RECIPES_WAITS_H_
