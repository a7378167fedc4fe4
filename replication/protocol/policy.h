// Policy: what a group promises about its data. It is a part of the configuration, so it is in
// the log, and every master keeps the same promises. A node's options only seed a new group, or
// ask for a change.
//
//             all voters ask              all voters ask, and
//             for the other mode          hold the last record
//   strict ◀───────────────────▶ changing ◀─────────────────▶ available
//
//               quorum writes    gives way to a takeover    takes over
//   strict      yes              no                         no
//   changing    no               yes                        no
//   available   no               yes                        if it asks for this mode
//
// So no voter takes over while another voter would not give way. Kafka, too, keeps
// unclean.leader.election.enable with the cluster.
//
// Pure.
#ifndef VIGIL_REPLICATION_PROTOCOL_POLICY_H_
#define VIGIL_REPLICATION_PROTOCOL_POLICY_H_

#include <cstdint>
#include <optional>
#include <vector>

namespace vigil::replication {

// The numbers are on disk and on the wire.
enum class Mode { kStrict = 0, kChanging = 1, kAvailable = 2 };

// A setting that decides which keys a master evicts. A greater value keeps more keys.
struct Retention {
  uint64_t value = 0;
  uint64_t opened = 0;  // the value before any change at run time
  friend bool operator==(const Retention&, const Retention&) = default;
};

// What a write may name, and how large it may be. vigil/options.h explains them.
struct GroupLimits {
  uint64_t databases = 0;
  uint64_t max_key_bytes = 0;
  uint64_t max_value_bytes = 0;
  friend bool operator==(const GroupLimits&, const GroupLimits&) = default;

  // The nearest that an engine can obey. For what comes from a disk or a peer.
  GroupLimits Clamped() const;
};

struct Policy {
  Mode mode = Mode::kStrict;
  Retention max_memory = {};
  Retention spared = {};  // which keys the eviction policy never takes
  // By the wall clock of the first master. It only tells which of two groups is older.
  uint64_t founded_ms = 0;
  // nullopt only in records from before version 0.4, which a log may still hold.
  std::optional<GroupLimits> limits = {};
  friend bool operator==(const Policy&, const Policy&) = default;
};

// The policy that a master should record next; `recorded` if no change is due. `others` has what
// each other voter asks for; nullopt: it is not connected. `all_hold`: each voter has `recorded`.
//
// A master records a retention that keeps more keys at once. One that keeps fewer needs all
// voters, and must not be the very value that a change at run time has replaced: then they were
// only restarted with their old options.
//
// Each limit changes when all voters ask for the same value. But `databases` never falls here:
// writes go on, so nobody can tell that the last databases are empty.
//
// `inherits_spared`: the master has not chosen an eviction policy, so the recorded `spared` stays.
Policy NextPolicy(Policy recorded, const Policy& own,
                  const std::vector<std::optional<Policy>>& others, bool all_hold,
                  bool inherits_spared = false);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_POLICY_H_
