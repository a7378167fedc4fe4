#include "vigil/redis/session/client_connection.h"

#include <optional>
#include <span>
#include <string>
#include <utility>

#include "engine/command/command.h"
#include "vigil/redis/resp/text.h"
#include "vigil/redis/session/ack_batch.h"

namespace vigil::redis {
namespace {

// Limits the memory that an unauthenticated client can occupy by never reading its replies.
constexpr size_t kUnauthenticatedOutputBytesMax = 64 << 10;

constexpr std::string_view kProtectedModeError =
    "DENIED Redis is running in protected mode: it has no password, and so accepts only clients on "
    "its own machine. Set a password (requirepass), or, if only trusted hosts reach this port, "
    "turn "
    "protected-mode off.";

// Returns the error with which a new connection is refused, or an empty string if it is accepted.
// May evict an unauthenticated client to make room.
std::string_view ConnectionRefusal(const ClientConnection& client) {
  const RedisServerOptions& options = client.options();
  Clients& clients = client.service().clients();
  // At max_clients, evict an unauthenticated client only if the port uses passwords or TLS.
  // Otherwise a client that has sent nothing yet is as legitimate as the new client.
  const bool may_evict = client.needs_auth() || options.tls_port;
  if (clients.size() > options.max_clients && !(may_evict && clients.EvictUnauthenticated()))
    return kMaxClientsError;
  if (options.protected_mode && client.user().nopass() && !client.mailbox().peer().is_local)
    return kProtectedModeError;
  return {};
}

bool MayKeepSubscriptions(const SessionState& state) {
  for (const ChannelKind topic : {kChannel, kPattern, kShardChannel}) {
    for (const std::string& name : state.subscriptions[topic]) {
      if (!state.login.user->AllowsChannel(name, topic == kPattern)) return false;
    }
  }
  return true;
}

}  // namespace

ClientConnection::ClientConnection(Service& service, Peer peer, std::function<void()> wake,
                                   absl::Time now, const Handoff* from)
    : service_(service),
      mailbox_(
          service.clients().Add(std::move(peer), from ? std::optional(from->id) : std::nullopt)),
      options_version_(service.options_version()),
      options_(service.options()),
      now_(now) {
  mailbox_->SetWake(std::move(wake));
  state_.login = service_.users().Anonymous();
  info_.connected_at = info_.active_at = now;
  PublishInfo();
  if (from) {
    RestoreFromHandoff(*from);
  } else {
    Admit();
  }
}

ClientConnection::~ClientConnection() {
  mailbox_->SetWake(nullptr);
  Reset();
  service_.clients().Remove(*mailbox_);
}

void ClientConnection::Admit() {
  if (const std::string_view refusal = ConnectionRefusal(*this); !refusal.empty()) {
    // A refused client is not registered as unauthenticated, because evicting it would free no
    // slot.
    NewReply().Error(refusal);
    CloseAfterReply();
    return service_.statistics().Add(Counter::kRejectedConnections);
  }
  service_.clients().AddUnauthenticated(*mailbox_);
  service_.statistics().Add(Counter::kConnections);
}

bool ClientConnection::CanHandOff() const {
  return service_.hands_off() && is_open() && !input_ended_ && !mailbox_->interrupted() &&
         !output_.held() && !needs_auth() && service_.users().IsCurrent(state_.login) &&
         state_.is_portable();
}

Handoff ClientConnection::HandOff() {
  Handoff next{.id = mailbox_->id(),
               .connected_at = info_.connected_at,
               .library = mailbox_->library(),
               .user = user().name(),
               .state = state_,
               .input = std::string(input_.bytes()),
               .output = std::string(output_.Sendable())};
  next.output += output_.tail();
  next.state.login.user = nullptr;
  next.state.last_write = {};
  return next;
}

void ClientConnection::RestoreFromHandoff(const Handoff& from) {
  never_authenticated_ = false;
  Login login = service_.users().Find(from.user);
  login.authenticated = from.state.login.authenticated;
  if (login.user == nullptr || login.needs_auth() ||
      from.state.database >= service_.limits().databases)
    return Close();
  state_ = from.state;
  state_.login = std::move(login);
  info_.connected_at = from.connected_at;
  mailbox_->SetLibrary(from.library);
  output_.tail() = from.output;
  for (std::string_view rest = from.input; !rest.empty();) {
    const std::span<char> space = input_.Space();
    const size_t size = rest.copy(space.data(), space.size());
    input_.Commit(size);
    rest.remove_prefix(size);
  }
}

void ClientConnection::RenewOptions() {
  options_version_ = service_.options_version();
  options_ = service_.options();
}

void ClientConnection::RenewLogin() {
  if (service_.users().Renew(state_.login) && MayKeepSubscriptions(state_)) return;
  // Close a subscriber immediately, so that it gets no messages pushed after it lost its
  // permission.
  if (state_.is_subscriber()) {
    Close();
  } else {
    CloseAfterReply();
  }
}

void ClientConnection::Reset() {
  for (const ChannelKind topic : {kChannel, kPattern, kShardChannel}) {
    for (const std::string& name : state_.subscriptions[topic])
      service_.channels().Unsubscribe(topic, name, *mailbox_);
  }
  if (state_.monitor) service_.clients().SetMonitor(*mailbox_, false);
  if (state_.tracking) service_.tracking().Stop(mailbox_->id());
  state_ = {};
  state_.login = service_.users().Anonymous();
}

Context ClientConnection::NewContext() const {
  const bool tracked = state_.tracking && state_.tracking->tracks_reads();
  const bool no_loop = state_.tracking && state_.tracking->no_loop;
  return {service_,
          nullptr,
          state_.database,
          tracked ? mailbox_->id() : 0,
          user().allows_everything() ? nullptr : state_.login.user,
          no_loop ? mailbox_->id() : 0,
          state_.no_touch};
}

Ack ClientConnection::AckFor(uint32_t flags) const {
  if ((flags & kAwaitsInSync) != 0 && (!state_.ack || IsQuorum(*state_.ack)))
    return internal::WithInSync(AckFor(flags & ~kAwaitsInSync));
  // Ordinary commands use the connection's durability level. Lock, queue, rate limiter and cache
  // commands (kRecipe) do so too if write-ack is a number of replicas, because a vigil-server with
  // that setting refuses quorum writes.
  if ((flags & kRecipe) == 0 || options_->ack.level() == Ack::kReplicas) return ack();
  // Cache commands (which lack kNeedsQuorum) also use the connection's level if the group may fail
  // over without a majority (available mode), because such a group refuses quorum writes. In the
  // remaining cases, use the level from CLIENT ACK if there is one, and otherwise a quorum.
  if ((flags & kNeedsQuorum) == 0 && service_.node() != nullptr &&
      service_.node()->admin().GetOptions().sentinel.failover_mode == FailoverMode::kAvailable)
    return ack();
  return internal::Resolve(state_.ack.value_or(Ack::kDefault), options_->ack, internal::kRecipeAck);
}

RunMode ClientConnection::run_mode(Ack ack) const {
  return {.ack = ack,
          .forward = options_->forward_writes,
          .manual_flush = options_->append_only && OnlyPersists(service_, ack)};
}

OwnedRun ClientConnection::NewJob(CommandQueue queue, bool is_exec) const {
  return {std::move(queue), NewContext(), is_exec, state_.protocol, max_output_bytes()};
}

void ClientConnection::SetTime(absl::Time now) {
  now_ = now;
  // The client counts as active if it has sent or read bytes since the last PublishInfo().
  if (input_.bytes().size() != info_.input_bytes || output_.size() < info_.output_bytes)
    NoteActivity();
}

void ClientConnection::PublishInfo(bool blocked, bool paused) {
  info_.name = state_.name;
  info_.user = user().name();
  info_.database = state_.database;
  info_.protocol = state_.protocol;
  info_.channels = state_.subscriptions[kChannel].size();
  info_.patterns = state_.subscriptions[kPattern].size();
  info_.shard_channels = state_.subscriptions[kShardChannel].size();
  info_.queued = state_.in_multi ? static_cast<int64_t>(state_.queue.size()) : -1;
  info_.input_bytes = input_.bytes().size();
  info_.output_bytes = output_.size();
  info_.blocked = blocked;
  info_.paused = paused;
  info_.monitor = state_.monitor;
  info_.no_evict = state_.no_evict;
  info_.no_touch = state_.no_touch;
  info_.watched = state_.queue.watched().size();
  mailbox_->SetInfo(info_);
}

size_t ClientConnection::max_output_bytes() const {
  if (needs_auth()) return kUnauthenticatedOutputBytesMax;
  const size_t limit = state_.has_subscriber_limits() ? options_->max_subscriber_output_bytes
                                                      : options_->max_output_bytes;
  return limit == 0 ? SIZE_MAX : limit;
}

void ClientConnection::EnforceLimits(size_t parser_bytes, Waits waits) {
  if (input_.bytes().size() + parser_bytes + state_.queue.memory_bytes() >
      options_->max_input_bytes) {
    Overflowed(Counter::kInputLimitDisconnections,
               "its input is over the limit (client-query-buffer-limit)");
  }
  const auto& soft_limit = state_.has_subscriber_limits() ? options_->subscriber_output_soft_limit
                                                          : options_->output_soft_limit;
  if (output_.WatchSoftLimit(soft_limit, now_) < now_) OutputOverflowed();
  if (idle_deadline(waits) <= now_) Close();
}

absl::Time ClientConnection::idle_deadline(Waits waits) const {
  absl::Time deadline = absl::InfiniteFuture();
  // No timeout applies while a command waits, not even auth_timeout: CLIENT PAUSE also delays AUTH.
  if (waits.for_command) return deadline;
  if (never_authenticated_ && needs_auth()) deadline = info_.connected_at + options_->auth_timeout;
  if (options_->idle_timeout == absl::ZeroDuration() || waits.for_ack ||
      state_.has_subscriber_limits())
    return deadline;
  return std::min(deadline, info_.active_at + options_->idle_timeout);
}

void ClientConnection::OutputOverflowed() {
  Overflowed(Counter::kOutputLimitDisconnections,
             "its unread replies are over the limit (client-output-buffer-limit)");
}

void ClientConnection::Overflowed(Counter counter, std::string_view why) {
  if (phase_ != Phase::kClosed) service_.statistics().Add(counter);
  Disconnect(why);
}

void ClientConnection::Disconnect(std::string_view why) {
  if (std::exchange(phase_, Phase::kClosed) == Phase::kClosed) return;
  // Log an unauthenticated client only at debug level, so that such clients cannot flood the log.
  service_.Log(needs_auth() ? LogSeverity::kDebug : LogSeverity::kWarning,
               Concat({"the Redis client ", mailbox_->peer().address, " is disconnected: ", why}));
}

}  // namespace vigil::redis
