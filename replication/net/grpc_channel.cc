#include "replication/net/grpc_channel.h"

#include <algorithm>
#include <atomic>
#include <set>
#include <utility>

#include "engine/concurrency/clock.h"
#include "replication/net/grpc_authentication.h"

namespace vigil::replication {
namespace {

// An unused connection is dropped after this time. gRPC would otherwise keep dialling nodes that
// have moved or left.
constexpr absl::Duration kUnusedPeerKept = absl::Seconds(30);
// A failing channel is replaced at this age. gRPC 1.51 measures its back-off by the wall clock, so
// a failed channel stops redialling if the clock steps back.
constexpr absl::Duration kFailingPeerKept = absl::Seconds(1);
// A client polls each second, so each of its polls also sends the keep-alives.
constexpr absl::Duration kKeepAlivePause = absl::Milliseconds(500);
// A connection is silent after this many time-outs in a row, if the calls span kSilenceMax.
constexpr int kUnansweredMax = 3;
// A large message explains silence for this long. Its call may have no deadline, and must not keep
// all other calls on a connection that has died in the middle of the message.
constexpr absl::Duration kLargeMessageTimeMax = absl::Seconds(30);

}  // namespace

// The connection to one node, made with one version of the credentials.
struct UnaryChannel::Peer {
  explicit Peer(GrpcConnection made) : connection(std::move(made)) {}

  std::string GetSessionToken() {
    MutexLock lock(mu);
    return session_token;
  }
  void SetSessionToken(std::string to) {
    MutexLock lock(mu);
    session_token = std::move(to);
  }

  // Records the end of a call that was not cancelled.
  void OnEnd(MonoTime began, bool timed_out) {
    const MonoTime now = SystemClock().Mono();
    MutexLock lock(mu);
    if (!timed_out) {
      unanswered = 0;
      heard_at = now;
    } else if (began >= heard_at && unanswered++ == 0) {
      silent_since = began;
    }
    is_silent = unanswered >= kUnansweredMax && now - silent_since >= kSilenceMax;
  }

