// NodeWriters: the writers of one member of an EngineGroup, connected as in a
// node; and functions that the tests of groups share.
#ifndef VIGIL_TESTS_VIGIL_NODE_WRITERS_H_
#define VIGIL_TESTS_VIGIL_NODE_WRITERS_H_

#include <functional>
#include <future>
#include <memory>
#include <string>
#include <utility>

#include "tests/replication/engine_group.h"
#include "tests/support/fakes/in_process_forwarding.h"
#include "vigil/admin/backups.h"
#include "vigil/admin/live_security.h"
#include "vigil/forward/forward_server.h"
#include "vigil/forward/forwarder.h"
#include "vigil/node/async_impl.h"
#include "vigil/tasks/executor.h"
#include "vigil/write/ack_waiter.h"
#include "vigil/write/writer.h"

namespace vigil {

// Lifetime: the node must outlive it.
class NodeWriters {
 public:
  // With `forwarding`, a replica forwards its writes to the master; with null
  // they fail.
  explicit NodeWriters(replication::EngineGroup::Node& node,
                       const WriterOptions& options = {},
                       InProcessForwarding* forwarding = nullptr)
      : node_(node),
        forwarding_(forwarding),
        writer(*node.engine, *node.replicator, clock_, options,
               [] { return absl::FailedPreconditionError("not the master"); }),
        acks(std::make_shared<AckWaiter>([this] { return writer.progress(); },
                                         node.engine->durable(), executor_,
                                         clock_, /*places=*/1000)),
        backups([&node](const std::string& dir, const Limit& limit) {
          return node.engine->Backup(dir, {}, limit);
        }),
        security(*LiveSecurity::Make({}, clock_, {})),
        reader(std::make_shared<FreshReader>(*node.engine, *node.replicator,
                                             executor_, clock_)),
        port_((forwarding == nullptr ? nowhere_ : *forwarding)
                  .From(node.address)),
        forwarder(std::make_shared<Forwarder>(
            ForwarderOptions{
                .enabled = forwarding != nullptr,
                .session = {1, static_cast<uint64_t>(node.name[0])}},
            *port_,
            [&node](const Receipt& receipt, MonoTime deadline,
                    std::function<void()> then) {
              node.replicator->AskRecord(
                  receipt.epoch, receipt.index, deadline,
                  [then = std::move(then)](const auto&) { then(); });
            },
            clock_)),
        server(*node.engine, *node.replicator, writer, clock_, /*places=*/1000),
        async(writer, forwarder, reader, backups, *security,
              /*changes=*/nullptr, acks) {
    node.on_log = [this] {
      acks->Moved();
      server.Moved();
    };
    if (forwarding_ == nullptr) return;
    forwarding_->Listen(node.address, server);
    node.on_role = [this] { TakeRole(); };
    TakeRole();
  }
  ~NodeWriters() {
    node_.on_role = nullptr;
    backups.Stop();
    security->Stop();
    forwarder->Stop();
    reader->Stop();
    acks->Stop();
    if (forwarding_ != nullptr) forwarding_->Unlisten(node_.address);
    server.Stop();
    port_->Close();
    node_.replicator->Stop();
    executor_.Stop();
  }

  // Like Node::Increment: applies the write here, or forwards it to the master.
  absl::StatusOr<IncrementResult> Increment(const std::string& key,
                                            const WriteOptions& options) {
    auto written = writer.Increment(key, 1, options, OnFull::kAwait);
    if (forwarder->Takes(written.status(), options.timeout)) {
      return forwarder->Await<IncrementResult>(
          Command::Increment(key, 1, options));
    }
    return writer.Await(std::move(written));
  }
  template <typename Result>
  absl::StatusOr<Result> Forward(Command command) {
    return forwarder->Await<Result>(std::move(command));
  }

 private:
  void TakeRole() {
    const replication::ReplicatorStatus status = node_.status();
    if (status.master_address.empty()) return forwarder->SetRoute(std::nullopt);
    forwarder->SetRoute(ForwardRoute{.epoch = status.view.epoch,
                                     .address = status.master_address});
  }

  replication::EngineGroup::Node& node_;
  InProcessForwarding* const forwarding_;
  InProcessForwarding nowhere_;
  const SystemClock clock_;
  Executor executor_;

 public:
  Writer writer;
  const std::shared_ptr<AckWaiter> acks;
  Backups backups;
  const std::unique_ptr<LiveSecurity> security;
  const std::shared_ptr<FreshReader> reader;

 private:
  const std::unique_ptr<ForwardTransport> port_;

 public:
  const std::shared_ptr<Forwarder> forwarder;
  ForwardServer server;
  AsyncImpl async;
};

// Cuts the master of a group of three off from its replicas, and reconnects
// them.
inline void Separate(replication::EngineGroup& group) {
  for (const char* replica : {"b:1", "c:1"}) {
    group.network().Refuse("a:1", replica, true);
    group.network().Cut("a:1", replica);
  }
}

inline void Join(replication::EngineGroup& group) {
  for (const char* replica : {"b:1", "c:1"})
    group.network().Refuse("a:1", replica, false);
}

// Waits for the result of an asynchronous operation.
template <typename Result>
class Promised {
 public:
  auto done() {
    return
        [this](absl::StatusOr<Result> r) { promise_.set_value(std::move(r)); };
  }
  absl::StatusOr<Result> Get() { return promise_.get_future().get(); }

 private:
  std::promise<absl::StatusOr<Result>> promise_;
};

}  // namespace vigil

#endif  // VIGIL_TESTS_VIGIL_NODE_WRITERS_H_
