// NodeParts: builds the parts of a node, connects them, and ends them in order.
// It decides nothing itself.
//
//   CommandExecutor ─▶ Engine ◀─ Replicator ◀─ gRPC ─▶ other members
//                        │           ▲          │
//                      RocksDB     Monitor ◀────┘
//   NodeCallbacks ◀─ roles, events, changes, results
//
// A private store has no network and no monitor.
//
// Thread-safety: Start(), EndCallbacks() and the destructor are called one after
// the other. In between the pointers do not change, and the parts are
// thread-safe. No part calls back before Start() has built them all.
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
#include "vigil/internal/node/async_impl.h"
#include "vigil/internal/node/command_executor.h"
#include "vigil/internal/node/node_cache_backend.h"
#include "vigil/internal/node/node_network.h"
#include "vigil/internal/node/transactions.h"
#include "vigil/internal/read/data_presence.h"
#include "vigil/internal/read/fresh_reader.h"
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
#include "vigil/options.h"
#include "vigil/status.h"

namespace vigil {

// NodeCallbacks: all the ways in which a node calls the application.
//
// Thread-safe. It is built before the other parts of a node, and outlives them.
struct NodeCallbacks {
  explicit NodeCallbacks(const Options& options)
      : reporter(options),
        on_dropped_writes(CallbackGate::Guard(gate, options.on_dropped_writes)),
        events(executor, CallbackGate::Guard(gate, options.on_event)) {}

  // Once it is closed, on_event, on_dropped_writes and Options::procedures are not called.
  const std::shared_ptr<CallbackGate> gate = std::make_shared<CallbackGate>();
  const Reporter reporter;
  const Logger logger = reporter.logger();
  const decltype(Options::on_progress) on_progress = reporter.on_progress();
  const DroppedListener on_dropped_writes;
  // Begins to run callbacks when the node is open.
  Executor executor{{.begun = false, .exceptions = reporter.exceptions()}};
  RoleFeed roles{executor};
  EventFeed events;
  CloseFeed closing{reporter.exceptions()};
};

class NodeParts;

// As NodeStatus::last_backup (backup.cc).
std::optional<absl::Time> LastBackupOf(const engine::Engine& engine);

// What a node reports about itself (node_status.cc).
RoleView ToRoleView(const replication::ReplicatorStatus& status);

// `opened`: when the node began to open. REQUIRES: the parts have started.
NodeStatus CollectStatus(NodeParts& parts, MonoTime opened);
// What clients follow: far cheaper. REQUIRES: also, it is no private store.
admin::NodeReport CollectReport(NodeParts& parts);
// Whether a rolling restart may go on to the next node. A caller that only wants to use this
// node needs less: NodeReport::ready. REQUIRES: as for CollectReport.
bool IsReadyForProbes(NodeParts& parts);

using OpenStorage = std::function<absl::StatusOr<std::unique_ptr<engine::Storage>>(
    const std::string& data_dir, const Logger& logger)>;

class NodeParts {
 public:
  NodeParts(const Options& valid, const Clock* other_clock)
      : options(valid), clock(other_clock ? *other_clock : system_clock), callbacks(valid) {}
  // Ends all parts, however long the disk takes.
  ~NodeParts();

  // Call it once. After an error only some of the parts exist: destroy them.
  absl::Status Start(const OpenStorage& open_storage, const Limit& limit);
  // Before the destructor: gives the writes that are being forwarded up to half of
  // close_timeout to end. Returns how long that took.
  absl::Duration DrainWrites();
  // The first steps of the destructor: those that do not wait for the disk.
  // Idempotent.
  void EndCallbacks();
  // Instead of the destructor, for a process that exits: syncs, and ends all use
  // of gRPC, OpenSSL and RocksDB. The parts stay, so they may still be called.
  // Does not wait for the callback thread. REQUIRES: Start() has succeeded.
  void Halt();
  // For a staged crash: ends all writes. The end of the node will then neither hand over,
  // nor wait for a quorum, nor sync.
  void Abandon();
  // The steps of the destructor after EndCallbacks(), except that the parts stay. Returns
  // whether all is on the disk. Idempotent.
  absl::Status Stop();
  // As Node::WaitUntilReady.
  absl::Status AwaitReady(absl::Duration timeout);
  // As Detach in server_node.h.
  absl::Status Detach(const Limit& limit);
  // The error that names the master.
  absl::Status NotMaster() const;
  // With that of the start.
  uint64_t CountRepairs(const replication::ReplicatorStatus& status) const {
    return status.counters.repairs + repaired_at_start_;
  }

  // In the order of construction. Each uses only those above it, except through
  // the replicator's callbacks, so once stopped they are destroyed in reverse.
  // As at Open; only Start() changes them: it fills in a port of 0.
  Options options;
  const SystemClock system_clock{};
  const Clock& clock;
  NodeCallbacks callbacks;
  Published<std::string> alarm{""};  // see HookedNode::SetAlarm
  // Calls the parts below only once the node is open.
  admin::AdminServer admin_server{[this] { return CollectReport(*this); },
                                  [this] { return IsReadyForProbes(*this); }};
  std::optional<LiveSecurity> security;
  std::unique_ptr<engine::Engine> engine;
  std::shared_ptr<SharedPort> shared_port;  // may be set before Start()
  std::unique_ptr<NodeNetwork> network;     // gRPC, unless set before Start()
  NoNetwork no_network;
  std::optional<replication::Replicator> replicator;
  std::optional<DataPresence> presence;
  std::optional<replication::SelfPromotion> promotion;  // if it starts alone
  std::optional<GroupNow> now;
  std::optional<ChangeStream> changes;
  std::optional<MessageRouter> messages;
  std::optional<CommandExecutor> commands;
  std::shared_ptr<FreshReader> reader;
  std::optional<Transactions> transactions;
  std::optional<NodeCacheBackend> cache_backend;
  std::shared_ptr<CacheService> caches;
  ExclusiveTask backups{"vigil-backup", "backup"};
  ExclusiveTask checkpoints{"vigil-save", "checkpoint"};
  ExclusiveTask syncs{"vigil-save", "sync of the log"};
  std::stop_source closing;  // ends the waits for handovers and changes of members
  std::optional<AsyncImpl> async;
  std::optional<sentinel::Monitor> monitor;
  std::optional<LivePolicy> policy;
  std::optional<LiveOptions> live_options;
  std::optional<Handovers> handovers;  // once the monitor runs

 private:
  absl::Status StopOnce();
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
  absl::Status AwaitMastership(const Limit& limit);
  void ApplyOptions(const Options& changed);
  void Tick();
  void ReportReads();
  void PublishRole();
  void Announce(LogSeverity severity, const std::string& name, const std::string& text);

  engine::Shortage* shortage_ = nullptr;  // that of the engine's storage
  bool started_ = false;                  // and not abandoned
  std::once_flag stop_once_;              // exit() may come during Close()
  absl::Status stopped_;
  bool restored_ = false;     // at the start: replication::AwaitsRestoredGroup
  int databases_in_use_ = 0;  // at the start
  MonoTime rollback_until_;
  bool repaired_at_start_ = false;
  absl::Duration drained_for_;
  std::vector<Subscription> procedures_;  // those of the options
  Signal role_published_;
  CheckEvents check_events_;  // of PublishRole()
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_NODE_NODE_PARTS_H_
