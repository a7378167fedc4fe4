// VirtualMonitor: a single-threaded replacement for sentinel/monitor.h. It drives the real core of
// a sentinel, on virtual calls.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_NODE_VIRTUAL_MONITOR_H_
#define VIGIL_TESTS_SIMULATION_NODE_VIRTUAL_MONITOR_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "engine/engine.h"
#include "replication/protocol/member.h"
#include "sentinel/sentinel.h"
#include "tests/simulation/node/host.h"
#include "tests/simulation/world/calls.h"
#include "tests/simulation/world/node_clock.h"
#include "tests/simulation/world/world.h"

namespace vigil::simulation {

// The host name for which DNS lists all members.
inline constexpr char kAllPeers[] = "peers";

class VirtualMonitor final : public Callee {
 public:
  struct Surroundings {
    World& world;
    Host& host;
    Calls& calls;
    engine::Engine& engine;
    replication::MemberPort& member;
    const NodeClock& clock;
    std::function<int(const std::string&)> machine_at;
  };
  // Listens for calls; the process stops the listening when it dies.
  VirtualMonitor(const Surroundings& surroundings, const sentinel::Options& options);

  void Start();
  void MemberChanged() { Put(sentinel::TimePassed{}); }
  // As Monitor::AskFailover.
  void AskFailover(const std::string& target, MonoTime deadline, bool leaving,
                   std::function<void(absl::Status)> done);
  // A handover is under way, or is being asked for.
  bool hands_over() const {
    return failover_calls_ > 0 || core_->status(clock_.Mono()).failover != "none";
  }
  sentinel::Voters voters() const { return core_->voters(); }
  sentinel::Status status() const { return core_->status(clock_.Mono()); }
  void TakeOver(MonoTime deadline) { Put(sentinel::TakeoverAsked{deadline}); }
  void SetOptions(const sentinel::Options& options) { Put(sentinel::OptionsChanged{options}); }
  void Recover(sentinel::RecoveryAsked asked) { Put(std::move(asked)); }
  void OnQuestion(const sentinel::Question& question,
                  std::function<void(absl::StatusOr<sentinel::Answer>)> reply) override;

  std::function<std::string()> note;  // As Monitor::Ports::note.

 private:
  using Reply = std::function<void(absl::StatusOr<sentinel::Answer>)>;
  void Put(sentinel::Event event);
  void Step(const sentinel::Event& event);
  void PlanWake();
  void Execute(sentinel::Ask& action);
  void Execute(sentinel::SendReply& action);
  void Execute(sentinel::PassToMember& action);
  void Execute(sentinel::SaveState& action);
  void Execute(sentinel::Announce& action);
  void Execute(sentinel::DrainMember& action) { member_.Drain(action.request); }
  void AskOwnMember(const sentinel::Question& question, std::function<void(sentinel::Answer)> done);
  void TellVote(uint64_t number, NodeId candidate);
  void Answer(uint64_t token, absl::StatusOr<sentinel::Answer> answer);

  World& world_;
  Host& host_;
  Calls& calls_;
  engine::Engine& engine_;
  replication::MemberPort& member_;
  const NodeClock& clock_;
  const std::function<int(const std::string&)> machine_at_;
  const sentinel::Options options_;
  std::optional<sentinel::Sentinel> core_;
  std::string save_failure_;
  std::map<uint64_t, std::pair<sentinel::Question, Reply>> replies_;
  uint64_t tokens_ = 0;
  int failover_calls_ = 0;
  MonoTime wake_;  // by the scheduler; earlier plans are void
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_NODE_VIRTUAL_MONITOR_H_
