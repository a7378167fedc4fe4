// Fleet: the pods of one service, their machines, and the name that lists their addresses. A machine
// stands for an address, which a later pod may reuse.
//
// It checks that no pod founds a second group, except while the name hides replicas from each other,
// once a firewall has long rejected their connections, or while most replicas are cut off from most
// voters. A paused pod counts as cut off.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_CACHE_NODES_FLEET_H_
#define VIGIL_TESTS_SIMULATION_CACHE_NODES_FLEET_H_

#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/simulation/cache_nodes/pod.h"
#include "tests/simulation/cache_nodes/pod_clients.h"

namespace vigil::simulation {

class Fleet final : private Pod::Observer {
 public:
  // Refusals that are shorter than this must not lead to a second group.
  static constexpr absl::Duration kRefusalsTolerated = absl::Seconds(30);

  // How the name server errs. The numbers are machines.
  struct Names {
    absl::Duration lag = {};     // Its answers are this old.
    std::set<int> hidden = {};   // These and the other machines are not listed for each other.
    std::set<int> failing = {};  // These get an error.
    std::set<int> stale = {};    // These are listed even without a pod.
    std::set<std::pair<int, int>> omitted = {};  // The answers to the first lack the second.
  };

  Fleet(World& world, Calls& calls, ForwardCalls& forward_calls);
  ~Fleet() override;

  // Returns null if no machine is free.
  Pod* Start();
  // Returns the pods that have not ended, oldest first.
  const std::vector<Pod*>& living() const { return living_; }
  // Returns those of them that are not closing.
  std::vector<Pod*> Running() const;
  // Lets a firewall, or the lack of a proxy, refuse the connections between two machines.
  void Reject(int a, int b);
  // Notes which pods are cut off from each other. Call this before any cut or pause ends.
  void NoteCuts();

  // Checks knows only one group, so these runs ignore its verdict.
  const std::string& violation() const { return violation_; }
  void Fail(const std::string& what);
  PodClients& clients() { return clients_; }

  Names names;

 private:
  struct Record {
    MonoTime started_at;
    MonoTime ended_at = MonoTime::InfiniteFuture();
    bool has_resolved = false;
    MonoTime misled_at = {};  // When the name or a firewall last hid a pod from this pod.
    std::map<const Pod*, MonoTime> cut_at = {};
  };

  PeerListing List(const Pod& pod) override;
  void BeforeAction(Pod& pod, const Formation::Action& action) override;
  void BeforeConnect(Pod& pod) override { clients_.WatchWrites(pod); }
  void OnEnded(Pod& pod) override;
  bool IsFree(int machine) const;
  bool HasLongRefused(int from, int to) const;
  void CheckFounding(const Pod& founder);

  World& world_;
  Calls& calls_;
  const bool reuses_addresses_ = world_.random.Uniform(2) == 0;
  std::deque<Process> machines_;
  std::deque<Pod> pods_;
  std::vector<Pod*> living_;
  std::map<const Pod*, Record> records_;  // Never iterated.
  std::map<std::pair<int, int>, MonoTime> rejected_since_;
  PodClients clients_{world_, [this](const std::string& what) { Fail(what); }};
  std::string violation_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CACHE_NODES_FLEET_H_
