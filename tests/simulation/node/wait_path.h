// WaitPath: a single-threaded replacement for vigil/internal/write/turn_waiter.h. Callers stand in
// the engine's real WaitQueues, and look at their keys only when those wake them.
//
// Thread-compatible. If the process dies, its waits are never answered.
#ifndef VIGIL_TESTS_SIMULATION_NODE_WAIT_PATH_H_
#define VIGIL_TESTS_SIMULATION_NODE_WAIT_PATH_H_

#include <cstdint>
#include <functional>
#include <map>

#include "engine/engine.h"
#include "engine/keyspace/wait_queues.h"
#include "tests/simulation/node/host.h"
#include "tests/simulation/world/node_clock.h"
#include "tests/support/collections/call_maker.h"
#include "vigil/internal/write/wait_loop.h"

namespace vigil::simulation {

class WaitPath {
 public:
  WaitPath(Host& host, engine::Engine& engine, const NodeClock& clock)
      : host_(host), engine_(engine), clock_(clock) {}

  // Calls again() when the pop should be tried again, unless its time is up before.
  void Await(const engine::MadeCall& pop, const WaitStep& step, std::function<void()> again);
  // Whether all callers sleep, although there is something to pop.
  bool LostAWakeUp() const;

 private:
  struct Wait {
    engine::MadeCall pop;
    std::function<void()> again;
    engine::WaitQueues::Ticket ticket = {};
    bool woken = false;
  };
  bool WouldAnswer(const Wait& wait) const;
  void Look(uint64_t number);
  void End(uint64_t number);

  Host& host_;
  engine::Engine& engine_;
  const NodeClock& clock_;
  std::map<uint64_t, Wait> waits_;
  uint64_t numbers_ = 0;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_NODE_WAIT_PATH_H_
