// VirtualRegistry: the database in which the pods register. It can be slow, lose answers, be away for
// some machines or for all, and be set back. A swap that has timed out may still happen later.
//
// Thread-compatible. Lifetime: it outlives all functions that the scheduler has planned.
#ifndef VIGIL_TESTS_SIMULATION_CACHE_NODES_VIRTUAL_REGISTRY_H_
#define VIGIL_TESTS_SIMULATION_CACHE_NODES_VIRTUAL_REGISTRY_H_

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/simulation/world/world.h"
#include "vigil/internal/cache_node/registration.h"

namespace vigil::simulation {

class VirtualRegistry {
 public:
  using Done = std::function<void(const absl::StatusOr<RegistryCall::Answer>&)>;
  struct Faults {
    absl::Duration delay_max = absl::Milliseconds(3);  // Of a request, and of its answer.
    bool loses_answers = false;
    bool is_away = false;
    std::set<int> away_for = {};  // Machines.
  };

  explicit VirtualRegistry(World& world) : world_(world) {}

  // Calls `done` at most once.
  void Call(int machine, const RegistryCall& call, const Done& done) {
    if (call.kind == RegistryCall::Kind::kDisconnect) return Disconnect(machine);
    connected_.insert(machine);
    world_.scheduler.After(world_.random.Between({}, faults.delay_max), [=, this] {
      absl::StatusOr<RegistryCall::Answer> answer = absl::UnavailableError("it is away");
      if (!faults.is_away && !faults.away_for.contains(machine)) answer = Execute(call);
      if (faults.loses_answers && world_.random.Uniform(3) == 0) {
        ++world_.faults["lost_registry_answer"];
        answer = absl::UnavailableError("the connection broke");
      }
      if (!answer.ok() && world_.random.Uniform(4) == 0) return;  // The call hangs.
      world_.scheduler.After(world_.random.Between({}, faults.delay_max), [=] { done(answer); });
    });
  }
  void Disconnect(int machine) { connected_.erase(machine); }

  // Restores an earlier value, or the lack of one.
  void SetBack() { values_.resize(1 + world_.random.Uniform(values_.size())); }
  void CopyFrom(const VirtualRegistry& other) { values_ = other.values_; }
  size_t connections() const { return connected_.size(); }
  size_t swaps() const { return values_.size() - 1; }

  Faults faults;

 private:
  RegistryCall::Answer Execute(const RegistryCall& call) {
    if (call.kind == RegistryCall::Kind::kRead) return {.text = values_.back()};
    if (values_.back() != call.expected) return {};
    world_.trace.Say("registry", call.desired);
    values_.emplace_back(call.desired);
    return {.has_swapped = true};
  }

  World& world_;
  std::vector<std::optional<std::string>> values_ = {std::nullopt};  // The present one is last.
  std::set<int> connected_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CACHE_NODES_VIRTUAL_REGISTRY_H_
