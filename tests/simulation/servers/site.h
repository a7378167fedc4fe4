// Site: three servers a, b and c, three sentinels and a stranger, on the real cores. At first b and
// c have `replicaof a`, and nothing runs. In a strict site the three are the `initial-members`.
//
// Checks knows only one group, and here groups are founded and left. So tests have their own
// checks.
//
// Thread-compatible. It shares nothing with other sites.
#ifndef VIGIL_TESTS_SIMULATION_SERVERS_SITE_H_
#define VIGIL_TESTS_SIMULATION_SERVERS_SITE_H_

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tests/simulation/servers/server.h"
#include "tests/simulation/world/virtual_witness.h"
#include "tests/support/temp_dir.h"

namespace vigil::simulation {

class Site {
 public:
  static constexpr absl::Duration kDownAfter = absl::Seconds(12);

  // `tight`: the servers have a memory limit and short logs.
  Site(uint64_t seed, bool strict, bool stores, bool tight, bool traced);
  ~Site() { world_.scheduler.Clear(); }

  Server& a() { return servers_[0]; }
  Server& b() { return servers_[1]; }
  Server& c() { return servers_[2]; }
  Server& stranger() { return servers_[3]; }
  std::vector<Server*> all() { return {&a(), &b(), &c()}; }
  Server& Any() { return servers_[world_.random.Uniform(3)]; }
  bool Toss() { return world_.random.Uniform(2) == 0; }

  // Otherwise the wall clocks differ by up to 100 seconds.
  void SynchronizeClocks();
  void StartAll();
  void StartSentinels();
  // The test fails if two servers yield to each other meanwhile.
  void Run(double seconds);
  void RunUpTo(int seconds);

  bool tight() const { return world_.profile.max_memory != 0; }
  // In a tight site, fills most of the memory, and writes more than the logs hold.
  void Fill(Server& master);
  // Makes `replicas` miss more than the log holds. Returns in the middle of their full syncs, which
  // hang until the network is mended. REQUIRES: tight
  testing::AssertionResult StallFullSyncs(Server& master, const std::vector<Server*>& replicas);

  // The master of all servers that run, and of all sentinels; nullptr: there is no such.
  Server* Master();
  bool AllHave(const std::string& key);
  testing::AssertionResult BecomesOneGroup();
  testing::AssertionResult BecomesOneGroupWith(const std::string& key);

 protected:
  Process& NodeOf(const Server& server) { return nodes_[static_cast<size_t>(server.machine())]; }

  TempDir dir_;
  World world_;
  Calls calls_{world_};
  ForwardCalls forward_calls_{world_};
  std::deque<Process> nodes_;
  std::deque<Server> servers_;
  std::deque<VirtualWitness> sentinels_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_SERVERS_SITE_H_
