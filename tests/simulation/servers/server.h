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
  // In the available mode it then takes writes, even without a quorum.
  bool AdmitsWrites() const;
  // Both return whether it took the write.
  bool Set(const std::string& key, const std::string& value = "v");
  bool Delete(const std::string& key);
  bool Has(const std::string& key) const;

  bool serves() const { return node_.alive(); }
  redis::ServerFacts facts() const;  // REQUIRES: serves
  const std::string& address() const {
    return world_.network.AddressOf(machine());
  }
  int machine() const { return node_.machine(); }
  // The master for whose group this master has decided to leave its own; nullptr: none.
  const Server* YieldsTo() const;

  // Why it takes no writes, as vigil-cli explain says. REQUIRES: serves
  std::string Explanation() const;
  // As NodeStatus::alarm. REQUIRES: serves
  std::string Alarm() const { return placement_->Alarm(NodeFacts()); }

  // Its files.
  struct File {
    std::string replicaof = {};
    // The comment of a master: addresses, and names.
    std::vector<std::string> voters = {};
    std::vector<std::string> peers = {};
  };
  File file;
  bool rewrites = false;
  std::vector<std::string> hints;  // in a sentinel.conf beside it
  struct Dump {
    std::string key;
    bool is_backup = true;  // somebody has put it there
  };
  std::optional<Dump> dump;

 private:
  using Step = redis::Placement::Step;

  std::optional<redis::ServerFacts> Look(const std::string& address) const;
  void Open(bool forks = false);
  bool Write(const engine::Mutation& mutation);
  NodeStatus Status() const;
  redis::ServerFacts NodeFacts() const;
  void RewriteFile();
  void Tick();
  void Execute(const Step& step);

  World& world_;
  Process& node_;
  const Find find_;
  std::optional<redis::PlacementState> placement_state_;  // on its disk
  std::optional<redis::Placement> placement_;
  std::vector<std::string>
      loading_;             // the keys of a dump, until the node takes them
  bool is_open_ = false;    // it has loaded them
  bool has_group_ = false;  // as its data say
  Step step_;               // decided, and not carried out yet
  std::string follows_;     // at the last Tick
  bool named_ = false;      // at the last Tick
  std::optional<redis::Placement::Lead> lead_;  // from another server
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_SERVERS_SERVER_H_
