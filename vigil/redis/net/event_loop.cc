#include "vigil/redis/net/event_loop.h"

#include <algorithm>
#include <exception>
#include <optional>
#include <utility>

#include "engine/concurrency/clock.h"
#include "vigil/redis/resp/text.h"
#include "vigil/redis/session/session.h"

namespace vigil::redis {

// Moves bytes between a socket and its Session. At most one read, one write and one timer wait are
// in flight. Each of these operations keeps the connection object alive.
class EventLoop::Connection : public std::enable_shared_from_this<Connection> {
 public:
  explicit Connection(EventLoop& loop) : loop_(loop), socket_(loop.io_), timer_(loop.io_) {}

  void Start(AcceptedSocket& accepted, asio::ssl::context* tls,
             std::unique_ptr<LoginBudget::Share> login) {
    login_ = std::move(login);
    Open(accepted, nullptr);
    if (tls != nullptr) {
      tls_ = std::make_unique<asio::ssl::stream<Socket&>>(socket_, *tls);
      Handshake();
    }
    loop_.connections_.insert(shared_from_this());
    Step();
  }

  void Start(MovedClient& moved) {
    Open(moved.socket, &moved.session);
    if (SSL* const tls = moved.tls.get()) {
      SSL_up_ref(tls);
      tls_ = std::make_unique<asio::ssl::stream<Socket&>>(socket_, tls);
    }
    loop_.connections_.insert(shared_from_this());
    Step();
  }

  // Takes the socket away from asio, which cancels the pending read and write. Returns false if the
  // connection cannot move to another server.
  bool Detach() {
    // A TLS connection cannot move during a write: part of a record would stay in asio's buffers.
    if (!session_->CanHandOff() || handshake_deadline_ || (tls_ && writing_)) return false;
    asio::error_code error;
    detached_ = Descriptor(socket_.release(error));
    timer_.cancel();
    return !error;
  }

  // Returns the connection in a form that another server can adopt, or nullopt if it cannot move.
  // REQUIRES: Detach() has succeeded, and the handlers of the cancelled operations have run.
  std::optional<MovedClient> Move() {
    // Move a TLS connection only if Detach() cancelled a read that was waiting for input. Otherwise
    // asio's TLS buffers may hold bytes, which would be lost.
    if (!session_->CanHandOff() || (tls_ && !read_cancelled_)) return std::nullopt;
    std::shared_ptr<SSL> tls;
    if (tls_) {
      SSL_up_ref(tls_->native_handle());
      tls.reset(tls_->native_handle(), SSL_free);
    }
    return MovedClient{{std::move(detached_), family_, session_->mailbox().peer()},
                       std::move(tls),
                       session_->HandOff()};
  }

  // First answers a pop whose reply is held, because its element exists only in that reply. Blocks
  // until the pop's fate is known, or until `deadline`. Asio tries a write at once.
  void CloseForGood(absl::Time deadline) {
    IfOpen([&] {
      OutputBuffer& output = session_->output();
      if (writing_ || !output.held() || !output.last().awaits_fate()) return;
      const OutputBuffer::Write& pop = output.last();
      output.Release(
          loop_.service_.node()->Wait(pop.receipt, pop.ack, deadline - SteadyNow()).status());
      Write();
    });
    Close();
  }

  void Close() {
    asio::error_code ignored;
    socket_.close(ignored);
    timer_.cancel();
    loop_.connections_.erase(shared_from_this());
  }

 private:
  void Open(AcceptedSocket& accepted, const Handoff* from) {
    family_ = accepted.family;
    socket_.assign({family_, 0}, accepted.descriptor.get());
    accepted.descriptor.Release();
    const auto wake = [&io = loop_.io_, weak = weak_from_this()] {
      asio::post(io, [weak] {
        if (const auto self = weak.lock()) self->Step();
      });
    };
    session_.emplace(loop_.service_, std::move(accepted.peer), wake, SteadyNow(), from);
  }

  void Handshake() {
    handshake_deadline_ = SteadyNow() + session_->options().auth_timeout;
    tls_->async_handshake(asio::ssl::stream_base::server, [this, self = shared_from_this()](
                                                              const asio::error_code& error) {
      handshake_deadline_.reset();
      if (!error) return Step();
      loop_.service_.Log(LogSeverity::kDebug, Concat({"the TLS handshake with the Redis client ",
                                                      session_->mailbox().peer().address,
                                                      " failed: ", error.message()}));
      Close();
    });
  }

  // Runs `work` if the socket is open. An exception, such as bad_alloc, closes only this
  // connection.
  template <typename Work>
  void IfOpen(Work work) {
    if (!socket_.is_open()) return;
    try {
      work();
    } catch (const std::exception& error) {
      Close();
      loop_.service_.Log(LogSeverity::kWarning,
                         Concat({"a Redis client is disconnected: ", error.what()}));
    }
  }

  void Step() {
    IfOpen([this] {
      const absl::Time now = SteadyNow();
      session_->Run(now);  // Also runs during the TLS handshake, to notice a killed session.
      if (session_->done()) return Close();
      if (handshake_deadline_) {
        if (*handshake_deadline_ <= now) return Close();
        return WakeAt(*handshake_deadline_, now);
      }
      if (login_ != nullptr && !FitsLoginBudget()) return Close();
      if (const auto write = session_->TakeAckRequest()) AwaitAck(*write);
      if (!writing_) Write();
      if (!reading_ && session_->wants_input()) ReadAfterTurn();
      WakeAt(session_->deadline(), now);
    });
  }

