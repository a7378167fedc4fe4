// RecipeClients: contenders for one lock, producers and workers of one queue, and callers of rate
// limiters, on any nodes. They run the recipes' own step machines. Unless the group has lost writes of a quorum:
//
//   - no two hold the lock at once, each by its own clock, and tokens rise;
//   - the node of a holder or a worker has the record that granted the lock or the job;
//   - no job is lost, and none comes back after Done;
//   - after a push of an id that is running, an attempt gets that data, or newer data;
//   - within one window, a limiter allows its limit once, and once more for each Reset.
//
// The data of a job is a version. The next one is pushed once, and only after a worker has got this
// one. So the log has the versions of an id in their order, whatever becomes of the answers.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_WORLD_RECIPE_CLIENTS_H_
#define VIGIL_TESTS_SIMULATION_WORLD_RECIPE_CLIENTS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/world/collection_clients.h"
#include "vigil/internal/recipes/contender.h"
#include "vigil/internal/recipes/limiter_commands.h"
#include "vigil/internal/recipes/queue_commands.h"

namespace vigil::simulation {

class RecipeClients {
 public:
  RecipeClients(World& world, std::vector<std::unique_ptr<Process>>& processes,
                CollectionClients& sender)
      : world_(world), processes_(processes), sender_(sender) {}

  void Start();
  void CheckAtEnd(Process& master);
  uint64_t grants() const { return grants_; }
  uint64_t jobs() const { return jobs_done_; }

 private:
  using Answer = absl::StatusOr<Outcome>;
  struct Holder {
    Process& process;
    uint64_t starts;
    recipes::LockGrant grant;
  };

  // What the clients know of one id. The numbers are versions; 0: none.
  struct JobHistory {
    int sent = 0;                    // the last that was given to Push
    int finished = 0;                // the highest that was given to Done
    std::map<int, MonoTime> pushed;  // when Push succeeded
    std::map<int, MonoTime> done;    // when Done succeeded
  };

  void Contend(Process& process);
  void Hold(const std::shared_ptr<Holder>& holder, uint64_t renewals);
  void Push(Process& process, const std::string& id);
  void Work(Process& process);
  void CheckAttempt(const Job& job, MonoTime began);
  void Finish(Process& process, const Job& job);
  void Limit(Process& process);
  // As HookedAsync::Start.
  void Run(Process& process, const std::shared_ptr<StepMachine>& machine, const CallStep& step,
           const std::function<void()>& ended);
  void Execute(Process& process, const Command& command, std::function<void(const Answer&)> done);
  void CheckHasGrant(Process& process, const std::string& what);
  void Note(const std::string& wrong) {
    if (wrong_.empty()) wrong_ = wrong;
  }

  World& world_;
  std::vector<std::unique_ptr<Process>>& processes_;
  CollectionClients& sender_;
  const recipes::LockCommands lock_{"l",
                                    {.ttl = absl::Milliseconds(400),
                                     .ack = internal::kRecipeAck,
                                     .timeout = absl::Milliseconds(500)}};
  const std::shared_ptr<recipes::QueueCommands> queue_ = std::make_shared<recipes::QueueCommands>(
      "q", QueueOptions{.lease = absl::Milliseconds(300),
                        .max_attempts = 3,
                        .ack = internal::kRecipeAck,
                        .timeout = absl::Milliseconds(500)});
  uint64_t numbers_ = 0;
  LogPosition answered_;            // The receipt of the latest step of any machine.
  std::shared_ptr<Holder> holder_;  // the last one
  uint64_t grants_ = 0;
  std::map<std::string, JobHistory> histories_;  // by id
  uint64_t jobs_done_ = 0;
  int64_t allowed_ = 0;  // The calls that the limiter with the endless window has allowed.
  int64_t resets_ = 0;   // The Resets that were sent to it.
  std::string wrong_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_WORLD_RECIPE_CLIENTS_H_
