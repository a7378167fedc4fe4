// NodeParts: builds the parts of a node, connects them, and shuts them down in order. It makes no
// decisions of its own.
//
//   CommandExecutor ─▶ Engine ◀─ Replicator ◀─ gRPC ─▶ other members
//                        │           ▲          │
//                      RocksDB     Monitor ◀────┘
//   NodeCallbacks ◀─ roles, events, changes, results
//
// A private store has no network and no monitor.
//
// Thread-safety: Start(), EndCallbacks() and the destructor must be called one after the other.
// Between these calls the pointers do not change, and the parts are thread-safe. No part runs a
// callback before Start() has built all parts.
#ifndef VIGIL_INTERNAL_NODE_NODE_PARTS_H_
#define VIGIL_INTERNAL_NODE_NODE_PARTS_H_

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/base/logger.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/executor.h"
#include "engine/concurrency/limit.h"
#include "engine/concurrency/published.h"
#include "engine/concurrency/signal.h"
#include "engine/engine.h"
#include "engine/storage/shortage.h"
#include "replication/replicator.h"
#include "replication/self_promotion.h"
#include "replication/status_snapshot.h"
#include "sentinel/monitor.h"
#include "vigil/internal/cache/cache_service.h"
#include "vigil/internal/control/check_events.h"
#include "vigil/internal/control/handovers.h"
#include "vigil/internal/control/live_options.h"
#include "vigil/internal/control/live_policy.h"
#include "vigil/internal/control/live_security.h"
#include "vigil/internal/control/quorum_outage.h"
#include "vigil/internal/node/async_impl.h"
#include "vigil/internal/node/command_executor.h"
#include "vigil/internal/node/node_cache_backend.h"
#include "vigil/internal/node/node_network.h"
#include "vigil/internal/node/transactions.h"
#include "vigil/internal/read/data_presence.h"
#include "vigil/internal/read/fresh_reader.h"
#include "vigil/internal/read/staleness_limit.h"
#include "vigil/internal/rpc/admin_message.h"
#include "vigil/internal/rpc/admin_server.h"
#include "vigil/internal/tasks/blocking_task.h"
#include "vigil/internal/tasks/callback_gate.h"
#include "vigil/internal/watch/change_stream.h"
#include "vigil/internal/watch/dropped_feed.h"
#include "vigil/internal/watch/feeds.h"
#include "vigil/internal/watch/group_now.h"
#include "vigil/internal/watch/message_router.h"
#include "vigil/internal/watch/reporter.h"
#include "vigil/internal/write/offer.h"
#include "vigil/options.h"
#include "vigil/status.h"

namespace vigil {

// What the inner node of a CacheNode gets from that CacheNode. The functions run on any thread.
struct NodeOwner {
  // The node uses these two, so that it needs no threads of its own for the log and for callbacks.
  Reporter reporter;
  Executor& callbacks;
  const CacheService& caches;         // The caches that the status describes.
  std::function<std::string()> note;  // Returns Pong::note.
  std::function<void(NodeStatus&)> amend_status;
  std::function<bool()> has_lease;  // Returns false once the node must serve no client.
  bool holds_state = false;         // See WriterOptions.
};

// NodeCallbacks: all the ways in which a node calls the application.
//
// Thread-safe. It is built before the other parts of a node, and outlives them.
struct NodeCallbacks {
  NodeCallbacks(const Options& options, const NodeOwner* owner)
      : reporter(owner ? owner->reporter : Reporter(options)),
        on_dropped_writes(CallbackGate::Guard(gate, options.on_dropped_writes)),
        events(executor, CallbackGate::Guard(gate, options.on_event)) {}

