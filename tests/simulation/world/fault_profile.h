// FaultProfile: the size of the group in a run, and the faults that may happen.
//
// Each run draws its own selection of faults (swarm testing: Groce and others, 2012). If every run
// had all of them, the faults that stop progress would hide those that show only while there is
// progress.
#ifndef VIGIL_TESTS_SIMULATION_WORLD_FAULT_PROFILE_H_
#define VIGIL_TESTS_SIMULATION_WORLD_FAULT_PROFILE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "engine/base/random.h"
#include "engine/command/acks.h"
#include "engine/options.h"
#include "replication/protocol/configuration.h"

namespace vigil::simulation {

// Faults that follow a script (scripts.h), instead of chance.
enum class Script {
  kNone,
  kMissedChanges,
  kOutdatedLists,
  kStaleTakeover,
  kWitnessedPair,
  kWitnessesJudge,
  kLastSurvivor,
  kStrayTakeover,
  kOrderedRestart,
  kCopiedDirectory,
  kQuorumCheck,
  kMissedEpochs,
  kLonelyChange,
  kLongCopy,
  kMasterLostInSyncs,
  kLastReplica,
  kGrayMaster,
  kExternalReplica,
  kRollingUpgrade,
  kFailedPromotion,
  kModeChange,
  kMasterReturns,
  kCachesOverFailovers,
  kCachesBesideAFault,
  kReusedIndex,
  kDamage,
  kFounderReturns,
  kScaleDown,
  kMixedDisks,
  kCacheNodes,   // see cache_nodes/orchestrator.h
  kNarrowLinks,  // see cache_nodes/fill_load.h
  kSlowReplica   // likewise
};

struct FaultProfile {
  Script script = Script::kNone;

  // --- The group.
  int members = 3;
  // Read replicas, in a chain: each follows the node before it, and the first one follows a member.
  int readers = 0;
  // The first member founds the group alone; the others join and are added.
  bool one_founder = false;
  int joiners = 0;  // of the members, for a script to add
  Fsync fsync = Fsync::kEverySecond;
  absl::Duration down_after = absl::Milliseconds(400);
  // In a small log replicas fall behind its beginning, and need a full sync.
  size_t log_memory_bytes = 1 << 20;
  uint64_t log_disk_bytes = 1 << 20;
  // Of a stream. With small messages a full sync or a rewind takes many steps.
  size_t message_bytes = 2 << 10;
  // Some batches are larger than messages, chunks of the log, and small logs.
  bool large_records = false;
  size_t max_memory = 0;  // 0: no limit; else keys that expire are evicted
  // Members have no disk: whoever dies comes back as a newcomer.
  bool memory_only = false;
  int diskless_members = 0;  // Only so many of the first members have no disk.
  // Such a newcomer is opened with `join`, not with the list of members.
  bool rejoins = false;
  bool unclean_elections = false;
  int witnesses = 0;
  bool autopilot = false;
  // Nine nodes for seven votes, in zones of four, three and two. The last two join.
  bool zones = false;
  std::optional<int> max_voters = {};
  // The third member asks for the available mode once the group has begun in the strict one.
  bool mixed_modes = false;
  bool initial_master = false;  // see World::initial_master
  // A machine gets a new address when its process is stopped, or that of a dead one.
  bool moves = false;
  int min_replicas_to_write = 0;
  bool refuse_writes_when_isolated = false;
  bool write_bounds = false;  // low max_unreplicated_ bounds
  absl::Duration checkpoint_period = absl::Seconds(1);
  absl::Duration check_period = absl::Milliseconds(700);

  // --- The network. `loss` and `duplicates`: percent of all questions and
  // answers between sentinels.
  uint64_t loss = 0;
  uint64_t duplicates = 0;
  absl::Duration delay_max = absl::Milliseconds(1);
  bool partitions = false;
  bool one_way_cuts = false;
  bool black_holes = false;  // see Network::DropLargePackets
  bool broken_streams = false;
  bool silent_deaths = false;  // see forward_calls.h
  bool breaks_in_syncs = false;
  // A process is sent the Welcome that was meant for an earlier one.
  bool replayed_welcomes = false;
  // Records or entries arrive cut short, so that the replica cannot apply them.
  bool damaged_messages = false;
  bool rogue_leaders = false;  // rogue_leaders.h

