// StateClients: the application's use of the shared state, in each pod with a registry and no peers.
// It logs users in and out, modifies a counter, counts against one rate limit, and contends for one
// lock. It also sends and receives messages (state_messages.h).
//
//   - No session is found once its logout has returned OK and max_staleness has passed, in any group.
//   - No session is missing in the group that has acknowledged its login, once max_staleness has passed.
//   - No group loses a Modify that has returned OK, or lets two of them see the same value.
//   - No group allows more calls than the limit.
//   - No two pods hold the lock at once, each by its own clock, and tokens rise across all groups.
//
// The checks end when the registry is set back, because that breaks the assumption of the design.
//
// Thread-compatible. Lifetime: it outlives all functions that the scheduler has planned.
#ifndef VIGIL_TESTS_SIMULATION_CACHE_NODES_STATE_CLIENTS_H_
#define VIGIL_TESTS_SIMULATION_CACHE_NODES_STATE_CLIENTS_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "tests/simulation/cache_nodes/pod.h"
#include "tests/simulation/cache_nodes/state_messages.h"
#include "vigil/internal/recipes/contender.h"

namespace vigil::simulation {

class StateClients {
 public:
  StateClients(World& world, std::function<void(const std::string&)> fail)
      : world_(world), fail_(std::move(fail)) {}

  // Runs the application in `pod` until the pod closes.
  void Start(Pod& pod);
  void OnRegistrySetBack() { is_set_back_ = true; }
  // While the applications rest, they begin no calls but those of the lock.
  void Rest(bool rests) { rests_ = rests; }
  // Logs out of the latest sessions in `pod`.
  void LogOutOfLatest(Pod& pod);
  // Reads the latest sessions in `pod`.
  void ReadLatest(Pod& pod);
  uint64_t grants() const { return grants_; }

 private:
  using Answer = absl::StatusOr<internal::Outcome>;
  struct Session {
    std::string key;
    Lineage lineage = {};  // The group that has acknowledged the login.
    MonoTime logged_in_at = MonoTime::InfiniteFuture();
    bool may_be_logged_out = false;
    MonoTime logged_out_at = MonoTime::InfiniteFuture();
  };
  struct Holder {
    Pod& pod;
    recipes::LockGrant grant;
  };

  void Next(Pod& pod);
  void LogIn(Pod& pod);
  void LogOut(Pod& pod, Session& session);
  void Read(Pod& pod, const Session& session);
  void Modify(Pod& pod);
  void Limit(Pod& pod);
  void Contend(Pod& pod);
  void Run(Pod& pod, const std::shared_ptr<recipes::Contender>& contender, const CallStep& step);
  void OnGranted(Pod& pod, const recipes::LockGrant& grant);
  void Hold(const std::shared_ptr<Holder>& holder, uint64_t renewals);
  // Calls `done` only if the pod still lives.
  static void Execute(Pod& pod, const Command& command, std::function<void(const Answer&)> done);
  void Fail(const std::string& what) {
    if (!is_set_back_) fail_(what);
  }

  World& world_;
  const std::function<void(const std::string&)> fail_;
  // The longest ttl that the default lease allows.
  const recipes::LockCommands lock_{
      "l", {.ttl = absl::Seconds(20), .ack = internal::kRecipeAck, .timeout = absl::Seconds(2)}};
  std::deque<Session> sessions_;
  std::map<Lineage, std::set<uint64_t>> counts_;  // The values that Modify has returned.
  StateMessages messages_{world_, [this](const std::string& what) { Fail(what); }};
  std::map<Lineage, int64_t> allowed_;
  std::shared_ptr<Holder> holder_;  // The last one.
  uint64_t grants_ = 0;
  bool is_set_back_ = false;
  bool rests_ = false;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CACHE_NODES_STATE_CLIENTS_H_
