// RuleRun: what belongs to one run of a rule and not to its transaction: its failure, its
// random numbers, and its work. Trees use this part of an Invocation (types/invocation.h).
//
// Thread-safety: for one thread. Lifetime: what the constructor gets outlives it.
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
  // `seed`: 0, to draw one if it is needed.
  RuleRun(Workspace& workspace, OperationTimer& timer, uint64_t seed)
      : workspace_(workspace), timer_(timer), seed_(seed) {}

  Workspace& workspace() const { return workspace_; }
  Draft& draft() const { return workspace_.draft(); }
  const WriteLimits& limits() const { return workspace_.limits(); }
  OperationTimer& timer() const { return timer_; }

  // The message is Redis', without "ERR". The code is kInvalidArgument, kOutOfRange,
  // kNotFound, kAborted or kAlreadyExists: the others speak of the node.
  void Fail(const absl::Status& why) {
    if (!why.ok()) status_.Update(why);
  }
  // For a stored value that this version cannot read, and so must neither ignore nor rewrite.
  // `what` is such as "this lock".
  [[gnu::noinline, gnu::cold]] void FailAsUnknownFormat(std::string_view what) {
    Fail(absl::UnimplementedError(
        std::string(what) +
        " is stored in an unknown format; nothing was applied. A newer version "
        "of Vigil probably wrote it: upgrade this node"));
  }
  [[gnu::noinline, gnu::cold]] void FailAsUnknownHead() { FailAsUnknownFormat("this collection"); }
  // As Draft::Orphan. False: the rule has failed.
  bool Orphan(const KeyRef& key) {
    if (draft().Orphan(key)) return true;
    FailAsUnknownHead();
    return false;
  }
  bool ok() const { return status_.ok() && workspace_.status().ok(); }
  const absl::Status& status() const { return status_; }

  // Uniform in [0, n), by SplitMix64 (Steele, Lea and Flood, 2014). REQUIRES: n > 0.
  uint64_t Uniform(uint64_t n) {
    if (seed_ == 0) seed_ = workspace_.Draw() | 1;
    uint64_t z = seed_ + ++draws_ * 0x9E3779B97F4A7C15u;
    z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9u;
    z = (z ^ (z >> 27)) * 0x94D049BB133111EBu;
    return (z ^ (z >> 31)) % n;
  }
  uint64_t seed() const { return seed_; }

  // It is about to go through so many bytes. Most runs are too short to be worth timing.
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
