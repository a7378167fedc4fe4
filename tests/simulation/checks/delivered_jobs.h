// DeliveredJobs: checks that a popped job vanishes only if its caller could not be told, and that a
// job that was popped with a quorum does not come back.
//
// Other checks see to it that the log has each push at most once, and those of a quorum at least
// once. So a job is still queued, or a pop in the log has taken it. The caller of that pop must
// have got the job, unless
//
//   - it has died, or no answer of the master has reached it, so that the outcome is unknown; or
//   - the masters of two epochs have popped for it, and it got the other's answer: without a
//     quorum, or from an epoch whose loss a takeover has reported.
#ifndef VIGIL_TESTS_SIMULATION_CHECKS_DELIVERED_JOBS_H_
#define VIGIL_TESTS_SIMULATION_CHECKS_DELIVERED_JOBS_H_

#include <deque>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "engine/record/element_effect.h"
#include "tests/simulation/checks/log_tree.h"
#include "tests/simulation/world/operation.h"
#include "vigil/internal/write/ack.h"

namespace vigil::simulation {

class DeliveredJobs {
 public:
  // Jobs are pushed at the back, and popped one by one.
  static constexpr KeyName kQueue{"jobs", {.database = 3}};
  // The other key of its database.
  static constexpr std::string_view kBooking = "booking";

  struct Answer {
    std::string job = {};  // empty: none, or an error
    Receipt receipt = {};
  };
  // `pop`: the bytes of the call, which no other has.
  void OnAnswered(const std::string& pop, const Answer& answer) {
    answers_[pop] = answer;
    delivered_ += !answer.job.empty();
  }
  // It was forwarded, and has ended with an unknown outcome and no element.
  void OnUnanswered(const std::string& pop) { unanswered_.insert(pop); }
  uint64_t delivered() const { return delivered_; }

  std::string Check(const std::vector<const Operation*>& applied, const LogTree& tree,
                    const Branch& branch, bool epochs_lost,
                    absl::FunctionRef<bool(const Position&)> excused) const {
    if (answers_.empty()) return {};
    const std::map<Position, std::string> taken = TakenIn(tree, branch);
    for (const Operation* op : applied) {
      if (!answers_.contains(op->value) || unanswered_.contains(op->value)) continue;
      const Answer& got = answers_.at(op->value);
      const bool with_quorum = IsQuorum(got.receipt.reached);
      const bool answered = !got.job.empty() || got.receipt.epoch != 0;
      const bool of_other_epoch = answered && got.receipt.epoch != op->at.epoch.number;
      if (taken.contains(op->at) && taken.at(op->at) != got.job &&
          (!of_other_epoch || (with_quorum && !epochs_lost)))
        return absl::StrCat("jobs: the job that was popped at ", ToString(op->at), " has vanished");
      if (with_quorum && Names(got.receipt, op->at) && !branch.Holds(op->at) && !excused(op->at))
        return absl::StrCat("jobs: the job of the quorum's pop at ", ToString(op->at),
                            " came back");
    }
    return {};
  }

 private:
  static bool Names(const Receipt& receipt, const Position& at) {
    return receipt.index == at.index && receipt.epoch == at.epoch.number;
  }
  // The job that each record has popped.
  static std::map<Position, std::string> TakenIn(const LogTree& tree, const Branch& branch) {
    using Kind = ElementChange::Kind;
    std::deque<std::string> queue;
    std::map<Position, std::string> taken;
    tree.ForEach(branch, [&](const Position& at, const auto& record) {
      engine::ForEachEffect(record, [&](const engine::RecordView& effect) {
        if (effect.type != engine::RecordType::kElement || effect.database != kQueue.database)
          return;
        const auto change = engine::ElementEffect::Decode(effect.value);
        if (change.kind == Kind::kInsert) {
          queue.emplace_back(change.value);
        } else if (change.kind == Kind::kRemoveRange) {
          taken[at] = queue.at(0);
          queue.pop_front();
        }
      });
    });
    return taken;
  }

  std::map<std::string, Answer> answers_;
  std::set<std::string> unanswered_;
  uint64_t delivered_ = 0;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CHECKS_DELIVERED_JOBS_H_
