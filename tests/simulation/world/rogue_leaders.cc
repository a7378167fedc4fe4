#include "tests/simulation/world/rogue_leaders.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>

#include "sentinel/failover/replica_selection.h"
#include "sentinel/failover/unclean_plan.h"

namespace vigil::simulation {

using replication::MemberView;

struct RogueLeaders::Leader {
  Epoch epoch;
  std::map<std::string, MemberView> promised;  // by name
  bool promote_sent = false;
  std::optional<MemberView> master;  // has accepted the Promote
};

void RogueLeaders::Start() {
  // A leader belongs to a group. A sole founder that a leader has fenced waits for that group.
  const auto has_group = [](const auto& process) {
    return process->alive() && process->member().view().configuration.version > 0;
  };
  if (world_.profile.one_founder && std::ranges::none_of(processes_, has_group)) return;
  world_.Fault("rogue_leader", "*");
  uint64_t number = 0;
  for (const auto& process : processes_) {
    if (process->alive()) number = std::max(number, process->member().view().promise.number);
  }
  if (number == 0 || !world_.Bad(4)) ++number;
  const Epoch epoch{number, NodeId{world_.random.Next() | 1}};
  Lead(std::make_shared<Leader>(Leader{epoch}), 1 + world_.random.Uniform(12));
}

void RogueLeaders::Lead(const std::shared_ptr<Leader>& leader, uint64_t rounds_left) {
  if (rounds_left == 0 || world_.calm) return;
  const bool fences = !leader->promote_sent && !TryPromote(leader);
  const std::optional<MemberView>& master = leader->master;
  for (const auto& process : processes_) {
    if (fences && !process->reader()) {
      Send(*process, [leader](Member& member) {
        member.Fence({leader->epoch}, [leader](const auto& reply) {
          if (reply.promised) leader->promised[reply.view.name] = reply.view;
        });
      });
    } else if (master && master->name != process->name()) {
      const replication::ReplicaOfRequest request{leader->epoch, master->name, master->address,
                                                  master->id};
      Send(*process, [request](Member& member) { member.ReplicaOf(request, [](const auto&) {}); });
    }
  }
  world_.scheduler.After(Delay(), [=, this] { Lead(leader, rounds_left - 1); });
}

// False: those who have promised so far allow no promotion.
bool RogueLeaders::TryPromote(const std::shared_ptr<Leader>& leader) {
  // The members are those of the log with the greatest position. Before any log names them, they
  // are those of the options.
  std::vector<MemberView> views;
  const MemberView* best = nullptr;
  const auto rank = [](const MemberView& view) {
    return std::pair(view.configuration.version > 0, view.position);
  };
  for (const auto& [name, view] : leader->promised) {
    views.push_back(view);
    if (view.configuration.members.empty()) continue;
    if (best == nullptr || rank(view) > rank(*best)) best = &view;
  }
  if (best == nullptr) return false;
  const replication::Configuration& members = best->configuration;
  const auto rule = sentinel::PlanFence(members, views).rule;
  if (!rule) return false;
  const auto chosen = sentinel::SelectReplica(*rule, members, views).chosen;
  if (!chosen) return false;

  leader->promote_sent = true;
  const replication::PromoteRequest request{
      .epoch = leader->epoch,
      .position = chosen->position,
      .nonce = chosen->nonce,
      .all_members = rule == sentinel::PromotionRule::kAllMembers,
      .configuration = sentinel::ConfigurationToRecord(members, views),
      .possible_loss = sentinel::DescribeLoss(members, views, chosen->position)};
  Process& to = *processes_[static_cast<size_t>(chosen->name[0] - 'a')];
  Send(to, [this, leader, request](Member& member) {
    member.Promote(request, [this, leader](const auto& reply) {
      if (!reply.promoted) return;
      world_.Fault("rogue_promotion", reply.view.name);
      leader->master = reply.view;
    });
  });
  return true;
}

void RogueLeaders::Send(Process& to, const std::function<void(Member&)>& request) {
  const int copies = world_.Bad(4) ? 0 : world_.Bad(4) ? 2 : 1;
  for (int i = 0; i < copies; ++i) {
    world_.scheduler.After(Delay(), [this, &to, request] {
      if (to.alive() && !world_.calm) request(to.member());
    });
  }
}

absl::Duration RogueLeaders::Delay() {
  return world_.random.Between({}, world_.Bad(8) ? absl::Seconds(1) : absl::Milliseconds(20));
}

}  // namespace vigil::simulation
