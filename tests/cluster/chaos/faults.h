// Faults: all kinds of faults that a run can inject into the group.
//
// Thread-safety: none; used on the group's thread.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_FAULTS_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_FAULTS_H_

#include <random>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tests/cluster/chaos/disk.h"
#include "tests/cluster/chaos/group.h"
#include "tests/cluster/chaos/results.h"
#include "tests/cluster/chaos/stepped_clock.h"
#include "tests/support/process/network.h"

namespace vigil::chaos {

class Faults {
 public:
  // All references must outlive this object. No fault lasts longer than
  // `longest`. REQUIRES: no process of the group has been started.
  Faults(Group& group, process::Network& network, const Disks& disks,
         Results& results, std::mt19937_64& random, absl::Duration longest);

  // The names of all kinds of faults, and of those that are possible on this
  // machine.
  static std::vector<std::string> AllKinds();
  std::vector<std::string> Kinds() const;
  // Injects a fault and repairs it. Afterwards every process runs and the
  // network works, but the group may not have recovered yet. REQUIRES: `kind`
  // is one of Kinds().
  absl::Status Inject(const std::string& kind);

 private:
  using Step = absl::Status (Faults::*)();
  enum class Needs { kProcesses, kNetwork, kDisk };
  struct Kind {
    const char* name;
    Needs needs;
    Step play;
  };
  static const std::vector<Kind>& Catalog();

  absl::Status Killed();
  absl::Status TwoKilled();
  absl::Status AllKilled();
  absl::Status Paused();
  absl::Status Restarted();
  absl::Status Isolated();
  absl::Status CutOneWay();
  absl::Status CutBetweenTwo();
  absl::Status Lossy();
  absl::Status Refused();
  absl::Status Slowed();
  absl::Status Unplugged();
  absl::Status ClockStepped();
  absl::Status FullDisk();
  absl::Status KilledInFullSync();
  absl::Status KilledInRewind();

  // Lets a fault last for a random time. Sometimes kills another process
  // meanwhile.
  absl::Status Hold(absl::Duration at_most);
  // Both wait until the process has ended.
  absl::Status Kill(int node);
  absl::Status Quit(int node);
  absl::Status KillAll(const std::vector<int>& nodes, absl::Duration down);
  absl::Status Isolate(int node);
  // Waits until `node` is in a full sync or a rewind, then kills and restarts
  // it or the master.
  absl::Status KillWhileSyncing(int node);
  void Count(const char* kind) { ++results_.faults[kind]; }

  int Below(int end) {
    return std::uniform_int_distribution<int>(0, end - 1)(random_);
  }
  absl::Duration Within(absl::Duration from, absl::Duration to);
  // A random node; the master in half of the cases.
  int PickNode();
  int PickOther(int node);  // other than `node`
  std::vector<int> Others(int node) const;

  Group& group_;
  process::Network& network_;
  const Disks& disks_;
  Results& results_;
  std::mt19937_64& random_;
  const absl::Duration longest_;
  SteppedClock clock_;
};

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_FAULTS_H_
