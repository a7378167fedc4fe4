// ClientCallbacks: takes the topology and the events to the application, on a
// thread that the client does not wait for.
//
// Thread-safety: thread-safe. No method blocks, except closing().Publish() and Stop().
#ifndef VIGIL_INTERNAL_CLIENT_CLIENT_CALLBACKS_H_
#define VIGIL_INTERNAL_CLIENT_CLIENT_CALLBACKS_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "engine/concurrency/executor.h"
#include "engine/concurrency/mutex.h"
#include "vigil/client.h"
#include "vigil/internal/client/group_view.h"
#include "vigil/internal/rpc/admin_message.h"
#include "vigil/internal/tasks/callback_gate.h"
#include "vigil/internal/watch/feeds.h"
#include "vigil/internal/watch/reporter.h"

namespace vigil {

class ClientCallbacks {
 public:
  // `shared`: an executor with one thread, in place of its own.
  explicit ClientCallbacks(const ClientOptions& options, std::shared_ptr<Executor> shared = nullptr)
      : on_topology_(options.on_topology),
        on_event_(options.on_event),
        reporter_(Options{.logger = options.logger}),
        is_shared_(shared != nullptr),
        executor_(shared ? std::move(shared)
                         : std::make_shared<Executor>(
                               ExecutorOptions{.exceptions = reporter_.exceptions()})) {}
  ~ClientCallbacks() { gate_->Close(); }

  // Each may repeat what was passed before; only what is new is delivered.
  void OnTopology(Topology topology) {
    MutexLock lock(mu_);
    if (!on_topology_ || !Differs(topology_, topology)) return;
    topology_ = std::move(topology);
    if (std::exchange(posted_, true)) return;
    Post([this] {
      Topology latest;
      {
        MutexLock again(mu_);
        posted_ = false;
        latest = topology_;
      }
      Run("on_topology", [&] { on_topology_(latest); });
    });
  }

  void OnEvents(const admin::PollReply& reply) {
    if (!on_event_) return;
    MutexLock lock(mu_);
    const std::string& node = reply.report.name;
    // What happened before a node's first answer is history.
    Cursor& cursor = cursors_.try_emplace(node, Cursor{reply.run, reply.next_event}).first->second;
    if (cursor.run != reply.run) cursor = {reply.run, 0};
    uint64_t number = reply.next_event - reply.events.size();
    for (Event event : reply.events) {
      if (number++ < cursor.next_event) continue;
      if (executor_->waiting() >= EventFeed::kEventsMax) return;
      event.missed = number - 1 - std::exchange(cursor.next_event, number);
      Post([this, node, event] { Run("on_event", [&] { on_event_(node, event); }); });
    }
  }

  // As those of Executor, but Stop() ends these tasks, even if the executor goes on.
  void Post(std::function<void()> task) {
    executor_->Post(CallbackGate::Guard(gate_, std::move(task)));
  }
  void PostAfter(absl::Duration delay, std::function<void()> task) {
    executor_->PostAfter(delay, CallbackGate::Guard(gate_, std::move(task)));
  }
  // Whoever posts to it directly must wait for those tasks.
  Executor& executor() { return *executor_; }
  // How a task of the executor calls the application. `name` is for the log.
  void Run(const char* name, absl::FunctionRef<void()> call) {
    if (!muted_) executor_->exceptions().Run(name, call);
  }
  void Warn(const std::string& text) const {
    LogMessage(reporter_.logger(), LogSeverity::kWarning, text);
  }

  CloseFeed& closing() { return closing_; }

  // Begins no more callbacks, and does not wait for the one that runs.
  void Mute() { muted_ = true; }
  // As those of Executor.
  void Retry() {
    executor_->Retry();
    reporter_.Retry();
  }
  void Stop() {
    gate_->Close();
    if (!is_shared_) executor_->Stop();
    reporter_.Close(kLoggerGrace);
  }

 private:
  // Enough for a logger that keeps up, even on a busy machine.
  static constexpr absl::Duration kLoggerGrace = absl::Milliseconds(500);

  struct Cursor {
    uint64_t run = 0;
    uint64_t next_event = 0;  // the first that has not been delivered
  };

  const decltype(ClientOptions::on_topology) on_topology_;
  const decltype(ClientOptions::on_event) on_event_;
  const Reporter reporter_;
  std::atomic<bool> muted_{false};
  CloseFeed closing_{reporter_.exceptions()};
  Mutex mu_;
  Topology topology_ ABSL_GUARDED_BY(mu_);
  bool posted_ ABSL_GUARDED_BY(mu_) = false;  // a delivery of it has not begun yet
  // By name: a node may answer at two addresses.
  std::map<std::string, Cursor> cursors_ ABSL_GUARDED_BY(mu_);
  const std::shared_ptr<CallbackGate> gate_ = std::make_shared<CallbackGate>();
  const bool is_shared_;
  // Last: it uses the rest.
  const std::shared_ptr<Executor> executor_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CLIENT_CLIENT_CALLBACKS_H_
