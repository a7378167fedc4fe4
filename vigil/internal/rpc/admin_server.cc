#include "vigil/internal/rpc/admin_server.h"

#include <algorithm>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "engine/base/random.h"
#include "engine/engine.h"
#include "vigil/internal/rpc/node_calls.h"
#include "vigil/internal/rpc/suspended_transactions.h"
#include "vigil/internal/watch/change_stream.h"
#include "vigil/internal/write/turn_waiter.h"
#include "vigil/internal/write/write_errors.h"

namespace vigil::admin {
namespace {

absl::Status NotOpenError() {
  return absl::UnavailableError("the node is starting or closing; nothing was changed");
}

absl::Status NoThreadError() {
  return absl::UnavailableError(
      "the node has no thread for another call of a client; nothing was changed; try again");
}

bool TryPost(Executor& pool, std::function<void()> task) {
  // The maximum number of tasks that may wait for a thread of one pool. The limit bounds memory,
  // because the requests of each task take up to kRequestBytesMax.
  constexpr size_t kWaitingMax = 32;
  return pool.waiting() < kWaitingMax && pool.TryPost(std::move(task)).ok();
}

}  // namespace

AdminServer::AdminServer(std::function<NodeReport()> report, std::function<bool()> live,
                         std::function<bool()> ready)
    : run_(RandomFromSystem()),
      report_(std::move(report)),
      live_(std::move(live)),
      ready_(std::move(ready)),
      polls_(run_, report_) {}

AdminServer::~AdminServer() { Stop(); }

void AdminServer::Open(Node& node, const Parts& parts) {
  parts_ = parts;
  suspended_ = std::make_unique<SuspendedTransactions>(*parts.executor, *parts.clock);
  node_ = &node;
}

// Begins the wait for `request`. Returns false if too many requests are waiting already.
template <Access kAccess>
bool AdminServer::Await(uint64_t call, const AwaitRequest<kAccess>& request,
                        absl::Duration timeout) {
  // The maximum total size of the waiting requests. It is low, because a request with many short
  // keys takes fifty times its size in the engine's wait queues.
  constexpr size_t kAwaitingBytesMax = 4 << 20;
  Command command = request.command != nullptr ? *request.command : Command{};
  command.kind = kAccess == Access::kRead ? Command::Kind::kRead : Command::Kind::kWrite;
  const size_t bytes = BytesOf(command);
  if ((awaiting_bytes_ += bytes) > kAwaitingBytesMax) {
    awaiting_bytes_ -= bytes;
    return false;
  }
  const MonoTime now = SystemClock().Mono();
  const WaitStep step{
      .since = now + -request.waited,
      .until = now + std::clamp(std::min(request.wait, timeout), absl::ZeroDuration(), kAwaitMax)};
  parts_.turns->Begin(command, step, [this, call, bytes](absl::StatusOr<bool> ready) {
    awaiting_bytes_ -= bytes;
    if (ready.ok()) {
      calls_.Answer(call, AwaitReply{*ready});
    } else {
      calls_.Answer(call, ready.status());
    }
  });
  return true;
}

absl::Status AdminServer::Poll(uint64_t call, ChangesRequest request, const Node& node) {
  if (const RoleView view = node.role(); view.role != NodeRole::kMaster)
    return NotMasterError(view);
  const auto watches_keys = [](const WatchOptions& watch) {
    return watch.kinds != static_cast<uint32_t>(ChangeKind::kPublished);
  };
  if (parts_.is_cache_node && std::ranges::any_of(request.watches, watches_keys))
    return NodeCalls::NoKeysError();
  const auto done = [this, call](std::vector<ChangeBatch> batches) {
    from_changes_.Pass([&] { calls_.Answer(call, ChangesReply{std::move(batches)}); });
  };
  const absl::Duration wait = std::max(request.wait, absl::ZeroDuration());
  return parts_.changes->Poll({.watches = std::move(request.watches),
                               .session = request.session,
                               .deadline = SystemClock().Mono() + wait,
                               .done = done});
}

AdminServer::SharedReservation AdminServer::NewReservation() const {
  const size_t max_memory = node_ == nullptr ? 0 : parts_.engine->max_memory();
  return std::make_shared<ReplyBudget::Reservation>(replies_, ReplyBudget::LimitFor(max_memory));
}

void AdminServer::Serve(Request request, absl::Duration timeout, Answer answer,
                        SharedReservation reservation) {
  if (reservation == nullptr) reservation = NewReservation();
  Node* const node = node_;
  if (node == nullptr) return answer(NotOpenError());
  const uint64_t call = calls_.Add(std::move(answer));
  if (call == 0) return;
  Executor& pool = PoolFor(request);
  const auto begin = [&]<typename R>(R& each) {
    if constexpr (std::is_same_v<R, HealthRequest>) {
      calls_.Answer(call, CheckHealth(each));
      return true;
    } else if constexpr (std::is_same_v<R, PollRequest>) {
      return polls_.Add(each,
                        [this, call](PollReply reply) { calls_.Answer(call, std::move(reply)); });
    } else if constexpr (std::is_same_v<typename R::Reply, AwaitReply>) {
      return Await(call, each, timeout);
    } else if constexpr (std::is_same_v<R, ChangesRequest>) {
      each.wait = std::min({each.wait, timeout, R::kWaitMax});
      if (absl::Status s = Poll(call, std::move(each), *node); !s.ok()) calls_.Answer(call, s);
      return true;
    } else {
      return TryPost(pool, TaskFor(call, std::move(each), *node, timeout, reservation));
    }
  };
  if (!std::visit(begin, request)) calls_.Answer(call, NoThreadError());
}

void AdminServer::ServeReads(std::vector<Read> reads) {
  Node* const node = node_;
  if (node == nullptr) {
    for (const Read& read : reads) read.answer(NotOpenError());
    return;
  }
  for (Executor* const pool : {&reads_, &queries_}) {
    std::vector<uint64_t> calls;
    std::vector<std::function<void()>> tasks;
    for (Read& read : reads) {
      if (!read.answer || &PoolFor(read.request) != pool) continue;
      const uint64_t call = calls_.Add(std::exchange(read.answer, nullptr));
      if (call == 0) continue;
      calls.push_back(call);
      tasks.push_back(
          TaskFor(call, std::move(read.request), *node, read.timeout, std::move(read.reservation)));
    }
    auto run_all = [all = std::move(tasks)]() mutable {
      // Free each task at once, because it holds its reply's share of the budget.
      for (std::function<void()>& task : all) std::exchange(task, nullptr)();
    };
    if (calls.empty() || TryPost(*pool, std::move(run_all))) continue;
    for (const uint64_t call : calls) calls_.Answer(call, NoThreadError());
  }
}

std::function<void()> AdminServer::TaskFor(uint64_t call, Request request, Node& node,
                                           absl::Duration timeout, SharedReservation reservation) {
  return [this, call, own = std::move(request),
          calls = NodeCalls{node, *parts_.engine, *suspended_, parts_.is_cache_node, run_, timeout,
                            std::move(reservation)}] {
    const auto execute = [&]<typename R>(const R& each) {
      if constexpr (std::is_invocable_v<NodeCalls, R>) calls_.Answer(call, calls.Answer(each));
    };
    std::visit(execute, own);
  };
}

Executor& AdminServer::PoolFor(const Request& request) {
  if (MethodOf(request).access == Access::kAdmin) return changes_;
  if (std::holds_alternative<QueryRequest>(request) ||
      std::holds_alternative<ScanRequest>(request) ||
      std::holds_alternative<DryRunRequest>(request))
    return queries_;
  return std::holds_alternative<StatusRequest>(request) ||
                 std::holds_alternative<GetOptionsRequest>(request)
             ? reports_
             : reads_;
}

absl::StatusOr<Reply> AdminServer::CheckHealth(const HealthRequest& request) const {
  const auto reply = [](bool serving) {
    return HealthReply{serving ? HealthReply::Serving::kYes : HealthReply::Serving::kNo};
  };
  if (request.service.empty()) return reply(live_());
  if (request.service == "ready") return reply(ready_());
  const NodeReport report = report_();
  if (request.service == "master") return reply(report.master == report.name);
  return absl::NotFoundError("the services are '', 'ready' and 'master'");
}

void AdminServer::Close() {
  node_ = nullptr;
  polls_.Stop();
  from_changes_.Close();
  calls_.Close(absl::CancelledError("the node is closing"));
}

void AdminServer::Stop() {
  Close();
  reports_.Stop();
  reads_.Stop();
  queries_.Stop();
  changes_.Stop();
}

}  // namespace vigil::admin
