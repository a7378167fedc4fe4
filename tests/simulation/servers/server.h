// Server: stands for vigil-server's Membership. It runs the real Placement on a simulated node.
// Time passes between a decision and its effect, so decisions of different servers overlap.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_SERVERS_SERVER_H_
#define VIGIL_TESTS_SIMULATION_SERVERS_SERVER_H_

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "tests/simulation/node/process.h"
#include "vigil/server/placement/placement.h"

namespace vigil::simulation {

class Server {
 public:
  // The server that has this address; nullptr: none.
  using Find = std::function<Server*(const std::string&)>;

  Server(World& world, Process& node, Find find)
      : world_(world), node_(node), find_(std::move(find)) {}

  void Start();  // unless it refuses
  void Kill();
  void Terminate();  // SIGTERM. It lets time pass.
  void Wipe();
  // REPLICAOF; empty: NO ONE. False: it takes no commands now.
  bool Order(const std::string& master, bool watched = true);
  // Returns whether it took the write.
  bool Set(const std::string& key);
  bool Has(const std::string& key) const;

  bool serves() const { return node_.alive(); }
  redis::ServerFacts facts() const;  // REQUIRES: serves
  const std::string& address() const {
    return world_.network.AddressOf(machine());
  }
  int machine() const { return node_.machine(); }
  // The master for whose group this master has decided to leave its own; nullptr: none.
  const Server* YieldsTo() const;

  // Its files.
  std::string replicaof;
  std::vector<std::string> hints;
  bool rewrites = false;
  std::optional<std::string>
      backup;  // the key in a dump that somebody has put there

  bool has_sentinels = false;

 private:
  using Step = redis::Placement::Step;

  std::optional<redis::ServerFacts> Look(const std::string& address) const;
  void Open(bool forks = false);
  bool Write(const std::string& key);
  void Tick();
  void Execute(const Step& step);

  World& world_;
  Process& node_;
  const Find find_;
  std::optional<redis::PlacementState> placement_state_;  // on its disk
  std::optional<redis::Placement> placement_;
  std::vector<std::string>
      loading_;             // the keys of a dump, until the node takes them
  bool has_group_ = false;  // as its data say
  Step step_;               // decided, and not carried out yet
  MonoTime opened_at_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_SERVERS_SERVER_H_
