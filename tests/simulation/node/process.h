// Process: one node of a group, with its machine, its disk, and the process that runs on it.
//
//   MemoryDisk ── Engine ── DiskWorker        The disk, the machine's clock,
//                   ├── Member ── WritePath   and the files of dropped writes
//                   └── VirtualMonitor        outlive the process.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_NODE_PROCESS_H_
#define VIGIL_TESTS_SIMULATION_NODE_PROCESS_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "replication/protocol/configuration.h"
#include "tests/simulation/checks/log_tap.h"
#include "tests/simulation/node/cache_path.h"
#include "tests/simulation/node/forward_path.h"
#include "tests/simulation/node/host.h"
#include "tests/simulation/node/member.h"
#include "tests/simulation/node/read_path.h"
#include "tests/simulation/node/serve_path.h"
#include "tests/simulation/node/transaction_path.h"
#include "tests/simulation/node/virtual_monitor.h"
#include "tests/simulation/node/wait_path.h"
#include "tests/simulation/node/write_path.h"
#include "tests/simulation/world/calls.h"
#include "tests/simulation/world/forward_calls.h"
#include "tests/simulation/world/node_clock.h"
#include "tests/simulation/world/world.h"
#include "tests/support/fakes/memory_storage.h"
#include "vigil/internal/node_facts.h"
#include "vigil/internal/read/staleness_limit.h"
#include "vigil/options.h"

namespace vigil::simulation {

class Process final : public Host {
 public:
  // Far shorter than in the product, so that the faults of a run outlast it.
  static constexpr absl::Duration kMaxStaleness = absl::Milliseconds(1500);

  // `members`: the founders, in the order of the machines, without identities.
  // The machines after them join the group. `dir`: for files of dropped writes.
  Process(World& world, Calls& calls, ForwardCalls& forward_calls,
          const replication::Configuration& members, int machine, const std::string& dir);
  // On another machine, with a copy of the directory that `original` has now.
  Process(const Process& original, int machine);
  ~Process() override;

  void Start();
  // Starts as the inner node of a CacheNode (cache_nodes/pod.h), with the name in `options`.
  // REQUIRES: the name begins with the machine's letter.
  void StartInner(const vigil::Options& options) {
    name_ = options.node_id;
    inner_ = options;
    Start();
  }
  void Kill(const std::string& why) { Die(why); }
  // The machine loses power, and some or all of what it had not synced.
  void CutPower(bool loses_all = false);
  // Somebody deletes the data directory. REQUIRES: dead.
  void Wipe();
  // From its next start on, the process is of a version with this protocol.
  void Install(uint32_t protocol, absl::Duration rollback_window = {}) {
    protocol_ = protocol;
    rollback_window_ = rollback_window;
  }
  // From its next start on it asks for them. Only the log has them: its engine keeps its own.
  void AskFor(const replication::GroupLimits& limits) { limits_ = limits; }
  // The group has made it a member again, under its new identity.
  void TakeBack() { wiped_ = false; }
  void Pause() { paused_ = true; }
  void Resume();
  void FailDisk(const absl::Status& error, bool only_syncs);
  // Repairs the disk. An engine that has failed stays so until the next start.
  void MendDisk();
  bool disk_failed() const;
  void JumpClock(absl::Duration by) { clock_.JumpWall(by); }

  bool alive() const { return parts_ != nullptr; }
  // A member that has lost its identity, and is not replaced yet.
  bool wiped() const { return wiped_; }
  bool has_disk() const { return world_.profile.HasDisk(machine_); }
  bool reader() const { return number() >= world_.profile.members; }
  // Whether the configuration of `master` has this read replica. True for a member. REQUIRES:
  // `master` is alive.
  bool IsRecordedBy(Process& master) const;
  // How often the process was started.
  uint64_t starts() const { return starts_; }
  // When its last pause ended.
  MonoTime resumed_at() const { return resumed_at_; }
  // REQUIRES: alive.
  Member& member() { return *parts_->member; }
  WritePath& writes() { return *parts_->writes; }
  ReadPath& reads() { return *parts_->reads; }
  const StalenessLimit& staleness() const { return *parts_->staleness; }
  ForwardPath& forwards() { return *parts_->forwards; }
  TransactionPath& transactions() { return *parts_->transactions; }
  WaitPath& waits() { return *parts_->waits; }
  VirtualMonitor& monitor() { return *parts_->monitor; }
  CachePath& caches() { return *parts_->caches; }  // if the profile has them
  engine::Engine& engine() { return *parts_->engine; }
  // The data stay readable after the death of the process.
  std::shared_ptr<const engine::Engine> shared_engine() const { return parts_->engine; }
  const NodeClock& clock() const { return clock_; }
  // Checks that the log and the data are what LogTree has for this position.
  void CheckData();

