#include "tests/model/branches/cases.h"

#include <algorithm>

namespace vigil::model::branches {
namespace {

constexpr Scope kScopes[] = {
    {.name = "strict",
     .what = "strict mode with witnesses, a power cut and two wipes",
     .strict = true,
     .budget = {.writes = 1, .elections = 2, .takeovers = 1, .power_cuts = 1, .wipes = 2}},
    {.name = "reused_address",
     .what = "strict mode; a member has moved, and a newcomer has its address",
     .nodes = 4,
     .strict = true,
     .reused_address = true,
     .budget = {.writes = 1, .elections = 1, .power_cuts = 1, .wipes = 1}},
    {.name = "takeovers",
     .what = "two takeovers, which makes three branches; one grows",
     .budget = {.changes = 1, .elections = 1, .takeovers = 2, .steady_sides = 1}},
    {.name = "takeover_power",
     .what = "a takeover whose branch grows, and a power cut",
     .budget = {.writes = 1, .changes = 1, .elections = 1, .takeovers = 1, .power_cuts = 1}},
    {.name = "takeover_wipe",
     .what = "a takeover whose branch grows, a power cut and a wipe",
     .budget = {.changes = 1, .elections = 1, .takeovers = 1, .power_cuts = 1, .wipes = 1}},
    {.name = "slow_clock",
     .what = "three takeovers; a clock is behind, and the witnesses remember",
     .slow_clock = true,
     .budget = {.elections = 1, .takeovers = 3, .power_cuts = 1}},
    {.name = "provisional",
     .what = "a provisional master, two elections and a power cut",
     .budget = {.elections = 2, .provisionals = 1, .power_cuts = 1, .steady_sides = 1}},
    {.name = "provisional_takeover",
     .what = "a provisional master, a takeover and a power cut",
     .budget =
         {.elections = 1, .takeovers = 1, .provisionals = 1, .power_cuts = 1, .steady_sides = 1}},
    {.name = "becomes_strict",
     .what = "a member is replaced, the rest become strict, and one takes over",
     .nodes = 4,
     .budget = {.changes = 1, .takeovers = 1, .mode_records = 2}},
    {.name = "becomes_strict_provisional",
     .what = "the same with a provisional master, and an election",
     .nodes = 4,
     .budget = {.changes = 1, .elections = 1, .provisionals = 1, .mode_records = 2}},
    {.name = "becomes_available",
     .what = "a strict group becomes available, with an election and a takeover",
     .begins_strict = true,
     .budget = {.elections = 1, .takeovers = 1, .mode_records = 2}},
    {.name = "outdated_members",
     .what = "unclean elections after a change of members and a wipe",
     .nodes = 4,
     .budget = {.changes = 1, .elections = 2, .wipes = 1, .steady_sides = 1}},
};

constexpr Variant kVariants[] = {
    {"strict_takes_over", Flaw::kStrictTakesOver,
     "a node goes by its own option, not by the mode in its log", "strict",
     Violation::kStrictBranch, 1},
    {"strict_gives_way", Flaw::kStrictGivesWay,
     "a node of a strict group gives way to a former member's takeover", "becomes_strict",
     Violation::kStrictWriteDropped, 7},
    {"strict_obeys_leap", Flaw::kStrictObeysLeap,
     "a voter of a strict group that has no quorum follows a provisional "
     "master",
     "becomes_strict_provisional", Violation::kStrictWriteDropped, 8},
    {"mode_in_one_record", Flaw::kModeInOneRecord,
     "a group becomes available before all voters have left the strict mode", "becomes_available",
     Violation::kVoterLeftBehind, 2},
    {"wiped_by_address", Flaw::kWipedByAddress,
     "any new identity at a member's address is that member, wiped", "reused_address",
     Violation::kLostWrite, 4},
    {"no_rivals", Flaw::kNoRivals,
     "a side with a quorum follows the higher epoch of an unclean election", "outdated_members",
     Violation::kQuorumOverwritten, 5},
    {"rival_fences", Flaw::kRivalFences, "a node takes part in an election that a rival leads",
     "provisional", Violation::kQuorumOverwritten, 6},
    {"leader_hides_takeover", Flaw::kLeaderHidesTakeover,
     "a leader tells only of its own takeover, not of its candidates'", "outdated_members",
     Violation::kQuorumOverwritten, 6},
    {"takeover_not_synced", Flaw::kTakeoverNotSynced,
     "a power cut takes a node's own takeover back", "slow_clock", Violation::kMutualYield, 6},
    {"initial_master_always_wins", Flaw::kInitialMasterAlwaysWins,
     "a node that has seen a master gives way to a provisional one", "provisional",
     Violation::kQuorumOverwritten, 5},
    {"witnessed_master_yields", Flaw::kWitnessedMasterYields,
     "a takeover wins while the witnesses name another master", "takeovers",
     Violation::kQuorumOverwritten, 4},
    {"older_recovery_counts", Flaw::kOlderRecoveryCounts,
     "a node of an older recovery counts if the configuration names it", "takeover_power",
     Violation::kMutualYield, 6},
    {"no_leap", Flaw::kNoLeap, "a takeover has the next number that its node knows, not the time",
     "takeovers", Violation::kOlderTakeoverWins, 2},
    {"witnesses_pass_nothing_on", Flaw::kWitnessesPassNothingOn,
     "only the clocks put takeovers in order", "slow_clock", Violation::kOlderTakeoverWins, 2},
    {"takeover_keeps_epoch", Flaw::kTakeoverKeepsEpoch,
     "a replica takes over without a new epoch, as a master does", "takeovers",
     Violation::kTwoContents, 2},
    {"takeover_unrecorded", Flaw::kTakeoverUnrecorded,
     "a node makes itself the only member, and records no recovery", "takeovers",
     Violation::kLostWrite, 2},
};

}  // namespace

std::span<const Scope> Scopes() { return kScopes; }
std::span<const Variant> Variants() { return kVariants; }

const Scope* FindScope(std::string_view name) {
  const Scope* const found = std::ranges::find(kScopes, name, &Scope::name);
  return found == std::end(kScopes) ? nullptr : found;
}

const Variant* FindVariant(std::string_view name) {
  const Variant* const found = std::ranges::find(kVariants, name, &Variant::name);
  return found == std::end(kVariants) ? nullptr : found;
}

}  // namespace vigil::model::branches
