#include "vigil/tools/server/membership.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "vigil/client.h"

namespace vigil::redis {
namespace {

using OldData = NodeFolder::OldData;

constexpr int kOtherVotersMax = 6;
constexpr absl::Duration kStepTimeout = absl::Seconds(1);

bool Votes(MemberKind kind) {
  return kind != MemberKind::kReadReplica && kind != MemberKind::kNewcomer;
}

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
      passwords_{config.Text("requirepass"), config.Text("masterauth")} {
  for (const MonitorConfig& monitor : sentinel.monitors) {
    if (Among(monitor)) monitor_ = monitor;
  }
  ticks_.wants_first_term =
      monitor_ && !config.replicaof() && config.Number("replica-priority") > 0;
}

const std::string& Membership::Passwords::Shared(bool as_replica) const {
  return own.empty() || (as_replica && !master.empty()) ? master : own;
}

bool Membership::IsReplica(const Placement& placement) const {
  return !placement.join.empty() ||
         (placement.members.size() > 1 && config_.replicaof());
}

Credentials Membership::CredentialsOf(bool as_replica) const {
  const std::lock_guard lock(mutex_);
  return {passwords_.Shared(as_replica), addresses_.tls()};
}

SecurityOptions Membership::SecurityOf(const std::string& password) const {
  SecurityOptions security{.tls = addresses_.tls()};
  std::string secret = config_.Text("group-secret");
  if (secret.empty()) secret = SecretOf(password);
  if (!secret.empty()) security.secrets = {secret};
  return security;
}

// The node's port must not stay open to those whom the Redis port now refuses.
absl::Status Membership::SetPasswords(Node& node, const Config& config) {
  const Passwords next{config.Text("requirepass"), config.Text("masterauth")};
  const bool as_replica = IsReplica(placement_);
  const SecurityOptions security = SecurityOf(next.Shared(as_replica));
  if (addresses_.port() != 0 &&
      security.secrets !=
          SecurityOf(CredentialsOf(as_replica).password).secrets) {
    if (node.status().members.size() > 1) {
      return absl::FailedPreconditionError(
          "the servers of this group prove themselves to each other with this "
          "password. Change it in their files and restart them all; or give "
          "them a group-secret, and it can change at any time");
    }
    if (absl::Status s = node.UpdateSecurity(security); !s.ok()) return s;
  }
  const std::lock_guard lock(mutex_);
  passwords_ = next;
  return absl::OkStatus();
}

std::optional<Placement> Membership::Among(const MonitorConfig& monitor) const {
  return Placement::Among(
      monitor, addresses_.announced_port(), addresses_.offset(),
      [&](const std::string& host) { return addresses_.IsOwnHost(host); });
}

absl::StatusOr<ServerInfo> Membership::Ask(const Endpoint& server) const {
  if (process_.stopping().stop_requested()) return absl::CancelledError("");
  auto connection =
      ServerConnection::Open(server, CredentialsOf(IsReplica(placement_)));
  return connection.ok() ? connection->Info() : connection.status();
}

Placement Membership::Alone() const {
  return Placement::Of({addresses_.OwnHost(), addresses_.announced_port()},
                       addresses_.offset());
}

// At the start of the process.
absl::Status Membership::Place() {
  if (const auto unread = folder_.UnreadData(); !unread.empty()) {
    process_.Warn(absl::StrCat("This server starts empty, in ",
                               folder_.data_dir(), ". It does not read ",
                               absl::StrJoin(unread, ", ")));
  }
  if (absl::Status s = folder_.Create(); !s.ok()) return s;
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
    placement_ = *following;
  } else {
    placement_ = Alone();
    placement_.join =
        Endpoint{master->host, master->port + addresses_.offset()}.ToString();
    provisional_ = true;
    return absl::OkStatus();
  }
  placement_.replicaof = config_.Text("replicaof");
  return folder_.Save(placement_);
}

Options Membership::OptionsFor(const Config& config,
                               const Placement& placement) const {
  Options options = config.NodeOptions();
  if (!provisional_) options.data_dir = folder_.data_dir();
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
  options.listen = Endpoint{addresses_.ListenHost(host),
                            addresses_.port() + addresses_.offset()}
                       .ToString();
  options.labels[kRedisLabel] =
      Endpoint{host, addresses_.announced_port()}.ToString();
  options.security = SecurityOf(CredentialsOf(IsReplica(placement)).password);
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
  if (const int own = addresses_.port() + addresses_.offset();
      addresses_.port() != 0 && (own < 1 || own > 65535)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the port for other servers would be ", own,
        "; give all servers and sentinels another group-port-offset"));
  }
  if (placement_.name.empty()) {
    if (absl::Status s = Place(); !s.ok()) return s;
  }
  // No lock: there is no node, and so no ReplicaOf.
  if (const std::optional<Move> move = std::exchange(move_, std::nullopt)) {
    placement_ = move->to;
    provisional_ = false;
    const auto aside =
        folder_.Replace(placement_, OptionsFor(config, placement_), move->old);
    if (!aside.ok()) return aside.status();
    if (!aside->empty())
      process_.Warn("This server joins another group. Its former data are in " +
                    *aside + ", which you may remove");
  }
  ticks_.min_replicas = 0;
  const WorkOptions work{.timeout = absl::InfiniteDuration(),
                         .cancel = process_.stopping()};
  // A node that is alone goes with its machine's address. Any other refuses to.
  if (placement_.members.size() == 1 && placement_.join.empty()) {
    Placement moved = placement_;
    moved.members[0].address = Alone().members[0].address;
    auto node = Node::Open(OptionsFor(config, moved), work);
    if (moved.address() == placement_.address()) return node;
    if (node.ok()) {
      if (absl::Status s = folder_.Save(placement_ = moved); !s.ok()) return s;
    }
    if (!absl::IsFailedPrecondition(node.status())) return node;
  }
  return Node::Open(OptionsFor(config, placement_), work);
}