  // --- Host
  const std::string& name() const override { return name_; }
  int machine() const override { return machine_; }
  bool paused() const override { return paused_; }
  void Die(const std::string& why) override;
  void Crash(const std::string& when) override;
  bool dead() const override { return !alive(); }
  void Post(absl::Duration delay, std::function<void()> run) override;
  void Observe() override;
  void OnRoleChanged() override;
  void OnProgress() override;
  void BeforeGateCloses() override;
  void OnDataReplaced() override;
  void OnHandoverDrained() override;
  void OnClaimed(const std::string& by) override {
    if (placed) placed->claimed_by = by;
  }

  // Called at the last moment before the gate closes, for one more write.
  std::function<void(Process&)> last_moment;

  // From its next start on it asks for the strict mode, whatever the profile says.
  bool asks_strict = false;

  // From its next start on it is opened with `join`.
  void Rejoin() { rejoins_ = true; }
  // From its next start on, a sole founder gives votes without `join`, as version 0.7 does. The random
  // runs need that, because no operator restarts their founder.
  bool grows_without_join = false;

  // If it is the node of a vigil-server (servers/server.h): how the next start opens it.
  struct Placed {
    NodeRoute route;
    std::string claimed_by = {};
  };
  std::optional<Placed> placed;
  // REQUIRES: alive, and placed.
  void SetRoute(const NodeRoute& route) {
    if (std::exchange(placed->route, route) != route) monitor().SetOptions(MonitorOptions());
  }

 private:
  bool AsksForTakeovers() const;
  bool FoundsAlone() const { return !placed && !inner_ && Listed().size() == 1; }
  void UpdateOffer();

  // Each part uses only those above it.
  struct Parts {
    LogTap tap;
    std::shared_ptr<engine::Engine> engine;
    std::unique_ptr<DiskWorker> disk;
    std::unique_ptr<Member> member;
    std::unique_ptr<WritePath> writes;
    std::unique_ptr<ReadPath> reads;
    std::unique_ptr<StalenessLimit> staleness;
    std::unique_ptr<ServePath> serves;
    std::unique_ptr<ForwardPath> forwards;
    std::unique_ptr<TransactionPath> transactions;
    std::unique_ptr<WaitPath> waits;
    std::unique_ptr<VirtualMonitor> monitor;
    std::unique_ptr<CachePath> caches;
    std::set<Position> reported_dropped;  // by this process
  };
  // Its machine, or that of its original.
  int number() const { return name_[0] - 'a'; }
  // It learns the members from the group, not from its options.
  bool joins() const { return rejoins_ || number() >= members_.size(); }
  // The members in its options.
  replication::Configuration Listed() const;
  replication::Options MemberOptions() const;
  sentinel::Options MonitorOptions();
  replication::MemberState OpenState();
  replication::DroppedOptions DroppedFilesOptions();
  void OnDropped(const replication::DroppedReport& report);

  World& world_;
  Calls& calls_;
  ForwardCalls& forward_calls_;
  const replication::Configuration members_;
  const int machine_;
  std::string name_;
  std::optional<vigil::Options> inner_;
  const std::string dir_;
  NodeClock clock_;
  std::shared_ptr<engine::MemoryDisk> disk_;
  uint64_t boots_ = 1;
  uint64_t starts_ = 0;
  uint32_t protocol_ = world_.profile.script == Script::kRollingUpgrade ? replication::kProtocol - 1
                                                                        : replication::kProtocol;
  absl::Duration rollback_window_;
  replication::GroupLimits limits_ = {16, 64 << 10, 16 << 20};
  bool wiped_ = false;
  bool rejoins_ = false;  // see FaultProfile::rejoins

  bool paused_ = false;
  MonoTime resumed_at_;
  bool opening_ = false;
  std::deque<std::function<void()>> held_;  // what is due while it is paused
  std::unique_ptr<Parts> parts_;
  // How far the log is noted as what this machine had, held and synced.
  uint64_t had_noted_ = 0;
  uint64_t held_noted_ = 0;
  uint64_t synced_noted_ = 0;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_NODE_PROCESS_H_
