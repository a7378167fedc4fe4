// RecipeClients: contenders for one lock, and producers and workers of one queue, on any nodes.
// They run the recipes' own step machines. Unless the group has lost writes of a quorum:
//
//   - no two hold the lock at once, each by its own clock, and tokens rise;
//   - no job is lost, and none comes back after Done.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_WORLD_RECIPE_CLIENTS_H_
#define VIGIL_TESTS_SIMULATION_WORLD_RECIPE_CLIENTS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/simulation/world/collection_clients.h"
#include "vigil/recipes/contender.h"
#include "vigil/recipes/queue_commands.h"

namespace vigil::simulation {

class RecipeClients {
 public:
  RecipeClients(World& world, std::vector<std::unique_ptr<Process>>& processes,
                CollectionClients& sender)
      : world_(world), processes_(processes), sender_(sender) {}

  void Start();
  void CheckAtEnd(Process& master);
  uint64_t grants() const { return grants_; }
  uint64_t jobs() const { return done_.size(); }

 private:
  using Answer = absl::StatusOr<Outcome>;
  struct Holder {
    Process& process;
    uint64_t starts;
    recipes::LockGrant grant;
  };

  void Contend(Process& process);
  void Hold(const std::shared_ptr<Holder>& holder, uint64_t renewals);
  void Produce(Process& process);
  void Work(Process& process);
  void Finish(Process& process, const Job& job);
  // As HookedAsync::Start.
  void Run(Process& process, const std::shared_ptr<StepMachine>& machine,
           const CallStep& step, const std::function<void()>& ended);
  void Execute(Process& process, const Command& command,
               std::function<void(const Answer&)> done);
  void Note(const std::string& wrong) {
    if (wrong_.empty()) wrong_ = wrong;
  }

  World& world_;
  std::vector<std::unique_ptr<Process>>& processes_;
  CollectionClients& sender_;
  const recipes::LockCommands lock_{
      "l",
      {.ttl = absl::Milliseconds(400), .timeout = absl::Milliseconds(500)}};
  const std::shared_ptr<recipes::QueueCommands> queue_ =
      std::make_shared<recipes::QueueCommands>(
          "q", QueueOptions{.lease = absl::Milliseconds(300),
                            .attempts_max = 3,
                            .timeout = absl::Milliseconds(500)});
  uint64_t numbers_ = 0;
  std::shared_ptr<Holder> holder_;  // the last one
  uint64_t grants_ = 0;
  std::set<std::string> pushed_;
  std::set<std::string> open_;  // nobody has called Done
  std::map<std::string, MonoTime> done_;
  std::string wrong_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_WORLD_RECIPE_CLIENTS_H_