  const GrpcConnection connection;
  const MonoTime made_at = SystemClock().Mono();
  std::atomic<bool> doubted{false};
  std::atomic<bool> is_silent{false};
  MonoTime called_at;  // Guarded by UnaryChannel::mu_.
  Mutex mu;
  // The session token, or empty before authentication. Having a token implies that the peer has
  // proved itself. So the token must not outlive the TCP connection, because an impostor may answer
  // the next connection.
  std::string session_token ABSL_GUARDED_BY(mu);
  MonoTime heard_at ABSL_GUARDED_BY(mu) = made_at;
  // The number of calls that began after heard_at and have timed out, and the start of the first.
  int unanswered ABSL_GUARDED_BY(mu) = 0;
  MonoTime silent_since ABSL_GUARDED_BY(mu);
};

// A call in flight. Its steps run sequentially, so it needs no lock.
struct UnaryChannel::Pending {
  const uint64_t number;
  const std::shared_ptr<Peer> peer;
  const std::string path;
  const std::string request;
  Done done;
  UnaryCaller caller;
  int authentications_left = 2;
  bool redialled = false;
  const MonoTime began = SystemClock().Mono();
};

UnaryChannel::UnaryChannel(GrpcLoop& loop, const Credentials& credentials, size_t message_bytes_max,
                           MakeArguments arguments)
    : loop_(loop),
      credentials_(credentials),
      message_bytes_max_(message_bytes_max),
      arguments_(std::move(arguments)) {}

UnaryChannel::~UnaryChannel() { Close(); }

uint64_t UnaryChannel::Call(const std::string& address, std::string path, std::string request,
                            absl::Duration timeout, Done done) {
  KeepFormerConnectionsAlive();
  Pending* call = nullptr;
  {
    MutexLock lock(mu_);
    if (closed_) return 0;
    call = &AddCall(PeerAt(address, timeout), std::move(path), std::move(request), timeout,
                    std::move(done));
  }
  const uint64_t number = call->number;  // The call may have ended when Begin() returns.
  Begin(*call);
  return number;
}

UnaryChannel::Pending& UnaryChannel::AddCall(std::shared_ptr<Peer> peer, std::string path,
                                             std::string request, absl::Duration timeout,
                                             Done done) {
  std::unique_ptr<Pending> call(
      new Pending{.number = ++last_number_,
                  .peer = peer,
                  .path = std::move(path),
                  .request = std::move(request),
                  .done = std::move(done),
                  .caller = UnaryCaller(loop_, peer->connection, SystemClock().Mono() + timeout)});
  return *calls_.emplace(last_number_, std::move(call)).first->second;
}

bool UnaryChannel::IsDead(const Peer& peer) const {
  if (!peer.is_silent) return false;
  return std::ranges::all_of(calls_, [&peer](const auto& each) {
    const Pending& call = *each.second;
    return call.peer.get() != &peer || call.path == kKeepAlivePath || call.caller.is_parked();
  });
}

bool UnaryChannel::NeedsRedial(Peer& peer, MonoTime now) const {
  if (!peer.is_silent) return false;
  MutexLock lock(peer.mu);
  if (now - peer.silent_since >= kLargeMessageTimeMax) return true;
  // Only a call that began before the silence can have caused it.
  return std::ranges::none_of(calls_, [&peer, since = peer.silent_since](const auto& each) {
    const Pending& call = *each.second;
    return call.peer.get() == &peer && call.began <= since && !call.caller.is_parked();
  });
}

void UnaryChannel::KeepFormerConnectionsAlive() {
  std::set<std::shared_ptr<Peer>> former;
  {
    MutexLock lock(mu_);
    const MonoTime now = SystemClock().Mono();
    if (now < keep_alives_at_) return;
    keep_alives_at_ = now + kKeepAlivePause;
    for (const auto& [number, call] : calls_) {
      const auto current = peers_.find(call->peer->connection.address());
      const bool is_former = current == peers_.end() || current->second != call->peer;
      if (!is_former || call->path == kKeepAlivePath) continue;
      if (IsDead(*call->peer)) {
        call->caller.Cancel();
      } else if (call->peer->connection.IsIn(GRPC_CHANNEL_READY)) {
        former.insert(call->peer);
      } else if (now - call->peer->made_at > kFailingPeerKept &&
                 call->peer->connection.IsIn(GRPC_CHANNEL_CONNECTING)) {
        call->caller.Cancel();  // No keep-alive can be sent during the handshakes.
      }
    }
  }
  for (const std::shared_ptr<Peer>& peer : former) {
    Pending* call = nullptr;
    {
      MutexLock lock(mu_);
      if (closed_) return;
      call = &AddCall(peer, kKeepAlivePath, {}, kSilenceMax, [](const auto&...) {});
    }
    Send(*call, /*session_token=*/{});
  }
}

void UnaryChannel::Cancel(uint64_t call) {
  MutexLock lock(mu_);
  if (const auto it = calls_.find(call); it != calls_.end()) it->second->caller.Cancel();
}

void UnaryChannel::MarkSuspect(const std::string& address) {
  MutexLock lock(mu_);
  if (const auto it = peers_.find(address); it != peers_.end()) it->second->doubted = true;
}

void UnaryChannel::Disconnect(const std::string& address, const GrpcConnection* only) {
  MutexLock lock(mu_);
  const auto it = peers_.find(address);
  if (it != peers_.end() && (!only || only == &it->second->connection)) peers_.erase(it);
}

void UnaryChannel::Close() {
  MutexLock lock(mu_);
  closed_ = true;
  for (const auto& [number, call] : calls_) call->caller.Cancel();
  while (!calls_.empty()) ended_.Wait(mu_);
  peers_.clear();
}

std::shared_ptr<UnaryChannel::Peer> UnaryChannel::PeerAt(const std::string& address,
                                                         absl::Duration timeout) {
  const MonoTime now = SystemClock().Mono();
  std::erase_if(peers_,
                [now](const auto& each) { return now - each.second->called_at > kUnusedPeerKept; });
  auto credentials = credentials_.now();
  std::shared_ptr<Peer>& peer = peers_[address];
  if (peer == nullptr || peer->connection.credentials()->number != credentials->number ||
      NeedsRedial(*peer, now) || peer->connection.HasSwitchedKind() ||
      (peer->doubted && peer->connection.IsOutdated()) ||
      (now - peer->made_at > kFailingPeerKept &&
       peer->connection.IsIn(GRPC_CHANNEL_TRANSIENT_FAILURE))) {
    peer = std::make_shared<Peer>(GrpcConnection(loop_.resolver(), address, std::move(credentials),
                                                 message_bytes_max_, arguments_(timeout)));
  }
  peer->called_at = now;
  return peer;
}

void UnaryChannel::Begin(Pending& call) {
  const GrpcConnection& connection = call.peer->connection;
  if (connection.channel() == nullptr) {
    return loop_.Post([this, &call, &connection] {
      End(call, {.reply = connection.Unresolved(), .cancelled = call.caller.cancelled()});
    });
  }
  if (!connection.security().requires_authentication()) return Send(call, {});
  // If the connection was lost, authenticate again. gRPC would otherwise reconnect and send the
  // request to an unverified peer.
  if (!connection.IsIn(GRPC_CHANNEL_READY)) call.peer->SetSessionToken({});
  const std::string session_token = call.peer->GetSessionToken();
  if (session_token.empty()) {
    Authenticate(call);
  } else {
    Send(call, session_token);
  }
}

void UnaryChannel::Authenticate(Pending& call) {
  --call.authentications_left;
  RequestSessionToken(call.caller, [this, &call](const absl::StatusOr<std::string>& session_token) {
    if (!session_token.ok()) {
      return End(call, {.reply = session_token.status(), .cancelled = call.caller.cancelled()});
    }
    call.peer->SetSessionToken(*session_token);
    Send(call, *session_token);
  });
}

void UnaryChannel::Send(Pending& call, const std::string& session_token) {
  call.caller.Call(call.path, call.request, session_token, [this, &call](UnaryResult result) {
    // If the session token is rejected, assume that it has expired, and authenticate again. If the
    // peer really refuses this node, that attempt fails and ends the call.
    const bool again = !result.sent && absl::IsUnauthenticated(result.reply.status()) &&
                       call.peer->connection.security().requires_authentication() &&
                       call.authentications_left > 0;
    if (again) {
      Authenticate(call);
    } else {
      End(call, std::move(result));
    }
  });
}

bool UnaryChannel::Redial(Pending& call) {
  Pending* next = nullptr;
  {
    MutexLock lock(mu_);
    if (call.caller.cancelled()) return false;
    const std::shared_ptr<Peer> peer =
        PeerAt(call.peer->connection.address(), call.caller.deadline() - SystemClock().Mono());
    next = new Pending{.number = call.number,
                       .peer = peer,
                       .path = call.path,
                       .request = call.request,
                       .done = std::move(call.done),
                       .caller = UnaryCaller(loop_, peer->connection, call.caller.deadline()),
                       .redialled = true};
    calls_[next->number].reset(next);
  }
  Begin(*next);
  return true;
}

void UnaryChannel::End(Pending& call, UnaryResult result) {
  if (call.caller.switched_kind() && !call.redialled && Redial(call)) return;
  if (!result.cancelled)
    call.peer->OnEnd(call.began,
                     absl::IsDeadlineExceeded(result.reply.status()) && result.refusal.ok());
  if (result.reply.ok()) {
    call.peer->doubted = false;
  } else if (result.refusal.ok() && !result.cancelled &&
             !absl::IsDeadlineExceeded(result.reply.status())) {
    // The connection may be broken, so discard the session token. The token is kept after a
    // timeout, because a slow network may leave no time to authenticate before each call.
    call.peer->SetSessionToken({});
  }
  std::exchange(call.done, nullptr)(call.peer->connection, std::move(result));
  // Notify under the lock, because the destructor may proceed as soon as the lock is released.
  MutexLock lock(mu_);
  calls_.erase(uint64_t{call.number});
  ended_.NotifyAll();
}

}  // namespace vigil::replication