  // After this gate is closed, on_event, on_dropped_writes and Options::procedures are not called.
  const std::shared_ptr<CallbackGate> gate = std::make_shared<CallbackGate>();
  const Reporter reporter;
  const Logger logger = reporter.logger();
  const decltype(Options::on_progress) on_progress = reporter.on_progress();
  const DroppedListener on_dropped_writes;
  // The executor holds back all callbacks until the node is open.
  Executor executor{{.begun = false, .exceptions = reporter.exceptions()}};
  RoleFeed roles{executor};
  EventFeed events;
  CloseFeed closing{reporter.exceptions()};
};

class NodeParts;

// Returns the time of the node's last backup, for NodeStatus::last_backup. Defined in backup.cc.
std::optional<absl::Time> LastBackupOf(const engine::Engine& engine);

// The following functions build a node's reports about itself. They are defined in node_status.cc.
RoleView ToRoleView(const replication::ReplicatorStatus& status);

// Adds the statistics of `caches` to a status.
void ReportCaches(const CacheService& caches, NodeStatus& to);
// Returns the full status. `opened` is the time at which the node began to open.
// REQUIRES: the parts have started.
NodeStatus CollectStatus(NodeParts& parts, MonoTime opened);
// Returns the short report that clients poll to track the group. Far cheaper than CollectStatus().
// REQUIRES: the parts have started, and the node is not a private store.
admin::NodeReport CollectReport(NodeParts& parts);
// Returns true if a rolling restart may continue with the next node. A caller that only wants to
// use this node can check the weaker NodeReport::ready.
// REQUIRES: the parts have started, and the node is not a private store.
bool IsReadyForProbes(NodeParts& parts);
// Returns false if a supervisor should restart this node now: the node has a failed disk, has run
// out of memory, or is retired. A missing quorum does not count, because a restart cannot restore
// the quorum, and may destroy the last copy of the data.
// REQUIRES: the parts have started.
bool IsLiveForProbes(const NodeParts& parts);

using OpenStorage = std::function<absl::StatusOr<std::unique_ptr<engine::Storage>>(
    const std::string& data_dir, const Logger& logger)>;

class NodeParts {
 public:
  NodeParts(const Options& valid, const Clock* other_clock, const NodeOwner* cache_node,
            const Store& node)
      : options(valid),
        owner(cache_node),
        clock(other_clock ? *other_clock : system_clock),
        callbacks(valid, owner),
        node_(node) {}
  // Shuts down all parts. Waits for the disk without a time limit.
  ~NodeParts();

  // Builds and starts the parts. Must be called only once. After an error only some of the parts
  // exist, and the caller must destroy this object.
  absl::Status Start(const OpenStorage& open_storage, const Limit& limit);
  // Waits up to half of close_timeout for invalidations of caches and forwarded writes to finish,
  // and returns the time spent. Call this before the destructor.
  absl::Duration DrainWrites();
  // Runs the first steps of the shutdown, which do not wait for the disk: cancels waiting calls and
  // stops the callback thread. Idempotent.
  void EndCallbacks();
  // Syncs the log and ends all use of gRPC, OpenSSL and RocksDB. An exiting process calls this in
  // place of the destructor. The parts are not destroyed, so they may still be called. Does not
  // wait for the callback thread.
  // REQUIRES: Start() has succeeded.
  void Halt();
  // Simulates a crash for tests. Ends all writes, and makes the shutdown skip the handover, the
  // wait for a quorum and the sync.
  void Abandon();
  // Runs the shutdown steps that follow EndCallbacks(), but does not destroy the parts. Returns OK
  // if all data is on the disk. Idempotent.
  absl::Status Stop();
  // Implements Node::WaitUntilReady.
  absl::Status AwaitReady(absl::Duration timeout);
  // Implements Detach() of server_node.h: leaves the group and becomes the master of a new group.
  absl::Status Detach(const Limit& limit);
  // Tells the master which keys were read. An `owner` must call this regularly, on one thread.
  void ReportReads(bool only_if_full = false);
  // Returns the kFailedPrecondition error that names the current master.
  absl::Status NotMaster() const;
  // Returns how often this node has repaired its data, including a repair during Start().
  uint64_t CountRepairs(const replication::ReplicatorStatus& status) const {
    return status.counters.repairs + repaired_at_start_;
  }

