// Fleet: the pods of one service, their machines, and the name that lists their addresses. A machine
// stands for an address, which a later pod may reuse.
//
// It tells PodClients when the name misleads a pod, because that breaks an assumption of the design:
// the answer lacks a pod that is older than the name's lag, or a reused address makes the asker seem
// listed before the older pods are. No cut, pause or other fault excuses a second group.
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
#include "tests/simulation/cache_nodes/state_clients.h"

namespace vigil::simulation {

class Fleet final : private Pod::Observer {
 public:
  // How the name server errs. The numbers are machines.
  struct Names {
    absl::Duration lag = {};     // Its answers are this old.
    std::set<int> prompt = {};   // These get current answers.
    std::set<int> caching = {};  // The answers to these change only at each multiple of `lag`.
    std::set<int> cut_off = {};  // These get an error, which excuses no second group.
    std::set<int> hidden = {};   // These and the other machines are not listed for each other.
    std::set<int> failing = {};  // These get an error.
    std::set<int> stale = {};    // These are listed even without a pod.
    std::set<std::pair<int, int>> omitted = {};  // The answers to the first lack the second.
    size_t cap = 0;  // Unless 0, each machine always gets the same random part of this size.
  };

  Fleet(World& world, Calls& calls, ForwardCalls& forward_calls);
  ~Fleet() override;

  // Returns null if no machine is free.
  Pod* Start();
  // Returns the pods that have not ended, oldest first.
  const std::vector<Pod*>& living() const { return living_; }
  // Returns those of them that are not closing.
  std::vector<Pod*> Running() const;
  // Returns the documented wait of a founding, if the name lists addresses without a pod.
  absl::Duration FoundingDelay() const;
  // Returns the last time at which a pod has asked an address that has no pod and is not listed.
  MonoTime unlisted_asked_at() const { return unlisted_asked_at_; }

  // Checks knows only one group, so these runs ignore its verdict.
  const std::string& violation() const { return violation_; }
  void Fail(const std::string& what);
  PodClients& clients() { return clients_; }
  StateClients& state() { return state_; }

  Names names;
  VirtualRegistry registry;
  VirtualRegistry staging;   // Another database, for a pod that must stay out.
  Pod::Discovery discovery;  // For the pods that start from now on.

 private:
  struct Record {
    MonoTime started_at;
    MonoTime ended_at = MonoTime::InfiniteFuture();
    bool has_resolved = false;
    std::set<int> last_answer = {};
    uint64_t salt = 0;  // Chooses the part for Names::cap.
  };

  PeerListing List(const Pod& pod, const PeerQuery& query) override;
  void BeforeAction(Pod& pod, const Formation::Action& action) override {
    clients_.BeforeAction(pod, action);
  }
  void BeforeConnect(Pod& pod) override { clients_.WatchWrites(pod); }
  void OnEnded(Pod& pod) override;
  bool IsFree(int machine) const;
  bool IsStillListed(int machine) const;
  absl::Duration LagOf(int machine) const;
  // Returns the machines that the name server lists for `pod`, or none if it fails.
  std::set<int> Answer(const Pod& pod) const;
  bool Misleads(const Pod& pod, const std::set<int>& answer) const;

  World& world_;
  Calls& calls_;
  const bool reuses_addresses_ = world_.random.Uniform(2) == 0;
  std::deque<Process> machines_;
  std::deque<Pod> pods_;
  std::vector<Pod*> living_;
  std::map<const Pod*, Record> records_;  // Never iterated.
  MonoTime unlisted_asked_at_;
  PodClients clients_{world_, [this](const std::string& what) { Fail(what); }};
  StateClients state_{world_, [this](const std::string& what) { Fail(what); }};
  std::string violation_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CACHE_NODES_FLEET_H_
