#include "vigil/testing/group_network.h"

#include <atomic>
#include <functional>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "engine/base/out_of_memory.h"
#include "vigil/internal/rpc/admin_server.h"

namespace vigil {
namespace {

using Fault = Switchboard::Fault;
using Handlers = NodeNetwork::Handlers;
using Respond = Switchboard::Respond;

absl::Status ErrorOf(Fault fault) {
  return absl::UnavailableError(fault == Fault::kRefused ? "connection refused" : "no answer");
}

class SentinelCalls final : public sentinel::Transport {
 public:
  SentinelCalls(Switchboard& board, const std::string& from) : caller_(board, from) {}

  void Ask(const std::string& address, const sentinel::Question& question, absl::Duration timeout,
           std::function<void(sentinel::AskResult)> done) override {
    const auto ask = [=](const Handlers& node, Respond respond) {
      node.monitor.Answer(question, [=](absl::StatusOr<sentinel::Answer> answer) {
        respond([=] { done({answer}); }, /*last=*/true);
      });
    };
    caller_.Call(address, timeout, ask, [=](Fault fault) {
      done({ErrorOf(fault),
            fault == Fault::kRefused ? sentinel::Failure::kRefused : sentinel::Failure::kTimeout});
    });
  }
  void Close() { caller_.Close(); }

 private:
  Switchboard::Caller caller_;
};

class ForwardCalls final : public ForwardTransport {
 public:
  ForwardCalls(Switchboard& board, const std::string& from) : caller_(board, from) {}

  void Send(const std::string& address, const ForwardBatch& batch, Listener& listener) override {
    const auto serve = [batch, &listener](const Handlers& node, Respond respond) {
      // The call ends when the master destroys the last copy of the answer callback.
      const std::shared_ptr<void> end(
          nullptr, [respond](void*) { CatchBadAlloc([&] { respond([] {}, /*last=*/true); }); });
      node.forwarding.Serve(batch, [respond, end, &listener](ForwardAnswer answer) {
        respond([&listener, answer = std::move(answer)] { listener.OnAnswer(answer); },
                /*last=*/false);
      });
    };
    const auto failed = [this, &listener, number = batch.number,
                         not_sent = NotSentError(batch, "no connection")](Fault fault) {
      listener.OnBroken(number, fault == Fault::kLost ? ErrorOf(fault) : not_sent);
      if (fault == Fault::kLost) broke_ = true;
    };
    // If an earlier batch of forwarded writes was lost, fail this batch too. It may have been built
    // before the sender learnt of the loss, and its writes would then overtake the lost writes.
    const bool connected = caller_.IsConnected(address);
    if (broke_.exchange(false) || !connected ||
        caller_.Call(address, absl::InfiniteDuration(), serve, failed) == 0)
      failed(Fault::kUnreachable);
  }
  void KeepOnly(const std::string& address) override { caller_.CancelAllExceptTo(address); }
  void Close() override { caller_.Close(); }

 private:
  std::atomic<bool> broke_{false};  // a batch was lost since the last Send()
  Switchboard::Caller caller_;
};

class AdminCalls final : public admin::AdminTransport {
 public:
  AdminCalls(Switchboard& board, const std::string& from) : caller_(board, from) {}

  uint64_t Call(const std::string& address, admin::Request request, absl::Duration timeout,
                std::function<void(admin::RpcResult)> done) override {
    using Fate = admin::RpcResult::Fate;
    const auto serve = [=](const Handlers& node, Respond respond) {
      node.admin.Serve(request, timeout, [=](absl::StatusOr<admin::Reply> reply) {
        respond([=] { done({Fate::kAnswered, reply}); }, /*last=*/true);
      });
    };
    // Time out later than the node does, so that the node's own error arrives first.
    return caller_.Call(address, timeout + absl::Milliseconds(200), serve, [=](Fault fault) {
      done({fault == Fault::kLost ? Fate::kLost : Fate::kNotSent, ErrorOf(fault)});
    });
  }
  void Cancel(uint64_t call) override { caller_.Cancel(call); }
  void Disconnect(const std::string&) override {}
  void Close() override { caller_.Close(); }

 private:
  Switchboard::Caller caller_;
};

}  // namespace

class GroupNetwork::NodeEnd final : public NodeNetwork {
 public:
  NodeEnd(GroupNetwork& network, const std::string& address, const Clock& clock,
          bool has_new_address)
      : network_(network),
        clock_(clock),
        address_(address),
        has_new_address_(has_new_address),
        streams_(network.streams_.From(address)),
        to_master_(network.writes_, address),
        to_sentinels_(network.questions_, address) {}

  replication::Transport& streams() override { return *streams_; }
  ForwardTransport& to_master() override { return to_master_; }
  sentinel::Transport& to_sentinels() override { return to_sentinels_; }

  absl::Status Bind(const std::string&) override { return absl::OkStatus(); }
  int port() const override { return 0; }
  bool has_new_address() const override { return has_new_address_; }
  absl::Status Listen(const Handlers& handlers) override {
    listens_ = true;
    network_.streams_.Listen(address_, handlers.replicator);
    network_.writes_.Listen(address_, handlers, clock_);
    network_.questions_.Listen(address_, handlers, clock_);
    return absl::OkStatus();
  }
  void Shutdown() override {
    // Unlisten only once, because afterwards the address may belong to a restarted node.
    if (!std::exchange(listens_, false)) return;
    network_.questions_.Unlisten(address_);
    network_.writes_.Unlisten(address_);
    network_.streams_.Unlisten(address_);
  }
  void Halt() override { to_sentinels_.Close(); }

 private:
  GroupNetwork& network_;
  const Clock& clock_;
  const std::string address_;
  const bool has_new_address_;
  const std::unique_ptr<replication::Transport> streams_;
  ForwardCalls to_master_;
  SentinelCalls to_sentinels_;
  bool listens_ = false;
};

std::unique_ptr<NodeNetwork> GroupNetwork::ForNode(const std::string& address, const Clock& clock) {
  const bool is_new = addresses_.insert(address).second || addresses_.size() == 1;
  return std::make_unique<NodeEnd>(*this, address, clock, is_new);
}

ClientNetwork GroupNetwork::ForClient(const std::string& address) {
  return {.to_nodes = std::make_unique<AdminCalls>(questions_, address),
          .to_master = std::make_unique<ForwardCalls>(writes_, address),
          .scheduler = std::make_shared<Scheduler>("vigil-client", 1)};
}

void GroupNetwork::SetFaults(const std::string& a, const std::string& b, const Faults& faults) {
  streams_.Refuse(a, b, faults.cut || faults.paused);
  streams_.Delay(a, b, faults.delay);
  if (faults.cut) streams_.Cut(a, b);
  writes_.SetFaults(a, b, faults.cut, faults.delay);
  questions_.SetFaults(a, b, faults.cut, faults.delay);
}

}  // namespace vigil
