#include "vigil/redis/net/server.h"

#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <exception>
#include <list>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "engine/base/descriptor.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/fork.h"
#include "engine/concurrency/thread.h"
#include "vigil/redis/commands/groups.h"
#include "vigil/redis/dispatch/forwarding.h"
#include "vigil/redis/dispatch/rights.h"
#include "vigil/redis/net/asio.h"
#include "vigil/redis/net/event_loop.h"
#include "vigil/redis/net/sockets.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

absl::StatusOr<asio::ssl::context> MakeTlsContext(const TlsOptions& tls) {
  using Tls = asio::ssl::context;
  const char* part = "certificate";
  try {
    Tls context(Tls::tls_server);
    context.set_options(Tls::no_sslv3 | Tls::no_tlsv1 | Tls::no_tlsv1_1);
    // Supply an empty pass phrase, so that OpenSSL never prompts on the application's terminal.
    context.set_password_callback([](size_t, Tls::password_purpose) { return std::string(); });
    if (!tls.certificate_file.empty()) {
      context.use_certificate_chain_file(tls.certificate_file);
    } else {
      context.use_certificate_chain(asio::buffer(tls.certificate_pem));
    }
    part = "key";
    if (!tls.key_file.empty()) {
      context.use_private_key_file(tls.key_file, Tls::pem);
    } else {
      context.use_private_key(asio::buffer(tls.key_pem), Tls::pem);
    }
    if (SSL_CTX_check_private_key(context.native_handle()) != 1)
      return absl::InvalidArgumentError("tls: the key is not that of the certificate");
    if (!tls.client_certificates) return context;
    part = "authority";
    if (!tls.ca_file.empty()) {
      context.load_verify_file(tls.ca_file);
    } else {
      context.add_certificate_authority(asio::buffer(tls.ca_pem));
    }
    if (!tls.ca_directory.empty()) context.add_verify_path(tls.ca_directory);
    context.set_verify_mode(asio::ssl::verify_peer | asio::ssl::verify_fail_if_no_peer_cert);
    // Set a session id context, without which OpenSSL refuses a client that resumes a TLS session.
    constexpr unsigned char kSessionContext[] = "vigil";
    SSL_CTX_set_session_id_context(context.native_handle(), kSessionContext,
                                   sizeof kSessionContext);
    return context;
  } catch (const std::exception& error) {
    return absl::InvalidArgumentError(
        absl::StrCat("tls: the ", part, " cannot be used: ", error.what()));
  }
}

// Holds the TLS context for new connections, which can be replaced at run time. Thread-safe.
class RenewableTls {
 public:
  absl::Status Load(const TlsOptions& options) {
    auto made = MakeTlsContext(options);
    if (!made.ok()) return made.status();
    const MutexLock lock(mutex_);
    context_ = std::make_shared<asio::ssl::context>(*std::move(made));
    return absl::OkStatus();
  }
  std::shared_ptr<asio::ssl::context> context() const {
    const MutexLock lock(mutex_);
    return context_;
  }

 private:
  mutable Mutex mutex_;
  std::shared_ptr<asio::ssl::context> context_ ABSL_GUARDED_BY(mutex_);
};

// Returns true if a newly accepted connection may keep its file descriptor. May evict
// unauthenticated clients to make room.
//
// The decision depends on the number of free descriptors in the whole process. Some descriptors are
// reserved for the node and the application (DescriptorReserve):
// - If fewer than the reserve are free, the connection is accepted only if an unauthenticated
//   client can be evicted in its place.
// - If fewer than twice the reserve are free, the connection is accepted. If there are many
//   unauthenticated clients, one is evicted. Such clients could otherwise use up the descriptors
//   that another port of this process needs.
bool MakeRoom(Clients& clients) {
  const size_t reserve = DescriptorReserve();
  // While the reserve is intact, spare this many unauthenticated clients. They may be a connection
  // pool that is just connecting.
  constexpr size_t kUnauthenticatedSpared = 64;
  const size_t free = FreeDescriptors(2 * reserve);
  if (free < reserve) {
    if (!clients.EvictUnauthenticated()) return false;
    // Evict a second client, so that the number of free descriptors grows back towards the reserve.
    clients.EvictUnauthenticated();
    return true;
  }
  if (free < 2 * reserve) clients.EvictUnauthenticated(kUnauthenticatedSpared);
  return true;
}