  // Charges an unauthenticated client's buffers to the memory budget for such clients
  // (LoginBudget). Returns false if the budget is exceeded. Once the client needs no
  // authentication, releases its share of the budget instead.
  bool FitsLoginBudget() {
    ClientConnection& client = session_->client();
    if (client.needs_auth()) return login_->SetBufferBytes(session_->buffer_bytes());
    // Even a client that needs no password normally counts as unauthenticated, and can be evicted,
    // until its first command. Count a TLS client as logged in right away, because evicting it
    // would waste the handshake that it has completed.
    if (tls_) client.NoteLogin();
    login_.reset();
    return true;
  }

  void AwaitAck(const OutputBuffer::Write& write) {
    loop_.acks_.Add(write, [weak = weak_from_this()](const absl::Status& status) {
      const auto self = weak.lock();
      if (!self) return;
      self->session_->EndAckWait(status);
      self->Step();
    });
  }

  // Starts a read after the other ready connections have run. The delay saves system calls: an
  // immediate read would usually find nothing, because the client has only just been sent its
  // reply.
  void ReadAfterTurn() {
    reading_ = true;
    asio::post(loop_.io_, [this, self = shared_from_this()] { IfOpen([this] { Read(); }); });
  }

  void Read() {
    auto done = [this, self = shared_from_this()](const asio::error_code& error, size_t size) {
      reading_ = false;
      session_->input().Commit(size);
      loop_.service_.statistics().Add(Counter::kInputBytes, size);
      read_cancelled_ = error && !socket_.is_open();
      if (error && !read_cancelled_) session_->EndInput();
      Step();
    };
    const std::span<char> space = session_->input().Space();
    const asio::mutable_buffer buffer(space.data(), space.size());
    if (tls_) {
      tls_->async_read_some(buffer, std::move(done));
    } else {
      socket_.async_read_some(buffer, std::move(done));
    }
  }

  void Write() {
    const std::string_view bytes = session_->output().Sendable();
    if (bytes.empty()) return;
    auto done = [this, self = shared_from_this()](const asio::error_code& error, size_t size) {
      writing_ = false;
      session_->output().Sent(size);
      loop_.service_.statistics().Add(Counter::kOutputBytes, size);
      if (error) {
        Close();
      } else {
        Step();
      }
    };
    const asio::const_buffer buffer(bytes.data(), bytes.size());
    writing_ = true;
    if (tls_) {
      tls_->async_write_some(buffer, std::move(done));
    } else {
      socket_.async_write_some(buffer, std::move(done));
    }
  }

  // Schedules a Step() at or before `deadline`. The timer is not reset when the deadline moves
  // later, as the idle deadline does with each command. An extra Step() is harmless.
  void WakeAt(absl::Time deadline, absl::Time now) {
    if (deadline >= timer_at_) return;
    timer_at_ = deadline;
    timer_.expires_after(absl::ToChronoNanoseconds(std::min(deadline - now, absl::Hours(1))));
    timer_.async_wait([this, self = shared_from_this()](const asio::error_code& error) {
      if (error) return;
      timer_at_ = absl::InfiniteFuture();
      Step();
    });
  }

  EventLoop& loop_;
  Socket socket_;
  int family_ = 0;
  Descriptor detached_{-1};
  std::unique_ptr<asio::ssl::stream<Socket&>> tls_;
  std::optional<absl::Time> handshake_deadline_;
  Timer timer_;
  absl::Time timer_at_ = absl::InfiniteFuture();
  std::optional<Session> session_;
  std::unique_ptr<LoginBudget::Share> login_;  // Null once the client has authenticated.
  bool reading_ = false;
  bool writing_ = false;
  bool read_cancelled_ = false;
};

absl::Status EventLoop::Start() {
  auto thread = Thread::Start("vigil-redis", [this] {
    while (!io_.stopped()) {
      try {
        io_.run();
      } catch (const std::exception& error) {
        service_.Log(LogSeverity::kWarning,
                     Concat({"a Redis client is not served: ", error.what()}));
      }
    }
  });
  if (!thread.ok()) return thread.status();
  thread_ = *std::move(thread);
  return absl::OkStatus();
}

std::vector<MovedClient> EventLoop::Stop(absl::Time deadline) {
  if (!thread_) return {};
  std::vector<std::shared_ptr<Connection>> detached;
  asio::post(io_, [this, &detached, deadline] {
    stopping_ = true;
    for (const auto& connection : std::exchange(connections_, {})) {
      if (connection->Detach()) {
        detached.push_back(connection);
      } else {
        connection->CloseForGood(deadline);
      }
    }
    work_.reset();
  });
  thread_.reset();
  std::vector<MovedClient> moved;
  for (const auto& connection : detached) {
    if (auto client = connection->Move()) moved.push_back(*std::move(client));
  }
  return moved;
}

void EventLoop::Adopt(MovedClient client) {
  asio::post(io_, [this, moved = std::move(client)]() mutable {
    if (!stopping_) std::make_shared<Connection>(*this)->Start(moved);
  });
}

void EventLoop::Adopt(AcceptedSocket socket, std::shared_ptr<asio::ssl::context> tls,
                      std::unique_ptr<LoginBudget::Share> login) {
  asio::post(io_, [this, accepted = std::move(socket), tls, share = std::move(login)]() mutable {
    if (!stopping_)
      std::make_shared<Connection>(*this)->Start(accepted, tls.get(), std::move(share));
  });
}

}  // namespace vigil::redis
