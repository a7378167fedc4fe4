// Member: stands for Replicator. It connects the same parts (CoreDriver with ExecuteActions,
// StatusPublisher, PendingRequests, Inbox), but the scheduler takes the place of EventLoop, and
// VirtualLinks that of LinkTable.
// The process may die between any two actions.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_NODE_MEMBER_H_
#define VIGIL_TESTS_SIMULATION_NODE_MEMBER_H_

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "engine/engine.h"
#include "replication/core_driver.h"
#include "replication/protocol/member.h"
#include "replication/replicator.h"
#include "tests/simulation/node/disk_worker.h"
#include "tests/simulation/node/host.h"
#include "tests/simulation/node/member_probe.h"
#include "tests/simulation/node/virtual_links.h"
#include "tests/simulation/world/node_clock.h"
#include "tests/simulation/world/world.h"

namespace vigil::simulation {

class Member final : public replication::MemberPort,
                     public StreamEnd,
                     private replication::ActionObserver {
 public:
  struct Surroundings {
    World& world;
    Host& host;
    engine::Engine& engine;
    DiskWorker& disk;
    const NodeClock& clock;
    // The machine of each address.
    std::function<int(const std::string&)> machine_at;
  };

  Member(const Surroundings& surroundings, const replication::Options& options,
         replication::MemberState state, replication::DroppedOptions dropped);
  ~Member() override;

  void Start();

  // --- MemberPort
  replication::MemberView view() const override;
  void Fence(const replication::FenceRequest& request,
             std::function<void(replication::FenceReply)> answer) override;
  void Promote(const replication::PromoteRequest& request,
               std::function<void(replication::PromoteReply)> answer) override;
  void ReplicaOf(const replication::ReplicaOfRequest& request,
                 std::function<void(replication::ReplicaOfReply)> answer) override;
  void Drain(const replication::DrainRequest& request) override {
    Put(replication::DrainAsked{request});
  }
  void Detach() { Put(replication::DetachAsked{}); }
  void SetLeaving(bool leaving) {
    replication::Options changed = core().options();
    changed.leaving = leaving;
    Put(replication::OptionsChanged{changed});
  }
  void SetApplicationHealthy(bool healthy) { publisher_.snapshot().SetApplicationHealthy(healthy); }

  // --- StreamEnd
  int machine() const override { return host_.machine(); }
  bool reads() const override { return !host_.paused() && inbox_.waiting() < 16; }
  LinkId OnAccepted() override { return ++links_accepted_; }
  void OnMessage(LinkId link, Message message) override;
  void OnClosed(LinkId link, const std::string& why) override;
  void OnRoom(LinkId link) override { links_.Wake(link); }

  // The engine's watermarks have moved.
  void OnLogMoved();

  // --- For writers, as in Replicator.
  const replication::CommitPoint& commit_point() const { return commit_point_; }
  replication::ReplicatorStatus status() const { return publisher_.snapshot().status(); }
  bool isolated() const { return publisher_.snapshot().isolated(); }
  replication::WriteTerms write_terms() const { return publisher_.snapshot().write_terms(); }
  replication::EndedEpoch ended_epoch() const { return publisher_.snapshot().ended_epoch(); }
  void Want(const replication::Awaited& awaited);
  void SendLogNow() { links_.SendLogNow(); }
  void HoldFills(uint64_t after, uint64_t last) {
    links_.marks().fills.Add(after, last, clock_.Mono());
  }
  bool SendLogTo(uint64_t nonce, std::string attachment, bool acknowledge) {
    return links_.SendLogTo(nonce, std::move(attachment), acknowledge);
  }
  std::function<void(const std::string&)> on_attachment;
  replication::FollowedLog followed() const { return publisher_.snapshot().followed(); }
  MonoTime fresh_as_of() const { return publisher_.snapshot().fresh_as_of(); }

  // --- For readers, as in Replicator. The answers come in a later turn of the
  // process.
  using ReadAnswered = replication::Replicator::ReadAnswered;
  void AskRead(MonoTime deadline, ReadAnswered answer);
  void AskCommit(const Epoch& epoch, uint64_t index, MonoTime deadline, ReadAnswered answer);
  void AskRecord(const Position& record, MonoTime deadline, ReadAnswered answer);
  replication::LogFacts log_facts() const { return publisher_.snapshot().log_facts(); }
  MonoTime confirmed_at() const { return publisher_.snapshot().confirmed_at(); }
  void NoteConfirmed(MonoTime as_of) { publisher_.snapshot().RaiseFreshness(as_of); }
  // A switch to other data takes no time here, so no caller meets one.
  LogEnd log_end() const { return publisher_.snapshot().EndAt(engine_.last_index()); }

  // For operators; answered likewise.
  void ChangeMembers(const replication::ChangeRequest& request, MonoTime deadline,
                     std::function<void(const absl::Status&)> answer);

  const replication::ReplicationCore& core() const { return driver_.core(); }
  Branch branch() const { return probe_.branch(); }

 private:
  // --- ActionObserver
  void BeforeAction(const replication::Action& action) override;
  void AfterAction(const replication::Action& action, bool succeeded) override;
  bool crashed() const override { return host_.dead(); }

  template <typename Asked, typename... Args>
  void Submit(replication::PendingRequest request, const Args&... args) {
    requests_.Submit<Asked>(std::move(request), args...);
    Wake();
  }
  void Put(replication::Event event);
  void Wake();
  void Tick();
  void ProcessNext();
  void AfterStep();
  void OnRole();
  void OnCommit();
  void MaybeReplay(replication::Welcome& welcome);
  void MaybeDamage(std::string& records);
  void MaybeInterruptSync();

  World& world_;
  Host& host_;
  engine::Engine& engine_;
  DiskWorker& disk_;
  const NodeClock& clock_;
  const absl::Duration tick_;

  // The parts of Replicator.
  mutable replication::Inbox inbox_;
  replication::PendingRequests requests_{inbox_};
  VirtualLinks links_;
  replication::StatusPublisher publisher_;
  replication::CoreDriver driver_;

  MemberProbe probe_;
  replication::CommitPoint commit_point_;  // as last shown to the writers
  LinkId links_accepted_ = 0;
  bool woken_ = false;
  bool acted_ = false;   // since the probe last saw the status
  absl::Duration busy_;  // how long the current step keeps the disk busy
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_NODE_MEMBER_H_
