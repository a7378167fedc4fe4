// The model must rank branches as the product does.
#include "tests/model/branches/outlook.h"

#include <random>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "sentinel/detection/topology.h"
#include "tests/model/branches/rules.h"
#include "tests/model/branches/search.h"

namespace vigil::model::branches {
namespace {

std::string NameOf(int node) { return {static_cast<char>('A' + node)}; }

vigil::Epoch RealEpoch(uint64_t epoch) {
  if (epoch == 0) return {};
  return {epoch / kLeaders, {uint64_t{1} << epoch % kLeaders}};
}

replication::Configuration RealConfiguration(const Record& record) {
  replication::Configuration real{.version = record.index,
                                  .recovery = RealEpoch(record.branch.recovery),
                                  .taken_over = record.branch.recovery != 0};
  if (record.index != 0) real.policy = {.mode = static_cast<replication::Mode>(record.mode)};
  for (int i = 0; i < kLeaders; ++i) {
    const std::string name = NameOf(i % kNodes);
    if (Has(record.members, i)) real.members.push_back({name, name, {uint64_t{1} << i}});
  }
  return real;
}

replication::MemberView RealView(const State& state, int node) {
  const Node& self = state.nodes[node];
  const Record& last = state.LastOf(node);
  return {.name = NameOf(node),
          .address = NameOf(node),
          .id = {self.identity},
          .lineage = {self.last != 0},
          .role = self.master ? replication::Role::kMaster : replication::Role::kReplica,
          .epoch = RealEpoch(last.epoch),
          .promise = RealEpoch(self.promise),
          .position = {RealEpoch(last.epoch), last.index},
          .commit = state.HasCommitted(node),
          .formed = self.formed,
          .configuration = RealConfiguration(last),
          .leap = RealEpoch(last.branch.leap)};
}

// The Topology of `node`, which monitors all nodes, has seen a master, and now reaches `side`.
sentinel::Topology RealTopology(const Scope& scope, const State& state, int node, Nodes side) {
  sentinel::Options options;
  options.name = options.address = NameOf(node);
  options.id = {state.nodes[node].identity};
  for (int i = 0; i < scope.nodes; ++i) options.members.push_back({NameOf(i), NameOf(i), {}});
  options.members_move = scope.allows_takeovers();
  if (!scope.strict) options.takeover_after = absl::Seconds(1);
  // For a node that has seen a master it does not matter which.
  if (scope.has_initial_master()) options.initial_master = "another";
  sentinel::Topology topology(options, {});
  if (state.nodes[node].steady) topology.SetWitnessedMaster({state.witnessed});
  for (int i = 0; i < scope.nodes; ++i) {
    sentinel::Instance& instance = *topology.Find(NameOf(i));
    instance.sdown = !Has(side, i);
    if (Has(side, i)) instance.view = RealView(state, i);
  }
  // A takeover that it accepts in the first round counts for all peers in the second.
  for (int round = 0; round < 2; ++round) topology.Learn(topology.own(), RealView(state, node), {});
  return topology;
}

void Compare(const Model& model, const State& state, int node, Nodes side) {
  const Nodes all = model.scope.all();
  side |= state.Where(
      all, [&](int i) { return i == node || (state.nodes[node].steady && state.nodes[i].steady); });
  const Outlook ours(model, state, node, side);
  if (ours.configuration().members == 0) return;  // nobody has data
  const sentinel::Topology theirs = RealTopology(model.scope, state, node, side);
  ASSERT_TRUE(theirs.configuration() == RealConfiguration(ours.configuration()));
  for (int i = 0; i < model.scope.nodes; ++i) {
    const sentinel::Instance* const peer = theirs.Find(NameOf(i));
    ASSERT_EQ(Has(ours.reachable(), i), peer->reachable()) << peer->name;
    ASSERT_EQ(Has(ours.counted(), i), theirs.Counts(*peer)) << peer->name;
    ASSERT_EQ(ours.StandingMaster() == i, theirs.StandingMaster() == peer) << peer->name;
  }
}

TEST(Faithful, AnOutlookIsThatOfTheTopology) {
  std::mt19937 random(3);
  for (size_t walk = 0; walk < 2'000; ++walk) {
    const Model model{Scopes()[walk % Scopes().size()]};
    for (auto moves = MovesOf(model, Initial(model.scope)); !moves.empty();) {
      const State state = moves[random() % moves.size()].next;
      const auto node = static_cast<int>(random() % model.scope.nodes);
      const auto side = static_cast<Nodes>((random() | random()) & model.scope.all());
      ASSERT_NO_FATAL_FAILURE(Compare(model, state, node, side))
          << "as " << NameOf(node) << " sees\n"
          << ToString(state);
      moves = MovesOf(model, state);
    }
  }
}

}  // namespace
}  // namespace vigil::model::branches