// Accepts connections on the first event loop, and distributes them round-robin over all loops.
class AsioServer {
 public:
  AsioServer(std::unique_ptr<Service> service, std::shared_ptr<const PortSockets> sockets,
             std::vector<MovedClient>* moved = nullptr,
             LoginLimit login_limit = LoginLimit::kBudget)
      : service_(std::move(service)),
        sockets_(std::move(sockets)),
        moved_(moved),
        login_limit_(login_limit) {}

  ~AsioServer() {
    if (loops_.empty()) return;
    asio::post(loops_[0]->io(), [this] {
      for (Listener& listener : listeners_) {
        asio::error_code ignored;
        listener.socket.release(ignored);  // `sockets_` owns and closes the descriptor.
        listener.pause.cancel();
      }
    });
    // A healthy group confirms a pop much sooner, even if a replica has just fallen silent.
    const absl::Time deadline = SteadyNow() + absl::Seconds(1);
    for (const auto& loop : loops_) {
      for (MovedClient& client : loop->Stop(deadline)) {
        if (moved_ != nullptr) moved_->push_back(std::move(client));
      }
    }
  }

  // Throws if the process lacks descriptors or memory.
  absl::Status Open(const RedisServerOptions& options) {
    // OpenSSL registers its atexit cleanup on first use. Initialize OpenSSL now, so that exit()
    // runs the cleanup only after destroying this server.
    OPENSSL_init_ssl(0, nullptr);
    if (options.tls_port) {
      if (absl::Status s = tls_.Load(options.tls); !s.ok()) return s;
      service_->load_tls = std::bind_front(&RenewableTls::Load, &tls_);
    }
    const int cores = static_cast<int>(Thread::Cores());
    const int threads = options.threads > 0 ? options.threads : std::clamp(cores / 2, 1, 8);
    for (int i = 0; i < threads; ++i) {
      loops_.push_back(std::make_unique<EventLoop>(*service_));
      if (absl::Status started = loops_.back()->Start(); !started.ok()) return started;
    }
    if (sockets_ == nullptr) {
      const auto opened = PortSockets::Open(options);
      if (!opened.ok()) return opened.status();
      sockets_ = *opened;
    }
    asio::io_context& io = loops_[0]->io();
    for (const ListeningSocket& socket : sockets_->all) {
      if (socket.port != 0) (socket.tls ? tls_port_ : port_) = socket.port;
      listeners_.emplace_back(io, socket);
    }
    const absl::Status noted = service_->ChangeOptions([this](RedisServerOptions& now) {
      if (now.port) now.port = port_;
      if (now.tls_port) now.tls_port = tls_port_;
    });
    if (moved_ != nullptr) {
      for (MovedClient& client : std::exchange(*moved_, {})) {
        service_->clients().ReserveId(client.session.id);
        NextLoop().Adopt(std::move(client));
      }
    }
    asio::post(io, [this] {
      for (Listener& listener : listeners_) AcceptSome(listener);
    });
    return noted;
  }

  absl::StatusOr<int> Connect() {
    auto ends = ConnectLocally();
    if (!ends.ok()) return ends.status();
    NextLoop().Adopt(std::move(ends->first), nullptr);
    return ends->second.Release();
  }

  int port() const { return port_; }
  int tls_port() const { return tls_port_; }
  const Service& service() const { return *service_; }
  const auto& sockets() const { return sockets_; }

 private:
  struct Listener {
    Listener(asio::io_context& io, const ListeningSocket& of)
        : socket(io), pause(io), tls(of.tls), relay(of.relay) {
      socket.assign({AF_UNSPEC, 0}, of.descriptor.get());
    }

    Socket socket;
    Timer pause;
    bool tls;
    bool relay;
  };

  EventLoop& NextLoop() { return *loops_[accepted_++ % loops_.size()]; }

