#include "tests/simulation/world/fault_profile.h"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <utility>

#include "replication/protocol/configuration.h"

namespace vigil::simulation {
namespace {

constexpr size_t kSmallLogMemory = 8 << 10;
constexpr uint64_t kSmallLogDisk = 4 << 10;
constexpr size_t kTinyLogMemory = 2 << 10;
constexpr uint64_t kTinyLogDisk = 1 << 10;
constexpr size_t kSmallMessage = 256;
constexpr size_t kLittleMemory = 12 << 10;
// Percent of the questions and answers between sentinels. It causes failovers that are not needed,
// while the streams are intact.
constexpr uint64_t kMuchLoss = 20;
constexpr absl::Duration kSlowNetwork = absl::Milliseconds(20);

// Kinds of fault that are a single member.
constexpr std::pair<std::string_view, bool FaultProfile::*> kKinds[] = {
    {"write_bounds", &FaultProfile::write_bounds},
    {"partitions", &FaultProfile::partitions},
    {"one_way_cuts", &FaultProfile::one_way_cuts},
    {"black_holes", &FaultProfile::black_holes},
    {"broken_streams", &FaultProfile::broken_streams},
    {"silent_deaths", &FaultProfile::silent_deaths},
    {"breaks_in_syncs", &FaultProfile::breaks_in_syncs},
    {"replayed_welcomes", &FaultProfile::replayed_welcomes},
    {"damaged_messages", &FaultProfile::damaged_messages},
    {"rogue_leaders", &FaultProfile::rogue_leaders},
    {"kills", &FaultProfile::kills},
    {"power_cuts", &FaultProfile::power_cuts},
    {"power_cut_everywhere", &FaultProfile::power_cut_everywhere},
    {"relapses", &FaultProfile::relapses},
    {"pauses", &FaultProfile::pauses},
    {"crash_in_syncs", &FaultProfile::crash_in_syncs},
    {"wrong_clocks", &FaultProfile::wrong_clocks},
    {"slow_disks", &FaultProfile::slow_disks},
    {"failing_disks", &FaultProfile::failing_disks},
    {"collections", &FaultProfile::collections},
    {"client_transactions", &FaultProfile::client_transactions},
    {"caches", &FaultProfile::caches},
    {"few_kept_invalidations", &FaultProfile::few_kept_invalidations},
    {"oversized_loads", &FaultProfile::oversized_loads},
    {"releases", &FaultProfile::releases},
    {"bulk_invalidations", &FaultProfile::bulk_invalidations},
    {"stamped_loads", &FaultProfile::stamped_loads},
    {"flush_all", &FaultProfile::flush_all},
    {"guards", &FaultProfile::guards},
    {"versions", &FaultProfile::versions},
    {"bursts", &FaultProfile::bursts},
    {"lulls", &FaultProfile::lulls},
    {"storms", &FaultProfile::storms},
    {"handovers", &FaultProfile::handovers},
    {"priority_zero", &FaultProfile::priority_zero},
    {"unclean_elections", &FaultProfile::unclean_elections},
    {"minority_stays_down", &FaultProfile::minority_stays_down},
};

// The group that a script needs. nullopt: there is no such script.
std::optional<FaultProfile> Scripted(std::string_view name, const FaultProfile& drawn) {
  if (name == "missed_changes") {
    return FaultProfile{.script = Script::kMissedChanges,
                        .members = 5,
                        .joiners = 2,
                        .memory_only = true,
                        .rejoins = true};
  }
  if (name == "outdated_lists") {
    return FaultProfile{
        .script = Script::kOutdatedLists, .members = 5, .joiners = 2, .memory_only = true};
  }
  if (name == "stale_takeover") {
    return FaultProfile{.script = Script::kStaleTakeover,
                        .members = 5,
                        .joiners = 2,
                        .memory_only = true,
                        .rejoins = true,
                        .unclean_elections = true};
  }
  if (name == "witnessed_pair") {
    return FaultProfile{.script = Script::kWitnessedPair, .members = 2, .witnesses = 1};
  }
  // As vigil-server sets a group up.
  for (const auto& [each, script] : {std::pair("witnesses_judge", Script::kWitnessesJudge),
                                     {"last_survivor", Script::kLastSurvivor},
                                     {"stray_takeover", Script::kStrayTakeover},
                                     {"ordered_restart", Script::kOrderedRestart}}) {
    if (name == each)
      return FaultProfile{.script = script,
                          .unclean_elections = true,
                          .witnesses = 3,
                          .autopilot = true,
                          .initial_master = true};
  }
  if (name == "mode_change") {
    return FaultProfile{.script = Script::kModeChange,
                        .members = 4,
                        .unclean_elections = true,
                        .witnesses = 3,
                        .autopilot = true};
  }
  if (name == "founder_returns") {
    return FaultProfile{.script = Script::kFounderReturns,
                        .members = drawn.members == 3 ? 3 : 2,
                        .one_founder = true,
                        .autopilot = drawn.kills};
  }
  if (name == "mixed_disks") {
    const int members = drawn.members > 3 ? 5 : 3;
    return FaultProfile{.script = Script::kMixedDisks,
                        .members = members,
                        .diskless_members = members / 2,
                        .slow_disks = true};
  }
  if (name == "scale_down") {
    return FaultProfile{.script = Script::kScaleDown,
                        .members = 6,
                        .joiners = drawn.kills ? 3 : 0,
                        .autopilot = true,
                        .max_voters = 3};
  }
  if (name == "master_returns") {
    return FaultProfile{.script = Script::kMasterReturns, .message_bytes = kSmallMessage};
  }
  if (name == "copied_directory") {
    return FaultProfile{.script = Script::kCopiedDirectory, .autopilot = true};
  }
  if (name == "quorum_check") {
    const bool available = drawn.kills;  // in every second run
    return FaultProfile{.script = Script::kQuorumCheck,
                        .members = std::min(drawn.members, 5),
                        .unclean_elections = available,
                        .witnesses = 3,
                        .autopilot = true};
  }
  if (name == "missed_epochs") {
    return FaultProfile{
        .script = Script::kMissedEpochs, .memory_only = true, .unclean_elections = true};
  }
  if (name == "lonely_change") {
    return FaultProfile{.script = Script::kLonelyChange, .members = 4, .joiners = 1};
  }
  if (name == "long_copy") {
    return FaultProfile{.script = Script::kLongCopy,
                        .members = drawn.members == 3 ? 3 : 2,
                        .log_memory_bytes = 4 * kSmallLogMemory,
                        .message_bytes = kSmallMessage,
                        .memory_only = true};
  }
  if (name == "master_lost_in_syncs") {
    const bool available = drawn.pauses;  // in every second run
    return FaultProfile{.script = Script::kMasterLostInSyncs,
                        .log_memory_bytes = kSmallLogMemory,
                        .log_disk_bytes = kSmallLogDisk,
                        .message_bytes = kSmallMessage,
                        .max_memory = 4 * kLittleMemory,
                        .memory_only = drawn.kills,
                        .unclean_elections = available,
                        .witnesses = available ? 3 : 0,
                        .autopilot = available};
  }
  if (name == "last_replica") {
    return FaultProfile{.script = Script::kLastReplica,
                        .members = 2,
                        .log_memory_bytes = kSmallLogMemory,
                        .log_disk_bytes = kSmallLogDisk,
                        .max_memory = 4 * kLittleMemory,
                        .memory_only = drawn.kills};
  }
  if (name == "gray_master") {
    return FaultProfile{.script = Script::kGrayMaster,
                        .members = drawn.members == 5 ? 5 : 3,
                        // Syncs and checkpoints would move a slow disk on in between.
                        .fsync = Fsync::kNever,
                        .checkpoint_period = absl::Minutes(1)};
  }
  if (name == "damage") {
    return FaultProfile{.script = Script::kDamage,
                        .members = drawn.members == 5 ? 5 : 3,
                        .readers = drawn.readers,
                        .message_bytes = drawn.message_bytes,
                        .memory_only = drawn.bursts,
                        .breaks_in_syncs = drawn.breaks_in_syncs,
                        .collections = drawn.storms};
  }
  if (name == "caches_beside_a_fault")
    return FaultProfile{.script = Script::kCachesBesideAFault, .caches = true};
  if (name == "reused_index") return FaultProfile{.script = Script::kReusedIndex, .caches = true};
  if (name == "caches_over_failovers")
    return FaultProfile{.script = Script::kCachesOverFailovers, .caches = true};
  if (name == "cache_nodes") {
    FaultProfile profile{.script = Script::kCacheNodes,
                         .members = 0,
                         .fsync = Fsync::kNever,
                         .log_memory_bytes = 4 * kSmallLogMemory,
                         .memory_only = true,
                         .autopilot = true,
                         .checkpoint_period = absl::Hours(1),
                         .delay_max = drawn.delay_max,
                         .caches = true};
    profile.small_samples = drawn.storms;  // This script has no other use for that draw.
    return profile;
  }
  if (name == "full_group") {
    FaultProfile profile = *Scripted("cache_nodes", drawn);
    profile.nodes_max = 8;  // The smallest group that keeps room for a node that returns.
    return profile;
  }
  if (name == "registry") {
    FaultProfile profile = *Scripted("cache_nodes", drawn);
    profile.registry = true;
    return profile;
  }
  if (name == "narrow_links" || name == "slow_replica") {
    const bool is_narrow = name == "narrow_links";
    FaultProfile profile = *Scripted("cache_nodes", {});
    profile.script = is_narrow ? Script::kNarrowLinks : Script::kSlowReplica;
    profile.log_memory_bytes = is_narrow ? 4 << 20 : 768 << 10;
    if (is_narrow) profile.message_bytes = 256 << 10;
    return profile;
  }
  if (name == "external_replica") return FaultProfile{.script = Script::kExternalReplica};
  if (name == "rolling_upgrade") {
    return FaultProfile{.script = Script::kRollingUpgrade, .readers = 1};
  }
  if (name == "failed_promotion") {
    return FaultProfile{.script = Script::kFailedPromotion,
                        .fsync = Fsync::kNever,
                        .checkpoint_period = absl::Minutes(1)};
  }
  return std::nullopt;
}

}  // namespace

FaultProfile FaultProfile::Draw(Random& random) {
  const auto one_in = [&](uint64_t n) { return random.Uniform(n) == 0; };
  FaultProfile profile;
  constexpr int kMembers[] = {3, 3, 3, 3, 5, 2, 4};
  profile.members = kMembers[random.Uniform(7)];
  constexpr Fsync kPolicies[] = {Fsync::kEverySecond, Fsync::kNever, Fsync::kAlways};
  profile.fsync = kPolicies[random.Uniform(3)];
  profile.down_after = random.Between(absl::Milliseconds(100), absl::Milliseconds(500));
  if (one_in(2)) profile.log_memory_bytes = kSmallLogMemory;
  if (one_in(2)) profile.log_disk_bytes = kSmallLogDisk;
  if (one_in(3)) profile.Force("tiny_logs");
  if (one_in(3)) profile.message_bytes = kSmallMessage;
  if (one_in(8)) profile.Force("syncs");
  if (one_in(2)) profile.max_memory = kLittleMemory;
  profile.checkpoint_period = random.Between(absl::Milliseconds(100), absl::Seconds(3));
  if (one_in(2)) profile.loss = random.Uniform(15);
  if (one_in(2)) profile.duplicates = random.Uniform(20);
  if (one_in(6)) profile.loss = kMuchLoss + random.Uniform(30);
  if (one_in(3)) profile.delay_max = kSlowNetwork;
  profile.partitions = one_in(2);
  profile.one_way_cuts = one_in(3);
  profile.broken_streams = one_in(2);
  profile.breaks_in_syncs = profile.breaks_in_syncs || one_in(3);
  profile.kills = one_in(2);
  profile.power_cuts = one_in(2);
  profile.power_cut_everywhere = profile.power_cuts && one_in(3);
  profile.wipes = one_in(8);
  profile.pauses = one_in(2);
  if (one_in(2)) profile.crash_one_in = 300 + random.Uniform(3000);
  profile.crash_in_syncs = one_in(4);
  profile.wrong_clocks = one_in(3);
  profile.slow_disks = one_in(3);
  profile.failing_disks = one_in(4);
  profile.bursts = one_in(3);
  profile.storms = one_in(3);
  if (one_in(8)) profile.min_replicas_to_write = 1;
  if (one_in(8)) profile.Force("many_members");
  if (one_in(8)) profile.Force("readers");
  if (one_in(8)) profile.Force("changes");
  profile.refuse_writes_when_isolated = one_in(8);
  return profile;
}

bool FaultProfile::Force(std::string_view kind) {
  for (const auto& [name, member] : kKinds) {
    if (name != kind) continue;
    this->*member = true;
    return true;
  }
  if (const auto scripted = Scripted(kind, *this)) {
    *this = *scripted;
  } else if (kind == "changes") {
    changes = true;
    members |= 1;
    wipes = false;
  } else if (kind == "aims") {
    aims = true;
    Force("kills");
    Force("partitions");
    Force("small_logs");
  } else if (kind == "witnesses") {
    witnesses = 3;
  } else if (kind == "takeovers") {
    unclean_elections = autopilot = initial_master = changes = true;
    wipes = false;
    Force("witnesses");
  } else if (kind == "mixed_modes") {
    mixed_modes = true;
    unclean_elections = false;
    Force("witnesses");
    Force("autopilot");
    Force("kills");
  } else if (kind == "witness") {
    witnesses = 1;
    // With changes, three members are two for a while.
    members = changes ? 3 : 2;
  } else if (kind == "autopilot") {
    autopilot = true;
    members = std::max(members, 4);
    Force("changes");
  } else if (kind == "zones") {
    Force("autopilot");
    zones = true;
    members = replication::kMembersMax + 2;
    joiners = 2;
    readers = 0;
  } else if (kind == "spares") {
    Force("autopilot");
    max_voters = 3;
    members = 5;
    joiners = 2;
    readers = 0;
  } else if (kind == "moves") {
    moves = true;
    Force("kills");
    Force("autopilot");
  } else if (kind == "one_founder") {
    one_founder = true;
    Force("changes");
  } else if (kind == "wipes") {
    wipes = true;
    changes = false;
  } else if (kind == "wipes_of_many") {
    wipes_of_many = true;
    Force("kills");
    Force("wipes");
  } else if (kind == "majority_is_lost") {
    majority_is_lost = true;
    changes = false;
  } else if (kind == "memory_only") {
    memory_only = true;
    Force("kills");
    Force("wipes");
    // Simulation::Stop() sees to it that enough members are left. Nothing else may kill them, and
    // there is no disk that could fail.
    crash_one_in = 0;
    crash_in_syncs = false;
    failing_disks = false;
    Force("no_fsync");
  } else if (kind == "rejoins") {
    rejoins = true;
    Force("memory_only");
  } else if (kind == "large_records") {
    large_records = true;
  } else if (kind == "small_messages") {
    message_bytes = kSmallMessage;
  } else if (kind == "small_logs") {
    log_memory_bytes = kSmallLogMemory;
    log_disk_bytes = kSmallLogDisk;
  } else if (kind == "tiny_logs") {
    log_memory_bytes = kTinyLogMemory;
    log_disk_bytes = kTinyLogDisk;
  } else if (kind == "syncs") {
    Force("tiny_logs");
    Force("small_messages");
    Force("breaks_in_syncs");
  } else if (kind == "little_memory") {
    max_memory = kLittleMemory;
  } else if (kind == "few_members") {
    members = members > 3 ? 3 : members;
  } else if (kind == "many_members") {
    members = replication::kMembersMax;
  } else if (kind == "readers") {
    readers = 2;
  } else if (kind == "much_loss") {
    loss = kMuchLoss + loss;
  } else if (kind == "slow_network") {
    delay_max = kSlowNetwork;
  } else if (kind == "no_fsync") {
    fsync = Fsync::kNever;
  } else {
    return false;
  }
  return true;
}

FaultProfile FaultProfile::Draw(Random& random, const std::vector<std::string>& kinds) {
  FaultProfile profile = Draw(random);
  // These would undo some of the other kinds. From a copy of `random`, so that `--faults` changes
  // nothing else about a seed.
  Random rare = random;
  // Whatever the kinds are. The other draws use the low bits of this number.
  const bool caches = Random(random).Next() >> 62 == 0;
  for (const char* kind : {"black_holes", "lulls", "memory_only", "replayed_welcomes", "relapses",
                           "damaged_messages", "rogue_leaders", "write_bounds"}) {
    if (kinds.empty() && rare.Uniform(16) == 0) profile.Force(kind);
  }
  for (const auto& [kind, one_in] : {std::pair("unclean_elections", 5),
                                     {"aims", 3},
                                     {"minority_stays_down", 3},
                                     {"wipes_of_many", 16},
                                     {"majority_is_lost", 16}}) {
    if (kinds.empty() && rare.Uniform(one_in) == 0) profile.Force(kind);
  }
  if (profile.memory_only && rare.Uniform(2) == 0) profile.Force("rejoins");
  profile.handovers = kinds.empty() && rare.Uniform(4) == 0;
  profile.priority_zero = kinds.empty() && rare.Uniform(8) == 0;
  profile.collections = kinds.empty() && rare.Uniform(4) == 0;
  if (kinds.empty() && !profile.wipes && !profile.majority_is_lost && rare.Uniform(8) == 0)
    profile.Force(rare.Uniform(2) == 0 ? "autopilot" : "moves");
  if (kinds.empty() && rare.Uniform(profile.members == 2 || profile.changes ? 2 : 8) == 0)
    profile.witnesses = rare.Uniform(2) == 0 ? 1 : 3;
  if (kinds.empty() && !profile.wipes && !profile.majority_is_lost && rare.Uniform(12) == 0)
    profile.Force("takeovers");
  if (kinds.empty() && profile.autopilot && !profile.takeovers() && rare.Uniform(2) == 0)
    profile.Force("mixed_modes");
  if (kinds.empty() && rare.Uniform(32) == 0) profile.Force("copied_directory");
  if (kinds.empty() && rare.Uniform(32) == 0) profile.Force("damage");
  profile.silent_deaths = kinds.empty() && rare.Uniform(4) == 0;
  profile.client_transactions = kinds.empty() && rare.Uniform(4) == 0;
  profile.guards =
      kinds.empty() && caches && profile.script == Script::kNone && rare.Uniform(2) == 0;
  for (const std::string& kind : kinds) {
    if (!profile.Force(kind)) std::abort();  // bugs.txt has a wrong word
  }
  profile.caches |= caches || profile.guards || std::ranges::count(kinds, "caches") > 0;
  return profile;
}

}  // namespace vigil::simulation
