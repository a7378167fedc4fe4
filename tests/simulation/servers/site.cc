#include "tests/simulation/servers/site.h"

#include <algorithm>
#include <cstdio>

#include "engine/log/log_ring.h"

namespace vigil::simulation {
namespace {

FaultProfile ProfileOfSite(bool strict, bool stores, bool tight) {
  FaultProfile profile{.members = 4,
                       .down_after = Site::kDownAfter,
                       .memory_only = !stores,
                       .unclean_elections = !strict,
                       .witnesses = 3,
                       .autopilot = true,
                       .checkpoint_period = absl::Seconds(20)};
  if (!tight) return profile;
  profile.log_memory_bytes = 8 << 10;
  profile.log_disk_bytes = 4 << 10;
  profile.message_bytes = 256;  // so that a full sync takes many steps
  profile.max_memory = 64 << 10;
  return profile;
}

}  // namespace

Site::Site(uint64_t seed, bool strict, bool stores, bool tight, bool traced)
    : world_(seed, ProfileOfSite(strict, stores, tight), traced ? stderr : nullptr) {
  for (int i = 0; i < 4; ++i) {
    nodes_.emplace_back(world_, calls_, forward_calls_, replication::Configuration{}, i,
                        dir_.path());
    servers_.emplace_back(world_, nodes_.back(), [this](const std::string& address) {
      const int machine = world_.network.MachineAt(address);
      return machine < 4 ? &servers_[static_cast<size_t>(machine)] : nullptr;
    });
  }
  b().file = c().file = {"a"};
  if (!strict) return;
  for (Server* server : all()) server->initial_members = {"a", "b", "c"};
}

void Site::SynchronizeClocks() {
  for (Process& node : nodes_)
    node.JumpClock(absl::Milliseconds(nodes_[0].clock().Wall().ms - node.clock().Wall().ms));
}

void Site::StartAll() {
  for (Server* server : all()) {
    server->Start();
    if (Toss()) RunUpTo(3);
  }
}

void Site::StartSentinels() {
  for (int i = 0; i < 3; ++i) sentinels_.emplace_back(world_, calls_, i).Restart();
}

void Site::Run(double seconds) {
  const auto yields_in_vain = [](const Server& server) {
    const Server* const other = server.YieldsTo();
    return other != nullptr && other != &server && other->YieldsTo() == &server;
  };
  const auto is_broken = [&] { return std::ranges::any_of(servers_, yields_in_vain); };
  world_.scheduler.RunUntil(world_.scheduler.now() + absl::Seconds(seconds), is_broken);
  EXPECT_FALSE(is_broken()) << "two servers yield to each other";
}

void Site::RunUpTo(int seconds) {
  Run(absl::ToDoubleSeconds(world_.random.Between({}, absl::Seconds(seconds))));
}

void Site::Fill(Server& master) {
  if (!tight()) return;
  // Three quarters of the limit, which leaves room for the keys of the tests.
  constexpr size_t kValueBytes = 500;
  const size_t keys = world_.profile.max_memory * 3 / 4 / kValueBytes;
  for (size_t i = 0; i < keys; ++i, Run(0.002)) {
    EXPECT_TRUE(master.Set("ballast" + std::to_string(i), std::string(kValueBytes - 50, 'b')));
  }
  // The log in memory shrinks by whole chunks, and the log on disk only after a checkpoint.
  constexpr size_t kPadBytes = 2 << 10;
  for (int chunk = 0; chunk < 2; ++chunk) {
    for (size_t i = 0; i <= engine::LogRing::kChunkBytes / kPadBytes; ++i) {
      const auto letter = static_cast<char>('a' + i % 26);
      EXPECT_TRUE(master.Set("pad", std::string(kPadBytes, letter)));
      Run(0.005);
    }
    if (world_.profile.memory_only) continue;
    EXPECT_TRUE(NodeOf(master).engine().Checkpoint().ok());
  }
}

testing::AssertionResult Site::StallFullSyncs(Server& master,
                                              const std::vector<Server*>& replicas) {
  for (Server* replica : replicas) NodeOf(*replica).Pause();
  Fill(master);
  for (Server* replica : replicas) {
    // A real master closes the stream at once, and a simulated one only after the link's time-out.
    Member& member = NodeOf(*replica).member();
    world_.streams.Break(member, member.core().replica().link());
    NodeOf(*replica).Resume();
  }
  std::vector<Server*> waiting = replicas;
  const auto stalls = [&](Server* replica) {
    Process& node = NodeOf(*replica);
    // A node with a disk unloads its keys when the new ones no longer fit beside them.
    if (!node.member().core().replica().replacing() ||
        !(world_.profile.memory_only || node.engine().loading()))
      return false;
    world_.network.Cut(master.machine(), replica->machine());
    return true;
  };
  world_.scheduler.RunUntil(world_.scheduler.now() + kDownAfter, [&] {
    std::erase_if(waiting, stalls);
    return waiting.empty();
  });
  return waiting.empty() ? testing::AssertionSuccess()
                         : testing::AssertionFailure() << "no full sync began";
}

Server* Site::Master() {
  for (Server* master : all()) {
    if (!master->serves()) continue;
    const std::string name = master->facts().name;
    const auto follows = [&](Server* each) {
      return !each->serves() || (each->facts().master == name && !each->facts().pending);
    };
    const auto names = [&](const VirtualWitness& each) { return each.master() == name; };
    if (std::ranges::all_of(all(), follows) && std::ranges::all_of(sentinels_, names))
      return master;
  }
  return nullptr;
}

bool Site::AllHave(const std::string& key) {
  return std::ranges::all_of(all(),
                             [&](Server* each) { return !each->serves() || each->Has(key); });
}

testing::AssertionResult Site::BecomesOneGroup() {
  for (int i = 0; i < 60; ++i) {
    const std::string key = std::to_string(world_.scheduler.now().ns);
    const bool written = Master() != nullptr && Master()->Set(key);
    Run(2);
    if (written && Master() != nullptr && AllHave(key)) return testing::AssertionSuccess();
  }
  return testing::AssertionFailure() << "they have no common master";
}

testing::AssertionResult Site::BecomesOneGroupWith(const std::string& key) {
  const testing::AssertionResult one = BecomesOneGroup();
  return !one || AllHave(key) ? one : testing::AssertionFailure() << key << " is lost";
}

}  // namespace vigil::simulation