  void AcceptSome(Listener& listener) {
    if (!listener.socket.is_open() || service_->draining()) return;
    const auto again = [this, &listener](const asio::error_code&) { AcceptSome(listener); };
    const auto pause = [&](int milliseconds) {
      listener.pause.expires_after(std::chrono::milliseconds(milliseconds));
      listener.pause.async_wait(again);
    };
    // After this many accepts, the loop's existing clients get a turn.
    constexpr int kAcceptedAtOnce = 64;
    // Accepting pauses at this many pending evictions, because an evicted client keeps its
    // descriptor until its own loop has run.
    constexpr size_t kEvictingMax = 8;
    for (int i = 0; i < kAcceptedAtOnce; ++i) {
      if (service_->clients().evicting() >= kEvictingMax) return pause(1);
      if (login_limit_ == LoginLimit::kBudget && logins_.is_exhausted() && !EvictPendingLogin())
        return pause(1);
      auto accepted = Accept(listener.socket.native_handle(), service_->options()->tcp_keepalive,
                             listener.relay);
      if (!accepted.ok()) {
        Warn(absl::StrCat("Redis clients have to wait: ", accepted.status().message()));
        return pause(100);
      }
      if (!*accepted) break;
      if (MakeRoom(service_->clients())) {
        NextLoop().Adopt(std::move(**accepted), listener.tls ? tls_.context() : nullptr,
                         std::make_unique<LoginBudget::Share>(logins_, listener.tls));
      } else {
        Refuse((*accepted)->descriptor, listener.tls);
      }
    }
    listener.socket.async_wait(Socket::wait_read, again);
  }

  // Called when the memory budget for unauthenticated connections (LoginBudget) is exhausted.
  // Closes one such connection to make room, or returns false if new connections must wait instead.
  //
  // As long as pending logins keep completing, new connections wait. In a burst of legitimate
  // clients, evictions would close each connection before it could log in. If hardly any login
  // completes within `period`, the port is assumed to be under attack, and evictions begin. They
  // continue until no eviction has been needed for a whole `period`.
  bool EvictPendingLogin() {
    // This many newly accepted connections show that logins are completing. The number is a third
    // of the TLS connections that fit into the budget.
    constexpr size_t kProgressMin = 32;
    const absl::Duration period = std::min(service_->options()->auth_timeout / 2, absl::Seconds(5));
    const absl::Time now = SteadyNow();
    if (accepted_ >= pressure_.accepted + kProgressMin) {
      pressure_.accepted = accepted_;
      pressure_.progress_at = now;
    }
    if (now - pressure_.progress_at < period && now - pressure_.evicted_at > period) return false;
    if (!service_->clients().EvictUnauthenticated()) return false;
    pressure_.evicted_at = now;
    service_->statistics().Add(Counter::kRejectedConnections);
    Warn("Too many Redis clients connect without logging in. The oldest of them are disconnected");
    return true;
  }

  // Refuses a client without creating a session, which would keep the descriptor open. There is no
  // TLS handshake either, so a TLS client gets no error reply.
  void Refuse(const Descriptor& socket, bool tls) {
    const std::string reply = Concat({"-", kMaxClientsError, "\r\n"});
    if (!tls) send(socket.get(), reply.data(), reply.size(), MSG_NOSIGNAL);
    service_->statistics().Add(Counter::kRejectedConnections);
    Warn(absl::StrCat("Redis clients are refused: few of the process' ", DescriptorLimit(),
                      " file descriptors are free. Raise ulimit -n"));
  }

  // Logs at most one warning a minute, so that unauthenticated clients cannot flood the log.
  void Warn(const std::string& line) {
    const MonoTime now = SystemClock().Mono();
    if (now < next_warning_) return;
    next_warning_ = now + absl::Minutes(1);
    service_->Log(LogSeverity::kWarning, line);
  }

