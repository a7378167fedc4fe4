#include "vigil/internal/node/node_parts.h"

#include <algorithm>
#include <stop_token>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/boot_identity.h"
#include "engine/base/descriptor.h"
#include "engine/base/random.h"
#include "engine/base/reason.h"
#include "engine/keyspace/key_waiters.h"
#include "engine/rocksdb/own_files.h"
#include "engine/snapshot/recovery.h"
#include "engine/storage/shortage.h"
#include "replication/auth/openssl_random.h"
#include "replication/core/autopilot.h"
#include "replication/identity.h"
#include "replication/memory_backup.h"
#include "replication/net/connection_table.h"
#include "sentinel/protocol/event_names.h"
#include "vigil/internal/config/headroom.h"
#include "vigil/internal/config/layer_options.h"
#include "vigil/internal/config/option_files.h"
#include "vigil/internal/config/server_route.h"
#include "vigil/internal/control/group_probe.h"
#include "vigil/internal/forward/write_session.h"
#include "vigil/internal/tasks/one_shot.h"
#include "vigil/internal/watch/dropped_feed.h"
#include "vigil/internal/write/write_errors.h"

namespace vigil {
namespace {

CommandExecutor::Options MakeCommandOptions(const Options& options, const engine::Engine& engine) {
  // Allow at least as many forwarded writes as can be in flight at once (kSessionSlots). The
  // forwarder also counts blocking calls, which a low max_async_operations must not limit.
  const size_t forwarded_max = std::max<size_t>(options.max_async_operations, kSessionSlots);
  const bool forwards = options.forward_writes && !options.is_private();
  return {
      .writer = {.sync_all = options.fsync == Fsync::kAlways,
                 .bounds = BoundsIn(options),
                 .forwards = forwards,
                 .refuses_when_isolated = options.refuse_writes_when_isolated},
      .forwarder = {.enabled = forwards,
                    .session = {RandomFromSystem(), RandomFromSystem()},
                    .seed = RandomFromSystem(),
                    .command_bytes_max = [&engine] { return CommandBytesMax(engine.limits()); },
                    .core = {.writes_max = forwarded_max, .bytes_max = ForwardedBytesMax(options)}},
      .max_async_operations = options.max_async_operations,
      .default_ack = DefaultAckOf(options),
      .default_timeout = options.default_timeout};
}

// Returns the route to the master, or nullopt if no master is ready. The route may lead to this
// node itself, which must then finish the writes that it had forwarded to the previous master.
std::optional<ForwardRoute> RouteTo(const replication::ReplicatorStatus& status) {
  if (status.view.role == replication::Role::kMaster && !status.settled_master) return std::nullopt;
  if (status.master_address.empty()) return std::nullopt;
  return ForwardRoute{
      .epoch = status.view.epoch, .address = status.master_address, .here = status.settled_master};
}

// Returns true if a write would be applied, and become visible on this node, without waiting for a
// failover or a sync.
bool ReachesMaster(const replication::Replicator& replicator) {
  if (replicator.write_terms().epoch) return true;
  const replication::MemberView view = replicator.view();
  return view.caught_up && view.exact && (view.formed || !view.relay.empty());
}

// Waits until a quorum has all records of this master, or until `deadline`. This matters if the
// master could not hand over. The coming failover would lose the writes of the last few
// milliseconds that did not wait for a quorum. Redis' shutdown-timeout has the same purpose.
void AwaitQuorumBeforeClose(const engine::Engine& engine, replication::Replicator& replicator,
                            const Clock& clock, MonoTime deadline) {
  // This thread is not woken when the master becomes isolated, so it polls.
  constexpr absl::Duration kPollInterval = absl::Milliseconds(50);
  const Epoch epoch = replicator.master_epoch();
  const uint64_t last = engine.last_index();
  replicator.Want({.index = last, .quorum = true});
  replicator.Flush();
  while (clock.Mono() < deadline) {
    const uint64_t seen = replicator.commit_moved().Seen();
    const replication::CommitPoint at = replicator.commit_point();
    if (!epoch || at.epoch != epoch || at.replicas == 0 || at.index >= last ||
        replicator.isolated()) {
      return;
    }
    replicator.commit_moved().WaitPast(seen, clock.Mono() + kPollInterval, last);
  }
}

// Waits until `deadline` for a shortage of disk space or file descriptors to end. During a
// shortage, acknowledged writes may exist only in memory. Does not wait for a disk that is merely
// slow, because SyncAndMarkClean() does that later.
void AwaitEndOfShortage(engine::Engine& engine, const engine::Shortage& shortage,
                        const Clock& clock, MonoTime deadline) {
  // Long enough for the sync to run into a shortage, if there is one.
  constexpr absl::Duration kPollInterval = absl::Milliseconds(100);
  const uint64_t last = engine.last_index();
  engine.RequestSync(last);
  for (int unblocked = 0; unblocked < 2 && clock.Mono() < deadline;) {
    const uint64_t seen = engine.durable().Seen();
    if (engine.durable_index() >= last || !engine.storage_health().ok()) return;
    if (!engine.durable().WaitPast(seen, std::min(deadline, clock.Mono() + kPollInterval)))
      unblocked = shortage.blocked() ? 0 : unblocked + 1;
  }
}

absl::Status SyncAndMarkClean(engine::Engine& engine, replication::Replicator& replicator,
                              MonoTime deadline) {
  replicator.ForgetReportedWrites();
  const uint64_t last = engine.last_index();
  engine.RequestSync(last);
  for (uint64_t seen = engine.durable().Seen(); engine.durable_index() < last;
       seen = engine.durable().Seen()) {
    if (absl::Status s = engine.storage_health(); !s.ok()) return s;
    if (!engine.durable().WaitPast(seen, deadline))
      return absl::DeadlineExceededError("the log was not synced within close_timeout");
  }
  absl::Status clean = replication::MarkClean(engine, replicator.state());
  clean.Update(engine.storage_health());
  return clean;
}

}  // namespace

absl::Status NodeParts::Start(const OpenStorage& open_storage, const Limit& limit) {
  if (!options.is_private()) {
    if (absl::Status s = replication::CheckOpenSsl(); !s.ok()) return s;
  }
  auto read = SecurityOf(options.security);
  if (!read.ok()) return read.status();
  security.emplace(options.security.tls, *std::move(read), CertificatesOf, clock, callbacks.logger);
  if (const std::string small = WarningOfSmallContainer(options); !small.empty())
    LogMessage(callbacks.logger, LogSeverity::kWarning, small);
  absl::Status loaded = engine::WithRecoveryHint(OpenEngine(open_storage, limit));
  if (engine::HasAdvice(loaded) && options.auto_repair && !options.is_private()) {
    loaded = SetDamagedDataAside(loaded, limit);
    if (loaded.ok()) loaded = OpenEngine(open_storage, limit);
  }
  if (!loaded.ok()) return loaded;
  if (absl::Status s = OpenNetwork(); !s.ok()) return s;
  if (absl::Status s = OpenReplicator(); !s.ok()) return s;
  OpenOperations();
  // Procedures must be registered before this node can be promoted or receive calls.
  if (absl::Status s = RegisterProcedures(); !s.ok()) return s;
  if (absl::Status s = OpenMonitor(); !s.ok()) return s;
  live_options.emplace(options, std::bind_front(&NodeParts::ApplyOptions, this), callbacks.logger);
  if (absl::Status s = limit.Check(); !s.ok()) return s;
  PublishRole();  // Publish the initial role before other nodes can change it.
  if (promotion) promotion->Advance(replicator->status().view);
  if (!options.is_private()) {
    const absl::Status listens =
        network->Listen({*replicator, *monitor, commands->server(), admin_server, *engine});
    if (!listens.ok()) return listens;
  }
  replicator->Start(
      [this] { Tick(); },
      [this] { return changes->has_subscribers() || commands->admission().has_bounds(); });
  started_ = true;
  // A lone node promotes itself before its sentinel starts, so that the two do not compete.
  if (promotion) {
    if (absl::Status s = AwaitMastership(limit); !s.ok()) return s;
  }
  if (monitor) monitor->Start();
  if (is_founding_) {
    if (absl::Status s = AwaitMastership(limit, /*may_be_claimed=*/true); !s.ok()) return s;
  }
  // From now on the storage waits for a shortage of disk space or file descriptors to end. During
  // Open a shortage is an error, because the caller needs an answer.
  if (shortage_ != nullptr) shortage_->BeginWaits();
  if (monitor) handovers.emplace(*replicator, *monitor, clock, callbacks.logger);
  return absl::OkStatus();
}

// Stops only default pops, and the forwarding of new writes. This node must still be able to apply
// writes, because it may become master during the wait and then has to apply its forwarded writes itself.
absl::Duration NodeParts::DrainWrites() {
  const absl::Duration half = options.close_timeout / 2;
  const MonoTime begun = clock.Mono();
  // Invalidations come first, because resending one is a new write.
  if (started_) caches_drained.Update(caches->Drain(half / 2));
  if (started_) commands->Drain(begun + half);
  return drained_for_ = std::min(clock.Mono() - begun, half);
}

void NodeParts::EndCallbacks() {
  // 1. End waiting writes and asynchronous operations with kCancelled. Writes come first, because a
  //    callback may be blocked in a write, and the other Stop() calls wait for the callback thread.
  if (commands) commands->Close();
  if (caches) caches->Stop();
  backups.Stop();
  checkpoints.Stop();
  syncs.Stop();
  if (security) security->Stop();
  closing.request_stop();
  if (monitor) monitor->CancelRecovery();
  if (reader) reader->Stop();
  if (commands) commands->acks()->Stop();
  admin_server.Stop();  // Comes last, because it waits for the calls that were just cancelled.
  // 2. Stop the callback thread. From now on only the application's logger and on_progress are
  //    called.
  callbacks.executor.Stop();
}

NodeParts::~NodeParts() {
  EndCallbacks();
  Stop().IgnoreError();  // Stop() logs its error.
  // 8. Wait for the tasks that may be blocked on the disk, because they use the parts. The parts
  //    are then destroyed in reverse order. (Steps 3 to 7 are in StopOnce().)
  backups.StopAndAwait();
  checkpoints.StopAndAwait();
  syncs.StopAndAwait();
}

void NodeParts::Abandon() {
  started_ = false;
  commands->Close();
}

void NodeParts::Halt() {
  DrainWrites();
  commands->Close();
  closing.request_stop();
  security->Stop();
  Stop().IgnoreError();
  if (network) network->Halt();
  security->StopReloading();
  backups.StopAndAwait();
  checkpoints.StopAndAwait();
  syncs.StopAndAwait();
  engine->Halt();
}

absl::Status NodeParts::Stop() {
  std::call_once(stop_once_, [this] { stopped_ = StopOnce(); });
  return stopped_;
}

void NodeParts::HandOver(absl::Duration timeout) {
  const bool was_master = replicator->view().role == replication::Role::kMaster;
  handovers->Leave(timeout);
  if (!shared_port || !was_master) return;
  const replication::Configuration group = replicator->view().configuration;
  const replication::Member* const successor = group.Find(monitor->status().master);
  if (successor != nullptr && successor->name != options.node_id)
    shared_port->OnHandedOver(successor->address);
}

// Only a node without a data_dir gives up its vote, because its identity ends with its process. A
// vigil-server keeps its vote, because it is expected to return under its name and address.
bool NodeParts::AwaitsRemoval() const {
  if (!options.autopilot || !options.data_dir.empty() || shared_port) return false;
  const replication::MemberView view = replicator->view();
  const std::vector<sentinel::PeerReport> peers = monitor->status().peers;
  const bool has_replica = std::ranges::any_of(replicator->status().replicas,
                                               [](const auto& each) { return each.second.linked; });
  return replication::AwaitsRemoval(
      view.id, view.configuration, *options.autopilot, has_replica,
      [&](const replication::Member& member) {
        return std::ranges::none_of(
            peers, [&](const PeerStatus& peer) { return peer.name == member.name && peer.sdown; });
      });
}

// Hands the master role over to a replica, and gives up this node's vote, as far as either applies.
void NodeParts::LeaveGroup(MonoTime deadline) {
  // A change of the members does not always wake this thread, so it polls.
  constexpr absl::Duration kPollInterval = absl::Milliseconds(10);
  const bool gives_up_vote = owner != nullptr || AwaitsRemoval();
  if (gives_up_vote) {
    replication::Options changed = ReplicationOptionsOf(*live_options->get());
    changed.leaving = true;
    replicator->SetOptions(changed);
    // The master may have given this node a vote a moment ago. A read tells the master that this
    // node is leaving, and ends when this node has all that the master had logged until then.
    if (replicator->view().linked) {
      const auto answered = std::make_shared<OneShot<bool>>();
      const MonoTime until = std::min(deadline, clock.Mono() + changed.link_timeout);
      replicator->AskRead(until, [answered](const auto&) { answered->Set(true); });
      answered->Await({until, {}});
    }
  }
  HandOver(deadline - clock.Mono());
  while (gives_up_vote && AwaitsRemoval() && clock.Mono() < deadline)
    role_published_.WaitPast(role_published_.Seen(), clock.Mono() + kPollInterval);
  if (gives_up_vote && AwaitsRemoval()) {
    LogMessage(
        callbacks.logger, LogSeverity::kWarning,
        "closing without having given up this node's vote, so the group may lose its quorum. "
        "A longer close_timeout may help");
  }
}

// Continues the shutdown after steps 1 and 2 in EndCallbacks(). Each step stops a part that could
// still call into the parts that are stopped later.
absl::Status NodeParts::StopOnce() {
  const absl::Duration half = options.close_timeout / 2;
  const MonoTime halfway = clock.Mono() + (half - drained_for_);
  // At this point new writes are refused, but the other nodes are still connected.
  if (started_ && handovers) LeaveGroup(owner ? halfway : clock.Mono() + (half - drained_for_) / 2);
  if (started_) AwaitQuorumBeforeClose(*engine, *replicator, clock, halfway);
  if (shortage_ != nullptr) {
    if (started_) AwaitEndOfShortage(*engine, *shortage_, clock, halfway);
    // Stop waiting for disk space, to unblock the threads that are stopped below.
    shortage_->EndWaits();
  }
  // 3. Stop the sentinel. It sends no more requests, and replies that this node is closing.
  if (monitor) monitor->Stop();
  // 4. Stop the services, which cancels the running handlers and waits for them. Then close the
  //    connection for forwarded writes.
  if (commands) commands->server().Stop();
  admin_server.Close();
  if (network) network->Shutdown();
  if (network) network->to_master().Close();
  // 5. Stop the replicator. Its connections and its thread end, and the engine accepts no more
  //    writes. The replicator runs no callbacks from now on.
  if (replicator) replicator->Stop();
  // 6. Stop the change stream, which reads the log for the application.
  if (changes) changes->Stop();
  // 7. Sync everything to disk, and record that the shutdown was clean.
  if (!started_) return absl::OkStatus();
  const absl::Status clean = SyncAndMarkClean(*engine, *replicator, clock.Mono() + half);
  if (!clean.ok()) {
    engine->TryFailureMark();
    LogMessage(callbacks.logger, LogSeverity::kWarning,
               absl::StrCat("not closed cleanly: ", clean.ToString(),
                            engine->owes_failure_mark()
                                ? ". The failure could not be recorded on disk. Unless fsync is "
                                  "kAlways, reboot the machine before you open this node again"
                                : ""));
  }
  return clean;
}

absl::Status NodeParts::OpenEngine(const OpenStorage& open_storage, const Limit& limit) {
  std::unique_ptr<engine::Storage> storage;
  if (!options.data_dir.empty()) {
    auto opened = open_storage(options.data_dir, callbacks.logger);
    if (!opened.ok()) return opened.status();
    storage = *std::move(opened);
    storage->JudgeRepairsBy(replication::IsRepairComplete);
  }
  engine::Shortage* const shortage = storage ? storage->shortage() : nullptr;
  engine::EngineOptions engine_options = MakeEngineOptions(options);
  engine_options.of_cache_node = owner != nullptr;
  auto opened = engine::Engine::Open(engine_options, std::move(storage), clock, callbacks.logger,
                                     callbacks.on_progress, limit);
  if (!opened.ok()) return opened.status();
  engine = *std::move(opened);
  shortage_ = shortage;
  return absl::OkStatus();
}

absl::Status NodeParts::SetDamagedDataAside(const absl::Status& damage, const Limit& limit) {
  MakeNetwork();
  const absl::Status agreed = AwaitQuorumWithoutSelf(options, network->to_sentinels(), limit);
  if (!agreed.ok()) {
    return engine::WithAdvice(
        {damage.code(), absl::StrCat(damage.message(), ". It does not do so by itself, because ",
                                     agreed.message())});
  }
  replication::KeepPendingFiles(replication::DroppedDirIn(options.data_dir));
  const absl::StatusOr<std::string> folder = engine::SetDamagedFilesAside(options.data_dir);
  if (!folder.ok()) return folder.status();
  repaired_at_start_ = true;
  LogMessage(callbacks.logger, LogSeverity::kWarning,
             absl::StrCat(
                 "this node begins empty, and takes the data of its group. Its old files are in '",
                 *folder, "', which you may remove. The cause: ", damage.message()));
  return absl::OkStatus();
}

void NodeParts::MakeNetwork() {
  if (network) return;
  network =
      MakeGrpcNetwork(options, security->credentials(), clock, callbacks.logger, shared_port.get());
}

// Binds the port. This must happen before any part is given this node's address.
absl::Status NodeParts::OpenNetwork() {
  if (options.is_private()) return absl::OkStatus();
  const std::string own = AddressOf(options, options.node_id);
  const bool any_port = PortOf(own) == 0;
  std::string listen = options.listen.empty() ? own : options.listen;
  if (any_port && PortOf(listen) == 0) {
    const auto expected = PortOf(replication::ExpectedAddress(*engine));
    listen = WithPort(listen, expected.value_or(0));
  }
  MakeNetwork();
  if (absl::Status s = network->Bind(listen); !s.ok()) return s;
  if (absl::Status s = network->CheckProtectedMode(options.security); !s.ok()) return s;
  // A group cannot call an empty node whose port is chosen at random.
  awaits_claim_ = FoundsAlone() && !any_port && !network->has_new_address();
  // Replace port 0 with the bound port. members[0] is this node, because port 0 is allowed only if
  // this node is the only entry of `members`.
  if (any_port) options.members[0].address = WithPort(own, network->port());
  return absl::OkStatus();
}

absl::Status NodeParts::OpenReplicator() {
  replication::Identity identity{.group = options.group,
                                 .name = options.node_id,
                                 .address = AddressOf(options, options.node_id),
                                 .moved_from = options.moved_from,
                                 .may_move = options.autopilot.has_value(),
                                 .data_dir = options.data_dir,
                                 .members = ToConfiguration(options),
                                 .boot = options.fsync == Fsync::kAlways ? "-" : BootIdentity(),
                                 .now = clock.Wall(),
                                 .may_rename = shared_port != nullptr};
  if (const auto backup = shared_port ? shared_port->route().backup : nullptr) {
    const NodeId id{RandomFromSystem()};
    if (absl::Status s = replication::RestoreFromMemory(*backup, *engine, identity, id); !s.ok())
      return s;
  }
  if (shared_port && !options.is_private())
    identity.lineage_tag = LineageTagOf(shared_port->route(), replication::WasRestored(*engine));
  if (absl::Status s = replication::TrackFirstCatchUp(*engine); !s.ok()) return s;
  auto state = replication::OpenMemberState(*engine, identity);
  if (!state.ok()) return state.status();
  if (state->expelled) {
    LogMessage(callbacks.logger, LogSeverity::kWarning, replication::OldCopyAdvice(true));
  }
  restored_ = replication::AwaitsRestoredGroup(*engine, *state);
  const bool alone = replication::IsAlone(*state, engine->last_index());
  if (!options.join.empty() && alone && !shared_port) {
    LogMessage(
        callbacks.logger, LogSeverity::kWarning,
        "this node is the only member of a group of its own, and keeps its data. Add the other "
        "members to that group. Only a node with an empty data_dir joins an existing group");
  }
  const bool is_empty_founder =
      alone && awaits_claim_ && !restored_ && state->configurations.newest().version == 0;
  // A founder that a group had claimed before this start waits for that group, but Open does not.
  is_founding_ = is_empty_founder && (!state->promise || state->promise.leader == state->id);
  databases_in_use_ = engine->DatabasesInUse();
  rollback_until_ = replication::RollbackUntil(*state, options.rollback_window, clock);
  const replication::Options opened = ReplicationOptionsOf(options);
  replicator.emplace(
      opened, *std::move(state), *engine, network ? network->streams() : no_network, clock,
      callbacks.logger,
      [this] {
        policy->Update();
        PublishRole();
        if (monitor) return monitor->MemberChanged();
        promotion->Advance(replicator->status().view);
      },
      [this] {
        changes->Wake();
        commands->OnCommitMoved();
      },
      replication::DroppedOptions{
          .dir = options.data_dir.empty() ? "" : replication::DroppedDirIn(options.data_dir),
          .listener = MakeDroppedFeed(callbacks.executor, callbacks.on_dropped_writes),
          .done_again = [this](const auto& record) { return WasReexecuted(*engine, record); }},
      [this](std::string_view attachment) { commands->forwarder().OnAttachment(attachment); });
  policy.emplace(opened.policy, options, *engine, *replicator, callbacks.logger);
  if (alone && !is_empty_founder) promotion.emplace(*replicator);
  return absl::OkStatus();
}

// Builds the parts that serve the application's calls.
void NodeParts::OpenOperations() {
  Executor& executor = callbacks.executor;
  presence.emplace(*engine, *replicator);
  staleness.emplace(
      StalenessLimit::Ports{clock, [this] { return replicator->confirmed_at(); },
                            [this] { return IsQuorum(commands->admission().offer()); },
                            [this] { return replicator->isolated(); }, &node_},
      MaxStalenessOf(options));
  now.emplace(*engine, *replicator, clock, [this] { changes->Wake(); });
  const auto facts = [this] { return replicator->log_facts(); };
  const auto ask_now = [this](absl::Duration patience) { return now->Ask(patience); };
  changes.emplace(*engine, facts, executor, ask_now);
  messages.emplace(*changes, facts, ask_now, executor.exceptions(), callbacks.logger);
  auto command_options = MakeCommandOptions(options, *engine);
  command_options.forwarder.on_out_of_memory = [this] { engine->FailForLackOfMemory(); };
  command_options.forwarder.catches_up_unconfirmed = owner == nullptr;
  command_options.forwarder.on_missed_quorum = [this] { staleness->OnMissedQuorum(); };
  command_options.writer.caches_only = owner != nullptr;
  command_options.writer.holds_state = owner != nullptr && owner->holds_state;
  if (owner) command_options.writer.has_lease = owner->has_lease;
  commands.emplace(
      CommandExecutor::Ports{*engine, *replicator, network ? network->to_master() : no_network,
                             owner ? owner->callbacks : executor, clock,
                             [this] { return NotMaster(); }, *presence, *staleness},
      command_options);
  if (options.is_private()) commands->writer().SetLockTerms(LockTerms::Unlimited());
  reader = std::make_shared<FreshReader>(*engine, *replicator, executor, clock, *staleness);
  transactions.emplace(
      Transactions::Ports{*engine, *commands, *reader, clock, *presence, *staleness});
  cache_backend.emplace(NodeCacheBackend::Ports{
      *engine, *replicator, *commands, executor, clock, callbacks.logger,
      [this] { return monitor ? monitor->status() : sentinel::Status{}; },
      owner ? AckDelivery::kInline : AckDelivery::kPosted, options.max_object_memory});
  caches = std::make_shared<CacheService>(*cache_backend, RandomFromSystem());
  async.emplace(*commands, reader, *transactions, caches,
                options.is_private() ? "" : options.node_id);
}

// Registers Options::procedures. They stay registered while the node closes, so that a late call is
// not told that its procedure is missing. Once `callbacks.gate` is closed, such a call returns
// kCancelled instead of running the application's code.
absl::Status NodeParts::RegisterProcedures() {
  for (const auto& [name, procedure] : options.procedures) {
    auto registered = commands->writer().procedures().Register(
        name,
        [gate = callbacks.gate, procedure = procedure](
            Transaction& transaction, absl::Span<const KeyName> keys, std::string_view argument) {
          std::optional<absl::StatusOr<std::string>> result;
          gate->Pass([&] { result = procedure(transaction, keys, argument); });
          if (!result) result = absl::CancelledError("the node is closed");
          return *std::move(result);
        });
    if (!registered.ok()) return registered.status();
    procedures_.push_back(*std::move(registered));
  }
  return absl::OkStatus();
}

replication::Options NodeParts::ReplicationOptionsOf(const Options& from) const {
  replication::Options to = MakeReplicationOptions(from);
  // Keep the value that all_synced (every write is synced to disk) had at Open, even if the fsync
  // option has changed since. A node that does not sync every write saves the machine's boot ID, so
  // that its next start can detect a reboot that lost data. That choice is made only at Open, and
  // all_synced must agree with it.
  to.all_synced = MakeReplicationOptions(options).all_synced;
  to.rollback_until = rollback_until_;
  to.founds_alone = FoundsAlone();
  to.nodes_max = replication::ConnectionLimits(DescriptorLimit()).nodes;
  to.policy = PolicyOf(from, options);
  to.inherits_spared = InheritsEviction(from, options);
  // Keep every database that has keys, even if the options ask for fewer databases. Otherwise
  // FLUSHALL and exports would miss those keys.
  to.policy.limits->databases = std::max(from.databases, databases_in_use_);
  to.policy.founded_ms = static_cast<uint64_t>(clock.Wall().ms);
  if (shared_port) ApplyRoute(shared_port->route(), to);
  return to;
}

sentinel::Options NodeParts::SentinelOptionsOf(const Options& from) const {
  sentinel::Options to = MakeSentinelOptions(from, *replicator);
  if (shared_port) ApplyRoute(shared_port->route(), to);
  to.caches_only = owner != nullptr;
  to.awaits_claim = awaits_claim_;
  to.profile = {.version = VIGIL_VERSION, .labels = from.labels};
  to.clock_origin = {clock.Wall().ms - clock.Mono().ns / 1'000'000};
  const replication::Configuration first = replicator->view().configuration;
  if (restored_ && first.version == 0) {
    to.restored = true;
    to.members = first.members;
  }
  return to;
}

absl::Status NodeParts::OpenMonitor() {
  if (options.is_private()) return absl::OkStatus();
  sentinel::PersistentState state;
  if (const std::string saved = engine->ReadMeta(kSentinelMeta); !saved.empty()) {
    auto read = sentinel::DecodePersistentState(saved);
    if (!read.ok()) return read.status();
    state = *read;
  }
  const sentinel::Options to = SentinelOptionsOf(options);
  const auto save = [this](const std::string& bytes) {
    return engine->WriteMeta(kSentinelMeta, bytes);
  };
  const auto announce = [this](const sentinel::SentinelEvent& event) {
    Announce(sentinel::event_names::IsStep(event.name, event.text) ? LogSeverity::kDebug
                                                                   : LogSeverity::kNotice,
             event.name, event.text);
  };
  const auto note = [this] { return shared_port ? shared_port->note() : ""; };
  monitor.emplace(
      to, state,
      sentinel::Monitor::Ports{.transport = network->to_sentinels(),
                               .member = *replicator,
                               .clock = clock,
                               .save = save,
                               .announce = announce,
                               .on_out_of_memory = [this] { engine->FailForLackOfMemory(); },
                               .note = owner ? owner->note : note});
  return absl::OkStatus();
}

// A CacheNode and a vigil-server have their own rules for founding a group.
bool NodeParts::FoundsAlone() const {
  return options.members.size() == 1 && options.join.empty() && !owner && !shared_port;
}

absl::Status NodeParts::AwaitMastership(const Limit& limit, bool may_be_claimed) {
  // A claim does not change the role, so it does not wake this thread.
  constexpr absl::Duration kPollInterval = absl::Milliseconds(50);
  const std::stop_callback wake(limit.stop, [this] { role_published_.Notify(); });
  for (;;) {
    const uint64_t seen = role_published_.Seen();
    if (callbacks.roles.latest().role == NodeRole::kMaster) return absl::OkStatus();
    if (may_be_claimed && !monitor->status().peers.empty()) return absl::OkStatus();
    if (absl::Status s = engine->storage_health(); !s.ok()) return s;
    if (!replicator->status().view.healthy)
      return absl::InternalError("the disk failed; the log says how");
    if (absl::Status s = limit.Check(); !s.ok()) return s;
    role_published_.WaitPast(seen, std::min(limit.deadline, clock.Mono() + kPollInterval));
  }
}

absl::Status NodeParts::Detach(const Limit& limit) {
  if (absl::Status s = engine->storage_health(); !s.ok()) return s;
  const NodeId before = replicator->view().id;
  replicator->Detach();
  const absl::Status promoted = [&] {
    for (uint64_t seen = role_published_.Seen(); replicator->view().id == before;
         seen = role_published_.Seen()) {
      if (absl::Status s = limit.Check(); !s.ok()) return s;
      role_published_.WaitPast(seen, limit.deadline);
    }
    return AwaitMastership(limit);
  }();
  const bool is_loading = absl::IsDeadlineExceeded(promoted) && replicator->view().id != before;
  return is_loading ? absl::OkStatus() : promoted;
}

absl::Status NodeParts::AwaitReady(absl::Duration timeout) {
  // Catching up does not change the role, so it does not wake this thread. The thread must poll.
  constexpr absl::Duration kPollInterval = absl::Milliseconds(10);
  const MonoTime deadline = clock.Mono() + timeout;
  for (;;) {
    const uint64_t seen = role_published_.Seen();
    if (commands->admission().closed()) return absl::CancelledError("the node is closed");
    if (presence->HasData() && ReachesMaster(*replicator) && staleness->Allows() &&
        !callbacks.roles.latest().master.empty())
      return absl::OkStatus();
    if (clock.Mono() >= deadline) break;
    role_published_.WaitPast(seen, std::min(deadline, clock.Mono() + kPollInterval));
  }
  const std::string unavailable_reason = CollectReport(*this).unavailable_reason;
  return absl::DeadlineExceededError(
      "the node is not ready: " +
      (unavailable_reason.empty() ? "it has not caught up with a master" : unavailable_reason));
}

void NodeParts::ApplyOptions(const Options& changed) {
  policy->SetOptions(changed);
  commands->writer().set_sync_all(changed.fsync == Fsync::kAlways);
  {
    const MutexLock lock(offer_mu_);
    relies_on_disk_ = ReliesOnDisk(changed);
  }
  UpdateOffer();
  staleness->Set(MaxStalenessOf(changed));
  commands->SetBounds(BoundsIn(changed));
  // Update the replicator after SetBounds(), because this call wakes the replicator, which then
  // checks whether a max_unreplicated_* limit is set.
  replicator->SetOptions(ReplicationOptionsOf(changed));
  if (shared_port && network) network->SetSeed(shared_port->route().operators_seed);
  if (monitor) monitor->SetOptions(SentinelOptionsOf(changed));
}

void NodeParts::UpdateOffer() {
  const MutexLock lock(offer_mu_);
  const bool has_disk = !options.data_dir.empty();
  commands->writer().admission().SetOffer(
      monitor ? OfferOfGroup(monitor->voters(), has_disk, relies_on_disk_)
              : OfferOfPrivateStore(has_disk, relies_on_disk_));
}

void NodeParts::Tick() {
  UpdateOffer();
  policy->Tick();
  if (!engine->health().ok()) commands->forwarder().OnNodeFailed();
  if (!owner) ReportReads();
  if (monitor && !owner) WarnOfQuorumOutage();
  if (const uint64_t index = engine->TakeUnreportedFlush())
    Announce(LogSeverity::kNotice, sentinel::event_names::kFlush, absl::StrCat("at index ", index));
  // These calls start the background threads that have work due, including threads that the system
  // could not create earlier.
  security->Tick();
  callbacks.reporter.Retry();
  callbacks.executor.Retry();
  if (owner) owner->callbacks.Retry();
  changes->Retry();
  commands->acks()->Retry();
}

void NodeParts::ReportReads(bool only_if_full) {
  const bool wanted =
      engine->evicts() && !replicator->write_terms().epoch && ReachesMaster(*replicator);
  const auto touch = commands->recent_reads().Take(wanted, only_if_full);
  if (touch == nullptr) return;
  const auto send = [this, touch] {
    commands->Send(*touch, [this](const auto&) { commands->recent_reads().OnAnswered(); });
  };
  if (owner) return send();
  // Send the report from the callback thread, so as not to delay the replicator's thread. A thread
  // that calls the forwarder may have to send and complete other callers' writes too.
  callbacks.executor.Post(send);
}

void NodeParts::WarnOfQuorumOutage() {
  const std::optional<std::string> warning = quorum_warning_.Update(
      TimeWithoutQuorum(monitor->no_quorum_since(), replicator->fresh_as_of(), clock.Mono()),
      [this] { return monitor->status().unavailable_reason; });
  if (warning) LogMessage(callbacks.logger, LogSeverity::kWarning, *warning);
}

void NodeParts::PublishRole() {
  UpdateOffer();  // A failover fences this node before it promotes it, and so comes here first.
  const replication::ReplicatorStatus status = replicator->status();
  callbacks.roles.Publish(ToRoleView(status));
  commands->forwarder().SetRoute(RouteTo(status));
  admin_server.polls().OnChange();
  engine->waiters()->WakeAll();
  role_published_.Notify();
  check_events_.Update(status.check, CountRepairs(status),
                       std::bind_front(&NodeParts::Announce, this));
}

void NodeParts::Announce(LogSeverity severity, const std::string& name, const std::string& text) {
  LogMessage(callbacks.logger, severity, absl::StrCat(name, " ", text));
  const Event event{.name = name, .text = text, .time = absl::FromUnixMillis(clock.Wall().ms)};
  callbacks.events.Publish(event);
  admin_server.polls().OnEvent(event);
}

absl::Status NodeParts::NotMaster() const { return NotMasterError(callbacks.roles.latest()); }

}  // namespace vigil
