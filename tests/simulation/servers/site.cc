#include "tests/simulation/servers/site.h"

#include <algorithm>
#include <cstdio>

namespace vigil::simulation {

Site::Site(uint64_t seed, bool strict, bool stores, bool traced)
    : world_(seed,
             FaultProfile{.members = 4,
                          .down_after = kDownAfter,
                          .memory_only = !stores,
                          .unclean_elections = !strict,
                          .witnesses = 3,
                          .autopilot = true,
                          .checkpoint_period = absl::Seconds(20)},
             traced ? stderr : nullptr) {
  for (int i = 0; i < 4; ++i) {
    nodes_.emplace_back(world_, calls_, forward_calls_,
                        replication::Configuration{}, i, dir_.path());
    servers_.emplace_back(
        world_, nodes_.back(), [this](const std::string& address) {
          const int machine = world_.network.MachineAt(address);
          return machine < 4 ? &servers_[static_cast<size_t>(machine)]
                             : nullptr;
        });
  }
  b().file = c().file = {"a"};
}

void Site::StartAll() {
  for (Server* server : all()) {
    server->Start();
    if (Toss()) RunUpTo(3);
  }
}

void Site::StartSentinels() {
  for (int i = 0; i < 3; ++i)
    sentinels_.emplace_back(world_, calls_, i).Restart();
}

void Site::Run(double seconds) {
  const auto yields_in_vain = [](const Server& server) {
    const Server* const other = server.YieldsTo();
    return other != nullptr && other != &server && other->YieldsTo() == &server;
  };
  const auto is_broken = [&] {
    return std::ranges::any_of(servers_, yields_in_vain);
  };
  world_.scheduler.RunUntil(world_.scheduler.now() + absl::Seconds(seconds),
                            is_broken);
  EXPECT_FALSE(is_broken()) << "two servers yield to each other";
}

void Site::RunUpTo(int seconds) {
  Run(absl::ToDoubleSeconds(world_.random.Between({}, absl::Seconds(seconds))));
}

Server* Site::Master() {
  for (Server* master : all()) {
    if (!master->serves()) continue;
    const std::string name = master->facts().name;
    const auto follows = [&](Server* each) {
      return !each->serves() ||
             (each->facts().master == name && !each->facts().pending);
    };
    const auto names = [&](const VirtualWitness& each) {
      return each.master() == name;
    };
    if (std::ranges::all_of(all(), follows) &&
        std::ranges::all_of(sentinels_, names))
      return master;
  }
  return nullptr;
}

bool Site::AllHave(const std::string& key) {
  return std::ranges::all_of(
      all(), [&](Server* each) { return !each->serves() || each->Has(key); });
}

testing::AssertionResult Site::BecomesOneGroup() {
  for (int i = 0; i < 60; ++i) {
    const std::string key = std::to_string(world_.scheduler.now().ns);
    const bool written = Master() != nullptr && Master()->Set(key);
    Run(2);
    if (written && Master() != nullptr && AllHave(key))
      return testing::AssertionSuccess();
  }
  return testing::AssertionFailure() << "they have no common master";
}

testing::AssertionResult Site::BecomesOneGroupWith(const std::string& key) {
  const testing::AssertionResult one = BecomesOneGroup();
  return !one || AllHave(key)
             ? one
             : testing::AssertionFailure() << key << " is lost";
}

}  // namespace vigil::simulation
