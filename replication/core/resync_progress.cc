#include "replication/core/resync_progress.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "absl/strings/str_cat.h"

namespace vigil::replication {

ResyncProgress::ResyncProgress(const Welcome& welcome, LinkId link)
    : welcome_(welcome), link_(link), last_(welcome.from), cursor_(welcome.snapshot_begin) {}

void ResyncProgress::KeepTail(const History& history, uint64_t last, Actions& actions) const {
  const uint64_t common = CommonIndex(history, last, welcome_.history, welcome_.target);
  if (common < last) {
    actions.push_back(
        Report{.warning = true,
               .line = absl::StrCat("this node has ", last - common, " records after index ",
                                    common, " that its group lacks; they are dropped")});
    actions.push_back(KeepDropped{link_, common, history});
  }
}

void ResyncProgress::Begin(bool repairs, Actions& actions) const {
  if (is_rewind()) return actions.push_back(BeginRewind{link_, welcome_.from});
  actions.push_back(BeginStaging{link_, welcome_.from, welcome_.keys, welcome_.hash_seed, repairs});
}

StagedSync ResyncProgress::ResumePoint() const {
  assert(!is_rewind());
  return {.epoch = welcome_.epoch,
          .last = last_,
          .at = {.begin = welcome_.snapshot_begin, .at = cursor_},
          .snapshot_complete = exact_at_ != 0};
}

bool ResyncProgress::IsResumedBy(const Welcome& welcome) const {
  return welcome.full && welcome.epoch == welcome_.epoch && welcome.from == last_;
}

void ResyncProgress::Resume(const Welcome& welcome, LinkId link) {
  assert(!is_rewind());
  link_ = link;
  const Welcome previous = std::exchange(welcome_, welcome);
  welcome_.snapshot_begin = previous.snapshot_begin;
  welcome_.target = std::max(previous.target, welcome.target);
  if (exact_at_ != 0) exact_at_ = std::max(exact_at_, welcome_.target);
}

void ResyncProgress::RequestKeys(std::vector<std::string> key_batches, Actions& actions) {
  assert(is_rewind() && !key_batches.empty());
  key_batches_ = std::move(key_batches);
  RequestNextKeyBatch(actions);
}

void ResyncProgress::RequestNextKeyBatch(Actions& actions) {
  RewindKeys batch{.records = std::move(key_batches_.back())};
  key_batches_.pop_back();
  batch.more = !key_batches_.empty();
  batch_requested_ = true;
  actions.push_back(SendToMaster{link_, std::move(batch)});
}

void ResyncProgress::OnEntries(Entries entries, Actions& actions) {
  assert(AwaitsEntries());
  cursor_ = entries.at;
  actions.push_back(StageEntries{link_, std::move(entries.records), entries.floor});
}

void ResyncProgress::OnEntriesEnd(const EntriesEnd& end, Actions& actions) {
  assert(AwaitsEntries());
  batch_requested_ = false;
  if (!key_batches_.empty()) return RequestNextKeyBatch(actions);
  // Signal the end of the snapshot with an empty batch. A batch's `floor` assures the engine that
  // all later snapshot entries reflect the log at least up to that index. No entries follow, so
  // pass the maximum.
  if (!is_rewind()) actions.push_back(StageEntries{link_, "", UINT64_MAX});
  exact_at_ = std::max(end.last, welcome_.target);
}

// Stages the records without syncing them. Commit() later makes both the records and their
// configurations durable.
void ResyncProgress::OnRecords(Records records,
                               const std::vector<ConfigurationLog::Entry>& configurations,
                               Actions& actions) {
  assert(AcceptsRecords() && records.first == last_ + 1);
  welcome_.configurations.AppendMissing(configurations);
  actions.push_back(StageLog{link_, std::move(records.records).ToString()});
  last_ = records.last;
}

bool ResyncProgress::IsExact() const { return exact_at_ != 0 && last_ >= exact_at_; }

void ResyncProgress::Commit(MemberState& state, Actions& actions) const {
  assert(IsExact());
  state.lineage = welcome_.lineage;
  state.history = welcome_.history;
  if (is_rewind()) {
    state.configurations.Continue(welcome_.configurations, welcome_.from);
  } else {
    state.configurations = welcome_.configurations;
  }
  actions.push_back(CommitStaging{link_, state});
}

}  // namespace vigil::replication