absl::StatusOr<Placement> Membership::Following(const Endpoint& master,
                                                const NodeStatus* own) const {
  const Credentials credentials = CredentialsOf(/*as_replica=*/true);
  auto connection = ServerConnection::Open(master, credentials);
  if (!connection.ok()) return connection.status();
  const absl::StatusOr<ServerInfo> info = connection->Info();
  if (!info.ok()) return info.status();
  if (connection->has_no_password() && config_.Text("group-secret").empty()) {
    process_.Warn(master.ToString() +
                  " asks for no password, and this server has one. It can sync "
                  "only if both have the same masterauth, or group-secret");
  }
  const std::string join = info->Text("address");
  std::string route = connection->local_host();
  // The other nodes may be on other machines, if that one expects them to be.
  if (IsLoopback(route) &&
      !IsLoopback(Endpoint::Parse(join).value_or(Endpoint{}).host))
    route.clear();
  Placement placement =
      Placement::Of({addresses_.OwnHost(route), addresses_.announced_port()},
                    addresses_.offset());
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
  return placement;
}

absl::Status Membership::ReplicaOf(Node& node,
                                   const std::optional<Endpoint>& master) {
  const std::unique_lock only(replicaof_mutex_, std::try_to_lock);
  if (!only || wants_reopen())
    return absl::UnavailableError("this server is changing its role already");
  if (addresses_.port() == 0)
    return absl::FailedPreconditionError("a replica needs a TCP port");
  const NodeStatus status = node.status();
  if (!master) return Promote(node, status);
  const absl::StatusOr<Placement> following = Following(*master, &status);
  if (!following.ok()) return following.status();
  if (IsOneOfSeveralVoters(status)) {
    return absl::FailedPreconditionError(
        "this server votes in another group; remove it there first, with "
        "vigil-cli member remove");
  }
  ScheduleMove(*following, OldData::kSetAside);
  return absl::OkStatus();
}

