// Variant: the protocol with rules left out. Each switch leaves out one rule; all false is the
// design.
#ifndef VIGIL_TESTS_MODEL_VARIANT_H_
#define VIGIL_TESTS_MODEL_VARIANT_H_

#include <span>
#include <string_view>

namespace vigil::model {

struct Variant {
  // Fencing and promotion.
  bool promise_not_durable = false;
  bool position_by_index_only = false;
  bool fence_quorum_too_small = false;
  bool unformed_counts = false;
  bool fuzzy_promoted = false;
  bool leader_promotes_twice = false;
  bool promote_not_tested_again = false;
  bool promote_forgets_its_answer = false;
  bool promote_of_another_leader = false;
  bool epochs_by_number = false;
  bool all_members_rule_for_unformed_only = false;
  bool formed_before_greatest = false;
  // Streams, acknowledgement, commit.
  bool replicas_ignore_epoch = false;
  bool data_raises_no_promise = false;
  bool commit_counts_older_epochs = false;
  bool master_counts_unheld = false;
  bool mixed_group_skips_disks = false;
  bool continue_by_list_of_epochs = false;
  bool sync_without_nonce = false;
  bool full_sync_gives_up_old_log = false;
  // A replica completes the quorum.
  bool replica_counts_unheld = false;
  bool replica_commits_of_four = false;
  bool replica_commits_in_joint = false;
  bool newcomer_commits = false;
  bool replica_counts_removed_master = false;
  bool replica_commits_first = false;
  // Restart and loss.
  bool restarted_master_resumes = false;
  bool newcomer_keeps_identity = false;
  bool old_copy_counts = false;
  bool wiped_is_not_one_of_all = false;
  bool lost_promise_ignored = false;
  bool wiped_stays_formed = false;
  bool unclean_counts_wiped = false;
  bool wiped_majority_counts = false;
  bool lists_vouch_for_nothing = false;
  bool listed_member_misses_change = false;
  bool witnesses_during_change = false;
  bool witnessed_feeds_newcomers = false;
  // Changes of members.
  bool change_in_one_record = false;
  bool two_changes_at_once = false;
  bool change_before_epoch_record = false;
  bool lost_member_consents = false;
  bool newcomers_count = false;
  // Reads.
  bool read_by_earlier_round = false;
  bool read_before_commit = false;
  bool read_beyond_commit = false;
  bool read_at_masters_commit = false;
  // Handover.
  bool handover_without_drain = false;
  bool handover_without_pause = false;
};

struct NamedVariant {
  std::string_view name;
  bool Variant::*rule_left_out;
  std::string_view what;
};

// Every switch of Variant, in its order.
std::span<const NamedVariant> Variants();

// nullptr: there is no variant of that name.
const NamedVariant* FindVariant(std::string_view name);

}  // namespace vigil::model

#endif  // VIGIL_TESTS_MODEL_VARIANT_H_
