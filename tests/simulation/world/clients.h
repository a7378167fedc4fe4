// Clients: applications that write to the node that they believe to be the master, and note the
// answers.
//
// They set registers, or compare and set them, append to values, increment counters, add keys once,
// transfer money between accounts in one batch, write keys that expire, publish, and run
// transactions. They also append, publish and call Update through any node, which forwards the
// write to the master. They read through any node, either linearizably or at least what they have
// seen before (sessions).
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_WORLD_CLIENTS_H_
#define VIGIL_TESTS_SIMULATION_WORLD_CLIENTS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/node/process.h"
#include "tests/simulation/world/operation.h"
#include "tests/simulation/world/world.h"
#include "tests/support/mutation.h"

namespace vigil::simulation {

class Clients {
 public:
  Clients(World& world, std::vector<std::unique_ptr<Process>>& processes)
      : world_(world), processes_(processes) {}

  void Start(int clients);
  void Stop() { stopped_ = true; }
  bool stopped() const { return stopped_; }
  void Burst(int operations);
  // One more operation, on this node.
  void WriteTo(Process& process);
  // A write at kQuorum that needs no memory if there is none. nullptr: refused.
  const Operation* Probe(Process& process);
  // Sets `keys` new keys, as one write at kMemory. False: refused.
  bool Fill(Process& process, int keys);
  // Sets one and the same key to a long value, at kMemory: the log grows, and the data do not.
  void Overwrite(Process& process);

 private:
  void Next(int client);
  // True while writers pause.
  bool IsLull();
  void Attempt(int client);
  void WriteAnywhere();
  // A thread on `process` begins `writes` asynchronous writes, without waiting for their results.
  void WriteInOrder(Process& process, uint64_t thread, int writes);
  internal::Request AnyOrderedWrite(std::string_view key);
  void BeginOrderedWrite(Process& process, uint64_t thread);
  void Update(Process& process);
  void ReadAnywhere(int client);
  void ReadLinearizably(Process& process);
  void ReadOwnWrites(Process& process, int client);
  Ack AnyAck();
  void CompareAndEnd(Process& process);
  void Transfer(Process& process);
  // The caller of a write that has failed reads the key, to learn the outcome.
  void ReadBack(Process& process, const Operation& failed);
  void Do(Process& process, Operation op, const std::vector<engine::Mutation>& mutations);
  // A key that clients write to.
  std::string AnyKey();
  std::string AnyChannel();

  World& world_;
  std::vector<std::unique_ptr<Process>>& processes_;
  MonoTime lull_until_;
  bool stopped_ = false;
  size_t master_ = 0;  // the node that took a write last
  // The last position that each client has written or read.
  std::map<int, Position> sessions_;
  uint64_t written_ = 0;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_WORLD_CLIENTS_H_
