#include "tests/simulation/world/virtual_witness.h"

#include <utility>

namespace vigil::simulation {

void VirtualWitness::Restart() {
  ++starts_;
  core_.emplace(sentinel::Options{.group = "g",
                                  .name = "witness",
                                  .id = NodeId{world_.random.Next() | 1},
                                  .join = {"a", "b"},
                                  .quorum = 1,
                                  .down_after = world_.profile.down_after},
                world_.scheduler.now());
  Step(sentinel::TimePassed{});
}

void VirtualWitness::InjectFault() {
  const int member = static_cast<int>(world_.random.Uniform(3));
  world_.Fault(member == 2 ? "witness_forgets" : "witness_cut_off", "*");
  if (member == 2) return Restart();
  world_.network.Cut(kMachine, member);
}

void VirtualWitness::Step(const sentinel::Event& event) {
  const MonoTime now = world_.scheduler.now();
  for (const sentinel::Ask& ask : core_->Step(event, now)) {
    calls_.Ask(kMachine, world_.network.MachineAt(ask.address), ask.question,
               ask.timeout,
               [this, life = starts_, to = ask.to,
                round = ask.round](sentinel::AskResult result) {
                 if (life != starts_) return;
                 if (result.answer.ok())
                   return Step(sentinel::Answered{to, round,
                                                  *std::move(result.answer)});
                 Step(sentinel::AskFailed{to, sentinel::Topic::kPing, round,
                                          result.failure, "no answer"});
               });
  }
  if (std::exchange(wake_, core_->wake()) == core_->wake()) return;
  world_.scheduler.After(wake_ - now, [this, at = wake_] {
    if (at == wake_) Step(sentinel::TimePassed{});
  });
}

}  // namespace vigil::simulation
