// AppliedOnce: checks that a forwarded write is applied once, however often it was sent.
//
// Each of these writes appends or publishes a value that no other write has. When a failover takes
// a copy back, the next master applies another one. So several masters may have applied a write,
// but any log has it at most once.
#ifndef VIGIL_TESTS_SIMULATION_CHECKS_APPLIED_ONCE_H_
#define VIGIL_TESTS_SIMULATION_CHECKS_APPLIED_ONCE_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "tests/simulation/checks/log_tree.h"
#include "tests/simulation/world/operation.h"
#include "vigil/internal/write/log_position.h"

namespace vigil::simulation {

class AppliedOnce {
 public:
  // An application appends `value`, through any node.
  void OnSent(const std::string& value, MonoTime now) { writes_[value].sent = now; }

  // A master with the log `branch` has applied a copy. `copy` stays valid.
  std::string OnApplied(Operation& copy, const Branch& branch) {
    Write& write = writes_[copy.value];
    for (const Operation* before : write.copies) {
      if (branch.Holds(before->at))
        return absl::StrCat("once: the write at ", ToString(before->at), " was applied again at ",
                            ToString(copy.at));
    }
    copy.invoked = write.sent;
    write.copies.push_back(&copy);
    return write.refused && !write.refusal_recorded ? Refused(copy) : "";
  }

  // A master has recorded that its memory is too full for the write. The application may then be
  // told that nothing was applied, provided that every applied copy is in a log that gets lost.
  void OnRefusalRecorded(const std::string& value) { writes_[value].refusal_recorded = true; }
  std::string CheckRecordedRefusals(const Branch& last) const {
    for (const auto& [value, write] : writes_) {
      for (const Operation* copy : write.copies) {
        if (write.refused && last.Holds(copy->at)) return Refused(*copy);
      }
    }
    return {};
  }

  // A later master may answer for a copy. Then Ack::kDisk speaks of its own disk.
  void OnAnswered(const std::string& value, const Receipt& receipt, int machine) {
    if (Operation* const copy = Find(value, receipt)) copy->machine = machine;
  }

  // The application was told that the value has `size` bytes now.
  std::string OnDone(const std::string& value, const Receipt& receipt, uint64_t size,
                     MonoTime now) {
    Operation* const copy = Find(value, receipt);
    if (copy == nullptr) return Unfounded(receipt);
    copy->acked = true;
    copy->answered = now;
    if (copy->size == size) return {};
    return absl::StrCat("once: the write at ", ToString(copy->at),
                        " was answered with the outcome of another one");
  }

  // The application got an error, perhaps with a receipt.
  std::string OnError(const std::string& value, const absl::Status& why,
                      const std::optional<Receipt>& receipt) {
    Write& write = writes_[value];
    write.refused = !MayBeApplied(why);
    if (write.refused && !write.refusal_recorded && !write.copies.empty())
      return Refused(*write.copies.back());
    if (receipt && Find(value, *receipt) == nullptr) return Unfounded(*receipt);
    return {};
  }

 private:
  struct Write {
    MonoTime sent;
    std::vector<Operation*> copies;  // that were applied
    bool refused = false;            // told as not applied
    bool refusal_recorded = false;
  };

  Operation* Find(const std::string& value, const Receipt& receipt) {
    for (Operation* copy : writes_[value].copies) {
      if (copy->at == ToPosition(receipt)) return copy;
    }
    return nullptr;
  }
  static std::string Refused(const Operation& copy) {
    return absl::StrCat("once: the write at ", ToString(copy.at), " was told as not applied");
  }
  static std::string Unfounded(const Receipt& receipt) {
    return absl::StrCat("once: a receipt names ", receipt.epoch, "/", receipt.index,
                        ", where its write was never applied");
  }

  std::map<std::string, Write> writes_;  // by value
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CHECKS_APPLIED_ONCE_H_