absl::Status Membership::Promote(Node& node, const NodeStatus& status) {
  if (status.role.role == NodeRole::kMaster) return absl::OkStatus();
  if (IsOneOfSeveralVoters(status)) {
    if (status.linked) return node.Failover(status.server.node_id);
    return node.Recover({.timeout = absl::Seconds(10)}).status();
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

void Membership::ScheduleMove(Placement to, OldData old) {
  to.replicaof = config_.Text("replicaof");
  const std::lock_guard lock(mutex_);
  move_ = Move{std::move(to), old};
}

std::string Membership::masterauth() const {
  const std::lock_guard lock(mutex_);
  return passwords_.master;
}

bool Membership::wants_reopen() const {
  const std::lock_guard lock(mutex_);
  return move_.has_value();
}

void Membership::BeforeClose(const Node& node) {
  const std::lock_guard lock(mutex_);
  if (move_ && move_->old == OldData::kSetAside &&
      (provisional_ || node.status().keys == 0))
    move_->old = OldData::kNone;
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
  if (status.linked && !status.syncing && !status.role.master.empty() &&
      FindMember(status, placement_.name) == nullptr)
    Enlist(status);
  if (Votes(status.kind)) ClaimStrays(status);
  if (status.linked || status.role.role == NodeRole::kMaster) return;
  if (HasNoData(status)) {
    FindGroup();
  } else if (!status.refusal.empty()) {
    RejoinIfExpelled(status);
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

// Its group was recovered without it (REPLICAOF NO ONE), so it would serve its old
// data for ever. Redis' sentinels make such a server a replica, too.
void Membership::RejoinIfExpelled(const NodeStatus& status) {
  for (const MemberStatus& member : status.members) {
    const auto info = Ask(RedisAddressOf(member, addresses_.offset()));
    // A former master that is cut off may not know of this member yet.
    if (info.ok() && info->is_master() && !info->HasMember(placement_.name) &&
        std::cmp_greater(info->Number("members_version"),
                         status.members_version) &&
        info->Text("master_replid") == status.lineage)
      return ScheduleMove(placement_.Joining(*info), OldData::kSetAside);
  }
}

// Where the members vote, `replicaof` only says who was master once.
void Membership::ObeyDirective(Node& node, const NodeStatus& status) {
  absl::Status done = IsOneOfSeveralVoters(status)
                          ? absl::OkStatus()
                          : ReplicaOf(node, config_.replicaof());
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
  const Options own = OptionsFor(config_, placement_);
  const std::vector<std::string>& secrets = own.security.secrets;
  const auto master =
      Client::Connect({.addresses = {status.role.master_address},
                       .secret = secrets.empty() ? "" : secrets[0],
                       .tls = own.security.tls,
                       .timeout = kStepTimeout},
                      kStepTimeout);
  const absl::Status added =
      master.ok() ? (*master)->AddReadReplica(placement_.name, kStepTimeout)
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
    const Endpoint at = RedisAddressOf(*member, addresses_.offset());
    auto connection =
        ServerConnection::Open(at, CredentialsOf(IsReplica(placement_)));
    const auto info =
        connection.ok() ? connection->Info() : connection.status();
    if (!info.ok() || !info->IsStray()) continue;
    const auto told =
        connection->Call({"REPLICAOF", placement_.address().host,
                          absl::StrCat(addresses_.announced_port())});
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
      std::min<int64_t>({config_.Number("min-replicas-to-write"),
                         CountVoters(status) - 1, kOtherVotersMax}));
  if (reachable > ticks_.min_replicas)
    changes.min_replicas_to_write = reachable;
  if (!changes.priority && !changes.min_replicas_to_write) return;
  if (node.SetOptions(changes).ok())
    ticks_.min_replicas = std::max(ticks_.min_replicas, reachable);
}

}  // namespace vigil::redis