  // The parts are listed in the order of construction. A part uses only the parts above it, except
  // through the replicator's callbacks. Once stopped, they can be destroyed in reverse order.
  //
  // `options` holds the options given to Open, except that Start() replaces a port of 0 with the
  // port that was bound.
  Options options;
  const NodeOwner* const owner;  // Null unless this is the inner node of a CacheNode.
  const SystemClock system_clock{};
  const Clock& clock;
  NodeCallbacks callbacks;
  Published<std::string> alarm{""};  // The text that the status reports as NodeStatus::alarm.
  // As an exception to the order described above, the admin server calls the parts declared below
  // it, but only after the node is open.
  admin::AdminServer admin_server{[this] { return CollectReport(*this); },
                                  [this] { return IsLiveForProbes(*this); },
                                  [this] { return IsReadyForProbes(*this); }};
  std::optional<LiveSecurity> security;
  std::unique_ptr<engine::Engine> engine;
  std::shared_ptr<SharedPort> shared_port;  // May be set before Start().
  std::unique_ptr<NodeNetwork> network;     // Uses gRPC, unless it is set before Start().
  NoNetwork no_network;
  std::optional<replication::Replicator> replicator;
  std::optional<DataPresence> presence;
  std::optional<StalenessLimit> staleness;
  // Set if this node starts as the only member of its group, unless another group may claim it.
  std::optional<replication::SelfPromotion> promotion;
  std::optional<GroupNow> now;
  std::optional<ChangeStream> changes;
  std::optional<MessageRouter> messages;
  std::optional<CommandExecutor> commands;
  std::shared_ptr<FreshReader> reader;
  std::optional<Transactions> transactions;
  std::optional<NodeCacheBackend> cache_backend;
  std::shared_ptr<CacheService> caches;
  absl::Status caches_drained;  // An error if DrainWrites() left invalidations undelivered.
  ExclusiveTask backups{"vigil-backup", "backup"};
  ExclusiveTask checkpoints{"vigil-save", "checkpoint"};
  ExclusiveTask syncs{"vigil-save", "sync of the log"};
  std::stop_source closing;  // Cancels the calls that wait for a handover or a membership change.
  std::optional<AsyncImpl> async;
  std::optional<sentinel::Monitor> monitor;
  std::optional<LivePolicy> policy;
  std::optional<LiveOptions> live_options;
  std::optional<Handovers> handovers;  // Set once the monitor is running.

 private:
  absl::Status StopOnce();
  // Returns true while this node, which is closing, should wait for the autopilot to take its vote.
  bool AwaitsRemoval() const;
  void LeaveGroup(MonoTime deadline);
  void HandOver(absl::Duration timeout);
  absl::Status OpenEngine(const OpenStorage& open_storage, const Limit& limit);
  absl::Status SetDamagedDataAside(const absl::Status& damage, const Limit& limit);
  void MakeNetwork();
  absl::Status OpenNetwork();
  absl::Status OpenReplicator();
  void OpenOperations();
  absl::Status RegisterProcedures();
  absl::Status OpenMonitor();
  replication::Options ReplicationOptionsOf(const Options& from) const;
  sentinel::Options SentinelOptionsOf(const Options& from) const;
  // Returns true if this node's options make it found a group by itself when it has no data.
  bool FoundsAlone() const;
  // Waits until this node is master, or, if it `may_be_claimed`, has learnt of other members.
  absl::Status AwaitMastership(const Limit& limit, bool may_be_claimed = false);
  void ApplyOptions(const Options& changed);
  void UpdateOffer();
  void Tick();
  void WarnOfQuorumOutage();
  void PublishRole();
  void Announce(LogSeverity severity, const std::string& name, const std::string& text);

  bool awaits_claim_ = false;  // See sentinel::Options::awaits_claim.
  bool is_founding_ = false;   // True if the sentinel decides whether this node founds a group.
  const Store& node_;          // The node that consists of these parts.
  Mutex offer_mu_;             // Serializes the updates of the offer, so that the newest facts win.
  bool relies_on_disk_ ABSL_GUARDED_BY(offer_mu_) = ReliesOnDisk(options);
  // Tracks whether the engine's storage lacks disk space or file descriptors. May be null.
  engine::Shortage* shortage_ = nullptr;
  bool started_ = false;  // True if the parts have started and Abandon() has not been called.
  // Runs StopOnce() only once, even if exit() is called while Close() is running.
  std::once_flag stop_once_;
  absl::Status stopped_;
  // True if the node was restored from a backup, and its new group had not recorded its members yet
  // when the node started.
  bool restored_ = false;
  int databases_in_use_ = 0;  // The result of Engine::DatabasesInUse at startup.
  MonoTime rollback_until_;
  bool repaired_at_start_ = false;
  absl::Duration drained_for_;
  std::vector<Subscription> procedures_;  // Keeps Options::procedures registered.
  Signal role_published_;
  CheckEvents check_events_;      // Used only by PublishRole().
  QuorumWarning quorum_warning_;  // Used only by WarnOfQuorumOutage().
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_NODE_NODE_PARTS_H_
