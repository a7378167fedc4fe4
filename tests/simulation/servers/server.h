// Server: stands for vigil-server's Membership. It runs the real PlacementDriver on a simulated
// node. Time passes between a probe, a decision and its effect, so decisions of different servers
// overlap.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_SERVERS_SERVER_H_
#define VIGIL_TESTS_SIMULATION_SERVERS_SERVER_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/simulation/node/process.h"
#include "vigil/server/placement_driver.h"

namespace vigil::simulation {

class Server final : private redis::PlacementDriver::Host {
 public:
  // The server that has this address; nullptr: none.
  using Find = std::function<Server*(const std::string&)>;

  Server(World& world, Process& node, Find find)
      : world_(world), node_(node), find_(std::move(find)) {}

  // Does nothing if the folder is a copy of a running server's, or is damaged and must be kept.
  void Start();
  void Kill();
  void Terminate();  // SIGTERM. It lets time pass.
  void Wipe();
  void CopyPlacementFileOf(const Server& original) { disk_.state = original.disk_.state; }
  void LiftRefusal() { disk_.state->is_copy = false; }
  // Kills it, and damages the files of its node.
  void Damage();
  // The process dies before its `step`th change of a file or of the node from now, counted from 1.
  // Its supervisor starts it again. 0: it does not.
  void CrashAtStep(int step) { steps_to_crash_ = step; }
  bool crash_is_pending() const { return steps_to_crash_ > 0; }
  // Puts a dump.rdb with that key into its dir.
  void GiveDump(const std::string& key, Origin origin = Origin::kBackup);

  // Empty: NO ONE. kUnavailable: it takes no commands now.
  absl::Status ReplicaOf(const std::string& master);
  void Failover(const Server& to);
  // In the available mode it then takes writes, even without a quorum.
  bool AdmitsWrites() const;
  // Both return whether it took the write.
  bool Set(const std::string& key, const std::string& value = "v");
  bool Delete(const std::string& key);
  bool Has(const std::string& key) const;

  bool serves() const { return node_.alive(); }
  redis::ServerFacts facts() const;  // as another server sees them. REQUIRES: serves
  const std::string& address() const { return world_.network.AddressOf(machine()); }
  int machine() const { return node_.machine(); }
  // The master for whose group this master has decided to leave its own; nullptr: none.
  const Server* YieldsTo() const;
  // Why it takes no writes, as vigil-cli explain says. REQUIRES: serves
  std::string Explanation() const;
  const std::string& Alarm() const { return shown_.alarm; }

  struct File {
    std::string replicaof = {};
    redis::KnownServers known = {};
  };
  File file;
  bool rewrites = false;
  std::vector<std::string> initial_members;
  std::vector<std::string> hints;  // in a sentinel.conf beside it
  // What another program says in INFO at this address, while the server is down.
  std::optional<redis::ServerFacts> impostor;

 private:
  using Query = redis::PlacementDriver::Query;

  redis::ServerFacts ReadFacts() override;
  bool HasWrites() override;
  redis::Probes Probe(const Query& query) override;
  void Publish(const redis::Placement& placement, const redis::ServerFacts& own) override;
  absl::Status Execute(const redis::Placement::Step& step) override;
  absl::Status Save(const redis::PlacementState& state) override;
  absl::Status RewriteConfig(const std::string& replicaof,
                             const redis::KnownServers& known) override;
  absl::Status SetDataAside() override;

  // Counts a step for CrashAtStep. Returns false if the process is dead.
  bool SurvivesStep();
  Server* Reach(const std::string& address) const;
  bool Repair();
  void Open();
  bool FinishOpening();
  void Tick();
  bool TakesCommands() const;
  bool Write(const engine::Mutation& mutation);

  World& world_;
  Process& node_;
  const Find find_;

  struct Dump {
    std::string key;
    Origin origin;
    uint64_t arrived_ms;
  };
  struct Disk {
    std::optional<redis::PlacementState> state;
    std::optional<Dump> dump;
    bool has_node = false;
    bool is_damaged = false;
  } disk_;

  enum class Phase { kDead, kLoading, kOpening, kServing, kClosing } phase_ = Phase::kDead;
  std::optional<redis::PlacementDriver> driver_;
  struct Shown {
    std::string note = redis::ServerFacts{.loading = true}.ToNote();
    std::string refusal;
    std::string alarm;
  } shown_;
  std::shared_ptr<const engine::Engine> backup_;  // from before a move
  NodeId detaching_;                              // the identity that the node is giving up
  int steps_to_crash_ = 0;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_SERVERS_SERVER_H_
