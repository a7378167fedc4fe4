// DeliveredJobs: checks that a popped job never vanishes, and that no job is popped twice
// with a quorum.
//
// Other checks see to it that the log has each push at most once, and those of a quorum at
// least once. So a job is still queued, or a pop in the log has taken it. The caller of
// that pop must have got the job, unless it has no answer: its process died, or it still waits.
#ifndef VIGIL_TESTS_SIMULATION_CHECKS_DELIVERED_JOBS_H_
#define VIGIL_TESTS_SIMULATION_CHECKS_DELIVERED_JOBS_H_

#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "engine/record/element_change.h"
#include "tests/simulation/checks/log_tree.h"
#include "tests/simulation/world/operation.h"
#include "vigil/write/ack.h"

namespace vigil::simulation {

class DeliveredJobs {
 public:
  // The only key of its database. Jobs are pushed at the back, and popped one by one.
  static constexpr engine::KeyName kQueue{"jobs", 3};

  struct Answer {
    std::string job = {};  // empty: none, or an error
    Receipt receipt = {};
  };
  // `pop`: the bytes of the call, which no other has.
  void OnAnswered(const std::string& pop, const Answer& answer) {
    answers_[pop] = answer;
    delivered_ += !answer.job.empty();
  }
  uint64_t delivered() const { return delivered_; }

  // `epochs_lost`: as in AccountedWrites. The lost epoch may have given another answer.
  std::string Check(const std::vector<const Operation*>& applied,
                    const LogTree& tree, const Branch& branch, bool epochs_lost,
                    absl::FunctionRef<bool(const Position&)> excused) const {
    if (answers_.empty()) return {};
    const std::map<Position, std::string> taken = TakenIn(tree, branch);
    std::set<std::string> with_quorum;
    for (const Operation* op : applied) {
      if (!answers_.contains(op->value)) continue;
      const auto& [job, receipt] = answers_.at(op->value);
      if (taken.contains(op->at) && taken.at(op->at) != job && !epochs_lost)
        return absl::StrCat("jobs: the job that was popped at ",
                            ToString(op->at), " has vanished");
      if (Names(receipt, op->at) && IsQuorum(receipt.reached) &&
          !excused(op->at) &&
          !(branch.Holds(op->at) && with_quorum.insert(job).second))
        return absl::StrCat("jobs: the job of the quorum's pop at ",
                            ToString(op->at), " came back");
    }
    return {};
  }

 private:
  static bool Names(const Receipt& receipt, const Position& at) {
    return receipt.index == at.index && receipt.epoch == at.epoch.number;
  }
  static std::map<Position, std::string> TakenIn(const LogTree& tree,
                                                 const Branch& branch) {
    using Kind = engine::ElementChange::Kind;
    std::vector<std::string> pushed;
    std::map<Position, std::string> taken;
    tree.ForEach(branch, [&](const Position& at, const auto& record) {
      engine::ForEachEffect(record, [&](const engine::RecordView& effect) {
        if (effect.type != engine::RecordType::kElement ||
            effect.database != kQueue.database)
          return;
        const auto change = engine::ElementChange::Decode(effect.value);
        if (change.kind == Kind::kInsert) pushed.emplace_back(change.value);
        if (change.kind == Kind::kRemoveRange)
          taken.emplace(at, pushed.at(taken.size()));
      });
    });
    return taken;
  }

  std::map<std::string, Answer> answers_;
  uint64_t delivered_ = 0;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CHECKS_DELIVERED_JOBS_H_
