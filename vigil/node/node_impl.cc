#include "vigil/node/node_impl.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "engine/rocksdb/storage.h"
#include "engine/snapshot/recovery.h"
#include "replication/identity.h"
#include "replication/net/grpc_authentication.h"
#include "vigil/config/boot_identity.h"
#include "vigil/config/conversions.h"
#include "vigil/config/layer_options.h"
#include "vigil/forward/write_session.h"
#include "vigil/tasks/blocking_task.h"
#include "vigil/watch/dropped_feed.h"
#include "vigil/write/write_errors.h"

namespace vigil {
namespace {

// Guards the callbacks that run on threads other than the caller's.
Options BehindGate(Options options, const std::shared_ptr<CallbackGate>& gate) {
  options.logger = CallbackGate::Guard(gate, std::move(options.logger));
  options.on_progress =
      CallbackGate::Guard(gate, std::move(options.on_progress));
  options.on_event = CallbackGate::Guard(gate, std::move(options.on_event));
  options.on_dropped_writes =
      CallbackGate::Guard(gate, std::move(options.on_dropped_writes));
  return options;
}

Logger MakeLogger(const Options& options) {
  if (!options.logger) return {};
  return [log = options.logger](LogLevel level, std::string_view line) {
    log(static_cast<LogSeverity>(level), line);
  };
}

// How many forwarded writes may be outstanding. Synchronous calls count, too,
// although the option is not meant to limit them: so allow one for each slot.
size_t ForwardedMax(const Options& options) {
  return std::max<size_t>(options.async_operations_max, kSessionSlots);
}

using MembersChange = replication::ChangeRequest::Kind;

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

}  // namespace

absl::StatusOr<std::unique_ptr<Node>> Node::Open(const Options& options,
                                                 const WorkOptions& work) {
  if (absl::Status valid = options.Validate(); !valid.ok()) return valid;
  return NodeImpl::Open(options, work,
                        [](const std::string& data_dir, const Logger& logger) {
                          return engine::OpenRocksDbStorage(data_dir, logger);
                        });
}

absl::StatusOr<std::unique_ptr<Node>> NodeImpl::Open(const Options& options,
                                                     const WorkOptions& work,
                                                     OpenStorage open_storage) {
  auto node = std::make_unique<NodeImpl>(options, std::move(open_storage));
  const auto gate = node->gate_;
  const auto held =
      std::make_shared<std::unique_ptr<NodeImpl>>(std::move(node));
  const auto errand = BlockingTask::Begin(
      "vigil-open", "the start", Limit::In(work.timeout, work.cancel),
      [held](const Limit& limit) {
        const absl::Status started = (*held)->Start(limit);
        if (!started.ok()) held->reset();
        return started;
      },
      [held] { held->reset(); });
  if (absl::Status started = errand->Await(); !started.ok()) {
    gate->Close();
    return engine::WithWayForward(started);
  }
  (*held)->executor_.Begin();
  return std::unique_ptr<Node>(std::move(*held));
}

NodeImpl::NodeImpl(const Options& options, OpenStorage open_storage)
    : options_(BehindGate(options, gate_)),
      open_storage_(std::move(open_storage)),
      logger_(MakeLogger(options_)),
      roles_(executor_),
      events_(executor_, options_.on_event) {}

absl::Status NodeImpl::Start(const Limit& limit) {
  if (absl::Status s = OpenSecurity(); !s.ok()) return s;
  if (absl::Status s = OpenEngine(limit); !s.ok()) return s;
  if (absl::Status s = OpenReplicator(); !s.ok()) return s;
  if (absl::Status s = OpenMonitor(); !s.ok()) return s;
  if (absl::Status s = limit.Check(); !s.ok()) return s;
  PublishRole();  // before other nodes can change the role
  if (absl::Status s = Listen(); !s.ok()) return s;
  replicator_->Start();
  monitor_->Start();
  return absl::OkStatus();
}

// The destructor may hang on the disk, and nothing can interrupt that. So
// another thread runs it, and this one waits no longer than close_timeout.
void NodeImpl::operator delete(NodeImpl* node, std::destroying_delete_t) {
  const auto gate = node->gate_;
  const Logger logger = node->logger_;
  const absl::Duration timeout = node->options_.close_timeout;
  node->EndCallbacks();
  const auto end =
      BlockingTask::Begin("vigil-end", "the end of the node",
                          Limit::In(timeout), [node](const Limit&) {
                            node->~NodeImpl();
                            ::operator delete(node);
                            return absl::OkStatus();
                          });
  if (absl::Status ended = end->Await(); !ended.ok())
    LogMessage(logger, LogLevel::kWarning, ended.ToString());
  gate->Close();
}

// None of these steps waits for the disk.
void NodeImpl::EndCallbacks() {
  // 1. Writes and asynchronous operations: those that wait get kCancelled. The
  //    writer comes first: a callback may be waiting in a write, and the other
  //    Stop() calls wait for the callback thread.
  if (writer_) writer_->Close();
  if (backups_) backups_->Stop();
  if (security_) security_->Stop();
  if (member_changes_) member_changes_->Stop();
  if (forwarder_) forwarder_->Stop();
  if (reader_) reader_->Stop();
  if (acks_) acks_->Stop();
  // 2. The callback thread: from now on only the application's logger is
  //    called.
  executor_.Stop();
}

// Each step ends what could still call into the parts that end after it.
NodeImpl::~NodeImpl() {
  EndCallbacks();
  const bool listened = server_ && server_->listens();
  // No write begins any more, and the replicas still have their master.
  if (listened) AwaitQuorumBeforeClose();
  // 3. The sentinel: it asks nobody any more, and answers that it is closing.
  if (monitor_) monitor_->Stop();
  // 4. The services: running handlers are cancelled and waited for. Then the
  //    connection for forwarded writes is closed.
  if (forward_server_) forward_server_->Stop();
  if (server_) server_->Shutdown();
  if (forward_links_) forward_links_->Close();
  // 5. The replicator: its links and its thread end, and the write gate closes.
  if (replicator_) replicator_->Stop();
  // 6. The change stream: it reads the log for the application no more.
  if (changes_) changes_->Stop();
  // 7. The disk: everything is synced, and the state is marked as clean.
  if (listened) SyncAndMarkClean();
  // 8. All objects, each before those that it uses.
  forward_service_.reset();
  sentinel_service_.reset();
  replication_service_.reset();
  door_.reset();
  monitor_.reset();
  sentinel_links_.reset();
  async_.reset();
  backups_.reset();  // waits for a backup that hangs on the disk
  acks_.reset();
  reader_.reset();
  forward_server_.reset();
  changes_.reset();
  replicator_.reset();
  // The replicator answers to the forwarder until it has ended.
  forwarder_.reset();
  forward_links_.reset();
  writer_.reset();
  links_.reset();
  server_.reset();
  engine_.reset();
  security_.reset();
}

absl::Status NodeImpl::OpenSecurity() {
  auto security = LiveSecurity::Make(options_.security, clock_, logger_);
  if (!security.ok()) return security.status();
  security_ = *std::move(security);
  return absl::OkStatus();
}

absl::Status NodeImpl::OpenEngine(const Limit& limit) {
  std::unique_ptr<engine::Storage> storage;
  if (!options_.data_dir.empty()) {
    auto opened = open_storage_(options_.data_dir, logger_);
    if (!opened.ok()) return opened.status();
    storage = *std::move(opened);
  }
  engine::TaskRegistry::Listener on_progress;
  if (options_.on_progress) {
    on_progress = [this](const engine::Work& work) {
      options_.on_progress(ToWorkStatus(work));
    };
  }
  auto engine =
      engine::Engine::Open(MakeEngineOptions(options_), std::move(storage),
                           clock_, logger_, std::move(on_progress), limit);
  if (!engine.ok()) return engine.status();
  engine_ = *std::move(engine);
  began_empty_ = engine_->last_index() == 0;
  return absl::OkStatus();
}

absl::Status NodeImpl::OpenReplicator() {
  server_ = std::make_unique<replication::GrpcServer>();
  const bool all_synced = options_.fsync == Fsync::kAlways;
  auto state = replication::OpenMemberState(
      *engine_, {.group = options_.group,
                 .name = options_.node_id,
                 .data_dir = options_.data_dir,
                 .members = ToConfiguration(options_),
                 .boot = all_synced ? "-" : BootIdentity()});
  if (!state.ok()) return state.status();
  if (!options_.join.empty() && IsWholeGroup(*state)) {
    LogMessage(
        logger_, LogLevel::kWarning,
        "join is ignored: this node has a group of its own, with no other "
        "members. To have it join another group, give it an empty data_dir");
  }
  const replication::Options to = MakeReplicationOptions(options_);
  links_ = replication::MakeGrpcTransport(
      server_->loop(), security_->credentials(), MastersMessageBytesMax());
  replicator_ = std::make_unique<replication::Replicator>(
      to, *std::move(state), *engine_, *links_, clock_, logger_,
      [this] {
        PublishRole();
        monitor_->MemberChanged();
      },
      [this] {
        changes_->Wake();
        acks_->Moved();
        forward_server_->Moved();
      },
      replication::DroppedOptions{
          .dir =
              options_.data_dir.empty() ? "" : options_.data_dir + "/dropped",
          .listener = MakeDroppedFeed(executor_, options_.on_dropped_writes),
          .done_again = [this](const auto& record) {
            return IsDoneAgain(*engine_, record);
          }});
  changes_ = std::make_unique<ChangeStream>(
      *engine_, [this] { return replicator_->log_facts(); }, executor_,
      options_.databases);
  writer_ = std::make_unique<Writer>(
      *engine_, *replicator_, clock_,
      WriterOptions{
          .sync_all = all_synced,
          .databases = options_.databases,
          .bounds = BoundsIn(options_),
          .forwards = options_.forward_writes,
          .refuses_when_isolated = options_.refuse_writes_when_isolated},
      [this] { return NotMasterError(roles_.latest()); });
  OpenForwarding();
  reader_ =
      std::make_shared<FreshReader>(*engine_, *replicator_, executor_, clock_);
  acks_ = std::make_shared<AckWaiter>([this] { return writer_->progress(); },
                                      engine_->durable(), executor_, clock_,
                                      options_.async_operations_max);
  backups_ = std::make_unique<Backups>(
      [this](const std::string& dir, const Limit& limit) {
        return MakeBackup(dir, limit);
      });
  member_changes_ = std::make_shared<MemberChanges>(
      executor_, clock_,
      [this](const auto& request, MonoTime deadline, auto answer) {
        replicator_->ChangeMembers(
            request, deadline,
            [this, answer = std::move(answer)](const absl::Status& made) {
              answer(absl::IsFailedPrecondition(made)
                         ? NotMasterError(roles_.latest())
                         : made);
            });
      });
  async_ = std::make_unique<AsyncImpl>(*writer_, forwarder_, reader_, *backups_,
                                       *security_, member_changes_, acks_);
  return absl::OkStatus();
}

void NodeImpl::OpenForwarding() {
  forward_links_ = MakeGrpcForwardTransport(
      server_->loop(), security_->credentials(), MessageBytesMax(options_),
      // Twice what may be in progress.
      /*unanswered_bytes_max=*/2 *
          (options_.log_memory_bytes + MessageBytesMax(options_)));
  forwarder_ = std::make_shared<Forwarder>(
      ForwarderOptions{
          .enabled = options_.forward_writes,
          .session = {RandomFromSystem(), RandomFromSystem()},
          .seed = RandomFromSystem(),
          .command_bytes_max = MessageBytesMax(options_) - kMessageRoom,
          .core = {.writes_max = ForwardedMax(options_),
                   .bytes_max = options_.log_memory_bytes}},
      *forward_links_,
      [this](const Receipt& receipt, MonoTime deadline,
             std::function<void()> then) {
        replicator_->AskRecord(
            receipt.epoch, receipt.index, deadline,
            [then = std::move(then)](const auto&) { then(); });
      },
      clock_);
  forward_server_ = std::make_unique<ForwardServer>(
      *engine_, *replicator_, *writer_, clock_, ForwardedMax(options_));
}

absl::Status NodeImpl::OpenMonitor() {
  sentinel::PersistentState state;
  if (const std::string saved = engine_->ReadMeta(kSentinelMeta);
      !saved.empty()) {
    auto read = sentinel::DecodePersistentState(saved);
    if (!read.ok()) return read.status();
    state = *read;
  }
  const sentinel::Options to = MakeSentinelOptions(options_, *replicator_);
  if (absl::Status s = to.Validate(); !s.ok()) return s;
  sentinel_links_ =
      sentinel::MakeGrpcTransport(server_->loop(), security_->credentials());
  monitor_ = std::make_unique<sentinel::Monitor>(
      to, state,
      sentinel::Monitor::Ports{
          .transport = *sentinel_links_,
          .member = *replicator_,
          .clock = clock_,
          .save =
              [this](const std::string& bytes) {
                return engine_->WriteMeta(kSentinelMeta, bytes);
              },
          .announce = [this](const auto& event) { Announce(event); }});
  return absl::OkStatus();
}

absl::Status NodeImpl::Listen() {
  door_ = replication::MakeAuthenticator(security_->credentials(),
                                         AddressOf(options_, options_.node_id),
                                         clock_, logger_);
  replication_service_ = replication::MakeLinkService(
      *replicator_, *door_, options_.compress_replication);
  sentinel_service_ = sentinel::MakeSentinelService(*monitor_, *door_);
  forward_service_ = MakeForwardService(*forward_server_, *door_);
  const std::string address = options_.listen.empty()
                                  ? AddressOf(options_, options_.node_id)
                                  : options_.listen;
  return server_->Listen(address,
                         {door_.get(), replication_service_.get(),
                          sentinel_service_.get(), forward_service_.get()},
                         security_->credentials(), MessageBytesMax(options_),
                         logger_);
}

void NodeImpl::PublishRole() {
  const replication::ReplicatorStatus status = replicator_->status();
  // After an interruption, the first sync is still the first.
  awaits_data_ = began_empty_ && !status.view.formed &&
                 (awaits_data_ || status.view.lineage || status.syncing ||
                  !options_.join.empty());
  roles_.Publish(ToRoleView(status));
  forwarder_->SetRoute(RouteTo(status));
}

void NodeImpl::Announce(const sentinel::SentinelEvent& event) {
  LogMessage(logger_, LogLevel::kNotice,
             absl::StrCat(event.name, " ", event.text));
  events_.Tell({.name = event.name,
                .text = event.text,
                .time = absl::FromUnixMillis(clock_.Wall().ms)});
}

// A failover would lose the writes that this master has accepted but a quorum
// does not hold yet: those of the last few milliseconds that did not wait for a
// quorum. So wait for the quorum now. (Redis: shutdown-timeout.)
void NodeImpl::AwaitQuorumBeforeClose() {
  // Isolation does not wake this thread, so it looks for itself this often.
  constexpr absl::Duration kLook = absl::Milliseconds(50);
  const Epoch epoch = replicator_->master_epoch();
  const uint64_t last = engine_->last_index();
  const MonoTime deadline = clock_.Mono() + options_.close_timeout / 2;
  replicator_->AskQuorum();
  while (clock_.Mono() < deadline) {
    const uint64_t seen = replicator_->commit_moved().Seen();
    const replication::CommitPoint at = replicator_->commit_point();
    if (!epoch || at.epoch != epoch || at.replicas == 0 || at.index >= last ||
        replicator_->isolated()) {
      return;
    }
    replicator_->commit_moved().WaitPast(seen, clock_.Mono() + kLook, last);
  }
}

void NodeImpl::SyncAndMarkClean() {
  replicator_->ForgetTold();
  const uint64_t last = engine_->last_index();
  const MonoTime deadline = clock_.Mono() + options_.close_timeout / 2;
  engine_->RequestSync(last);
  for (uint64_t seen = engine_->durable().Seen();
       engine_->durable_index() < last; seen = engine_->durable().Seen()) {
    if (!engine_->health().ok()) return;
    if (!engine_->durable().WaitPast(seen, deadline)) return;
  }
  const absl::Status marked =
      replication::MarkClean(*engine_, replicator_->state());
  if (!marked.ok()) {
    LogMessage(logger_, LogLevel::kWarning,
               absl::StrCat("not closed cleanly: ", marked.ToString()));
  }
}

absl::Status NodeImpl::Backup(const std::string& dir,
                              const WorkOptions& options) {
  return backups_->MakeNow(dir, Limit::In(options.timeout, options.cancel));
}

absl::Status NodeImpl::MakeBackup(const std::string& dir, const Limit& limit) {
  const auto labels = replication::BackupLabels(*engine_);
  if (!labels.ok()) return labels.status();
  if (absl::Status s = engine_->Backup(dir, *labels, limit); !s.ok()) return s;
  const auto after = replication::BackupLabels(*engine_);
  if (!after.ok()) return after.status();
  if (*after == *labels) return absl::OkStatus();
  // The labels may not describe the log that was copied.
  std::error_code ignored;
  std::filesystem::remove_all(dir, ignored);
  return absl::AbortedError(
      "this node's epoch or role changed while the backup was made; try again");
}

absl::Status NodeImpl::AddMember(const std::string& name,
                                 absl::Duration timeout) {
  return member_changes_->Make({MembersChange::kAddMember, name, {}}, timeout);
}

absl::Status NodeImpl::AddReadReplica(const std::string& name,
                                      absl::Duration timeout) {
  return member_changes_->Make({MembersChange::kAddReader, name, {}}, timeout);
}

absl::Status NodeImpl::RemoveMember(const std::string& name,
                                    absl::Duration timeout) {
  return member_changes_->Make({MembersChange::kRemove, name, {}}, timeout);
}

absl::Status NodeImpl::ReplaceMember(const std::string& name,
                                     const std::string& newcomer,
                                     absl::Duration timeout) {
  return member_changes_->Make({MembersChange::kReplace, name, newcomer},
                               timeout);
}

Subscription NodeImpl::OnRole(std::function<void(const RoleView&)> listener) {
  return roles_.Subscribe(std::move(listener));
}

absl::StatusOr<Subscription> NodeImpl::Watch(
    const WatchOptions& options,
    std::function<void(const ChangeBatch&)> callback) {
  return changes_->Watch(options, std::move(callback));
}

absl::Status NodeImpl::UpdateSecurity(const SecurityOptions& security,
                                      absl::Duration timeout) {
  return security_->Update(security, Limit::In(timeout));
}

}  // namespace vigil
