#include "tests/support/fakes/in_process_forwarding.h"

#include <algorithm>

#include "absl/status/status.h"

namespace vigil {
namespace {

absl::Status Broken() { return absl::UnavailableError("the connection broke"); }

}  // namespace

class InProcessForwardPort final : public ForwardTransport {
 public:
  InProcessForwardPort(InProcessForwarding& network, std::string address)
      : network_(network), address_(std::move(address)) {}
  ~InProcessForwardPort() override { Close(); }

  void Send(const std::string& address, const ForwardBatch& batch, Listener& listener) override {
    network_.Send(address_, address, batch, listener);
  }
  void KeepOnly(const std::string& address) override {
    network_.Break([&](const InProcessForwarding::Connection& each) {
      return each.from == address_ && each.to != address;
    });
  }
  void Close() override {
    network_.Break(
        [&](const InProcessForwarding::Connection& each) { return each.from == address_; });
    network_.AwaitQuiet();
  }

 private:
  InProcessForwarding& network_;
  const std::string address_;
};

void InProcessForwarding::Listen(const std::string& address, ForwardHandler& handler) {
  MutexLock lock(mu_);
  handlers_[address] = &handler;
}

void InProcessForwarding::Unlisten(const std::string& address) {
  {
    MutexLock lock(mu_);
    handlers_.erase(address);
    while (serving_[address] > 0) changed_.Wait(mu_);
  }
  Break([&](const Connection& each) { return each.to == address; });
}

std::unique_ptr<ForwardTransport> InProcessForwarding::From(const std::string& address) {
  return std::make_unique<InProcessForwardPort>(*this, address);
}

void InProcessForwarding::LoseAnswers(int count) {
  MutexLock lock(mu_);
  lose_answers_ = count;
}

void InProcessForwarding::LoseRequests(int count) {
  MutexLock lock(mu_);
  lose_requests_ = count;
}

void InProcessForwarding::HoldAnswers(bool held) {
  std::vector<std::pair<Shared, ForwardAnswer>> freed;
  {
    MutexLock lock(mu_);
    holding_ = held;
    if (!held) freed.swap(held_);
  }
  for (const auto& [connection, answer] : freed) Answer(connection, answer);
}

std::vector<ForwardRequest> InProcessForwarding::requests() const {
  MutexLock lock(mu_);
  return requests_;
}

int InProcessForwarding::messages() const {
  MutexLock lock(mu_);
  return messages_;
}

void InProcessForwarding::Send(const std::string& from, const std::string& to,
                               const ForwardBatch& sent, ForwardTransport::Listener& listener) {
  ForwardBatch batch = sent;
  Shared connection;
  ForwardHandler* handler = nullptr;
  {
    MutexLock lock(mu_);
    ++messages_;
    requests_.insert(requests_.end(), batch.requests.begin(), batch.requests.end());
    for (const Shared& each : connections_) {
      if (each->from == from && each->to == to) connection = each;
    }
    if (connection == nullptr)
      connection = connections_.emplace_back(new Connection{from, to, listener});
    connection->last_batch = std::max(connection->last_batch, batch.number);
    if (holding_ || lose_answers_ > 0) batch.replica = 0;
    if (lose_requests_ > 0) {
      --lose_requests_;
    } else if (handlers_.contains(to)) {
      handler = handlers_.at(to);
      ++serving_[to];
    }
  }
  if (handler == nullptr)
    return Break([&](const Connection& each) { return &each == connection.get(); });
  handler->Serve(
      batch, [this, connection](ForwardAnswer answer) { Answer(connection, std::move(answer)); });
  MutexLock lock(mu_);
  --serving_[to];
  changed_.NotifyAll();
}

void InProcessForwarding::Answer(const Shared& connection, ForwardAnswer answer) {
  bool lost = false;
  {
    MutexLock lock(mu_);
    if (std::ranges::count(connections_, connection) == 0) return;
    if (holding_)
      held_.emplace_back(connection, ForwardAnswer{.replies = std::exchange(answer.replies, {})});
    lost = lose_answers_ > 0 && !answer.replies.empty();
    lose_answers_ -= lost;
    ++messages_;
    ++telling_;
  }
  if (lost) {
    Break([&](const Connection& each) { return &each == connection.get(); });
  } else {
    connection->listener.OnAnswer(std::move(answer));
  }
  MutexLock lock(mu_);
  --telling_;
  changed_.NotifyAll();
}

void InProcessForwarding::Break(const std::function<bool(const Connection&)>& which) {
  std::vector<Connection> broken;
  {
    MutexLock lock(mu_);
    connections_.remove_if([&](const Shared& each) {
      if (which(*each)) broken.push_back(*each);
      return which(*each);
    });
    ++telling_;
  }
  for (const Connection& each : broken) each.listener.OnBroken(each.last_batch, Broken());
  MutexLock lock(mu_);
  --telling_;
  changed_.NotifyAll();
}

void InProcessForwarding::AwaitQuiet() {
  MutexLock lock(mu_);
  while (telling_ > 0) changed_.Wait(mu_);
}

}  // namespace vigil
