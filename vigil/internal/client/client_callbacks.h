// ClientCallbacks: takes the topology and the events to the application, on a
// thread that the client does not wait for.
//
// Thread-safety: thread-safe. No method blocks, except closing().Publish() and Stop().
#ifndef VIGIL_INTERNAL_CLIENT_CLIENT_CALLBACKS_H_
#define VIGIL_INTERNAL_CLIENT_CLIENT_CALLBACKS_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "engine/concurrency/executor.h"
#include "engine/concurrency/mutex.h"
#include "vigil/client.h"
#include "vigil/internal/client/group_view.h"
#include "vigil/internal/rpc/admin_message.h"
#include "vigil/internal/watch/feeds.h"
#include "vigil/internal/watch/reporter.h"

namespace vigil {

class ClientCallbacks {
 public:
  explicit ClientCallbacks(const ClientOptions& options)
      : on_topology_(options.on_topology),
        on_event_(options.on_event),
        reporter_(Options{.logger = options.logger}) {}

  // Each may repeat what was passed before; only what is new is delivered.
  void OnTopology(Topology topology) {
    MutexLock lock(mu_);
    if (!on_topology_ || !Differs(topology_, topology)) return;
    topology_ = std::move(topology);
    if (std::exchange(posted_, true)) return;
    executor_.Post([this] {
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
    Cursor& cursor =
        cursors_.try_emplace(node, Cursor{reply.run, reply.next_event})
            .first->second;
    if (cursor.run != reply.run) cursor = {reply.run, 0};
    uint64_t number = reply.next_event - reply.events.size();
    for (Event event : reply.events) {
      if (number++ < cursor.next_event) continue;
      if (executor_.waiting() >= EventFeed::kEventsMax) return;
      event.missed = number - 1 - std::exchange(cursor.next_event, number);
      executor_.Post([this, node, event] {
        Run("on_event", [&] { on_event_(node, event); });
      });
    }
  }

  Executor& executor() { return executor_; }
  // How a task of the executor calls the application. `name` is for the log.
  void Run(const char* name, absl::FunctionRef<void()> call) {
    if (!muted_) executor_.exceptions().Run(name, call);
  }
  void Warn(const std::string& text) const {
    LogMessage(reporter_.logger(), LogSeverity::kWarning, text);
  }

  CloseFeed& closing() { return closing_; }

  // Begins no more callbacks, and does not wait for the one that runs.
  void Mute() { muted_ = true; }
  // As those of Executor.
  void Retry() {
    executor_.Retry();
    reporter_.Retry();
  }
  void Stop() {
    executor_.Stop();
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
  bool posted_ ABSL_GUARDED_BY(mu_) =
      false;  // a delivery of it has not begun yet
  // By name: a node may answer at two addresses.
  std::map<std::string, Cursor> cursors_ ABSL_GUARDED_BY(mu_);
  // Last: it uses the rest.
  Executor executor_{{.exceptions = reporter_.exceptions()}};
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CLIENT_CLIENT_CALLBACKS_H_
