// The script "rolling_upgrade". The older nodes are today's code with the previous number.
#include <algorithm>
#include <utility>

#include "replication/protocol/version.h"
#include "tests/simulation/world/scripts.h"

namespace vigil::simulation {

// The nodes are upgraded in any order. Before its turn each is away for a while, and returns
// with the old version. Afterwards one of them is replaced by an empty node of the old version.
void Scripts::UpgradeInTurn(Process& master) {
  using replication::kProtocol;
  constexpr uint32_t kPrevious = kProtocol - 1;
  Side nodes = All();
  if (!AddReaders(master)) return;
  const auto restart = [&](Process& node, uint32_t protocol) {
    node.Kill("kill");
    RunFor(world_.random.Between({}, 2 * world_.profile.down_after));
    node.Install(protocol);
    node.Start();
  };
  const auto all_use = [&](uint32_t protocol) {
    return std::ranges::all_of(All(), [&](Process* node) {
      const replication::MemberView view = node->member().view();
      return (view.linked || view.role == replication::Role::kMaster) &&
             view.configuration.policy &&
             view.configuration.protocol == protocol &&
             // An older node could not read them.
             view.configuration.policy->limits.has_value() ==
                 (protocol >= replication::kProtocolWithLimits);
    });
  };
  while (!nodes.empty()) {
    std::swap(nodes[world_.random.Uniform(nodes.size())], nodes.back());
    restart(*nodes.back(), kPrevious);
    if (!Await("upgrade: an old node is locked out",
               [&] { return all_use(kPrevious); }))
      return;
    restart(*nodes.back(), kProtocol);
    nodes.pop_back();
  }
  // Perhaps while the new protocol is on its way through the log.
  RunFor(world_.random.Between({}, world_.profile.down_after / 2));
  if (Process* const last = AwaitWrite(All())) restart(*last, kProtocol);
  if (!Await("upgrade: it never ends", [&] { return all_use(kProtocol); }))
    return;
  if (!ChangeLimitsInTurn()) return;

  Process& outdated = After(master, 1);
  outdated.Install(kPrevious);
  Wipe({&outdated});
  Await("upgrade: an old node is not refused", [&] {
    return outdated.member().core().replica().refusal().ends_with(
        "upgrade Vigil on that node");
  });
  restart(outdated, kProtocol);
}

// No restart waits for the one before. The read replica keeps its options.
bool Scripts::ChangeLimitsInTurn() {
  constexpr replication::GroupLimits kLimits{32, 1 << 10, 1 << 20};
  const auto has_recorded = [&](Process* node) {
    const auto policy = node->member().view().configuration.policy;
    return policy && policy->limits == kLimits;
  };
  for (Process* const node : All()) {
    if (node->reader()) continue;
    if (std::ranges::any_of(All(), has_recorded))
      world_.checks.Fail("limits: they change before all voters ask");
    node->Kill("kill");
    node->AskFor(kLimits);
    node->Start();
    RunFor(world_.random.Between({}, 2 * world_.profile.down_after));
  }
  return Await("limits: they never change",
               [&] { return std::ranges::all_of(All(), has_recorded); });
}

}  // namespace vigil::simulation
