// CollectionClients: applications that use collections through any node, until the faults end.
//
// They make the calls of CallMaker in the databases 1 and 2, and flush those. They push jobs to a
// list, and pop them with a wait, or in a procedure that writes more.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_WORLD_COLLECTION_CLIENTS_H_
#define VIGIL_TESTS_SIMULATION_WORLD_COLLECTION_CLIENTS_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/node/process.h"
#include "tests/simulation/world/world.h"
#include "tests/support/collections/call_maker.h"
#include "vigil/internal/write/wait_loop.h"

namespace vigil::simulation {

class CollectionClients {
 public:
  CollectionClients(World& world, std::vector<std::unique_ptr<Process>>& processes)
      : world_(world), processes_(processes) {}

  using Answer = absl::StatusOr<internal::Outcome>;
  using Done = std::function<void(const Answer&)>;

  void Start();
  // As CommandExecutor does: here, or else forwarded.
  void Execute(Process& process, const Command& command, const std::string& name, const Done& done);

 private:
  void Next();
  void Act(Process& process);
  void Produce(Process& process);
  void Consume(Process& process, const WaitLoop& loop);
  void Book(Process& process);
  // Appends a number that the rule does not read. The checks know a write by its bytes.
  engine::MadeCall Numbered(engine::MadeCall call);
  WriteOptions AnyOptions();
  std::shared_ptr<const Command> CommandOf(const engine::MadeCall& call);
  void Execute(Process& process, const engine::MadeCall& rule, const Done& done) {
    const auto command = CommandOf(rule);
    Execute(process, *command, NameOf(*command), done);
  }
  // False: this node is not the master.
  bool ExecuteHere(Process& process, const Command& command, const std::string& name,
                   const Done& done);

  World& world_;
  std::vector<std::unique_ptr<Process>>& processes_;
  engine::CallMaker maker_{world_.random, 1, 2};
  uint64_t numbers_ = 0;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_WORLD_COLLECTION_CLIENTS_H_
