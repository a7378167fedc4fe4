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
#include "engine/base/clock.h"
#include "engine/base/limit.h"
#include "engine/base/signal.h"
#include "engine/engine.h"
#include "replication/replicator.h"
#include "replication/self_promotion.h"
#include "sentinel/monitor.h"
#include "vigil/internal/control/exclusive_task.h"
#include "vigil/internal/control/handovers.h"
#include "vigil/internal/control/live_options.h"
#include "vigil/internal/control/live_policy.h"
#include "vigil/internal/control/live_security.h"
#include "vigil/internal/node/async_impl.h"
#include "vigil/internal/node/command_executor.h"
#include "vigil/internal/node/no_network.h"
#include "vigil/internal/node/node_callbacks.h"
#include "vigil/internal/node/node_network.h"
#include "vigil/internal/node/node_status.h"
#include "vigil/internal/node/transactions.h"
#include "vigil/internal/read/data_presence.h"
#include "vigil/internal/read/fresh_reader.h"
#include "vigil/internal/read/read_through.h"
#include "vigil/internal/rpc/admin_server.h"
#include "vigil/internal/watch/change_stream.h"
#include "vigil/internal/watch/group_now.h"
#include "vigil/internal/watch/message_router.h"
#include "vigil/options.h"

namespace vigil {

using OpenStorage =
    std::function<absl::StatusOr<std::unique_ptr<engine::Storage>>(
        const std::string& data_dir, const Logger& logger)>;

class NodeParts {
 public:
  NodeParts(const Options& valid, const Clock* other_clock)
      : options(valid),
        clock(other_clock ? *other_clock : system_clock),
        callbacks(valid) {}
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
  // The error that names the master.
  absl::Status NotMaster() const;

  // In the order of construction. Each uses only those above it, except through
  // the replicator's callbacks, so once stopped they are destroyed in reverse.
  // As at Open; only Start() changes them: it fills in a port of 0.
  Options options;
  const SystemClock system_clock{};
  const Clock& clock;
  NodeCallbacks callbacks;
  // Calls the parts below only once the node is open.
  admin::AdminServer admin_server{[this] { return CollectReport(*this); }};
  std::unique_ptr<LiveSecurity> security;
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
  std::shared_ptr<ReadThrough> loads;
  ExclusiveTask backups{"vigil-backup", "backup"};
  ExclusiveTask checkpoints{"vigil-save", "checkpoint"};
  std::stop_source
      closing;  // ends the waits for handovers and changes of members
  std::optional<AsyncImpl> async;
  std::optional<sentinel::Monitor> monitor;
  std::optional<LivePolicy> policy;
  std::optional<LiveOptions> live_options;
  std::optional<Handovers> handovers;  // once the monitor runs

 private:
  absl::Status StopOnce();
  absl::Status OpenEngine(const OpenStorage& open_storage, const Limit& limit);
  absl::Status OpenNetwork();
  absl::Status OpenReplicator();
  void OpenOperations();
  absl::Status OpenMonitor();
  replication::Options ReplicationOptionsOf(const Options& from) const;
  sentinel::Options SentinelOptionsOf(const Options& from) const;
  absl::Status OpenServices();
  absl::Status AwaitMastership(const Limit& limit);
  void ApplyOptions(const Options& changed);
  void Tick();
  void ReportReads();
  void PublishRole();

  engine::Shortage* shortage_ = nullptr;  // that of the engine's storage
  bool started_ = false;                  // and not abandoned
  std::once_flag stop_once_;              // exit() may come during Close()
  absl::Status stopped_;
  bool restored_ = false;  // at the start: replication::AwaitsRestoredGroup
  absl::Duration drained_for_;
  Signal role_published_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_NODE_NODE_PARTS_H_
