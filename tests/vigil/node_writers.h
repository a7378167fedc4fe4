// NodeWriters: the writers of one member of an EngineGroup, connected as in a node.
#ifndef VIGIL_TESTS_VIGIL_NODE_WRITERS_H_
#define VIGIL_TESTS_VIGIL_NODE_WRITERS_H_

#include <atomic>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <utility>

#include "engine/concurrency/executor.h"
#include "tests/replication/engine_group.h"
#include "tests/support/fakes/in_process_forwarding.h"
#include "tests/vigil/promised.h"
#include "vigil/internal/node/async_impl.h"
#include "vigil/internal/node/command_executor.h"
#include "vigil/write_commands.h"

namespace vigil {

// Lifetime: the node must outlive it.
class NodeWriters final : public WriteCommands {
 public:
  // With `forwarding`, a replica forwards its writes to the master; with null they fail.
  explicit NodeWriters(replication::EngineGroup::Node& node, const WriterOptions& options = {},
                       InProcessForwarding* forwarding = nullptr)
      : node_(node),
        network_(forwarding == nullptr ? nowhere_ : *forwarding),
        transport_(network_.From(node.address)),
        presence(*node.engine, *node.replicator),
        commands(
            {*node.engine, *node.replicator, *transport_, executor_, clock_,
             [] { return absl::FailedPreconditionError("not the master"); }, presence, staleness},
            {.writer = options,
             .forwarder = {.enabled = forwarding != nullptr,
                           .session = {1, static_cast<uint64_t>(node.name[0])}},
             .max_async_operations = 1000}),
        reader(std::make_shared<FreshReader>(*node.engine, *node.replicator, executor_, clock_,
                                             staleness)),
        transactions({*node.engine, commands, *reader, clock_, presence, staleness}),
        async(commands, reader, transactions, /*caches=*/nullptr) {
    node.on_log = [this] { commands.OnCommitMoved(); };
    network_.Listen(node.address, server());
    if (forwarding == nullptr) return;
    node.on_role = [this] { TakeRole(); };
    node.on_attachment = [this](std::string_view bytes) { forwarder().OnAttachment(bytes); };
    TakeRole();
  }
  ~NodeWriters() override {
    node_.on_role = nullptr;
    node_.on_attachment = nullptr;
    forwarder().Stop();
    reader->Stop();
    commands.acks()->Stop();
    network_.Unlisten(node_.address);
    server().Stop();
    transport_->Close();
    node_.replicator->Stop();
    executor_.Stop();
  }

  Forwarder& forwarder() { return commands.forwarder(); }
  ForwardServer& server() { return commands.server(); }
  // Hands a request to this node, past the network.
  ForwardReply Serve(const ForwardRequest& request) {
    const auto reply = std::make_shared<std::promise<ForwardReply>>();
    server().Serve({.requests = {request}}, [reply](ForwardAnswer answer) {
      if (!answer.replies.empty()) reply->set_value(answer.replies[0]);
    });
    return reply->get_future().get();
  }
  UnreplicatedStatus unreplicated() const { return commands.admission().unreplicated(); }

 private:
  absl::Status ExecuteCommand(const Command& command, Outcome& outcome) override {
    return commands.Execute(command, outcome);
  }
  void TakeRole() {
    const replication::ReplicatorStatus status = node_.status();
    if (status.master_address.empty()) return forwarder().SetRoute(std::nullopt);
    forwarder().SetRoute(
        ForwardRoute{.epoch = status.view.epoch, .address = status.master_address});
  }

  replication::EngineGroup::Node& node_;
  InProcessForwarding nowhere_;
  InProcessForwarding& network_;
  const std::unique_ptr<ForwardTransport> transport_;
  const SystemClock clock_;
  Executor executor_;

 public:
  const DataPresence presence;
  StalenessLimit staleness{{clock_}, absl::InfiniteDuration()};
  CommandExecutor commands;
  const std::shared_ptr<FreshReader> reader;
  Transactions transactions;
  AsyncImpl async;
};

}  // namespace vigil

#endif  // VIGIL_TESTS_VIGIL_NODE_WRITERS_H_
