// Calls: the questions between sentinels, on a network that loses, repeats and delays messages.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_WORLD_CALLS_H_
#define VIGIL_TESTS_SIMULATION_WORLD_CALLS_H_

#include <cstdint>
#include <functional>
#include <map>

#include "absl/time/time.h"
#include "sentinel/protocol/transport.h"
#include "tests/simulation/world/world.h"

namespace vigil::simulation {

// A process, as its callers see it.
class Callee {
 public:
  virtual ~Callee() = default;
  // `reply` may be called several times, or never.
  virtual void OnQuestion(const sentinel::Question& question,
                          std::function<void(absl::StatusOr<sentinel::Answer>)> reply) = 0;
};

class Calls {
 public:
  using Done = std::function<void(sentinel::AskResult)>;

  explicit Calls(World& world) : world_(world) {}

  // `callee`: the process on this machine; nullptr: none runs.
  void Listen(int machine, Callee* callee) { callees_[machine] = callee; }
  bool Listens(int machine) const { return callees_.contains(machine) && callees_.at(machine); }
  // `done` is called once, even if the caller has died by then.
  void Ask(int from, int to, const sentinel::Question& question, absl::Duration timeout, Done done);

 private:
  struct Call {
    int from = 0;
    int to = 0;
    Done done;
  };
  void CheckRate();
  void Arrive(uint64_t id, const sentinel::Question& question);
  void Finish(uint64_t id, sentinel::AskResult result);

  World& world_;
  std::map<int, Callee*> callees_;
  std::map<uint64_t, Call> calls_;
  uint64_t asked_ = 0;
  MonoTime second_;  // began at this time, after `asked_before_` questions
  uint64_t asked_before_ = 0;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_WORLD_CALLS_H_
