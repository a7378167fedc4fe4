// ClientCallbacks: delivers topology changes and events to the application. The callbacks run on a
// separate thread, so that they cannot block the client.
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
  // If `shared` is set, it must have one thread, and is used in place of a private executor.
  explicit ClientCallbacks(const ClientOptions& options, std::shared_ptr<Executor> shared = nullptr)
      : on_topology_(options.on_topology),
        on_event_(options.on_event),
        reporter_(Options{.logger = options.logger}),
        is_shared_(shared != nullptr),
        executor_(shared ? std::move(shared)
                         : std::make_shared<Executor>(
                               ExecutorOptions{.exceptions = reporter_.exceptions()})) {}
  ~ClientCallbacks() { gate_->Close(); }

  // OnTopology() and OnEvents() may be given the same information repeatedly. They deliver only
  // what is new.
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
    // Events from before a node's first answer are not delivered.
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

  // Like Executor::Post and PostAfter, except that Stop() cancels the tasks even if the executor is
  // shared and keeps running.
  void Post(std::function<void()> task) {
    executor_->Post(CallbackGate::Guard(gate_, std::move(task)));
  }
  void PostAfter(absl::Duration delay, std::function<void()> task) {
    executor_->PostAfter(delay, CallbackGate::Guard(gate_, std::move(task)));
  }
  // Stop() does not cover tasks that are posted directly to this executor. The caller must wait for
  // such tasks itself.
  Executor& executor() { return *executor_; }
  // Calls the application from a task of the executor, and catches exceptions. `name` identifies
  // the callback in the log.
  void Run(const char* name, absl::FunctionRef<void()> call) {
    if (!muted_) executor_->exceptions().Run(name, call);
  }
  Logger logger() const { return reporter_.logger(); }
  void Warn(const std::string& text) const { LogMessage(logger(), LogSeverity::kWarning, text); }

  CloseFeed& closing() { return closing_; }

  // Suppresses further callbacks. Does not wait for a running callback.
  void Mute() { muted_ = true; }
  // Retry() tries again to start the callback and logger threads, if starting them has failed
  // before. Stop() ends all callbacks, and waits for a running callback.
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
  // How long Stop() waits for the logger. This is enough for a logger that keeps up with its
  // messages, even on a busy machine.
  static constexpr absl::Duration kLoggerGrace = absl::Milliseconds(500);

  struct Cursor {
    uint64_t run = 0;
    uint64_t next_event = 0;  // The number of the first event that has not been delivered.
  };

  const decltype(ClientOptions::on_topology) on_topology_;
  const decltype(ClientOptions::on_event) on_event_;
  const Reporter reporter_;
  std::atomic<bool> muted_{false};
  CloseFeed closing_{reporter_.exceptions()};
  Mutex mu_;
  Topology topology_ ABSL_GUARDED_BY(mu_);
  // True while a task that delivers topology_ is queued and has not begun.
  bool posted_ ABSL_GUARDED_BY(mu_) = false;
  // Keyed by node name, because one node may answer at two addresses.
  std::map<std::string, Cursor> cursors_ ABSL_GUARDED_BY(mu_);
  const std::shared_ptr<CallbackGate> gate_ = std::make_shared<CallbackGate>();
  const bool is_shared_;
  // Declared last, because its tasks use the other members.
  const std::shared_ptr<Executor> executor_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CLIENT_CLIENT_CALLBACKS_H_
