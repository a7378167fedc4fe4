#include "vigil/server/membership.h"

#include <cstdio>
#include <functional>
#include <utility>

#include "absl/strings/substitute.h"
#include "engine/base/reason.h"
#include "sentinel/protocol/event_names.h"
#include "vigil/internal/hooks.h"
#include "vigil/redis/config/deployment.h"

namespace vigil::redis {
namespace {

// The timeout is short, because the probing thread also handles saves and password changes. Probes
// are repeated.
constexpr absl::Duration kProbeTimeout = absl::Milliseconds(800);
constexpr absl::Duration kStepTimeout = absl::Seconds(5);

// Fails if a server on another machine announces a loopback address. `announced` is the address
// that the server at `dialled` reports for itself.
absl::Status CheckAnnouncedAddress(const Endpoint& dialled, const std::string& announced) {
  const auto node = Endpoint::Parse(announced);
  if (!node || !IsLoopback(node->host) || IsThisMachine(dialled.host)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "it takes replicas only on its own machine. If it was started before that machine had an "
      "address, restart it; or give it replica-announce-ip");
}

absl::Status CopiedFolderError(const NodeFolder& folder, const std::string& original) {
  return absl::FailedPreconditionError(absl::Substitute(
      "$0 is a copy of the folder of the server $1, which was found running. To make this server "
      "an independent master with these data, remove the original's group from its configuration, "
      "and run `mv '$0' '$0.copied' && vigil-cli restore '$0.copied/data' '$0' --to-index last`. "
      "To make it a replica, run only the mv, and give it replicaof. If this server is to take the "
      "place of that one, "
      "stop that one for good, and then lift this refusal with `rm -f '$2'`",
      folder.path().string(), original, folder.refusal_file().string()));
}

}  // namespace

Membership::Membership(const ServerHost& as_read, const SentinelConfig& beside,
                       const Process& process, OpenNode open)
    : as_read_(as_read),
      process_(process),
      open_(std::move(open)),
      files_(as_read, beside),
      folder_(files_.addresses().port()),
      port_(std::make_shared<PortSwitch>(as_read.config.PortOptions(), files_.addresses().port())),
      access_(as_read.config, *port_, process) {}

// --- Opening

absl::Status Membership::Place(const Config& config) {
  if (is_private() && config.replicaof())
    return absl::FailedPreconditionError("a replica needs a TCP port");
  if (absl::Status s = folder_.Acquire(config); !s.ok()) return s;
  const bool stores = !folder_.data_dir().empty();
  if (!stores) process_.Notice("With save \"\" and appendonly no, this server stores nothing");
  const absl::StatusOr<PlacementState> saved = folder_.Load();
  if (!saved.ok() && !absl::IsNotFound(saved.status())) return saved.status();
  const PlacementState placement_state = files_.PlacementStateNow(saved.value_or(PlacementState{}));
  // Delete the saved secrets if the server's address has changed. The folder may be a copy of
  // another server's, and the copy must not log in with a password that its config file lacks.
  if (saved.ok() && saved->address != placement_state.address) {
    std::remove(folder_.secret_file().c_str());
    if (absl::Status s = CheckIsNoCopy(*saved, placement_state.address, config); !s.ok()) return s;
  }
  driver_.emplace(static_cast<Host&>(*this), placement_state,
                  files_.SettingsFor(placement_state.address, folder_.data_dir()), files_.known(),
                  /*is_new=*/folder_.DataBytes() == 0);
  return absl::OkStatus();
}

absl::Status Membership::CheckIsNoCopy(PlacementState saved, const std::string& address,
                                       const Config& config) {
  if (is_private()) return absl::OkStatus();
  // A server that has moved with its volume may find its former process still running on the same
  // folder. That folder is no copy, so the server may start as soon as that process has ended.
  const bool is_shared = folder_.IsShared();
  Options options = config.NodeOptions();
  options.security = access_.ProbeSecurity();
  const absl::StatusOr<NodeFacts> other = ProbeBeforeOpen(options, saved.address);
  if (!saved.IsCopyAt(address, other.ok() ? &*other : nullptr))
    return absl::IsUnavailable(other.status()) ? absl::OkStatus() : other.status();
  if (is_shared) {
    return absl::FailedPreconditionError(
        absl::Substitute("$0 is in use by the server $1", folder_.path().string(), saved.address));
  }
  saved.is_copy = true;
  WarnOnce("Cannot remember that this folder is a copy", folder_.Save(saved)).IgnoreError();
  return CopiedFolderError(folder_, saved.address);
}

Options Membership::OptionsFor(const Config& config) {
  Options options = config.NodeOptions();
  options.data_dir = folder_.data_dir();
  options.logger = process_.logger();
  if (is_private()) {  // Without a TCP port, no other server can join.
    options.group.clear();
    options.min_replicas_to_write = 0;
    return options;
  }
  options.on_event = [this](const Event& event) {
    if (event.name != sentinel::event_names::kClaimed) return;
    const MutexLock lock(events_mutex_);
    claimers_.insert(event.text);
  };
  files_.AddGroupOptions(driver_->placement(), options);
  options.labels = files_.LabelsFor(config, driver_->placement().state().address);
  return options;
}

absl::StatusOr<std::unique_ptr<Node>> Membership::Open(const Config& config) {
  const MutexLock lock(mutex_);
  const bool reopens = driver_.has_value();
  if (absl::Status s = reopens ? absl::OkStatus() : Place(config); !s.ok()) return s;
  if (!driver_->original().empty()) return CopiedFolderError(folder_, driver_->original());
  if (absl::Status s = driver_->BeforeOpen(); !s.ok()) return s;
  const PlacementState& placement_state = driver_->placement().state();
  const Options options = OptionsFor(config);
  LoadingPort port(as_read_, config, *port_, process_);
  if (absl::Status s = port.OpenFor(folder_.DataBytes()); !s.ok()) return s;
  // Other servers may be waiting for this one to found their group from its dump. On a slow disk
  // even a small dump takes seconds, and they would take that silence for a reason to begin empty.
  if (reopens && driver_->placement().route().origin != Origin::kEmpty) {
    if (absl::Status s = port.Open(/*bytes=*/0); !s.ok()) return s;
  }
  const LoadContext loading{config, process_, port};
  std::string dump;
  if (!options.data_dir.empty()) {
    if (auto s = AdoptRedisFiles(options, placement_state, loading); !s.ok()) return s;
  } else if (options.join.empty() && placement_state.master.empty() && !backup_) {
    dump = config.Text("dbfilename");
  }
  auto node = OpenWith(options, dump, loading);
  if (!engine::HasAdvice(node.status())) return node;
  const absl::Status replaced =
      ReplaceDamagedData(options, placement_state, node.status(), loading);
  return replaced.ok() ? OpenWith(options, dump, loading) : replaced;
}

absl::StatusOr<std::unique_ptr<Node>> Membership::OpenWith(Options options, const std::string& dump,
                                                           const LoadContext& loading) {
  options.on_progress = loading.port.on_progress();
  if (!is_private())
    options.security = access_.Prepare(driver_->placement().state(), folder_.secret_file());
  NodeRoute route = driver_->placement().route();
  route.accepts_calls = !access_.has_open_master();
  if (route.seeds.empty() && driver_->placement().state().master.empty())
    route.backup = std::move(backup_);
  if (route.backup) {
    has_moved_ = false;
    process_.Notice("This server goes on with the data that it had before its move");
  }
  port_->Set(route, ServerFacts{.loading = true}.ToNote());
  // Discard the requests and events that concerned the previous node.
  wants_reopen_ = false;
  port_->TakeSuccessor();
  {
    const MutexLock lock(events_mutex_);
    claimers_.clear();
  }
  // Block other nodes until access_.Start(), so that no replica copies a partly loaded data set.
  if (!dump.empty()) port_->Admit(PortSwitch::Hosts::kNone);
  auto node =
      open_(port_, options, {.timeout = absl::InfiniteDuration(), .cancel = process_.stopping()});
  if (!node.ok()) return node;
  absl::Status started;
  if (!dump.empty()) started = LoadIntoMemory(**node, dump, loading);
  if (started.ok()) started = access_.Start(**node);
  if (!started.ok()) return started;
  return node;
}

void Membership::BeforeClose(Node& node) {
  if (!is_private()) access_.BeforeClose(node);
}

void Membership::Retire(std::unique_ptr<Node> node) {
  const MutexLock lock(mutex_);
  if (!driver_->abandons_data() || !folder_.data_dir().empty()) return;
  backup_ = CloseAndKeepData(std::move(node));
  has_moved_ = true;
}

void Membership::BeforeExit() {
  const MutexLock lock(mutex_);
  if (!is_private()) driver_->OnClosed(port_->TakeSuccessor());
}

// --- Running

void Membership::Attach(Service& service) {
  service_ = &service;
  certificate_ = {service.options()->tls, service.node()->status().certificate_expiry};
  const MutexLock lock(mutex_);
  if (!is_private()) driver_->Refresh(SystemClock().Mono());
}

void Membership::Tick() {
  if (is_private()) return;
  Review();
  if (wants_reopen_) return;
  Node& node = *service_->node();
  const NodeStatus status = node.status();
  FollowRenewal(status);
  if (access_.Tick(node, status)) wants_reopen_ = true;
  if (has_moved_ && node.WaitUntilReady(absl::ZeroDuration()).ok()) FinishMove(node);
}

void Membership::FinishMove(Node& node) {
  if (folder_.data_dir().empty()) {
    const MutexLock lock(mutex_);
    // A REPLICAOF NO ONE may just have decided to go back to the old data.
    if (driver_->wants_reopen()) return;
    has_moved_ = false;
    backup_.reset();
  } else if (node.admin().SyncLog({.timeout = kStepTimeout}).ok()) {
    has_moved_ = false;
    for (const std::string& removed : RemoveReplaced(folder_.path(), &node))
      process_.Notice("The former data in " + removed + " are outdated, and have been removed");
  }
}

bool Membership::Sleep(absl::Duration time) {
  const MonoTime end = SystemClock().Mono() + time;
  while (service_->refusal() == Reason::kNoReplicas && SystemClock().Mono() < end) {
    bool expects_vote = false;
    {
      const MutexLock lock(mutex_);
      if (driver_->wants_reopen()) break;
      const ServerFacts own = driver_->Refresh(SystemClock().Mono());
      if (!own.is_master()) break;
      expects_vote = std::ssize(own.replicas) >= own.voters();
    }
    if (!process_.Sleep(absl::Milliseconds(expects_vote ? 1 : 20))) return false;
  }
  return process_.Sleep(end - SystemClock().Mono());
}

void Membership::Review() {
  std::set<std::string> claimers;
  {
    const MutexLock lock(events_mutex_);
    claimers.swap(claimers_);
  }
  std::optional<PlacementDriver::Query> query;
  {
    const MutexLock lock(mutex_);
    driver_->SetDownAfter(service_->node()->admin().GetOptions().sentinel.down_after);
    for (const std::string& claimer : claimers) driver_->OnClaimed(claimer, SystemClock().Mono());
    query = driver_->Plan(SystemClock().Mono());
  }
  if (!query) return;
  const Probes probes = PlacementDriver::Probe(*this, *query);
  // Make no decision during shutdown. Probes are skipped then, and the skipped servers would look
  // unreachable.
  if (process_.stopping().stop_requested()) return;
  const MutexLock lock(mutex_);
  WarnOnce("Cannot change this server's group",
           driver_->Advance(*query, probes, SystemClock().Mono()))
      .IgnoreError();
  if (driver_->wants_reopen()) wants_reopen_ = true;
}

// Reloads the Redis port's certificate when the node's certificate has changed. The node reloads
// renewed certificates by itself, and the metrics show only the node's expiry, so the Redis port
// must not keep an older certificate. A change of the TLS options also triggers a reload, because
// the previous reload may have raced with a CONFIG SET and used the old files.
void Membership::FollowRenewal(const NodeStatus& status) {
  const Certificate present{service_->options()->tls, status.certificate_expiry};
  if (!service_->load_tls || present == certificate_) return;
  if (WarnOnce("Redis clients still get the old certificate", service_->load_tls(present.first))
          .ok())
    certificate_ = present;
}

absl::Status Membership::ReplicaOf(const std::optional<Endpoint>& master) {
  const std::string target = master ? master->ToString() : "";
  if (is_private()) return absl::FailedPreconditionError("a replica needs a TCP port");
  // Reject an invalid address now, because it would prevent the node from reopening.
  if (master && !ClientOptions{.addresses = {target}}.Validate().ok())
    return absl::InvalidArgumentError("Invalid master host");
  const MutexLock lock(mutex_);
  if (wants_reopen_) return absl::UnavailableError("this server is changing its role already");
  const absl::Status done = driver_->Request(target, SystemClock().Mono());
  if (driver_->wants_reopen()) wants_reopen_ = true;
  return done;
}

absl::Status Membership::Announce(Node& node, const Config& changed) const {
  const Options options = node.admin().GetOptions();
  if (options.is_private()) return absl::OkStatus();
  Labels labels = files_.LabelsFor(changed, options.members[0].address);
  if (labels.empty() && !options.labels.contains(kAnnouncedByLabel)) return absl::OkStatus();
  for (const auto& other : options.labels) {
    if (other.first != kRedisLabel && other.first != kAnnouncedByLabel) labels.insert(other);
  }
  return node.admin().SetOptions({.labels = labels});
}

absl::Status Membership::WarnOnce(const std::string& what, absl::Status status) {
  absl::Status last;
  {
    const MutexLock lock(events_mutex_);
    last = std::exchange(last_errors_[what], status);
  }
  process_.WarnOnce(what, status, last);
  return status;
}

// --- PlacementDriver::Host

ServerFacts Membership::ReadFacts() {
  Node& node = *service_->node();
  ServerFacts facts{FactsOf(node)};
  const RedisFollowerStatus following = service_->follower->status();
  facts.is_moving = has_moved_ && !node.WaitUntilReady(absl::ZeroDuration()).ok();
  facts.has_backup = facts.is_moving && folder_.data_dir().empty();
  facts.source = following.source;
  facts.source_lost = !following.linked;
  // Count the keys only while a REPLICAOF is pending, and otherwise assume that there are some.
  // node.status() is expensive, and has_keys matters only then.
  facts.has_keys = service_->refusal() != Reason::kNotMaster || node.status().keys != 0;
  return facts;
}

Probes Membership::Probe(const PlacementDriver::Query& query) {
  const std::map<std::string, NodeFacts> proven =
      ProbeNodes(*service_->node(), query.addresses, kProbeTimeout);
  const ServerFacts& own = query.own;
  const bool may_promote_itself = !own.has_group() || (!own.has_master() && own.replicaof.empty());
  Probes probes;
  for (const std::string& address : query.addresses) {
    std::optional<ServerFacts>& facts = probes[address];
    const std::optional<Endpoint> server = Endpoint::Parse(address);
    if (!server || process_.stopping().stop_requested()) continue;
    if (const auto answer = proven.find(address); answer != proven.end()) {
      NodeFacts node = answer->second;
      // A server sends its ServerFacts in the `note` of its answer to the probe. The note is empty
      // while the server is starting.
      if (node.note.empty()) node.note = ServerFacts{.loading = true}.ToNote();
      facts = ServerFacts::FromNote(std::move(node));
    } else if (address == query.operators_master && address == own.replicaof) {
      facts = LogIn(*server);
    } else if (may_promote_itself && access_.IsLoading(*server)) {
      facts = {.loading = true, .proven = false};
    }
    if (facts &&
        !WarnOnce("Cannot follow " + address, CheckAnnouncedAddress(*server, facts->address)).ok())
      facts.reset();
  }
  return probes;
}

std::optional<ServerFacts> Membership::LogIn(const Endpoint& server) {
  const absl::StatusOr<ServerInfo> info = access_.Ask(server);
  if (absl::IsUnimplemented(info.status())) return ServerFacts{.proven = false, .is_redis = true};
  if (!WarnOnce("Cannot work with " + server.ToString(), info.status()).ok()) return std::nullopt;
  return info->Facts();
}

void Membership::Publish(const Placement& placement, const ServerFacts& own) {
  Node& node = *service_->node();
  std::string why = placement.Refusal(own);
  WarnOnce("This server takes no writes", why.empty() || placement.state().requested
                                              ? absl::OkStatus()
                                              : absl::FailedPreconditionError(why))
      .IgnoreError();
  if (why.empty() && access_.is_shut_out()) why = "most servers of the group have another password";
  Hooks(node).SetAlarm(placement.Alarm(own));
  service_->SetStandby({.master = own.replicaof,
                        .refusal = own.pending   ? Reason::kNotMaster
                                   : why.empty() ? Reason::kNone
                                                 : Reason::kNoReplicas,
                        .explanation = why,
                        .info = InfoFieldsOf(own)});
  NodeRoute route = placement.route();
  route.accepts_calls = !access_.has_open_master();
  // If the settings for finding the group (the route) have changed, make the node reread them with
  // an empty SetOptions().
  if (port_->Set(route, own.ToNote())) node.admin().SetOptions({}).IgnoreError();
}

absl::Status Membership::Execute(const Placement::Step& step) {
  Node& node = *service_->node();
  ProbeNodes(node, step.claimed, kProbeTimeout, step.claimer);
  using enum Placement::Step::Kind;
  switch (step.kind) {
    case kStay:
    case kRefuse:
    case kReopen:
    case kReplace:
    case kExit:
      break;
    case kHandOver:
      return node.admin().Failover(step.text);
    case kTakeOver:
      return node.admin().TakeOver(kStepTimeout);
    case kRemoveMember:
      return node.admin().RemoveMember(step.text, kProbeTimeout);
    case kDetach:
      if (absl::Status s = Detach(node, kStepTimeout); !s.ok()) return s;
      process_.Notice("This server has left its group, and is the master of its data");
      WarnOnce("Replicas cannot log in", access_.OnDetached(node)).IgnoreError();
      break;
    case kFollowRedis:
      return service_->follower->Follow(step.text);
    case kLeaveRedis:
      return service_->follower->Promote();
  }
  return absl::OkStatus();
}

absl::Status Membership::Save(const PlacementState& state) {
  return WarnOnce("Cannot remember the present master", folder_.Save(state));
}

absl::Status Membership::RewriteConfig(const std::string& replicaof, const KnownServers& known) {
  if (as_read_.config_file.empty()) return absl::NotFoundError("there is no config file");
  return WarnOnce(
      "The config file does not name the present master",
      as_read_.rewrite(std::bind_front(RewriteRole, Endpoint::Parse(replicaof), known)));
}

absl::Status Membership::SetDataAside() {
  if (folder_.data_dir().empty()) return absl::OkStatus();
  const auto aside = redis::SetDataAside(folder_.path());
  if (!aside.ok()) return aside.status();
  std::remove(folder_.secret_file().c_str());  // The saved secrets belong to the former group.
  RemoveReplaced(folder_.path(), nullptr);
  if (std::error_code none; std::filesystem::exists(*aside, none)) {
    has_moved_ = true;
    process_.Warn("This server has left its group. Its former data are in " + aside->string() +
                  ", which you may remove");
  }
  return absl::OkStatus();
}

}  // namespace vigil::redis
