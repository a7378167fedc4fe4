// GapMeter: measures how long an application could not write after each fault:
// from the last write acknowledged before the fault to the first one after it.
//
// Time: CLOCK_MONOTONIC in nanoseconds, of any process of this machine.
#ifndef VIGIL_EXAMPLES_THREE_NODE_DEMO_GAP_METER_H_
#define VIGIL_EXAMPLES_THREE_NODE_DEMO_GAP_METER_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace vigil::demo {

// One process: a node's place in the group, and how often it was started
// before.
struct Incarnation {
  int node = 0;
  int number = 0;
  friend auto operator<=>(const Incarnation&, const Incarnation&) = default;
};

class GapMeter {
 public:
  // Acknowledgements of several processes may come in any order.
  void OnAcknowledged(Incarnation by, int64_t ns);

  // At `ns` or soon after, `stopped` are killed or paused.
  void OnFault(int64_t ns, std::set<Incarnation> stopped);

  // Whether there is a write after the latest fault, or no fault at all.
  bool recovered() const { return gaps_.empty() || gaps_.back().first_after; }

  // One gap for each fault, in order. A fault without a write after it is left
  // out.
  std::vector<double> gaps_ms() const;

 private:
  struct Gap {
    int64_t fault = 0;
    std::set<Incarnation> stopped;
    int64_t last_before = 0;
    std::optional<int64_t> first_after;
  };

  int64_t latest_ = 0;
  std::vector<Gap> gaps_;
};

inline void GapMeter::OnAcknowledged(Incarnation by, int64_t ns) {
  latest_ = std::max(latest_, ns);
  if (gaps_.empty()) return;
  Gap& gap = gaps_.back();
  // What a stopped process reports now, it has written before it stopped. After
  // the recovery that no longer holds, because a paused process continues.
  const bool stopped = !gap.first_after && gap.stopped.contains(by);
  if (ns <= gap.fault || stopped) {
    gap.last_before = std::max(gap.last_before, ns);
  } else if (!gap.first_after || ns < *gap.first_after) {
    gap.first_after = ns;
  }
}

inline void GapMeter::OnFault(int64_t ns, std::set<Incarnation> stopped) {
  gaps_.push_back({ns, std::move(stopped), latest_, std::nullopt});
}

inline std::vector<double> GapMeter::gaps_ms() const {
  std::vector<double> out;
  for (const Gap& gap : gaps_) {
    if (!gap.first_after) continue;
    out.push_back(static_cast<double>(*gap.first_after - gap.last_before) /
                  1e6);
  }
  return out;
}

}  // namespace vigil::demo

#endif  // VIGIL_EXAMPLES_THREE_NODE_DEMO_GAP_METER_H_
