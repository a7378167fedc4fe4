#include "vigil/server/node_access.h"

#include <algorithm>
#include <utility>

#include "vigil/redis/config/deployment.h"
#include "vigil/server/peers/addresses.h"
#include "vigil/server/peers/group_access.h"
#include "vigil/server/peers/openssl_hash_proof.h"
#include "vigil/witness.h"

namespace vigil::redis {

Config NodeAccess::config() const {
  const MutexLock lock(mutex_);
  return config_;
}

Config NodeAccess::Completed(const Config& from) const {
  const MutexLock lock(mutex_);
  return WithLogin(from, offered_);
}

SecurityOptions NodeAccess::SecurityOf(const Config& from) const {
  SecurityOptions security =
      open_master_ ? OpenSecurityOf(from) : GroupSecurityOf(Completed(from), is_replica_);
  if (!security.tls) security.tls = optional_tls();
  const std::string foreign = ForeignSecretOf(from);
  const MutexLock lock(mutex_);
  if (foreign == unneeded_secret_) std::erase(security.secrets, foreign);
  return security;
}

ServerCredentials NodeAccess::LoginOf(const Config& from) const {
  ServerCredentials login = GroupCredentialsOf(from, /*as_replica=*/true);
  if (!login.tls) login.tls = optional_tls();
  return login;
}

std::string NodeAccess::SetUnneededSecret(std::string secret) {
  const MutexLock lock(mutex_);
  return std::exchange(unneeded_secret_, std::move(secret));
}

std::optional<TlsOptions> NodeAccess::optional_tls() const {
  const MutexLock lock(mutex_);
  return optional_tls_;
}

SecurityOptions NodeAccess::ProbeSecurity() const {
  SecurityOptions security = GroupSecurityOf(config(), /*as_replica=*/true);
  if (!security.tls) security.tls = optional_tls();
  return security;
}

ClientOptions NodeAccess::ClientCredentials() const { return ClientOf(SecurityOf(config())); }

std::string NodeAccess::witness_secret() const {
  const MutexLock lock(mutex_);
  if (common_secret_ == kPublicSecret) return kPublicSecret;
  return config_.Text("group-secret").empty() ? WitnessSecret(common_secret_) : "";
}

void NodeAccess::Refresh(const std::vector<MemberStatus>& members) {
  const auto is_local = [](const MemberStatus& each) {
    return IsLoopback(RedisAddressOf(each).host);
  };
  const std::string common = secret_.CommonSecret();
  // The Redis port's protected mode ends as soon as a password is set. But the node still accepts
  // peers without a password until the other voters have the password too. So if all members are on
  // this machine, keep refusing remote connections to the node during that time.
  const bool is_exposed = common == kPublicSecret && std::ranges::all_of(members, is_local);
  const MutexLock lock(mutex_);
  common_secret_ = common;
  const bool is_protected =
      Addresses(config_).is_protected() || (is_exposed && config_.Flag("protected-mode"));
  port_.SetRemovedCommands(RemovedCommandsOf(config_));
  using enum PortSwitch::Hosts;
  port_.Admit(open_master_ ? kNone : is_protected ? kLocal : kAll);
}

absl::StatusOr<ServerInfo> NodeAccess::Ask(const Endpoint& server) const {
  const Config present = Completed(config());
  const ServerCredentials login = LoginOf(present);
  auto connection = ServerConnection::Open(server, login);
  if (!connection.ok()) return connection.status();
  if (connection->has_no_password() && !present.Text("masterauth").empty() &&
      present.Text("group-secret").empty() && witness_secret() != kPublicSecret &&
      connection->Call({"REPLCONF", "WITNESS"}).value_or("") == kPublicSecret)
    return absl::FailedPreconditionError(
        "it asks for no password, and this server has a masterauth. Give both the same masterauth, "
        "or group-secret");
  auto info = connection->Info();
  if (absl::IsFailedPrecondition(info.status()) && connection->IsRedis())
    return absl::UnimplementedError(server.ToString() + " is a Redis");
  // Offer the password, in case the server has only its hash and cannot derive the group's secret.
  // This reveals nothing new, because the server has just received the password in AUTH.
  if (info.ok() && !present.Text("masterauth").empty() && present.Text("group-secret").empty())
    connection->Call({"REPLCONF", "MASTERAUTH", login.user, login.password}).IgnoreError();
  return info;
}

// Uses HELLO, which needs no login and which a LoadingPort answers with LOADING.
bool NodeAccess::IsLoading(const Endpoint& server) const {
  auto connection = ServerConnection::Open(server, {.tls = LoginOf(config()).tls});
  if (!connection.ok() || !connection->Send(EncodeRequest({"HELLO"})).ok()) return false;
  const absl::StatusOr<Response> response = connection->ReadResponse();
  return response.ok() && response->is_error && response->text().starts_with("LOADING");
}

std::optional<bool> NodeAccess::AskIfMasterIsOpen() const {
  const Config present = config();
  if (!is_replica_ || !operators_master_ || present.Text("requirepass").empty() ||
      !present.Text("masterauth").empty() || !present.Text("group-secret").empty())
    return false;
  const auto connection = ServerConnection::Open(*operators_master_, LoginOf(present));
  if (!connection.ok()) return std::nullopt;
  return connection->has_no_password();
}

SecurityOptions NodeAccess::Prepare(const PlacementState& placement_state,
                                    const std::string& secret_file) {
  const Config present = config();
  is_replica_ = !placement_state.master.empty();
  open_master_ = shut_out_ = false;
  // Recheck optional certificates, so that expired ones do not stop a server that can run without
  // TLS.
  if (optional_tls()) {
    const std::optional<TlsOptions> usable = OptionalTlsOf(present, process_);
    const MutexLock lock(mutex_);
    optional_tls_ = usable;
  }
  if (AwaitsPassword(Completed(present))) {
    process_.Notice(
        "This server has no masterauth. It takes that of the first server which logs in as an "
        "administrator, or as its masteruser");
  } else if (const std::string why = WhyLocked(Completed(present), is_replica_); !why.empty()) {
    process_.Warn("No other server or sentinel can work with this one: " + why);
  }
  // Check whether the master named by the operator has no password. Skip that if this node accepts
  // peers without a password anyway, as a voter does while the group gets its first password.
  const bool is_open = IsOpen(secret_.Load(secret_file, SecurityOf(present)));
  operators_master_ =
      Endpoint::Parse(placement_state.follows_operator() && !is_open ? placement_state.master : "");
  open_master_ = AskIfMasterIsOpen().value_or(false);
  const std::string foreign = ForeignSecretOf(present);
  SetUnneededSecret(secret_.HadDropped(foreign) ? foreign : "");
  const SecurityOptions security = secret_.Load(secret_file, SecurityOf(present));
  Refresh({});
  // If the server has just got its first password but the node still accepts peers without one,
  // block the port until Start() has checked whether any voter lacks the password.
  if (IsOpen(security) && !IsOpen(SecurityOf(present))) port_.Admit(PortSwitch::Hosts::kNone);
  return security;
}

absl::Status NodeAccess::Start(Node& node) {
  const NodeStatus status = node.status();
  if (open_master_ && FactsOf(node).shares_votes())
    return absl::FailedPreconditionError(
        "this server votes, so it needs a masterauth beside its requirepass");
  const absl::Status started = secret_.Start(node, AwaitsPassword(config()));
  if (started.ok()) Refresh(status.members);
  return started;
}

absl::Status NodeAccess::Set(Node& node, const Config& changed) {
  const MutexLock turn(turn_);
  const SecurityOptions before = SecurityOf(config());
  SecurityOptions security = SecurityOf(changed);
  // A running node cannot turn TLS off, so it keeps the old certificates if the new ones are
  // unusable.
  const std::optional<TlsOptions> renewed =
      optional_tls() ? OptionalTlsOf(changed, process_) : std::nullopt;
  if (renewed) security.tls = renewed;
  if (Addresses(changed).port() != 0 &&
      (security.secrets != before.secrets || security.tls != before.tls)) {
    if (absl::Status s = secret_.Set(node, security); !s.ok()) return s;
  }
  {
    const MutexLock lock(mutex_);
    config_ = changed;
    if (renewed) optional_tls_ = renewed;
  }
  Refresh(node.status().members);
  return absl::OkStatus();
}

absl::Status NodeAccess::OnDetached(Node& node) {
  const MutexLock turn(turn_);
  const SecurityOptions before = SecurityOf(config());
  SetUnneededSecret("");
  const SecurityOptions after = [&] {
    SecurityOptions security = GroupSecurityOf(Completed(config()), /*as_replica=*/false);
    security.tls = before.tls;
    return security;
  }();
  if (after.secrets != before.secrets) {
    if (absl::Status s = secret_.Set(node, after); !s.ok()) return s;
  }
  // Clear the flags last, so that the port admits calls only after the node has its secret.
  is_replica_ = open_master_ = false;
  return absl::OkStatus();
}

void NodeAccess::Offer(std::string_view user, std::string_view password) {
  const ServerCredentials login{std::string(user), std::string(password)};
  const MutexLock lock(mutex_);
  if (!AwaitsPassword(config_) || !AwaitsPassword(WithLogin(config_, offered_)) ||
      AwaitsPassword(WithLogin(config_, login)))
    return;
  offered_ = login;
  has_offer_ = true;
}

void NodeAccess::OfferTo(const Endpoint& server) {
  const MutexLock lock(mutex_);
  offer_to_ = server;
}

void NodeAccess::TakeOffer(Node& node) {
  if (!has_offer_.exchange(false)) return;
  const MutexLock turn(turn_);
  if (!secret_.Set(node, SecurityOf(config())).ok()) has_offer_ = true;
}

void NodeAccess::MakeOffers(const NodeStatus& status) {
  const auto offer = [&](const std::optional<Endpoint>& server) {
    if (!server) return;
    // A server that has only the password's hash needs the password itself to derive the group's
    // secret. Ask() sends the password. Send it only to the master that the operator named, or to a
    // server that proves that it has the hash.
    //
    // Send nothing if this server uses requirepass. The servers of such a deployment have their
    // password in plain text, so a server that rejects this node simply has a different password.
    const Config present = Completed(config());
    if (present.ValidRequirepass().empty() && !present.Text("masterauth").empty() &&
        (server == operators_master_ || ProvesHash(*server, LoginOf(present))))
      Ask(*server).IgnoreError();
  };
  offer([&] {
    const MutexLock lock(mutex_);
    return std::exchange(offer_to_, std::nullopt);
  }());
  const MonoTime now = SystemClock().Mono();
  if (now < next_offers_) return;
  next_offers_ = now + absl::Seconds(1);
  for (const PeerStatus& peer : status.peers) {
    if (peer.refusal_reason == Reason::kWrongSecret) offer(Endpoint::Parse(peer.address));
  }
}

std::optional<bool> NodeAccess::AskIfNeeded(const std::string& secret,
                                            const NodeStatus& status) const {
  if (CountRefusingVoters(status) > 0) return true;
  if (status.role.role == NodeRole::kMaster) return false;
  if (status.role.master_address.empty()) {
    // No master is known. A voter postpones the decision until a master has been elected. A node
    // without a vote keeps the secret, because it may need the secret to find its group.
    return Votes(status.kind) ? std::nullopt : std::optional(true);
  }
  ClientOptions client = ClientCredentials();
  client.addresses = {status.role.master_address};
  client.secret = secret;
  const absl::Status login = Client::Connect(client, absl::Seconds(1)).status();
  if (login.ok() || absl::IsUnauthenticated(login)) return login.ok();
  return std::nullopt;
}

void NodeAccess::ReviewForeignSecret(Node& node, const NodeStatus& status) {
  const std::string foreign = ForeignSecretOf(config());
  if (foreign.empty() || SystemClock().Mono() < next_review_) return;
  const std::optional<bool> is_needed = AskIfNeeded(foreign, status);
  next_review_ = SystemClock().Mono() + absl::Seconds(2);
  if (!is_needed) return;
  const MutexLock turn(turn_);
  const std::string unneeded = *is_needed ? "" : foreign;
  const std::string before = SetUnneededSecret(unneeded);
  // Add or drop the secret that is derived from masterauth. Dropping it cuts off no voter, because
  // `secret_` keeps a former secret until all other voters accept a current one.
  if (before != unneeded && !secret_.Set(node, SecurityOf(config())).ok())
    SetUnneededSecret(before);
}

bool NodeAccess::Tick(Node& node, const NodeStatus& status) {
  TakeOffer(node);
  MakeOffers(status);
  ReviewForeignSecret(node, status);
  process_.WarnOnce("The change of the password is not finished", secret_.Finish(node, status),
                    last_error_);
  Refresh(status.members);
  if (!shut_out_.exchange(IsShutOut(status)) && shut_out_)
    process_.Warn(
        "Most servers of the group have another password. This one takes no writes, and rejoins "
        "when you give it their masterauth");
  return !Votes(status.kind) && !status.linked && AskIfMasterIsOpen() == !open_master_;
}

}  // namespace vigil::redis
