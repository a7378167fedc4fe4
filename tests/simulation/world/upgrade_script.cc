// The script "rolling_upgrade". The older nodes are today's code with the previous number.
#include <algorithm>
#include <utility>

#include "replication/protocol/version.h"
#include "tests/simulation/world/scripts.h"

namespace vigil::simulation {

// All nodes are upgraded, and the group keeps its protocol. Then, in any order, each is rolled back
// and upgraded again. The upgrade ends by itself, or by an operator's word. Afterwards one of them
// is replaced by an empty node of the old version.
void Scripts::UpgradeInTurn(Process& master) {
  using replication::kProtocol;
  constexpr uint32_t kPrevious = kProtocol - 1;
  Side nodes = All();
  if (!AddReaders(master)) return;
  absl::Duration window = absl::Hours(24);
  const auto restart = [&](Process& node, uint32_t protocol) {
    node.Kill("kill");
    RunFor(world_.random.Between({}, 2 * world_.profile.down_after));
    node.Install(protocol, window);
    node.Start();
  };
  const auto all_use = [&](uint32_t protocol) {
    return std::ranges::all_of(All(), [&](Process* node) {
      const replication::MemberView view = node->member().view();
      return (view.linked || view.role == replication::Role::kMaster) &&
             view.configuration.policy && view.configuration.protocol == protocol;
    });
  };
  for (Process* const node : nodes) restart(*node, kProtocol);
  if (AwaitWrite(All()) == nullptr) return;
  RunFor(2 * world_.profile.down_after);
  if (!Await("upgrade: it ends within the rollback window", [&] { return all_use(kPrevious); }))
    return;

  const bool by_hand = world_.random.Uniform(2) == 0;
  if (!by_hand) window = world_.random.Between({}, 4 * world_.profile.down_after);
  while (!nodes.empty()) {
    std::swap(nodes[world_.random.Uniform(nodes.size())], nodes.back());
    restart(*nodes.back(), kPrevious);
    if (!Await("upgrade: an old node is locked out", [&] { return all_use(kPrevious); })) return;
    restart(*nodes.back(), kProtocol);
    nodes.pop_back();
  }
  const auto finish = [&] {
    Process* const asked = by_hand ? AwaitWrite(All()) : nullptr;
    if (asked == nullptr) return;
    asked->member().ChangeMembers({replication::ChangeRequest::Kind::kFinishUpgrade, {}, {}},
                                  asked->clock().Mono() + absl::Minutes(1),
                                  [](const absl::Status&) {});
  };
  finish();
  // Perhaps while the new protocol is on its way through the log.
  RunFor(world_.random.Between({}, world_.profile.down_after / 2));
  if (Process* const last = AwaitWrite(All())) restart(*last, kProtocol);
  finish();
  if (!Await("upgrade: it never ends", [&] { return all_use(kProtocol); })) return;
  if (!ChangeLimitsInTurn()) return;

  Process& outdated = After(master, 1);
  outdated.Install(kPrevious);
  Wipe({&outdated});
  Await("upgrade: an old node is not refused", [&] {
    return outdated.member().core().replica().refusal().ends_with("upgrade Vigil on that node");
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
