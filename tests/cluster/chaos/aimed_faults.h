// AimedFaults: faults that hit the group in the middle of a recovery. Random faults rarely do,
// because most recoveries take milliseconds.
//
//   all copies are whole ─▶ provoke a recovery over a slow link ─▶ it is seen ─▶ a second fault
//
// The second fault kills the master or the recovering node, cuts the master off, or takes the disk
// of one of the two. At most one copy of the data is lost before all copies are whole again, so
// every quorum write must survive.
//
// A fault is counted only if the recovery was still reported when the fault struck. A recovery that
// does not come, or ends too early, is no error.
//
// Thread-safety: none; used on the group's thread.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_AIMED_FAULTS_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_AIMED_FAULTS_H_

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tests/cluster/chaos/dice.h"
#include "tests/cluster/chaos/group.h"
#include "tests/cluster/chaos/results.h"
#include "tests/support/process/network.h"

namespace vigil::chaos {

class AimedFaults {
 public:
  // All references must outlive this object. No second fault lasts longer than `longest`.
  AimedFaults(Group& group, process::Network& network, Results& results, Dice dice,
              absl::Duration longest)
      : group_(group), network_(network), results_(results), dice_(dice), longest_(longest) {}

  // The names of all kinds, and of those that are possible in this group and on this machine.
  static std::vector<std::string> AllKinds();
  std::vector<std::string> Kinds() const;
  // Afterwards every process runs, but the caller must heal the network. REQUIRES: `kind` is one of
  // Kinds().
  absl::Status Inject(const std::string& kind);

 private:
  enum class Needs { kProcesses, kNetwork, kNetworkAndMemoryLimit };
  struct Kind {
    const char* name;
    Needs needs;
    absl::Status (AimedFaults::*provoke)();
  };
  static const std::vector<Kind>& Catalog();

  // The fault that is being injected.
  struct Aim {
    std::string kind;
    int master = 0;
    int node = 0;            // the one that recovers
    LogPosition whole = {};  // all copies had the log up to here
    bool copy_lost = false;
  };

  absl::Status InFullSync();
  absl::Status InUnloadedSync();
  absl::Status InTwoFullSyncs();
  absl::Status InRewind();
  absl::Status InRepair();
  absl::Status InHandover();
  absl::Status InStart();

  // Kills the node, and starts it when the master's log has moved past it.
  absl::Status OutrunNode();
  absl::Status StartDamagedNode();
  // Sends the master a Flood or a Pad, and waits for the answer.
  template <typename Command>
  absl::Status WriteOnMaster(Command command);
  // Waits until `recovering` holds, then for up to `delay_max`, and injects the second fault.
  absl::Status StrikeWhen(absl::Duration delay_max, absl::FunctionRef<bool()> recovering);
  absl::Status LoseDisk(int node, absl::Duration down);
  // As Group::Await, but a time-out is no error.
  absl::Status AwaitChance(absl::FunctionRef<bool()> done);
  bool IsInFullSync(int node) const;
  bool IsUnloaded(int node) const;

  Group& group_;
  process::Network& network_;
  Results& results_;
  Dice dice_;
  const absl::Duration longest_;
  Aim aim_;
  int repairs_ = 0;  // The two kinds of damage take turns.
};

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_AIMED_FAULTS_H_
