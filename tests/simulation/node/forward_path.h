// ForwardPath: a single-threaded replacement for vigil/internal/forward/forwarder.h. It drives the
// real ForwardCore, which decides what this node sends to the master, and when it sends it again.
//
// Thread-compatible. If the process dies, its writes are never answered.
#ifndef VIGIL_TESTS_SIMULATION_NODE_FORWARD_PATH_H_
#define VIGIL_TESTS_SIMULATION_NODE_FORWARD_PATH_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "tests/simulation/node/host.h"
#include "tests/simulation/node/member.h"
#include "tests/simulation/world/forward_calls.h"
#include "tests/simulation/world/node_clock.h"
#include "tests/simulation/world/world.h"
#include "vigil/internal/forward/forward_core.h"
#include "vigil/internal/forward/write_order.h"

namespace vigil::simulation {

// What the caller of a write gets when the wait for its Ack has ended with `receipt`.
absl::StatusOr<internal::Outcome> Concluded(const Command& command,
                                            const absl::StatusOr<Receipt>& receipt,
                                            internal::Outcome outcome);
// Likewise for a forwarded write, as in vigil/internal/forward/forwarder.cc.
absl::StatusOr<internal::Outcome> ForwardedOutcome(const Command& command,
                                                   const absl::StatusOr<ForwardReply>& reply);

class ForwardPath {
 public:
  using Done = std::function<void(absl::StatusOr<ForwardReply>)>;
  struct Surroundings {
    World& world;
    Host& host;
    ForwardCalls& calls;
    Member& member;
    const NodeClock& clock;
    std::function<int(const std::string&)> machine_at;
  };
  explicit ForwardPath(const Surroundings& surroundings);

  void OnRoleChanged();
  void Write(const Command& command, Done done, const WriteOrder& order = {});
  // As Forwarder::BeginAwaitingFate.
  void AwaitFate(const Command& pop, const Outcome& popped, const absl::Status& missed, Done done);
  // As CommandExecutor::GateForThisThread.
  std::optional<uint64_t> GateFor(uint64_t thread, const Writer& writer) const;

  std::function<void()> on_missed_quorum;

 private:
  struct Pending {
    std::shared_ptr<const Command> command;
    Done done;
    Epoch epoch = {};  // of the last copy
  };
  std::optional<ForwardRoute> Route() const;
  // Has `change` tell the core something, in a later turn of the process.
  void Step(std::function<void(MonoTime now)> change);
  void CarryOut();
  void PlanWake();
  void Execute(ForwardCore::Send& send);
  void Execute(ForwardCore::AwaitCommit& wait);
  void Execute(ForwardCore::CatchUp& wait);
  void Execute(ForwardCore::Finish& finish);
  void CheckOwnWrite(const Command& command, const ForwardReply& reply);
  void Execute(ForwardCore::KeepAlive& keep) {
    with_.calls.KeepAlive(with_.host.machine(), with_.machine_at(keep.address));
  }
  // What is under way to an earlier master may still arrive there.
  void Execute(ForwardCore::KeepOnly&) {}

  const Surroundings with_;
  const SessionId session_;
  ForwardCore core_;
  std::map<uint64_t, Pending> pending_;
  uint64_t wakes_ = 0;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_NODE_FORWARD_PATH_H_
