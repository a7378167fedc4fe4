#include "vigil/server/membership.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "vigil/client.h"
#include "vigil/server/peers/group_access.h"
#include "vigil/server/process/system.h"
#include "vigil/server/redis_files.h"

namespace vigil::redis {
namespace {

using OldData = NodeFolder::OldData;

constexpr int kOtherVotersMax = 6;
constexpr absl::Duration kStepTimeout = absl::Seconds(1);

int CountVoters(const NodeStatus& status) {
  return static_cast<int>(
      std::ranges::count_if(status.members, Votes, &MemberStatus::kind));
}

const MemberStatus* FindMember(const NodeStatus& status,
                               const std::string& name) {
  const auto it = std::ranges::find(status.members, name, &MemberStatus::name);
  return it == status.members.end() ? nullptr : &*it;
}

bool HasNoData(const NodeStatus& status) {
  return status.lineage.empty() && status.last_index == 0;
}

// Also while it is catching up after the loss of its disk.
bool IsOneOfSeveralVoters(const NodeStatus& status) {
  const MemberStatus* const self = FindMember(status, status.server.node_id);
  return self != nullptr && Votes(self->kind) && CountVoters(status) > 1;
}

}  // namespace

Membership::Membership(const Config& config, const SentinelConfig& sentinel,
                       const Process& process)
    : config_(config),
      process_(process),
      addresses_(config),
      folder_(addresses_.port()),
      port_(std::make_shared<PortSwitch>(config.PortOptions(),
                                         addresses_.port())),
      access_(config) {
  for (const MonitorConfig& monitor : sentinel.monitors) {
    if (Among(monitor)) monitor_ = monitor;
  }
  ticks_.wants_first_term =
      monitor_ && !config.replicaof() && config.Number("replica-priority") > 0;
}

bool Membership::IsReplica(const Placement& placement) const {
  return !placement.join.empty() ||
         (placement.members.size() > 1 && config_.replicaof());
}

Credentials Membership::CredentialsOf(bool as_replica) const {
  return GroupCredentialsOf(access(), as_replica);
}

ClientOptions Membership::ClientCredentials() const {
  return ClientOf(SecurityOf(access()));
}

SecurityOptions Membership::SecurityOf(const Config& config) const {
  return open_master_ ? OpenSecurityOf(config)
                      : GroupSecurityOf(config, IsReplica(placement_));
}

void Membership::GuardPort(const Config& config) {
  using enum PortSwitch::Hosts;
  port_->Admit(open_master_                       ? kNone
               : Addresses(config).is_protected() ? kLocal
                                                  : kAll);
}

std::optional<bool> Membership::HasOpenMaster() const {
  const Config config = access();
  const std::optional<Endpoint> master = Endpoint::Parse(placement_.join);
  if (!master || config.Text("requirepass").empty() ||
      !config.Text("masterauth").empty() ||
      !config.Text("group-secret").empty())
    return false;
  const auto connection =
      ServerConnection::Open(*master, CredentialsOf(/*as_replica=*/true));
  if (!connection.ok()) return std::nullopt;
  return connection->has_no_password();
}

// The node must not stay open to those whom the Redis port now refuses.
absl::Status Membership::SetAccess(Node& node, const Config& config) {
  const Config before = access();
  const SecurityOptions security = SecurityOf(config);
  if (addresses_.port() != 0 &&
      (security.secrets != SecurityOf(before).secrets ||
       security.tls != SecurityOf(before).tls)) {
    if (absl::Status s = secret_.Set(node, security); !s.ok()) return s;
  }
  GuardPort(config);
  const MutexLock lock(mutex_);
  access_ = config;
  return absl::OkStatus();
}

std::optional<Placement> Membership::Among(const MonitorConfig& monitor) const {
  return Placement::Among(
      monitor, addresses_.announced_port(),
      [&](const std::string& host) { return addresses_.IsOwnHost(host); });
}

absl::StatusOr<ServerInfo> Membership::Ask(const Endpoint& server) const {
  if (process_.stopping().stop_requested()) return absl::CancelledError("");
  auto connection =
      ServerConnection::Open(server, CredentialsOf(IsReplica(placement_)));
  return connection.ok() ? connection->Info() : connection.status();
}

Placement Membership::Alone() const {
  return Placement::Of({addresses_.OwnHost(), addresses_.announced_port()});
}

// At the start of the process.
absl::Status Membership::Place() {
  if (absl::Status s = folder_.Acquire(config_); !s.ok()) return s;
  if (folder_.data_dir().empty())
    process_.Notice("dir is not writable, so this server stores nothing");
  const absl::StatusOr<Placement> saved = folder_.Load();
  if (saved.ok()) placement_ = *saved;
  if (!absl::IsNotFound(saved.status())) return saved.status();

  const std::optional<Endpoint> master = config_.replicaof();
  if (monitor_) {
    placement_ = *Among(*monitor_);
    process_.Notice(absl::StrCat(
        "sentinel.conf names ", placement_.members.size(), " servers for ",
        monitor_->name, ". A new group has a master when all of them run"));
  } else if (!master) {
    placement_ = Alone();
  } else if (const auto following = Following(*master, nullptr);
             following.ok()) {
    placement_ = following->placement;
  } else {
    placement_ = Alone();
    placement_.join = master->ToString();
    provisional_ = true;
    return absl::OkStatus();
  }
  placement_.replicaof = config_.Text("replicaof");
  return folder_.Save(placement_);
}

Options Membership::OptionsFor(const Config& config,
                               const Placement& placement) const {
  Options options = config.NodeOptions();
  options.data_dir =
      provisional_ ? folder_.provisional_dir() : folder_.data_dir();
  options.logger = [this](LogSeverity severity, std::string_view line) {
    process_.Log(severity, line);
  };
  // The node refuses a number that its members cannot reach: see AdjustOptions.
  const int voters = static_cast<int>(placement.members.size());
  options.min_replicas_to_write =
      std::min(options.min_replicas_to_write, voters - 1);
  if (addresses_.port() == 0) {
    options.group.clear();  // nobody could join: a private store
    return options;
  }
  const std::string host = placement.address().host;
  options.node_id = placement.name;
  options.members = placement.members;
  if (!placement.join.empty()) options.join = {placement.join};
  options.listen = Endpoint{host, addresses_.port()}.ToString();
  options.labels[kRedisLabel] =
      Endpoint{host, addresses_.announced_port()}.ToString();
  if (ticks_.wants_first_term) options.priority = 1;
  if (monitor_) {
    const OptionChanges given = SentinelOptionsOf(*monitor_, voters);
    options.sentinel.quorum = given.quorum;
    options.sentinel.down_after = *given.down_after;
    options.sentinel.failover_timeout = *given.failover_timeout;
  }
  return options;
}

absl::StatusOr<std::unique_ptr<Node>> Membership::Open(const Config& config) {
  if (placement_.name.empty()) {
    if (absl::Status s = Place(); !s.ok()) return s;
    const auto has_master = [&] {
      const auto is_formed = [&](const Endpoint& server) {
        const absl::StatusOr<ServerInfo> info = Ask(server);
        return info.ok() && info->Number("members_version") != 0;
      };
      return config_.replicaof() || !placement_.join.empty() ||
             (monitor_ && std::ranges::any_of(monitor_->servers, is_formed));
    };
    if (auto s = AdoptRedisFiles(config, OptionsFor(config, placement_),
                                 has_master, process_);
        !s.ok())
      return s;
  }
  if (const std::optional<Move> move = TakeMove()) {
    placement_ = move->to;
    provisional_ = false;
    const auto aside =
        folder_.Replace(placement_, OptionsFor(config, placement_), move->old);
    if (!aside.ok()) return aside.status();
    if (!aside->empty())
      process_.Warn("This server joins another group. Its former data are in " +
                    *aside + ", which you may remove");
  }
  if (const std::string why = WhyLocked(access(), IsReplica(placement_));
      !why.empty())
    process_.Warn("No other server or sentinel can work with this one: " + why);
  ticks_.min_replicas = 0;
  open_master_ = HasOpenMaster().value_or(false);
  open_master_changed_ = false;
  GuardPort(config);
  // A node that is alone goes with its machine's address. Any other refuses to.
  if (placement_.members.size() == 1 && placement_.join.empty()) {
    Placement moved = placement_;
    moved.members[0].address = Alone().members[0].address;
    auto node = OpenNode(config, moved);
    if (moved.address() == placement_.address()) return node;
    if (node.ok()) {
      if (absl::Status s = folder_.Save(placement_ = moved); !s.ok()) return s;
    }
    if (!absl::IsFailedPrecondition(node.status())) return node;
  }
  if (const int recorded = placement_.address().port;
      addresses_.port() != 0 && recorded != addresses_.announced_port() &&
      !placement_.name.ends_with(absl::StrCat("-", recorded))) {
    return absl::FailedPreconditionError(
        absl::StrCat("the group of ", folder_.data_dir(),
                     " knows this server at port ", recorded,
                     ", the second port of an earlier vigil-server. Run that "
                     "version, and copy the keys "
                     "with a client to a new group that has another dir"));
  }
  return OpenNode(config, placement_);
}

absl::StatusOr<std::unique_ptr<Node>> Membership::OpenNode(
    const Config& config, const Placement& placement) {
  Options options = OptionsFor(config, placement);
  if (!options.is_private())
    options.security =
        secret_.Load(folder_.secret_file(), SecurityOf(access()));
  auto node = OpenOnSharedPort(
      port_, options,
      {.timeout = absl::InfiniteDuration(), .cancel = process_.stopping()});
  if (!node.ok()) return node;
  const NodeStatus status = (*node)->status();
  if (open_master_ && IsOneOfSeveralVoters(status))
    return absl::FailedPreconditionError(
        "this server votes, so it can have a password only if its master has "
        "one, or if all have a group-secret");
  if (absl::Status s = secret_.CheckStart(status); !s.ok()) return s;
  return node;
}

absl::StatusOr<Membership::Target> Membership::Following(
    const Endpoint& master, const NodeStatus* own) const {
  const Credentials credentials = CredentialsOf(/*as_replica=*/true);
  auto connection = ServerConnection::Open(master, credentials);
  if (!connection.ok()) return connection.status();
  const absl::StatusOr<ServerInfo> info = connection->Info();
  if (!info.ok()) return info.status();
  if (connection->has_no_password() && !access().Text("masterauth").empty() &&
      config_.Text("group-secret").empty()) {
    process_.Warn(
        master.ToString() +
        " asks for no password, and this server has a masterauth. It can sync "
        "only if both have the same masterauth, or group-secret");
  }
  const std::string join = info->Text("address");
  std::string route = connection->local_host();
  const bool only_local =
      IsLoopback(Endpoint::Parse(join).value_or(Endpoint{}).host);
  if (only_local && !IsThisMachine(master.host)) {
    return absl::FailedPreconditionError(absl::StrCat(
        master.ToString(), " takes replicas only on its own machine, at ", join,
        ". If it was started before that machine had an address, restart it; "
        "or give it replica-announce-ip"));
  }
  // The other nodes may be on other machines, if that one expects them to be.
  if (IsLoopback(route) && !only_local) route.clear();
  Placement placement =
      Placement::Of({addresses_.OwnHost(route), addresses_.announced_port()});
  if (own != nullptr && !provisional_) {
    const std::string& name = own->server.node_id;
    if (join == own->server.address)
      return absl::InvalidArgumentError("that is this server itself");
    if (info->HasMember(name)) {
      if (own->role.role != NodeRole::kMaster)
        return absl::AlreadyExistsError("");
      if (own->members.size() > 1) {
        return absl::FailedPreconditionError(
            "that is a replica of this server; use FAILOVER TO");
      }
      placement = {.name = name, .members = {{name, own->server.address}}};
    }
  }
  placement.join = join;
  return Target{*info, placement};
}

absl::Status Membership::ReplicaOf(Node& node,
                                   const std::optional<Endpoint>& master,
                                   Ack ack) {
  if (addresses_.port() == 0)
    return absl::FailedPreconditionError("a replica needs a TCP port");
  absl::Status done =
      absl::UnavailableError("this server is changing its role already");
  if (!replicaof_mutex_.TryLock()) return done;
  if (!wants_reopen()) {
    const NodeStatus status = node.status();
    done = master ? Follow(*master, status, ack) : Promote(node, status);
  }
  replicaof_mutex_.Unlock();
  return done;
}

absl::Status Membership::Follow(const Endpoint& master,
                                const NodeStatus& status, Ack ack) {
  const absl::StatusOr<Target> target = Following(master, &status);
  if (!target.ok()) return target.status();
  if (IsOneOfSeveralVoters(status) && !target->info.HasExpelled(status)) {
    return absl::FailedPreconditionError(
        "this server votes in another group; remove it there first, with "
        "vigil-cli member remove");
  }
  // A member that has lost its disk is claimed without an operator. What it has
  // promised meanwhile that no failover loses, only an operator may give up.
  const bool only_if_empty =
      target->info.HasMember(status.server.node_id) &&
      (ack.level == Ack::kQuorum || ack.level == Ack::kQuorumDurable);
  if (only_if_empty && status.keys != 0) {
    return absl::FailedPreconditionError(
        "this server has acknowledged quorum writes while it was apart from "
        "its "
        "group. Copy the keys that you need, and send it FLUSHALL");
  }
  ScheduleMove(target->placement, OldData::kSetAside, only_if_empty);
  return absl::OkStatus();
}

absl::Status Membership::Promote(Node& node, const NodeStatus& status) {
  if (status.role.role == NodeRole::kMaster) return absl::OkStatus();
  if (IsOneOfSeveralVoters(status)) {
    if (status.linked) return node.admin().Failover(status.server.node_id);
    return absl::FailedPreconditionError(absl::StrCat(
        "this server does not reach its master. The others may only be cut off "
        "from it, and would lose their writes. If they are gone for good, run: "
        "vigil-cli --address ",
        status.server.address, " recover"));
  }
  if (Votes(status.kind))
    return absl::UnavailableError("this server is about to become master");
  // It has no vote to win, so it begins a group of its own with the data.
  if (provisional_ || status.lineage.empty()) {
    ScheduleMove(Alone(), OldData::kNone);
    return absl::OkStatus();
  }
  const absl::Status copied =
      folder_.BackUp(node, {.cancel = process_.stopping()});
  if (copied.ok()) ScheduleMove(Alone(), OldData::kTakeAlong);
  return copied;
}

void Membership::ScheduleMove(Placement to, OldData old, bool only_if_empty) {
  to.replicaof = config_.Text("replicaof");
  const MutexLock lock(mutex_);
  move_ = Move{std::move(to), old, only_if_empty};
}

std::optional<Membership::Move> Membership::TakeMove() {
  const MutexLock lock(mutex_);
  return std::exchange(move_, std::nullopt);
}

Config Membership::access() const {
  const MutexLock lock(mutex_);
  return access_;
}

bool Membership::wants_reopen() const {
  const MutexLock lock(mutex_);
  return move_.has_value() || open_master_changed_;
}

void Membership::BeforeClose(Node& node) {
  // The next start may have another password.
  if (addresses_.port() != 0) secret_.Finish(node).IgnoreError();
  const bool empty = provisional_ || node.status().keys == 0;
  const MutexLock lock(mutex_);
  if (!move_ || move_->old != OldData::kSetAside) return;
  if (empty) {
    move_->old = OldData::kNone;
  } else if (move_->only_if_empty) {
    move_.reset();  // a write came between the decision and the end of the port
  }
}

bool Membership::Prepare(Node& node) {
  if (addresses_.port() == 0) return true;
  const NodeStatus status = node.status();
  // Until a group has formed, sentinel.conf can be corrected.
  if (std::exchange(ticks_.first, false) && monitor_ && HasNoData(status) &&
      !placement_.HasSameMembers(*Among(*monitor_))) {
    ScheduleMove(*Among(*monitor_), OldData::kSetAside);
  } else if (placement_.replicaof != config_.Text("replicaof")) {
    ObeyDirective(node, status);
  }
  if (wants_reopen()) return false;
  if (!provisional_) AdjustOptions(node, status);
  // A master that is to be a replica would take writes, and then set them aside.
  return placement_.replicaof == config_.Text("replicaof") ||
         !config_.replicaof() || !Votes(status.kind) || provisional_;
}

void Membership::Tick(Node& node) {
  if (addresses_.port() == 0 || wants_reopen()) return;
  const NodeStatus status = node.status();
  if (placement_.replicaof != config_.Text("replicaof"))
    ObeyDirective(node, status);
  if (provisional_ || wants_reopen()) return;
  AdjustOptions(node, status);
  process_.WarnOnce("The change of the password is not finished",
                    secret_.Finish(node), ticks_.secret);
  if (!Votes(status.kind) && !status.linked)
    open_master_changed_ = HasOpenMaster() == !open_master_;
  if (status.linked && !status.syncing && !status.role.master.empty() &&
      FindMember(status, placement_.name) == nullptr)
    Enlist(status);
  if (Votes(status.kind)) ClaimStrays(status);
  if (status.linked || status.role.role == NodeRole::kMaster) return;
  if (HasNoData(status)) {
    FindGroup();
  } else if (!status.refusal.empty()) {
    WarnIfExpelled(status);
  }
}

void Membership::FindGroup() {
  std::vector<Endpoint> others;
  if (monitor_) {
    others = monitor_->servers;
  } else if (const std::optional<Endpoint> master = config_.replicaof()) {
    others = {*master};
  }
  for (const Endpoint& other : others) {
    const absl::StatusOr<ServerInfo> info = Ask(other);
    if (!info.ok()) continue;
    const auto instead = placement_.Reconciled(*info, monitor_.has_value());
    if (!instead) continue;
    process_.Notice("This server takes the members of " + other.ToString() +
                    ", which are not those of its own files");
    return ScheduleMove(*instead, OldData::kSetAside);
  }
}

// It does not rejoin by itself. If the recovery was a mistake, this server may have
// been part of a working majority, whose writes only it and its peers still have.
void Membership::WarnIfExpelled(const NodeStatus& status) {
  if (!ticks_.expelled.ok()) return;
  for (const MemberStatus& member : status.members) {
    const Endpoint at = RedisAddressOf(member);
    const auto info = Ask(at);
    if (!info.ok() || !info->HasExpelled(status)) continue;
    return process_.WarnOnce("The group was recovered without this server",
                             absl::FailedPreconditionError(absl::StrCat(
                                 "it keeps its data, and gets no new writes. "
                                 "To copy the group's data "
                                 "instead, send it REPLICAOF ",
                                 at.host, " ", at.port)),
                             ticks_.expelled);
  }
}

// Where the members vote, `replicaof` only says who was master once.
void Membership::ObeyDirective(Node& node, const NodeStatus& status) {
  absl::Status done =
      IsOneOfSeveralVoters(status)
          ? absl::OkStatus()
          : ReplicaOf(node, config_.replicaof(), config_.PortOptions().ack);
  if (wants_reopen()) return;
  if (done.ok() || absl::IsAlreadyExists(done)) {
    placement_.replicaof = config_.Text("replicaof");
    done = folder_.Save(placement_);
  }
  process_.WarnOnce(Votes(status.kind)
                        ? "No client is served until replicaof can be obeyed"
                        : "Cannot obey replicaof yet",
                    done, ticks_.following);
}

// Whether it votes is a sentinel's decision.
void Membership::Enlist(const NodeStatus& status) {
  ClientOptions options = ClientCredentials();
  options.addresses = {status.role.master_address};
  options.timeout = kStepTimeout;
  const auto master = Client::Connect(options, kStepTimeout);
  const absl::Status added = master.ok() ? (*master)->admin().AddReadReplica(
                                               placement_.name, kStepTimeout)
                                         : master.status();
  if (!absl::IsAlreadyExists(added))
    process_.WarnOnce("Not recorded as a replica yet", added, ticks_.enlisting);
}

// A member that has lost its disk knows only its redis.conf: it takes itself for a
// master, or waits for one that may be gone. (Redis: +convert-to-slave.)
void Membership::ClaimStrays(const NodeStatus& status) {
  for (const PeerStatus& peer : status.peers) {
    const MemberStatus* const member = FindMember(status, peer.name);
    if (member == nullptr || !Votes(member->kind) ||
        (!peer.sdown && peer.refusal.empty()) ||
        process_.stopping().stop_requested())
      continue;
    const Endpoint at = RedisAddressOf(*member);
    auto connection =
        ServerConnection::Open(at, CredentialsOf(IsReplica(placement_)));
    const auto info =
        connection.ok() ? connection->Info() : connection.status();
    if (!info.ok() || !info->MayBeClaimedAs(member->name)) continue;
    const auto told =
        connection->Call({"REPLICAOF", placement_.address().host,
                          absl::StrCat(addresses_.announced_port())});
    process_.WarnOnce("A server that has lost its data does not rejoin",
                      told.status(), ticks_.claiming);
    if (told.ok() && *told == "OK")
      process_.Warn(at.ToString() +
                    " has lost its data, and was told to rejoin");
  }
}

void Membership::AdjustOptions(Node& node, const NodeStatus& status) {
  OptionChanges changes;
  if (ticks_.wants_first_term && !status.role.master.empty()) {
    ticks_.wants_first_term = false;
    changes.priority = config_.NodeOptions().priority;
  }
  const int reachable = static_cast<int>(
      std::min<int64_t>({config_.NodeOptions().min_replicas_to_write,
                         CountVoters(status) - 1, kOtherVotersMax}));
  if (reachable > ticks_.min_replicas)
    changes.min_replicas_to_write = reachable;
  if (!changes.priority && !changes.min_replicas_to_write) return;
  if (node.admin().SetOptions(changes).ok())
    ticks_.min_replicas = std::max(ticks_.min_replicas, reachable);
}

}  // namespace vigil::redis
