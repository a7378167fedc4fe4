// ClientCallbacks: takes the topology and the events to the application, on a
// thread that the client does not wait for.
//
// Thread-safety: thread-safe. No method blocks, except PublishClose() and Stop().
#ifndef VIGIL_INTERNAL_CLIENT_CLIENT_CALLBACKS_H_
#define VIGIL_INTERNAL_CLIENT_CLIENT_CALLBACKS_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "engine/base/executor.h"
#include "engine/base/mutex.h"
#include "vigil/client.h"
#include "vigil/internal/rpc/admin_message.h"
#include "vigil/internal/watch/close_feed.h"
#include "vigil/internal/watch/reporter.h"

namespace vigil {

class ClientCallbacks {
 public:
  explicit ClientCallbacks(const ClientOptions& options)
      : on_topology_(options.on_topology),
        on_event_(options.on_event),
        reporter_(Options{.logger = options.logger}) {}

  // Each may repeat what was passed before; only what is new is delivered.
  void OnTopology(Topology topology);
  void OnEvents(const admin::PollReply& reply);

  Executor& executor() { return executor_; }
  // As that of Executor.
  void PostAfter(absl::Duration delay, std::function<void()> task) {
    executor_.PostAfter(delay, std::move(task));
  }
  // How such a task calls the application. `name` is for the log.
  void Run(const char* name, absl::FunctionRef<void()> call) {
    if (!muted_) executor_.exceptions().Run(name, call);
  }
  void Warn(const std::string& text) const {
    LogMessage(reporter_.logger(), LogSeverity::kWarning, text);
  }

  Subscription OnClose(std::function<void()> listener) {
    return closing_.Subscribe(std::move(listener));
  }
  // Calls those listeners, on this thread.
  void PublishClose() { closing_.Publish(); }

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
  bool IsCurrentThread() const { return executor_.IsCurrentThread(); }

  uint64_t exceptions() const { return executor_.exceptions().caught(); }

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
