// Policy: the guarantees that a group gives about its data. The policy is part of the configuration
// and therefore in the log, so every master gives the same guarantees. A node's options only
// initialize a new group, or request a change.
//
// The policy's mode says whether the group allows takeovers. The diagram shows how the mode
// changes, and the table shows what a voter does in each mode:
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
// The intermediate mode ensures that no voter starts a takeover (continues alone, without a
// majority) while another voter would refuse to yield to it. Kafka likewise stores
// unclean.leader.election.enable with the cluster.
//
// Pure.
#ifndef VIGIL_REPLICATION_PROTOCOL_POLICY_H_
#define VIGIL_REPLICATION_PROTOCOL_POLICY_H_

#include <cstdint>
#include <optional>
#include <vector>

namespace vigil::replication {

// The numeric values are stored on disk and sent over the network.
enum class Mode { kStrict = 0, kChanging = 1, kAvailable = 2 };

// A setting that decides which keys a master evicts, such as max_memory. A greater value keeps more
// keys.
struct Retention {
  uint64_t value = 0;
  uint64_t opened = 0;  // the value before any change at run time
  friend bool operator==(const Retention&, const Retention&) = default;
};

// Limits on the database number, key size and value size of a write. See vigil/options.h.
struct GroupLimits {
  uint64_t databases = 0;
  uint64_t max_key_bytes = 0;
  uint64_t max_value_bytes = 0;
  friend bool operator==(const GroupLimits&, const GroupLimits&) = default;

  // Returns the nearest limits that the engine supports. Use it for values read from disk or from a
  // peer.
  GroupLimits Clamped() const;
};

struct Policy {
  Mode mode = Mode::kStrict;
  Retention max_memory = {};
  Retention spared = {};  // Selects the keys that are exempt from eviction.
  // When the group was founded, by its first master's wall clock. Used only to decide which of two
  // groups is older.
  uint64_t founded_ms = 0;
  // nullopt only in old records that lack this field, which a log may still hold.
  std::optional<GroupLimits> limits = {};
  friend bool operator==(const Policy&, const Policy&) = default;
};

// Returns the policy that the master should record next, or `recorded` if no change is due. `own`
// is the policy that the master requests. `others` has each other voter's request, or nullopt for a
// disconnected voter. `all_hold` is true if every voter has `recorded` in its log.
//
// If the master requests a Retention that keeps more keys, it is recorded immediately. One that
// keeps fewer keys needs the agreement of all voters, and must differ from Retention::opened. For
// example, if max_memory was raised from 1 GB to 2 GB at run time, voters that restart with 1 GB
// still in their options do not lower it again.
//
// Each limit changes when all voters request the same value. However, `databases` never decreases
// here: writes continue, so the highest databases cannot be known to be empty.
//
// If `inherits_spared` is true, the master has not chosen an eviction policy, and the recorded
// `spared` is kept.
Policy NextPolicy(Policy recorded, const Policy& own,
                  const std::vector<std::optional<Policy>>& others, bool all_hold,
                  bool inherits_spared = false);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_POLICY_H_
