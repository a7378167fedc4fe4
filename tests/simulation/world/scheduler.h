// Scheduler: virtual time, and the functions planned for it.
//
// Functions planned for the same moment run in the order in which they were planned, so a run
// depends only on its seed.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_WORLD_SCHEDULER_H_
#define VIGIL_TESTS_SIMULATION_WORLD_SCHEDULER_H_

#include <algorithm>
#include <cstdint>
#include <functional>
#include <queue>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "engine/concurrency/clock.h"

namespace vigil::simulation {

class Scheduler {
 public:
  // The true time. No node sees it: each has a NodeClock.
  MonoTime now() const { return now_; }

  void At(MonoTime at, std::function<void()> run) {
    if (free_slots_.empty()) {
      free_slots_.push_back(functions_.size());
      functions_.emplace_back();
    }
    const size_t slot = free_slots_.back();
    free_slots_.pop_back();
    functions_[slot] = std::move(run);
    queue_.push({std::max(at, now_).ns, ++planned_, slot});
  }
  void After(absl::Duration delay, std::function<void()> run) { At(now_ + delay, std::move(run)); }

  // Ends early when stop() returns true.
  void RunUntil(MonoTime end, absl::FunctionRef<bool()> stop) {
    while (!queue_.empty() && queue_.top().at_ns <= end.ns && !stop()) {
      const Happening next = queue_.top();
      queue_.pop();
      now_ = {next.at_ns};
      free_slots_.push_back(next.slot);
      std::exchange(functions_[next.slot], nullptr)();
    }
    if (!stop()) now_ = end;
  }

  // Drops all planned functions. Call it while everything that their destructors use still exists.
  void Clear() {
    queue_ = {};
    free_slots_.clear();
    // Their destructors may plan more.
    const auto planned = std::exchange(functions_, {});
  }

 private:
  // Without its function, which the heap would move a dozen times.
  struct Happening {
    int64_t at_ns;
    uint64_t order;
    size_t slot;                                    // in functions_
    bool operator<(const Happening& other) const {  // the earliest is on top
      return at_ns != other.at_ns ? at_ns > other.at_ns : order > other.order;
    }
  };

  MonoTime now_ = MonoTime{} + absl::Seconds(1);
  uint64_t planned_ = 0;
  std::priority_queue<Happening> queue_;
  std::vector<std::function<void()>> functions_;
  std::vector<size_t> free_slots_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_WORLD_SCHEDULER_H_