  RenewableTls tls_;  // Declared first, so that it outlives the service's workers.
  const std::unique_ptr<Service> service_;
  const Subscription replicas_ = ServeReplicas(*service_);
  std::shared_ptr<const PortSockets> sockets_;
  std::vector<MovedClient>* const moved_;
  const LoginLimit login_limit_;
  LoginBudget logins_;
  // The state of EvictPendingLogin().
  struct {
    size_t accepted = 0;  // The value of accepted_ at progress_at.
    absl::Time progress_at;
    absl::Time evicted_at = absl::InfinitePast();
  } pressure_;
  std::vector<std::unique_ptr<EventLoop>> loops_;
  std::list<Listener> listeners_;
  std::atomic<size_t> accepted_ = 0;
  MonoTime next_warning_;
  int port_ = 0;
  int tls_port_ = 0;
};

// Makes an AsioServer safe across fork(). A child process has none of the threads and shares the
// sockets with its parent, so the child must not touch or destroy the server. The fork is detected
// with getpid(), because a shared libvigil does not export ForkDetector.
class ForkSafeServer final : public RedisServer {
 public:
  explicit ForkSafeServer(std::unique_ptr<AsioServer> server)
      : port_(server->port()), tls_port_(server->tls_port()), server_(std::move(server)) {
    if (Node* const node = server_->service().node())
      on_close_ = node->OnClose([this] { LeaveNode(); });
  }
  ~ForkSafeServer() override {
    if (getpid() == process_) return;
    std::ignore = server_.release();
  }

  int port() const override { return port_; }
  int tls_port() const override { return tls_port_; }
  absl::StatusOr<int> Connect() override {
    if (getpid() != process_) return OpenedBeforeFork();
    const MutexLock lock(mutex_);
    if (server_ == nullptr) return absl::CancelledError("the node is closed");
    return server_->Connect();
  }

 private:
  // Called when the node closes. Sessions refer to the node in many ways, so all sessions end. A
  // new server without a node then inherits the listening sockets, and refuses every command. If
  // that server fails to start, the sockets are closed.
  void LeaveNode() {
    const MutexLock lock(mutex_);
    RedisServerOptions options = *server_->service().options();
    options.threads = 1;
    options.ack = Ack::kMemory;
    const auto sockets = server_->sockets();
    server_.reset();
    auto service = std::make_unique<Service>(nullptr, options);
    service->commands().RefuseAll("ERR the node of this port is closed");
    auto refusing = std::make_unique<AsioServer>(std::move(service), sockets);
    if (refusing->Open(options).ok()) server_ = std::move(refusing);
  }

  const int port_;
  const int tls_port_;
  const pid_t process_ = getpid();
  Mutex mutex_;
  std::unique_ptr<AsioServer> server_ ABSL_GUARDED_BY(mutex_);
  Subscription on_close_;  // Declared last, because its destructor waits for LeaveNode().
};

}  // namespace

absl::StatusOr<std::unique_ptr<RedisServer>> Serve(std::unique_ptr<Service> service,
                                                   std::shared_ptr<const PortSockets> sockets,
                                                   std::vector<MovedClient>* moved,
                                                   LoginLimit login_limit) {
  const std::shared_ptr<const RedisServerOptions> options = service->options();
  absl::Status status = options->Validate();
  status.Update(service->CheckAck(options->ack));
  if (!status.ok()) return status;
  try {
    auto server =
        std::make_unique<AsioServer>(std::move(service), std::move(sockets), moved, login_limit);
    if (status = server->Open(*options); !status.ok()) return status;
    return std::make_unique<ForkSafeServer>(std::move(server));
  } catch (const std::exception& error) {
    return absl::ResourceExhaustedError(
        absl::StrCat("the Redis port cannot be opened: ", error.what()));
  }
}

}  // namespace vigil::redis

namespace vigil {

absl::StatusOr<std::unique_ptr<RedisServer>> RedisServer::Start(Node& node,
                                                                const RedisServerOptions& options) {
  auto service = std::make_unique<redis::Service>(&node, options);
  redis::AddAllCommands(service->commands());
  const auto users = redis::LoadUsers(options, redis::DialectOf(service->commands()));
  if (!users.ok()) return users.status();
  service->SetUsers(*users);
  return redis::Serve(std::move(service));
}

}  // namespace vigil
