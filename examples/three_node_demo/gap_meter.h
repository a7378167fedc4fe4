// GapMeter: measures how long an application could not write after each fault:
// the longest time between two acknowledged writes, from the last one before the fault to the first
// one of a process that the fault did not stop.
//
// It sorts all acknowledgements first, because their reports can be very late: a paused process
// reports its last write when it is resumed.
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

// One process: a node's place in the group, and how often it was started before.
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

  // The latest fault has lasted until `ns`. For one that does not stop the writes at once, as a
  // handover.
  void OnFaultEnd(int64_t ns) { faults_.back().end = ns; }

  // Whether there is a write after the latest fault, or no fault at all.
  bool recovered() const { return faults_.empty() || faults_.back().first_after; }

  // One gap for each fault, in order. A fault without a write after it is left out.
  std::vector<double> gaps_ms() const;

 private:
  struct Fault {
    int64_t begin = 0;
    int64_t end = 0;
    std::set<Incarnation> stopped;
    std::optional<int64_t> first_after;
  };

  std::vector<int64_t> acknowledged_;
  std::vector<Fault> faults_;
};

inline void GapMeter::OnAcknowledged(Incarnation by, int64_t ns) {
  acknowledged_.push_back(ns);
  if (faults_.empty()) return;
  Fault& fault = faults_.back();
  if (ns > fault.begin && !fault.stopped.contains(by))
    fault.first_after = std::min(fault.first_after.value_or(ns), ns);
}

inline void GapMeter::OnFault(int64_t ns, std::set<Incarnation> stopped) {
  faults_.push_back({ns, ns, std::move(stopped), std::nullopt});
}

inline std::vector<double> GapMeter::gaps_ms() const {
  std::vector<int64_t> times = acknowledged_;
  std::sort(times.begin(), times.end());
  std::vector<double> out;
  for (const Fault& fault : faults_) {
    if (!fault.first_after) continue;
    const int64_t end = std::max(fault.end, *fault.first_after);
    auto next = std::upper_bound(times.begin(), times.end(), fault.begin);
    int64_t previous = next == times.begin() ? fault.begin : *(next - 1);
    int64_t longest = 0;
    for (; next != times.end() && previous < end; previous = *next++)
      longest = std::max(longest, *next - previous);
    out.push_back(static_cast<double>(longest) / 1e6);
  }
  return out;
}

}  // namespace vigil::demo

#endif  // VIGIL_EXAMPLES_THREE_NODE_DEMO_GAP_METER_H_
