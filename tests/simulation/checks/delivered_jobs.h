// DeliveredJobs: checks that a popped job never vanishes, and that a job that was popped with a
// quorum comes back only if its deposit has expired.
//
// Other checks see to it that the log has each push at most once, and those of a quorum at
// least once. So a job is still queued, or a pop in the log has taken it. The caller of
// that pop must have got the job, or the master must have put it back. Only on the master
// itself may a job end with the process of its caller.
//
// A pop that also writes a booking is never undone: its job becomes a dead letter instead. No
// other job does.
#ifndef VIGIL_TESTS_SIMULATION_CHECKS_DELIVERED_JOBS_H_
#define VIGIL_TESTS_SIMULATION_CHECKS_DELIVERED_JOBS_H_

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "engine/record/element_change.h"
#include "tests/simulation/checks/log_tree.h"
#include "tests/simulation/world/operation.h"
#include "vigil/internal/write/ack.h"

namespace vigil::simulation {

class DeliveredJobs {
 public:
  // Jobs are pushed at the back, and popped one by one.
  static constexpr engine::KeyName kQueue{"jobs", 3};
  // The other keys of its database.
  static constexpr std::string_view kBooking = "booking";
  static constexpr std::string_view kDeadLetters =
      "__vigil__:undelivered:list:jobs";

  struct Answer {
    std::string job = {};  // empty: none, or an error
    Receipt receipt = {};
  };
  // `pop`: the bytes of the call, which no other has.
  void OnAnswered(const std::string& pop, const Answer& answer) {
    answers_[pop] = answer;
    delivered_ += !answer.job.empty();
  }
  // A settlement has written this record.
  void OnSettled(const Position& at) { settled_.insert(at); }
  uint64_t delivered() const { return delivered_; }
  uint64_t dead_letters() const { return dead_letters_; }  // at the last Check

  std::string Check(const std::vector<const Operation*>& applied,
                    const LogTree& tree, const Branch& branch,
                    absl::FunctionRef<bool(const Position&)> excused) {
    if (answers_.empty()) return {};
    const std::map<Position, Taken> taken = TakenIn(tree, branch);
    dead_letters_ = 0;
    for (const auto& [at, pop] : taken) dead_letters_ += pop.dead_letter;
    for (const Operation* op : applied) {
      const bool answered = answers_.contains(op->value);
      const Answer got = answered ? answers_.at(op->value) : Answer{};
      const Taken pop = taken.contains(op->at) ? taken.at(op->at) : Taken{};
      if (!pop.job.empty() && pop.job != got.job && !pop.put_back &&
          !pop.in_escrow && (answered || pop.deposited))
        return absl::StrCat("jobs: the job that was popped at ",
                            ToString(op->at), " has vanished");
      if (pop.put_back && pop.booked != pop.dead_letter)
        return absl::StrCat("jobs: the job that was popped at ",
                            ToString(op->at),
                            pop.booked ? " is booked, and queued again"
                                       : " is a dead letter for no reason");
      const bool came_back = !branch.Holds(op->at) ||
                             (pop.put_back && settled_.contains(*pop.put_back));
      if (came_back && Names(got.receipt, op->at) &&
          IsQuorum(got.receipt.reached) && !excused(op->at))
        return absl::StrCat("jobs: the job of the quorum's pop at ",
                            ToString(op->at), " came back");
    }
    return {};
  }

 private:
  struct Taken {
    std::string job = {};
    bool deposited = false;
    bool in_escrow = false;
    bool booked = false;
    std::optional<Position> put_back =
        {};  // into the queue, or the dead letters
    bool dead_letter = false;
  };

  static bool Names(const Receipt& receipt, const Position& at) {
    return receipt.index == at.index && receipt.epoch == at.epoch.number;
  }
  static std::map<Position, Taken> TakenIn(const LogTree& tree,
                                           const Branch& branch) {
    using Kind = engine::ElementChange::Kind;
    std::deque<std::string> queue;
    std::map<Position, Taken> taken;
    std::map<std::string, Taken*, std::less<>> deposits;
    tree.ForEach(branch, [&](const Position& at, const auto& record) {
      std::string pushed;
      bool dead_letter = false;
      engine::ForEachEffect(record, [&](const engine::RecordView& effect) {
        if (effect.type == engine::RecordType::kElement &&
            effect.database == kQueue.database) {
          const auto change = engine::ElementChange::Decode(effect.value);
          if (change.kind == Kind::kInsert) {
            pushed = change.value;
            dead_letter = effect.key == kDeadLetters;
            if (dead_letter) return;
            change.position == 0 ? queue.push_front(pushed)
                                 : queue.push_back(pushed);
          } else if (change.kind == Kind::kRemoveRange) {
            taken[at].job = queue.at(0);
            queue.pop_front();
          }
        } else if (effect.database == kQueue.database &&
                   effect.key == kBooking) {
          taken[at].booked = true;
        } else if (const auto ended = deposits.find(effect.key);
                   ended != deposits.end()) {
          ended->second->in_escrow = false;
          if (pushed != ended->second->job) return;
          ended->second->put_back = at;
          ended->second->dead_letter = dead_letter;
        } else if (engine::IsDeposit(effect.database, effect.key) &&
                   taken.contains(at)) {
          taken[at].deposited = taken[at].in_escrow = true;
          deposits.emplace(effect.key, &taken[at]);
        }
      });
    });
    return taken;
  }

  std::map<std::string, Answer> answers_;
  std::set<Position> settled_;
  uint64_t delivered_ = 0;
  uint64_t dead_letters_ = 0;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CHECKS_DELIVERED_JOBS_H_
