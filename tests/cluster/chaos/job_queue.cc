#include "tests/cluster/chaos/job_queue.h"

#include <algorithm>
#include <array>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "tests/cluster/chaos/message.h"
#include "tests/support/process/parent.h"

namespace vigil::chaos {
namespace {

// Short, so that pops miss their Ack in most faults.
constexpr absl::Duration kJobTimeout = absl::Milliseconds(300);
// So many jobs take more than one page. The stream keeps all.
constexpr uint64_t kJobsKept = 24;

std::string JobOf(uint64_t number) { return absl::StrFormat("%0100d", number); }

struct JobKeys {
  explicit JobKeys(const std::string& queue)
      : names{queue + "/list", queue + "/hash", queue + "/set", queue + "/zset",
              queue + "/stream"} {}
  std::vector<KeyName> all() const { return {list, hash, set, sorted_set, stream}; }

  const std::array<std::string, 5> names;
  const KeyName list{names[0], {JobQueue::kDatabase}};
  const KeyName hash{names[1], {JobQueue::kDatabase}};
  const KeyName set{names[2], {JobQueue::kDatabase}};
  const KeyName sorted_set{names[3], {JobQueue::kDatabase}};
  const KeyName stream{names[4], {JobQueue::kDatabase}};
};

absl::Status EnterJob(Transaction& t, const JobKeys& keys, uint64_t number) {
  const std::string job = JobOf(number), old = JobOf(number - kJobsKept);
  absl::Status status = t.List(keys.list).PushBack(job).status();
  status.Update(t.Hash(keys.hash).Set(job, "").status());
  status.Update(t.Hash(keys.hash).Remove(old).status());
  status.Update(t.UnorderedSet(keys.set).Add(job).status());
  status.Update(t.UnorderedSet(keys.set).Remove(old).status());
  status.Update(t.SortedSet(keys.sorted_set).Add(job, 0).status());
  status.Update(t.SortedSet(keys.sorted_set).Remove(old).status());
  status.Update(t.Stream(keys.stream).Add({{"job", job}}).status());
  return status;
}

bool JobsAgree(Transaction& t, const JobKeys& keys) {
  const uint64_t last = t.Stream(keys.stream).Size().value();
  const auto latest = [last](uint64_t count) {
    std::vector<std::string> jobs;
    for (uint64_t n = last - std::min(last, count); n < last;) jobs.push_back(JobOf(++n));
    return jobs;
  };
  const std::vector<std::string> kept = latest(kJobsKept);
  const std::vector<std::string> queued = t.List(keys.list).Range().value();
  return queued == latest(queued.size()) &&
         std::ranges::is_permutation(kept, t.Hash(keys.hash).Fields().value()) &&
         std::ranges::is_permutation(kept, t.UnorderedSet(keys.set).Members().value()) &&
         std::ranges::equal(kept, t.SortedSet(keys.sorted_set).Range().value(), {}, {},
                            &ScoredMember::member);
}

void ReportJob(const std::string& queue, uint64_t number, const char* what) {
  process::SendReport(StaleRead{absl::StrCat("job ", number, " of ", queue, " ", what)});
}

}  // namespace

void JobQueue::Step() {
  if (pushed_ > popped_ + kJobsKept) {
    Pop();
  } else {
    Push();
  }
  // The collections must agree on a node that is cut off, too.
  node_.Read(Freshness::Local(), [this] { CheckAnyQueue(); }).IgnoreError();
}

void JobQueue::Push() {
  const JobKeys keys(name_);
  uint64_t number = 0;
  const auto body = [&](Transaction& t) {
    number = t.Stream(keys.stream).Size().value() + 1;
    return EnterJob(t, keys, number);
  };
  if (!node_.Update(keys.all(), body, {.ack = Ack::kQuorum, .timeout = kJobTimeout}).ok()) return;
  if (number <= pushed_) ReportJob(name_, pushed_, "was acknowledged, and is lost");
  pushed_ = number;
}

void JobQueue::Pop() {
  const auto job =
      node_.List(JobKeys(name_).list).PopFront({.ack = Ack::kQuorum, .timeout = kJobTimeout});
  const bool empty = absl::IsNotFound(job.status());
  const bool confirmed = empty || (job.ok() && job->receipt.reached == Ack::kQuorum);
  pops_in_doubt_ += !confirmed && !absl::IsUnavailable(job.status());
  if (!job.ok() && !empty) return;
  // An empty list has skipped all that were pushed.
  const uint64_t number = empty ? pushed_ : std::stoull(job->value);
  if (number > popped_) {
    skipped_ += number - popped_ - (empty ? 0 : 1);
    if (skipped_ > pops_in_doubt_) ReportJob(name_, popped_ + 1, "has vanished");
    popped_ = number;
  }
  if (!confirmed || empty) return;
  if (number <= popped_with_quorum_) ReportJob(name_, number, "came back");
  popped_with_quorum_ = number;
}

void JobQueue::CheckAnyQueue() {
  const auto key = node_.RandomKey({kDatabase});
  if (!key.ok()) return;
  const JobKeys keys(key->substr(0, key->find('/')));
  bool agree = false;
  const auto body = [&](Transaction& t) {
    agree = JobsAgree(t, keys);
    return absl::OkStatus();
  };
  if (node_.Update(keys.all(), body, {.read_only = true}).ok() && !agree)
    process::SendReport(StaleRead{"the collections beside " + *key + " disagree"});
}

}  // namespace vigil::chaos
