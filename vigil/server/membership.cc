#include "vigil/server/membership.h"

#include <cstdio>
#include <functional>
#include <utility>

#include "engine/base/reason.h"
#include "sentinel/protocol/event_names.h"
#include "vigil/internal/hooks.h"
#include "vigil/internal/log_writes.h"
#include "vigil/redis/config/deployment.h"
#include "vigil/server/snapshot.h"

namespace vigil::redis {

Membership::Membership(const ServerHost& as_read, const SentinelConfig& beside,
                       const Process& process, OpenNode open)
    : as_read_(as_read),
      process_(process),
      open_(std::move(open)),
      files_(as_read, beside),
      folder_(files_.addresses().port()),
      port_(std::make_shared<PortSwitch>(as_read.config.PortOptions(),
                                         files_.addresses().port())),
      access_(as_read.config, *port_, process) {}

// --- Opening

absl::Status Membership::Place(const Config& config) {
  if (is_private() && config.replicaof())
    return absl::FailedPreconditionError("a replica needs a TCP port");
  if (absl::Status s = folder_.Acquire(config); !s.ok()) return s;
  const bool stores = !folder_.data_dir().empty();
  if (!stores)
    process_.Notice(
        "With save \"\" and appendonly no, this server stores nothing");
  const absl::StatusOr<PlacementState> saved = folder_.Load();
  if (!saved.ok() && !absl::IsNotFound(saved.status())) return saved.status();
  const PlacementState placement_state =
      files_.PlacementStateNow(saved.value_or(PlacementState{}));
  // It may be a copy, which must not log in with a password that its file lacks.
  if (saved.ok() && saved->address != placement_state.address)
    std::remove(folder_.secret_file().c_str());
  placement_.emplace(placement_state,
                     files_.SettingsFor(placement_state, stores));

  if (!saved.ok() || folder_.DataBytes() == 0)
    placement_->Begin(std::bind_front(&Membership::Look, this));
  if (placement_->state().seed() == placement_state.address &&
      placement_->Refusal().empty())
    process_.Notice(
        "This server has no data. It waits for the other servers that its "
        "files name, for up to five seconds");
  return absl::OkStatus();
}

Options Membership::OptionsFor(const Config& config) {
  Options options = config.NodeOptions();
  options.data_dir = folder_.data_dir();
  options.logger = process_.logger();
  if (is_private()) {  // nobody could join
    options.group.clear();
    options.min_replicas_to_write = 0;
    return options;
  }
  options.on_event = [this](const Event& event) {
    if (event.name == sentinel::event_names::kClaimed)
      OnLead({event.text, /*claimed=*/true});
  };
  files_.AddGroupOptions(*placement_, options);
  options.labels = files_.LabelsFor(config, placement_->state().address);
  return options;
}

absl::StatusOr<std::unique_ptr<Node>> Membership::Open(const Config& config) {
  const MutexLock lock(mutex_);
  // A replica that is promoted before its first sync has not loaded them yet.
  const bool reads_redis_files = !placement_ || (move_ && !move_->forks);
  if (absl::Status s = placement_ ? absl::OkStatus() : Place(config); !s.ok())
    return s;
  const PlacementState& placement_state = placement_->state();
  Options options = OptionsFor(config);
  // The nodes compare it with the address that the master gives itself.
  if (options.sentinel.takeover_after) {
    const std::string initial = placement_state.initial_master();
    const auto master = Look(initial);
    port_->set_initial_master(master ? master->address : initial);
  }
  const std::optional<Move> move = std::exchange(move_, std::nullopt);
  port_->set_founding_protocol(move ? move->protocol : std::nullopt);
  if (move) {
    const auto aside = folder_.Replace(placement_state, options, move->forks);
    if (!aside.ok()) return aside.status();
    if (!aside->empty())
      process_.Warn("This server has left its group. Its former data are in " +
                    *aside + ", which you may remove");
  }
  // A server that has data must start on a full disk. Advance saves it later.
  const uint64_t data_bytes = folder_.DataBytes();
  if (absl::Status s = folder_.Save(placement_state);
      !s.ok() && data_bytes == 0)
    return s;
  LoadingPort port(as_read_, config, *port_, process_);
  if (absl::Status s = port.OpenFor(data_bytes); !s.ok()) return s;
  const LoadContext loading{config, process_, port};
  std::string dump;
  if (move && move->snapshot.get() >= 0) {
    dump = PathOf(move->snapshot);
    options = WithLimits(options, move->limits);
  } else if (reads_redis_files && options.data_dir.empty()) {
    if (placement_state.founds()) dump = config.Text("dbfilename");
  } else if (reads_redis_files) {
    if (auto s = AdoptRedisFiles(options, placement_state, loading); !s.ok())
      return s;
  }
  auto node = OpenWith(options, dump, loading);
  if (!engine::HasAdvice(node.status())) return node;
  if (options.auto_repair &&
      placement_->FindMaster(std::bind_front(&Membership::Look, this)))
    return OpenWith(OptionsFor(config), dump, loading);
  const absl::Status replaced =
      ReplaceDamagedData(options, placement_state, node.status(), loading);
  return replaced.ok() ? OpenWith(options, dump, loading) : replaced;
}

absl::StatusOr<std::unique_ptr<Node>> Membership::OpenWith(
    Options options, const std::string& dump, const LoadContext& loading) {
  const PlacementState& placement_state = placement_->state();
  options.on_progress = loading.port.on_progress();
  if (!is_private())
    options.security = access_.Prepare(placement_state, folder_.secret_file());
  if (access_
          .has_open_master()) {  // it takes no calls, so it must not get a vote
    options.autopilot.reset();
    options.sentinel.takeover_after.reset();
  }
  wants_reopen_ = false;
  TakeLead();  // it was meant for the last node
  // Until access_.Start, so that no replica gets a part of the keys.
  if (!dump.empty()) port_->Admit(PortSwitch::Hosts::kNone);
  auto node = open_(
      port_, options,
      {.timeout = absl::InfiniteDuration(), .cancel = process_.stopping()});
  if (!node.ok()) return node;
  absl::Status started;
  if (!dump.empty()) started = LoadIntoMemory(**node, dump, loading);
  if (started.ok()) started = access_.Start(**node);
  if (!started.ok()) return started;
  placement_->OnOpened(MayHaveWrites(**node), SystemClock().Mono());
  return node;
}

void Membership::BeforeClose(Node& node) {
  if (!is_private()) access_.BeforeClose(node);
  const MutexLock lock(mutex_);
  // A write was in flight when the server decided to leave.
  if (move_ && move_->unless_empty && MayHaveWrites(node))
    placement_ = std::exchange(move_, std::nullopt)->unless_empty;
}

// --- Running

ServerFacts Membership::FactsOf(Service& service, const NodeStatus& status) {
  Node& node = *service.node();
  // The placement remembers a write, which spares reading the log.
  ServerFacts facts =
      ServerFacts::Of(status, placement_->state().history != History::kEmpty ||
                                  MayHaveWrites(node));
  const RedisFollowerStatus following = service.follower->status();
  facts.source = following.source;
  facts.source_lost = !following.linked;
  const HookedNode::GroupFacts group = Hooks(node).group_facts();
  facts.standing.named = group.witnessed;
  facts.standing.founded_ms = group.founded_ms;
  return facts;
}

std::optional<ServerFacts> Membership::Look(const std::string& address) {
  const std::optional<Endpoint> server = Endpoint::Parse(address);
  if (!server || process_.stopping().stop_requested() ||
      files_.addresses().IsOwn(*server))
    return std::nullopt;
  const absl::StatusOr<ServerInfo> info = access_.Ask(*server);
  if (absl::IsUnimplemented(info.status()))
    return ServerFacts{.name = address, .address = address, .is_redis = true};
  WarnOnce("Cannot work with " + address, info.status());
  return info.ok() ? std::optional(info->Facts()) : std::nullopt;
}

void Membership::OnLead(Placement::Lead lead) {
  const MutexLock lock(lead_mutex_);
  if (!lead_ || lead.claimed) lead_ = std::move(lead);
}

std::optional<Placement::Lead> Membership::TakeLead() {
  const MutexLock lock(lead_mutex_);
  return std::exchange(lead_, std::nullopt);
}

void Membership::Attach(Service& service) {
  const MutexLock lock(mutex_);
  const NodeStatus status = service.node()->status();
  Show(service, status);
  certificate_ = {service.options()->tls, status.certificate_expiry};
}

void Membership::Show(Service& service, const NodeStatus& status) {
  const std::string& master = placement_->state().master;
  const bool leaves = move_ && !master.empty();
  std::string why = placement_->Refusal();
  if (why.empty() && leaves) why = "this server is about to follow " + master;
  if (why.empty() && access_.is_shut_out())
    why = "most servers of the group have another password";
  const ServerFacts facts = FactsOf(service, status);
  Hooks(*service.node()).SetAlarm(placement_->Alarm(facts));
  service.SetStandby({.master = master,
                      .refusal = placement_->pending() || leaves
                                     ? Reason::kNotMaster
                                 : why.empty() ? Reason::kNone
                                               : Reason::kNoReplicas,
                      .explanation = why,
                      .info = placement_->Describe(facts).standing.ToInfo()});
}

void Membership::Tick(Service& service) {
  if (is_private()) return;
  const std::optional<NodeStatus> status = Review(service);
  if (!status) return;
  FollowRenewal(service, *status);
  if (access_.Tick(*service.node(), *status)) wants_reopen_ = true;
}

// The node reads renewed certificates by itself, and the metrics show when its own end. So the
// Redis port must not keep older ones. The options count, too: a CONFIG SET may be under way.
void Membership::FollowRenewal(Service& service, const NodeStatus& status) {
  const Certificate present{service.options()->tls, status.certificate_expiry};
  if (!service.load_tls || present == certificate_) return;
  const absl::Status loaded = service.load_tls(present.first);
  if (loaded.ok()) certificate_ = present;
  const MutexLock lock(mutex_);
  WarnOnce("Redis clients still get the old certificate", loaded);
}

std::optional<NodeStatus> Membership::Review(Service& service) {
  Node& node = *service.node();
  const MutexLock lock(mutex_);
  if (wants_reopen_) return std::nullopt;
  placement_->SetDownAfter(node.admin().GetOptions().sentinel.down_after);
  const Placement before = *placement_;
  NodeStatus status = node.status();
  WarnOnce("Cannot obey replicaof",
           Advance(service, status, TakeLead(), before));
  // Not for the moment before it follows a rival.
  const std::string why = before.Refusal();
  const bool lasts = !move_ && !why.empty() && why == placement_->Refusal() &&
                     before.state().intent != PlacementState::Intent::kOrdered;
  WarnOnce("This server takes no writes",
           lasts ? absl::FailedPreconditionError(why) : absl::OkStatus());
  return status;
}

absl::Status Membership::ReplicaOf(Service& service,
                                   const std::optional<Endpoint>& master,
                                   bool watched) {
  const std::string target = master ? master->ToString() : "";
  if (is_private())
    return absl::FailedPreconditionError("a replica needs a TCP port");
  // Or the node could not be opened again.
  if (master && !ClientOptions{.addresses = {target}}.Validate().ok())
    return absl::InvalidArgumentError("Invalid master host");
  const MutexLock lock(mutex_);
  if (wants_reopen_)
    return absl::UnavailableError("this server is changing its role already");
  const Placement before = *placement_;
  placement_->OnOrder(target, SystemClock().Mono(), watched);
  // In this order: no write that Show refuses may come after the log is read.
  Show(service, service.node()->status());
  const absl::Status done =
      Advance(service, service.node()->status(), std::nullopt, before);
  const bool is_old = master && before.state().master == target &&
                      !placement_->pending() && !before.state().is_for_redis();
  return done.ok() && is_old ? absl::AlreadyExistsError("") : done;
}

absl::Status Membership::Announce(Node& node, const Config& changed) const {
  const Options options = node.admin().GetOptions();
  if (options.is_private()) return absl::OkStatus();
  Labels labels = files_.LabelsFor(changed, options.members[0].address);
  if (labels.empty() && !options.labels.contains(kAnnouncedByLabel))
    return absl::OkStatus();
  for (const auto& other : options.labels) {
    if (other.first != kRedisLabel && other.first != kAnnouncedByLabel)
      labels.insert(other);
  }
  return node.admin().SetOptions({.labels = labels});
}

absl::Status Membership::Advance(Service& service, const NodeStatus& status,
                                 const std::optional<Placement::Lead>& lead,
                                 const Placement& fallback) {
  const ServerFacts own = FactsOf(service, status);
  const Placement::Step step =
      placement_->Decide(own, lead, std::bind_front(&Membership::Look, this),
                         SystemClock().Mono());
  const absl::Status done = Execute(step, service);
  if (!done.ok() && step.kind != Placement::Step::kRefuse)
    placement_ = fallback;
  if (step.kind == Placement::Step::kReplaceIfEmpty)
    move_->unless_empty = fallback;
  Show(service, status);
  if (move_) return done;  // the placement state belongs in the new directory
  if (const auto rewritten = files_.Rewrite(placement_->state(), own)) {
    if (rewritten->ok()) placement_->OnFileRewritten();
    WarnOnce("The config file does not name the present master", *rewritten);
  }
  WarnOnce("Cannot remember the present master",
           folder_.Save(placement_->state()));
  return done;
}

absl::Status Membership::Fork(Node& node) {
  Move move{.forks = true};
  if (const uint64_t protocol = node.status().protocol; protocol != 0)
    move.protocol = static_cast<uint32_t>(protocol);
  if (folder_.data_dir().empty()) {
    absl::StatusOr<Descriptor> snapshot = WriteSnapshotToMemory(node);
    if (!snapshot.ok()) return snapshot.status();
    move.snapshot = *std::move(snapshot);
    move.limits = Hooks(node).limits();
  } else if (auto s = folder_.BackUp(node, {.cancel = process_.stopping()});
             !s.ok()) {
    return s;
  }
  move_ = std::move(move);
  return absl::OkStatus();
}

absl::Status Membership::Execute(const Placement::Step& step,
                                 Service& service) {
  Node& node = *service.node();
  using enum Placement::Step::Kind;
  switch (step.kind) {
    case kStay:
      return absl::OkStatus();
    case kRefuse:
      return absl::FailedPreconditionError(step.text);
    case kTell:
      if (const auto rival = Endpoint::Parse(step.text))
        access_.TellRival(*rival, placement_->state().address);
      return absl::OkStatus();
    case kHandOver:
      return node.admin().Failover(step.text);
    case kTakeOver:
      return node.admin().TakeOver();
    case kFollowRedis:
      return service.follower->Follow(step.text);
    case kLeaveRedis:
      return service.follower->Promote();
    case kReopen:
      break;
    case kReplace:
    case kReplaceIfEmpty:
      move_ = Move{};
      break;
    case kFork:
      if (absl::Status s = Fork(node); !s.ok()) return s;
      break;
  }
  wants_reopen_ = true;
  return absl::OkStatus();
}

}  // namespace vigil::redis
