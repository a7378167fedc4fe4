#include "tests/simulation/world/virtual_witness.h"

#include <algorithm>
#include <utility>

namespace vigil::simulation {

void VirtualWitness::Restart() {
  RestartWith({world_.network.AddressOf(0), world_.network.AddressOf(1)});
}

void VirtualWitness::RestartWith(std::vector<std::string> addresses, absl::Duration outage) {
  ++starts_;
  core_.emplace(sentinel::Options{.group = "g",
                                  .name = sentinel::kWitnessPrefix,
                                  .id = NodeId{static_cast<uint64_t>(machine_)},
                                  .join = std::move(addresses),
                                  .quorum = world_.profile.witnesses / 2 + 1,
                                  .down_after = world_.profile.down_after,
                                  .failover_timeout = world_.profile.down_after},
                world_.scheduler.now(), outage);
  Step(sentinel::TimePassed{});
}

void VirtualWitness::InjectFault() {
  switch (world_.random.Uniform(6)) {
    case 0:
      return ForceFailover();
    case 1:
      world_.Fault("witness_forgets", "*");
      return Restart();
    default:
      world_.Fault("witness_cut_off", "*");
      Lose(static_cast<int>(world_.random.Uniform(world_.profile.members)));
  }
}

bool VirtualWitness::KnowsAnAddress() const {
  return std::ranges::any_of(report().nodes, [this](const auto& node) {
    return world_.network.MachineAt(node.address) < world_.profile.members;
  });
}

void VirtualWitness::ForceFailover() {
  world_.Fault("forced_failover", "*");
  Step(sentinel::FailoverAsked{.deadline = world_.scheduler.now() + 3 * world_.profile.down_after});
}

void VirtualWitness::Step(const sentinel::Event& event) {
  const MonoTime now = world_.scheduler.now();
  for (const sentinel::Ask& ask : core_->Step(event, now)) {
    calls_.Ask(
        machine_, world_.network.MachineAt(ask.address), ask.question, ask.timeout,
        [this, life = starts_, to = ask.to, round = ask.round](sentinel::AskResult result) {
          if (life != starts_) return;
          if (result.answer.ok())
            return Step(sentinel::Answered{to, round, *std::move(result.answer)});
          const int host = machine_ - kFirstMachine;
          const bool is_vacant = result.failure == sentinel::Failure::kRefused &&
                                 world_.network.MachineAt(to) == host && !calls_.Listens(host);
          Step(sentinel::AskFailed{
              to, sentinel::Topic::kPing, round, result.failure, "no answer", {}, is_vacant});
        });
  }
  if (std::exchange(wake_, core_->wake()) == core_->wake()) return;
  world_.scheduler.After(wake_ - now, [this, at = wake_] {
    if (at == wake_) Step(sentinel::TimePassed{});
  });
}

}  // namespace vigil::simulation
