#include "vigil/testing/in_process_transport.h"

#include <algorithm>
#include <atomic>
#include <deque>
#include <optional>

#include "engine/base/out_of_memory.h"
#include "engine/concurrency/thread.h"

namespace vigil::replication {
namespace {

constexpr size_t kPipeCapacity = 8;  // The maximum number of messages in flight in one direction.

// One direction of a stream.
class Pipe {
 public:
  bool Push(const Message& message) {
    MutexLock lock(mu_);
    while (messages_.size() >= kPipeCapacity && !cut_) changed_.Wait(mu_);
    if (cut_) return false;
    messages_.emplace_back(SystemClock().Mono(), message);
    ++pushed_;
    changed_.NotifyAll();
    return true;
  }

  bool HasRoom() {
    MutexLock lock(mu_);
    return messages_.size() < kPipeCapacity;
  }

  int pushed() {
    MutexLock lock(mu_);
    return pushed_;
  }

  // Returns nullopt once the stream is cut, which loses the messages in flight.
  std::optional<Message> Pop() {
    MutexLock lock(mu_);
    while ((messages_.empty() || frozen_) && !cut_) changed_.Wait(mu_);
    while (!cut_ && SystemClock().Mono() < messages_.front().first + delay_)
      changed_.WaitUntil(mu_, messages_.front().first + delay_);
    if (cut_) return std::nullopt;
    Message message = std::move(messages_.front().second);
    messages_.pop_front();
    changed_.NotifyAll();
    return message;
  }

  void Cut() {
    MutexLock lock(mu_);
    cut_ = true;
    changed_.NotifyAll();
  }

  void Freeze(bool frozen) {
    MutexLock lock(mu_);
    frozen_ = frozen;
    changed_.NotifyAll();
  }

  void Delay(absl::Duration delay) {
    MutexLock lock(mu_);
    delay_ = delay;
    changed_.NotifyAll();
  }

 private:
  Mutex mu_;
  CondVar changed_;
  // The messages in flight, each with the time at which it was sent.
  std::deque<std::pair<MonoTime, Message>> messages_ ABSL_GUARDED_BY(mu_);
  absl::Duration delay_ ABSL_GUARDED_BY(mu_);
  int pushed_ ABSL_GUARDED_BY(mu_) = 0;
  bool cut_ ABSL_GUARDED_BY(mu_) = false;
  bool frozen_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace

// A stream: both directions, and the thread that delivers at each end.
class Stream {
 public:
  Stream(std::string dialler, std::string acceptor)
      : dialler_address(std::move(dialler)), acceptor_address(std::move(acceptor)) {}
  ~Stream() {
    Cut();
    JoinDialler();
    accepting_.Join();
  }

  void Cut() {
    up.Cut();
    down.Cut();
  }

  void Delay(absl::Duration delay) {
    up.Delay(delay);
    down.Delay(delay);
  }

  void StartDialler(LinkId link, LinkHandler& handler, const char* why_closed) {
    dialling_ = Thread("vigil-link", [this, link, &handler, why_closed] {
      Deliver(down, link, handler, why_closed);
    });
  }
  void StartAcceptor(LinkId link, LinkHandler& handler) {
    accepting_ = Thread("vigil-link", [this, link, &handler] {
      Deliver(up, link, handler, "cut");
      accepting_done_ = true;
    });
  }
  void JoinDialler() {
    dialling_.Join();
    dialling_done_ = true;
  }
  void JoinAcceptor() { accepting_.Join(); }
  bool Connects(const std::string& a, const std::string& b) const {
    return std::minmax(dialler_address, acceptor_address) == std::minmax(a, b);
  }
  bool done() const { return dialling_done_ && accepting_done_; }

  const std::string dialler_address;
  const std::string acceptor_address;
  Pipe up;    // Carries messages to the acceptor.
  Pipe down;  // Carries messages to the dialler.

 private:
  // Delivers messages to `handler` until the stream is cut, and then reports `why` as the cause.
  void Deliver(Pipe& pipe, LinkId link, LinkHandler& handler, const char* why) {
    CatchBadAlloc([&] {
      while (auto message = pipe.Pop()) handler.OnMessage(link, *std::move(message));
    });
    Cut();
    handler.OnClosed(link, why);
  }

  std::atomic<bool> dialling_done_{false};
  std::atomic<bool> accepting_done_{false};
  Thread dialling_;
  Thread accepting_;
};

namespace {

class DiallersEnd final : public Link {
 public:
  explicit DiallersEnd(std::shared_ptr<Stream> stream) : stream_(std::move(stream)) {}
  ~DiallersEnd() override {
    stream_->Cut();
    stream_->JoinDialler();
  }
  bool Send(Message message) override { return stream_->up.Push(message); }
  bool HasRoom() override { return stream_->up.HasRoom(); }
  void Close() override { stream_->Cut(); }

