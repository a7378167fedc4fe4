// EachSeed: runs seeds on all cores. A run shares nothing with the others.
#ifndef VIGIL_TESTS_SIMULATION_EACH_SEED_H_
#define VIGIL_TESTS_SIMULATION_EACH_SEED_H_

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <thread>
#include <utility>
#include <vector>

#include "engine/concurrency/mutex.h"
#include "tests/simulation/simulation.h"

namespace vigil::simulation {

class EachSeed {
 public:
  // Gets each outcome, in the order of the seeds, one at a time. False: no further seed.
  using Use = std::function<bool(uint64_t seed, const Outcome&)>;

  // Returns when `use` has had them all. With a trace it is one run at a time.
  static void Run(uint64_t first, uint64_t count, const Simulation::Options& options,
                  const Use& use) {
    EachSeed each(first, count, options, use);
    const unsigned cores = std::max(1u, std::thread::hardware_concurrency());
    std::vector<std::thread> others;
    for (unsigned i = 1; i < cores && options.trace == nullptr; ++i)
      others.emplace_back([&each] { each.Work(); });
    each.Work();
    for (std::thread& other : others) other.join();
  }

  // The seed that the calling thread runs, for the handler of a crash.
  static inline thread_local uint64_t running = 0;

 private:
  EachSeed(uint64_t first, uint64_t count, const Simulation::Options& options, const Use& use)
      : options_(options), use_(use), next_(first), awaited_(first), end_(first + count) {}

  void Work() {
    for (;;) {
      uint64_t seed = 0;
      {
        MutexLock lock(mu_);
        if (next_ >= end_) return;
        seed = next_++;
      }
      running = seed;
      Outcome outcome = Simulation(seed, options_).Run();
      MutexLock lock(mu_);
      ended_.emplace(seed, std::move(outcome));
      while (!ended_.empty() && ended_.begin()->first == awaited_) {
        if (awaited_ < end_ && !use_(awaited_, ended_.begin()->second)) end_ = awaited_;
        ended_.erase(ended_.begin());
        ++awaited_;
      }
    }
  }

  const Simulation::Options& options_;
  const Use& use_;
  Mutex mu_;
  uint64_t next_ ABSL_GUARDED_BY(mu_);     // to be run
  uint64_t awaited_ ABSL_GUARDED_BY(mu_);  // by use_
  uint64_t end_ ABSL_GUARDED_BY(mu_);
  std::map<uint64_t, Outcome> ended_ ABSL_GUARDED_BY(mu_);  // not used yet
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_EACH_SEED_H_
