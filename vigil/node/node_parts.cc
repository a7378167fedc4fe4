#include "vigil/node/node_parts.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/random.h"
#include "replication/identity.h"
#include "vigil/config/boot_identity.h"
#include "vigil/config/conversions.h"
#include "vigil/config/layer_options.h"
#include "vigil/forward/write_session.h"
#include "vigil/node/node_status.h"
#include "vigil/watch/dropped_feed.h"
#include "vigil/write/write_errors.h"

namespace vigil {
namespace {

CommandExecutor::Options MakeCommandOptions(const Options& options) {
  // Blocking calls count as forwarded writes, too, although the option is not
  // meant to limit them: so allow one for each slot.
  const size_t forwarded_max =
      std::max<size_t>(options.async_operations_max, kSessionSlots);
  return {
      .writer = {.sync_all = options.fsync == Fsync::kAlways,
                 .databases = options.databases,
                 .bounds = BoundsIn(options),
                 .forwards = options.forward_writes,
                 .refuses_when_isolated = options.refuse_writes_when_isolated},
      .forwarder = {.enabled = options.forward_writes,
                    .session = {RandomFromSystem(), RandomFromSystem()},
                    .seed = RandomFromSystem(),
                    .command_bytes_max =
                        MessageBytesMax(options) - kMessageOverhead,
                    .core = {.writes_max = forwarded_max,
                             .bytes_max = options.log_memory_bytes}},
      .async_operations_max = options.async_operations_max};
}

// The route to the master, even if that is this node: a write that was sent to
// another master before may end here.
std::optional<ForwardRoute> RouteTo(
    const replication::ReplicatorStatus& status) {
  if (status.view.role == replication::Role::kMaster && !status.settled_master)
    return std::nullopt;
  if (status.master_address.empty()) return std::nullopt;
  return ForwardRoute{.epoch = status.view.epoch,
                      .address = status.master_address};
}

// Whether this node is the whole group. Then it needs nobody to be master, and
// never looks for another group.
bool IsWholeGroup(const replication::MemberState& state) {
  const replication::Configuration& recorded = state.configurations.newest();
  return recorded.version > 0 && recorded.everybody().size() == 1 &&
         recorded.Find(state.id) != nullptr;
}

// A failover would lose the writes that this master has accepted but a quorum
// does not hold yet: those of the last few milliseconds that did not wait for a
// quorum. So wait for the quorum now. (Redis: shutdown-timeout.)
void AwaitQuorumBeforeClose(const engine::Engine& engine,
                            replication::Replicator& replicator,
                            const Clock& clock, absl::Duration timeout) {
  // Isolation does not wake this thread, so it polls.
  constexpr absl::Duration kPollInterval = absl::Milliseconds(50);
  const Epoch epoch = replicator.master_epoch();
  const uint64_t last = engine.last_index();
  const MonoTime deadline = clock.Mono() + timeout;
  replicator.AskQuorum();
  while (clock.Mono() < deadline) {
    const uint64_t seen = replicator.commit_moved().Seen();
    const replication::CommitPoint at = replicator.commit_point();
    if (!epoch || at.epoch != epoch || at.replicas == 0 || at.index >= last ||
        replicator.isolated()) {
      return;
    }
    replicator.commit_moved().WaitPast(seen, clock.Mono() + kPollInterval,
                                       last);
  }
}

void SyncAndMarkClean(engine::Engine& engine,
                      replication::Replicator& replicator, MonoTime deadline,
                      const Logger& logger) {
  replicator.ForgetReportedWrites();
  const uint64_t last = engine.last_index();
  engine.RequestSync(last);
  for (uint64_t seen = engine.durable().Seen(); engine.durable_index() < last;
       seen = engine.durable().Seen()) {
    if (!engine.health().ok()) return;
    if (!engine.durable().WaitPast(seen, deadline)) return;
  }
  const absl::Status marked =
      replication::MarkClean(engine, replicator.state());
  if (!marked.ok()) {
    LogMessage(logger, LogLevel::kWarning,
               absl::StrCat("not closed cleanly: ", marked.ToString()));
  }
}

}  // namespace

absl::Status NodeParts::Start(const OpenStorage& open_storage,
                              const Limit& limit) {
  auto made = LiveSecurity::Make(options.security, clock, callbacks.logger);
  if (!made.ok()) return made.status();
  security = *std::move(made);
  if (absl::Status s = OpenEngine(open_storage, limit); !s.ok()) return s;
  transports.emplace(options, security->credentials());
  if (absl::Status s = OpenReplicator(); !s.ok()) return s;
  OpenOperations();
  if (absl::Status s = OpenMonitor(); !s.ok()) return s;
  if (absl::Status s = limit.Check(); !s.ok()) return s;
  PublishRole();  // before other nodes can change the role
  services.emplace(
      options, security->credentials(),
      NodeServices::Handlers{*replicator, *monitor, commands->server()}, clock,
      callbacks.logger);
  if (absl::Status s = services->ListenOn(transports->server); !s.ok())
    return s;
  replicator->Start();
  monitor->Start();
  return absl::OkStatus();
}

void NodeParts::EndCallbacks() {
  // 1. Writes and asynchronous operations: those that wait get kCancelled.
  //    Writes come first: a callback may be waiting in one, and the other Stop()
  //    calls wait for the callback thread.
  if (commands) commands->Close();
  if (backups) backups->Stop();
  if (security) security->Stop();
  if (member_changes) member_changes->Stop();
  if (reader) reader->Stop();
  if (commands) commands->acks()->Stop();
  // 2. The callback thread: from now on only the application's logger and
  //    on_progress are called.
  callbacks.executor.Stop();
}

// Each step ends what could still call into the parts that end after it.
NodeParts::~NodeParts() {
  EndCallbacks();
  const bool listened = transports && transports->server.listens();
  const absl::Duration half = options.close_timeout / 2;
  // No write begins any more, and the replicas still have their master.
  if (listened) AwaitQuorumBeforeClose(*engine, *replicator, clock, half);
  // 3. The sentinel: it asks nobody any more, and answers that it is closing.
  if (monitor) monitor->Stop();
  // 4. The services: running handlers are cancelled and waited for. Then the
  //    connection for forwarded writes is closed.
  if (commands) commands->server().Stop();
  if (transports) transports->server.Shutdown();
  if (transports) transports->to_master->Close();
  // 5. The replicator: its links and its thread end, and the write gate closes.
  //    It calls nobody back from now on.
  if (replicator) replicator->Stop();
  // 6. The change stream: it reads the log for the application no more.
  if (changes) changes->Stop();
  // 7. The disk: everything is synced, and the state is marked as clean.
  if (listened)
    SyncAndMarkClean(*engine, *replicator, clock.Mono() + half,
                     callbacks.logger);
  // 8. The members, in reverse. `backups` waits for a backup that hangs on the
  //    disk.
}

absl::Status NodeParts::OpenEngine(const OpenStorage& open_storage,
                                   const Limit& limit) {
  std::unique_ptr<engine::Storage> storage;
  if (!options.data_dir.empty()) {
    auto opened = open_storage(options.data_dir, callbacks.logger);
    if (!opened.ok()) return opened.status();
    storage = *std::move(opened);
  }
  engine::TaskRegistry::Listener on_progress;
  if (callbacks.on_progress) {
    on_progress = [this](const engine::TaskStatus& work) {
      callbacks.on_progress(ToWorkStatus(work));
    };
  }
  auto opened = engine::Engine::Open(
      MakeEngineOptions(options), std::move(storage), clock, callbacks.logger,
      std::move(on_progress), limit);
  if (!opened.ok()) return opened.status();
  engine = *std::move(opened);
  presence.emplace(*engine, options);
  return absl::OkStatus();
}

absl::Status NodeParts::OpenReplicator() {
  auto state = replication::OpenMemberState(
      *engine,
      {.group = options.group,
       .name = options.node_id,
       .data_dir = options.data_dir,
       .members = ToConfiguration(options),
       .boot = options.fsync == Fsync::kAlways ? "-" : BootIdentity()});
  if (!state.ok()) return state.status();
  if (!options.join.empty() && IsWholeGroup(*state)) {
    LogMessage(
        callbacks.logger, LogLevel::kWarning,
        "join is ignored: this node has a group of its own, with no other "
        "members. To have it join another group, give it an empty data_dir");
  }
  replicator.emplace(
      MakeReplicationOptions(options), *std::move(state), *engine,
      *transports->streams, clock, callbacks.logger,
      [this] {
        PublishRole();
        monitor->MemberChanged();
      },
      [this] {
        changes->Wake();
        commands->OnCommitMoved();
      },
      replication::DroppedOptions{
          .dir = options.data_dir.empty() ? "" : options.data_dir + "/dropped",
          .listener =
              MakeDroppedFeed(callbacks.executor, callbacks.on_dropped_writes),
          .done_again = [this](const auto& record) {
            return IsDoneAgain(*engine, record);
          }});
  return absl::OkStatus();
}

// The parts that serve the application's calls.
void NodeParts::OpenOperations() {
  Executor& executor = callbacks.executor;
  changes.emplace(
      *engine, [this] { return replicator->log_facts(); }, executor,
      options.databases);
  commands.emplace(
      CommandExecutor::Ports{*engine, *replicator, *transports->to_master,
                             executor, clock, [this] { return NotMaster(); }},
      MakeCommandOptions(options));
  reader = std::make_shared<FreshReader>(*engine, *replicator, executor, clock);
  backups.emplace([this](const std::string& dir, const Limit& limit) {
    return BackUpEngine(*engine, dir, limit);
  });
  member_changes = std::make_shared<MemberChanges>(
      executor, clock,
      [this](const auto& request, MonoTime deadline, auto answer) {
        replicator->ChangeMembers(
            request, deadline,
            [this, answer = std::move(answer)](const absl::Status& made) {
              answer(absl::IsFailedPrecondition(made) ? NotMaster() : made);
            });
      });
  async.emplace(*commands, reader, *backups, *security, member_changes);
}

absl::Status NodeParts::OpenMonitor() {
  sentinel::PersistentState state;
  if (const std::string saved = engine->ReadMeta(kSentinelMeta);
      !saved.empty()) {
    auto read = sentinel::DecodePersistentState(saved);
    if (!read.ok()) return read.status();
    state = *read;
  }
  const sentinel::Options to = MakeSentinelOptions(options, *replicator);
  if (absl::Status s = to.Validate(); !s.ok()) return s;
  const auto save = [this](const std::string& bytes) {
    return engine->WriteMeta(kSentinelMeta, bytes);
  };
  const auto announce = [this](const sentinel::SentinelEvent& event) {
    LogMessage(callbacks.logger, LogLevel::kNotice,
               absl::StrCat(event.name, " ", event.text));
    callbacks.events.Publish({.name = event.name,
                              .text = event.text,
                              .time = absl::FromUnixMillis(clock.Wall().ms)});
  };
  monitor.emplace(
      to, state,
      sentinel::Monitor::Ports{.transport = *transports->to_sentinels,
                               .member = *replicator,
                               .clock = clock,
                               .save = save,
                               .announce = announce});
  return absl::OkStatus();
}

void NodeParts::PublishRole() {
  const replication::ReplicatorStatus status = replicator->status();
  presence->OnStatus(status);
  callbacks.roles.Publish(ToRoleView(status));
  commands->forwarder().SetRoute(RouteTo(status));
}

absl::Status NodeParts::NotMaster() const {
  return NotMasterError(callbacks.roles.latest());
}

}  // namespace vigil