 private:
  const std::shared_ptr<Stream> stream_;
};

// The acceptor's end of a stream. It does not own the stream: the acceptor may destroy this end
// while the stream's own thread is calling it.
class AcceptorsEnd final : public Link {
 public:
  explicit AcceptorsEnd(const std::shared_ptr<Stream>& stream) : stream_(stream) {}
  ~AcceptorsEnd() override { Close(); }
  bool Send(Message message) override {
    const std::shared_ptr<Stream> stream = stream_.lock();
    return stream != nullptr && stream->down.Push(message);
  }
  bool HasRoom() override {
    const std::shared_ptr<Stream> stream = stream_.lock();
    return stream == nullptr || stream->down.HasRoom();
  }
  void Close() override {
    if (const std::shared_ptr<Stream> stream = stream_.lock()) stream->Cut();
  }

 private:
  const std::weak_ptr<Stream> stream_;
};

}  // namespace

class InProcessNetwork::Port final : public Transport {
 public:
  Port(InProcessNetwork& network, std::string address)
      : network_(network), address_(std::move(address)) {}
  std::unique_ptr<Link> Dial(const std::string& address, LinkId link,
                             LinkHandler& handler) override {
    return network_.Dial(address_, address, link, handler);
  }

 private:
  InProcessNetwork& network_;
  const std::string address_;
};

std::unique_ptr<Transport> InProcessNetwork::From(const std::string& address) {
  return std::make_unique<Port>(*this, address);
}

void InProcessNetwork::Listen(const std::string& address, LinkAcceptor& acceptor) {
  MutexLock lock(mu_);
  acceptors_[address] = &acceptor;
}

int InProcessNetwork::messages() {
  MutexLock lock(mu_);
  int messages = 0;
  for (const auto& stream : streams_) messages += stream->up.pushed() + stream->down.pushed();
  return messages;
}

void InProcessNetwork::Unlisten(const std::string& address) {
  std::list<std::shared_ptr<Stream>> ended;
  {
    MutexLock lock(mu_);
    acceptors_.erase(address);
    for (auto it = streams_.begin(); it != streams_.end();) {
      const auto next = std::next(it);
      if ((*it)->acceptor_address == address) {
        (*it)->Cut();
        ended.splice(ended.end(), streams_, it);
      }
      it = next;
    }
  }
  for (const auto& stream : ended) stream->JoinAcceptor();
}

std::unique_ptr<Link> InProcessNetwork::Dial(const std::string& from, const std::string& to,
                                             LinkId link, LinkHandler& handler) {
  auto stream = std::make_shared<Stream>(from, to);
  // Hold the lock during the call to the acceptor, so that Unlisten() waits for it.
  MutexLock lock(mu_);
  // Drop finished streams. Their threads have ended, so joining them under the lock is quick.
  streams_.remove_if([](const auto& each) { return each->done(); });
  if (!acceptors_.contains(to) || refused_[std::minmax(from, to)]) {
    stream->Cut();
    stream->StartDialler(link, handler, "connection refused");
  } else {
    stream->Delay(delays_[std::minmax(from, to)]);
    stream->down.Freeze(frozen_[from]);
    stream->up.Freeze(frozen_[to]);
    LinkAcceptor& acceptor = *acceptors_.at(to);
    const LinkId accepted = acceptor.OnAccepted(std::make_shared<AcceptorsEnd>(stream));
    stream->StartAcceptor(accepted, acceptor);
    stream->StartDialler(link, handler, "cut");
    streams_.push_back(stream);
  }
  return std::make_unique<DiallersEnd>(std::move(stream));
}

void InProcessNetwork::Cut(const std::string& a, const std::string& b) {
  MutexLock lock(mu_);
  for (const auto& stream : streams_) {
    if (stream->Connects(a, b)) stream->Cut();
  }
}

void InProcessNetwork::Refuse(const std::string& a, const std::string& b, bool refused) {
  MutexLock lock(mu_);
  refused_[std::minmax(a, b)] = refused;
}

void InProcessNetwork::Delay(const std::string& a, const std::string& b, absl::Duration delay) {
  MutexLock lock(mu_);
  delays_[std::minmax(a, b)] = delay;
  for (const auto& stream : streams_) {
    if (stream->Connects(a, b)) stream->Delay(delay);
  }
}

void InProcessNetwork::Freeze(const std::string& address, bool frozen) {
  MutexLock lock(mu_);
  frozen_[address] = frozen;
  for (const auto& stream : streams_) {
    if (stream->dialler_address == address) stream->down.Freeze(frozen);
    if (stream->acceptor_address == address) stream->up.Freeze(frozen);
  }
}

}  // namespace vigil::replication
