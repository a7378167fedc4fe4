// Faults: the faults that a run injects at random moments. aimed_faults.h has the others.
//
// Thread-safety: none; used on the group's thread.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_FAULTS_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_FAULTS_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tests/cluster/chaos/dice.h"
#include "tests/cluster/chaos/disk.h"
#include "tests/cluster/chaos/group.h"
#include "tests/cluster/chaos/results.h"
#include "tests/cluster/chaos/stepped_clock.h"
#include "tests/support/process/network.h"

namespace vigil::chaos {

class Faults {
 public:
  // All references must outlive this object. No fault lasts longer than `longest`, except those that
  // must outlast kMaxStaleness. REQUIRES: no process of the group has been started.
  Faults(Group& group, process::Network& network, const Disks& disks, PowerSupply& power,
         Results& results, Dice dice, absl::Duration longest);

  // The names of all kinds of faults, and of those that are possible on this machine.
  static std::vector<std::string> AllKinds();
  std::vector<std::string> Kinds() const;
  // Afterwards every process runs, but the caller must heal the network. REQUIRES: `kind` is one of
  // Kinds().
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
  absl::Status PowerCut();
  absl::Status Paused();
  absl::Status Stuttered();
  absl::Status WokenAlone();
  absl::Status StartedAlone();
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

  // Lets a fault last for a random time. Sometimes kills another process meanwhile.
  absl::Status Hold(absl::Duration at_most);
  // Lets the others write without `node`, which is paused or down. Then pauses them until their
  // writes are older than kMaxStaleness, and lets `node` run alone for a moment.
  absl::Status ReturnAlone(int node);
  // Waits until the process has ended.
  absl::Status Quit(int node);
  void Count(const char* kind) { ++results_.faults[kind]; }

  // A random node; the master in half of the cases.
  int PickNode();
  int PickOther(int node) { return dice_.OtherThan(node, group_.size()); }

  Group& group_;
  process::Network& network_;
  const Disks& disks_;
  PowerSupply& power_;
  Results& results_;
  Dice dice_;
  const absl::Duration longest_;
  SteppedClock clock_;
};

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_FAULTS_H_
