// Crashes: decides which writes may have been lost because a process died, or a disk was lost.
//
// kMemory promises only that a write is in the master's memory. A moment later it is handed to the
// operating system, and survives a SIGKILL from then on. So a write of epoch e at index i may be
// lost without a report only if
//
//   - the process that was master of e was killed, or its disk had failed, and
//   - the log that its next process found on disk ends before i, and
//   - the master never reported that it had handed over i, or the power was cut before the
//     next process had loaded the log.
//
// A lost disk also takes the kDisk writes of which it had the only copy. Such a write may be lost
// without a report only if
//
//   - the node was master of e before it lost its disk, and
//   - the write came after the last moment at which all copies were known to be whole.
//
// All other missing writes must be in some node's file of dropped writes.
//
// Pure.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_CRASHES_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_CRASHES_H_

#include <algorithm>
#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

namespace vigil::chaos {

// One process of a node: the node, and the number of the process.
using Incarnation = std::pair<int, int>;

struct LogPosition {
  uint64_t epoch = 0;
  uint64_t index = 0;

  friend auto operator<=>(const LogPosition&, const LogPosition&) = default;
};

class Crashes {
 public:
  // The process reported that it is master of `epoch`, and that it has handed over its log up to
  // `persisted`.
  void OnMaster(Incarnation process, uint64_t epoch, uint64_t persisted) {
    Epoch& known = epochs_[epoch];
    known.masters.insert(process);
    // Count `persisted` only after the next report that it is still master: one report of a process
    // that was paused may combine the old role with the end of another log.
    if (known.unconfirmed) known.persisted = std::max(known.persisted, *known.unconfirmed);
    known.unconfirmed = persisted;
  }
  // Another node named `node` as the master. This matters if the master is killed before it can
  // report that itself.
  void OnNamed(int node, uint64_t epoch) { epochs_[epoch].named.insert(node); }

  // The process was killed, or ended after its disk had failed. (A clean end loses nothing.)
  void OnCrash(Incarnation process) { crashed_.insert(process); }
  // The node's machine lost power while this was its last process.
  void OnPowerCut(Incarnation process) { power_cuts_.insert(process); }
  // The process found a log up to `log_end` on its disk.
  void OnLoaded(Incarnation process, uint64_t log_end) { loaded_[process] = log_end; }

  // The node lost its disk after this process. All copies were whole when `whole` was committed.
  void OnDiskLost(Incarnation process, LogPosition whole) { lost_disks_[process] = whole; }

  bool LostWithDisk(uint64_t epoch, uint64_t index) const {
    const auto found = epochs_.find(epoch);
    if (found == epochs_.end()) return false;
    const Epoch& known = found->second;
    for (const auto& [last, whole] : lost_disks_) {
      if (epoch < whole.epoch || index <= whole.index) continue;
      if (known.masters.empty() && known.named.contains(last.first)) return true;
      for (const Incarnation& master : known.masters) {
        if (master.first == last.first && master <= last) return true;
      }
    }
    return false;
  }

  // Whether the end of a process explains that this kMemory write is missing.
  bool Explains(uint64_t epoch, uint64_t index) const {
    const auto found = epochs_.find(epoch);
    if (found == epochs_.end()) return false;
    const Epoch& known = found->second;
    if (!known.masters.empty()) {
      return std::ranges::any_of(known.masters, [&](const Incarnation& master) {
        return (index > known.persisted || LostPower(master)) && LostInCrash(master, index);
      });
    }
    return std::any_of(crashed_.begin(), crashed_.end(), [&](const Incarnation& crashed) {
      return known.named.contains(crashed.first) && LostInCrash(crashed, index);
    });
  }

 private:
  struct Epoch {
    std::set<Incarnation> masters;  // processes that reported to be master
    std::set<int> named;
    std::optional<uint64_t> unconfirmed;
    uint64_t persisted = 0;
  };

  bool LostInCrash(const Incarnation& process, uint64_t index) const {
    if (!crashed_.contains(process)) return false;
    const auto next = loaded_.upper_bound(process);
    return next != loaded_.end() && next->first.first == process.first && next->second < index;
  }

  // A process syncs the log that it loads, so a later cut takes nothing of an earlier process.
  bool LostPower(const Incarnation& process) const {
    const auto cut = power_cuts_.lower_bound(process);
    if (cut == power_cuts_.end() || cut->first != process.first) return false;
    const auto next = loaded_.upper_bound(process);
    return next == loaded_.end() || next->first > *cut;
  }

  std::map<uint64_t, Epoch> epochs_;
  std::set<Incarnation> power_cuts_;
  std::set<Incarnation> crashed_;
  std::map<Incarnation, uint64_t> loaded_;
  std::map<Incarnation, LogPosition> lost_disks_;
};

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_CRASHES_H_
