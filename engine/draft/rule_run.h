// A rule is the function that executes one operation. RuleRun holds the state of one call of a
// rule: its error, its random numbers, and the amount of work done. It is the part of an Invocation
// (types/invocation.h) that the B+ trees use.
//
// Thread-safety: used by one thread. Lifetime: the constructor's arguments must outlive this
// object.
#ifndef VIGIL_ENGINE_DRAFT_RULE_RUN_H_
#define VIGIL_ENGINE_DRAFT_RULE_RUN_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "engine/draft/workspace.h"
#include "engine/stats/operation_timer.h"

namespace vigil::engine {

class RuleRun {
 public:
  // If `seed` is 0, a seed is drawn when the first random number is needed.
  RuleRun(Workspace& workspace, OperationTimer& timer, uint64_t seed)
      : workspace_(workspace), timer_(timer), seed_(seed) {}

  Workspace& workspace() const { return workspace_; }
  Draft& draft() const { return workspace_.draft(); }
  const WriteLimits& limits() const { return workspace_.limits(); }
  OperationTimer& timer() const { return timer_; }

  // Fails the rule. The message should be Redis' error text without "ERR". The code should be
  // kInvalidArgument, kOutOfRange, kNotFound, kAborted or kAlreadyExists, because the other codes
  // describe the state of the node.
  void Fail(const absl::Status& why) {
    if (!why.ok()) status_.Update(why);
  }
  // Fails the rule because this version cannot read a stored value. Such a value must be neither
  // ignored nor rewritten. `what` names the value in the message, for example "this lock".
  [[gnu::noinline, gnu::cold]] void FailAsUnknownFormat(std::string_view what) {
    Fail(absl::UnimplementedError(
        std::string(what) +
        " is stored in an unknown format; nothing was applied. A newer version "
        "of Vigil probably wrote it: upgrade this node"));
  }
  [[gnu::noinline, gnu::cold]] void FailAsUnknownHead() { FailAsUnknownFormat("this collection"); }
  // If `key` holds a collection, schedules its pages to be freed (Draft::Orphan). If the collection
  // has an unknown format, fails the rule and returns false.
  bool Orphan(const KeyRef& key) {
    if (draft().Orphan(key)) return true;
    FailAsUnknownHead();
    return false;
  }
  bool ok() const { return status_.ok() && workspace_.status().ok(); }
  const absl::Status& status() const { return status_; }

  // Returns a uniformly distributed number in [0, n), using SplitMix64 (Steele, Lea and Flood,
  // 2014). REQUIRES: n > 0.
  uint64_t Uniform(uint64_t n) {
    if (seed_ == 0) seed_ = workspace_.Draw() | 1;
    uint64_t z = seed_ + ++draws_ * 0x9E3779B97F4A7C15u;
    z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9u;
    z = (z ^ (z >> 27)) * 0x94D049BB133111EBu;
    return (z ^ (z >> 31)) % n;
  }
  uint64_t seed() const { return seed_; }

  // Records that the rule is about to process `bytes` bytes. The slow-log timer starts only once
  // the total is large, because most runs are too short to be worth timing.
  void CountWork(size_t bytes) {
    constexpr size_t kShortBytesMax = 32 << 10;
    if ((work_bytes_ += bytes) > kShortBytesMax) timer_.MayBeSlow();
  }

 private:
  Workspace& workspace_;
  OperationTimer& timer_;
  uint64_t seed_;
  uint64_t draws_ = 0;
  size_t work_bytes_ = 0;
  absl::Status status_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_DRAFT_RULE_RUN_H_