  // --- Machines and processes.
  bool kills = false;
  bool power_cuts = false;
  bool power_cut_everywhere = false;  // several machines at once, often
  // A process starts anew, and soon afterwards its machine loses power and all that it has not
  // synced: it is back where it began.
  bool relapses = false;
  bool wipes = false;          // never so many that a record held by a quorum is gone
  bool wipes_of_many = false;  // of all members but one
  // Now and then a member is removed, and added again later. REQUIRES: an odd number of members, so
  // that the quorum is as large with one member fewer; no wipes, because a group of two cannot
  // replace a member that is lost.
  bool changes = false;
  bool pauses = false;
  uint64_t crash_one_in = 0;  // one crash in so many actions; 0: none
  bool crash_in_syncs = false;
  bool wrong_clocks = false;  // rates and jumps
  // Calls of Failover, applications that turn unhealthy, nodes that close.
  bool handovers = false;
  // Of the second member. The third is then preferred to the others.
  bool priority_zero = false;

  // --- Disks.
  bool slow_disks = false;
  bool failing_disks = false;  // with an error, or full

  // CollectionClients and RecipeClients run, too. Transactions use a list.
  bool collections = false;
  bool client_transactions = false;  // Half of the transactions begin as a ClientRun.
  bool caches = false;               // CacheClients run, too
  // A process may keep only two failed Sets, and two other invalidations. It needs `caches`.
  bool few_kept_invalidations = false;
  // Some loaded values are too large to share, because the master counts 100,000 followers. It needs
  // `caches`.
  bool oversized_loads = false;
  // The processes change to another CacheOptions::version one by one, and back. It needs `caches`.
  bool releases = false;
  // The users of caches also invalidate lists, in writes of two items. It needs `caches`.
  bool bulk_invalidations = false;
  // The users of caches also read the source before they begin a load. It needs `caches`.
  bool stamped_loads = false;
  // The users of caches also call FlushAll. No client writes keys meanwhile. It needs `caches`.
  bool flush_all = false;
  bool guards = false;    // See GuardClients.
  bool versions = false;  // Delete and Expire with if_version
  bool bursts = false;    // of load
  // For a while there are reads, but no writes.
  bool lulls = false;
  bool storms = false;  // for a while the faults follow each other quickly
  // A second fault often follows the beginning of a full sync, a rewind, a handover or a start. It
  // hits that node or the master. The script `damage` does the same to repairs.
  bool aims = false;

  // --- CacheNodes. These let a dozen replicas behave like a large fleet.
  bool small_samples = false;  // Surveys take samples from four replicas on.
  size_t nodes_max = 0;        // The size of a full group, or 0 for the product's limit.
  bool registry = false;       // The replicas find each other through a registry.

  // --- The healing phase (healing.h).
  bool minority_stays_down = false;
  bool majority_is_lost = false;

  bool has_cache_nodes() const {
    return script == Script::kCacheNodes || script == Script::kNarrowLinks ||
           script == Script::kSlowReplica;
  }
  // Returns what the guarantees promise for a default write throughout this run. A group that is in
  // the available mode at times promises nothing.
  Ack promised_default() const {
    if (takeovers() || mixed_modes) return Ack::kMemory;
    if (memory_only || fsync == Fsync::kNever) return Ack::kInSync;
    return diskless_members > 0 ? internal::WithDisksIfAny(Ack::kInSync) : Ack::kInSyncDurable;
  }
  bool HasDisk(int machine) const { return !memory_only && machine >= diskless_members; }
  // Returns what an OK promises for a write with `ack`. The checks go by this, and not by the receipt.
  Ack Promised(Ack ack) const { return internal::Settle(ack, promised_default()); }
  bool takeovers() const { return unclean_elections && autopilot && witnesses > 0; }
  // The members that the group begins with.
  int voters() const { return std::min(members, max_voters.value_or(replication::kMembersMax)); }
  int founders() const { return one_founder ? 1 : members - joiners; }

  static FaultProfile Draw(Random& random);
  // Forces a kind of fault, by the name of its member above, or
  //   few_members, many_members, readers, no_fsync, small_messages, small_logs,
  //   tiny_logs, little_memory, much_loss, slow_network, syncs (full ones, many
  //   steps of them, and broken streams)
  // or a script, which ends all other faults:
  //   missed_changes, missed_epochs, lonely_change, long_copy, master_lost_in_syncs,
  //   last_replica, gray_master, failed_promotion, cache_nodes, narrow_links, slow_replica,
  //   full_group
  // False: there is no such kind.
  bool Force(std::string_view kind);
  // Draws, and forces each of `kinds`. REQUIRES: all kinds exist.
  static FaultProfile Draw(Random& random, const std::vector<std::string>& kinds);
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_WORLD_FAULT_PROFILE_H_
