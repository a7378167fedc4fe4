#include "tests/model/cases.h"

namespace vigil::model {
namespace {

constexpr Case kVariantCases[] = {
    {"three_kill", "promise_not_durable", Violation::kLostWrite, 7},
    {"three", "position_by_index_only", Violation::kLostWrite, 10},
    {"three", "fence_quorum_too_small", Violation::kLostWrite, 5},
    {"three_power", "unformed_counts", Violation::kUnformedMaster, 5},
    {"full_sync", "fuzzy_promoted", Violation::kLostWrite, 6},
    {"three", "leader_promotes_twice", Violation::kTwoMasters, 6},
    {"three_power", "promote_not_tested_again", Violation::kUnformedMaster, 5},
    {"blackout", "promote_forgets_its_answer", Violation::kTwoMasters, 8},
    {"rivals_three", "promote_of_another_leader", Violation::kLostWrite, 9},
    {"rivals_pair", "epochs_by_number", Violation::kTwoMasters, 6},
    {"rivals_four", "epochs_by_number", Violation::kTwoMasters, 8},
    {"bootstrap", "all_members_rule_for_unformed_only", Violation::kNoWayOn, 6},
    {"blackout", "all_members_rule_for_unformed_only", Violation::kNoWayOn, 2},
    {"three_two_cuts", "formed_before_greatest", Violation::kNoWayOn, 3},
    {"three", "replicas_ignore_epoch", Violation::kLostWrite, 6},
    {"three", "data_raises_no_promise", Violation::kLostWrite, 10},
    {"three_epochs", "commit_counts_older_epochs", Violation::kLostWrite, 14},
    {"three_kill", "master_counts_unheld", Violation::kLostWrite, 7},
    {"three", "continue_by_list_of_epochs", Violation::kTwoContents, 7},
    {"three_power", "sync_without_nonce", Violation::kLostWrite, 10},
    {"three_wipe", "full_sync_gives_up_old_log", Violation::kNoWayOn, 3},
    {"replica_kill", "replica_counts_unheld", Violation::kLostWrite, 7},
    {"replica_four", "replica_commits_of_four", Violation::kLostWrite, 6},
    {"replica_grow", "replica_commits_in_joint", Violation::kLostWrite, 6},
    {"replica_grow", "newcomer_commits", Violation::kLostWrite, 6},
    {"replica_shrink", "replica_counts_removed_master", Violation::kLostWrite, 10},
    {"replica_epochs", "replica_commits_first", Violation::kLostWrite, 14},
    {"three_kill", "restarted_master_resumes", Violation::kTwoContents, 6},
    {"three_wipe", "newcomer_keeps_identity", Violation::kLostWrite, 8},
    {"three_wipe", "old_copy_counts", Violation::kLostWrite, 7},
    {"wipe_power", "wiped_is_not_one_of_all", Violation::kNoWayOn, 3},
    {"wipe_power", "lost_promise_ignored", Violation::kLostWrite, 14},
    {"wipe_old_master", "wiped_stays_formed", Violation::kLostWrite, 21},
    {"unclean", "unclean_counts_wiped", Violation::kLostWrite, 8},
    {"replace_two_wipes", "wiped_majority_counts", Violation::kLostWrite, 12},
    {"two_wipes", "lists_vouch_for_nothing", Violation::kNoWayOn, 2},
    {"outdated_lists", "listed_member_misses_change", Violation::kLostWrite, 12},
    {"witnesses", "witnesses_during_change", Violation::kLostWrite, 13},
    {"witnesses", "witnessed_feeds_newcomers", Violation::kLostWrite, 11},
    {"grow_pair", "change_in_one_record", Violation::kLostWrite, 5},
    {"shrink_three", "change_in_one_record", Violation::kLostWrite, 8},
    {"replace", "change_in_one_record", Violation::kLostWrite, 6},
    {"two_changes", "two_changes_at_once", Violation::kLostWrite, 7},
    {"raft_changes", "change_before_epoch_record", Violation::kLostWrite, 12},
    {"replace_pair", "lost_member_consents", Violation::kLostWrite, 6},
    {"newcomer", "newcomers_count", Violation::kNoWayOn, 3},
    {"reads", "read_by_earlier_round", Violation::kStaleRead, 9},
    {"reads", "read_before_commit", Violation::kLostWrite, 8},
    {"reads", "read_beyond_commit", Violation::kLostWrite, 8},
    {"replica_reads", "read_at_masters_commit", Violation::kStaleRead, 5},
    {"mixed_disks", "mixed_group_skips_disks", Violation::kLostWrite, 9},
    {"mixed_disk_error", "mixed_group_skips_disks", Violation::kLostWrite, 8},
    {"handover", "handover_without_drain", Violation::kLostWrite, 6},
    {"handover", "handover_without_pause", Violation::kLostWrite, 6},
};

}  // namespace

std::vector<Case> Cases() {
  std::vector<Case> cases;
  for (const Scope& scope : Scopes()) cases.push_back({scope.name, ""});
  for (const Case& each : kVariantCases) cases.push_back(each);
  return cases;
}

Model ModelOf(std::string_view scope, std::string_view variant) {
  Model model{.scope = *FindScope(scope)};
  if (!variant.empty()) {
    model.variant.*FindVariant(variant)->rule_left_out = true;
  }
  return model;
}

}  // namespace vigil::model
