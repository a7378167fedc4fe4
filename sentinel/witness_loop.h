// WitnessLoop: the thread that runs a Witness.
//
// Thread-safety: Trouble() and Put() on any thread; the rest on one at a time.
// Lifetime: `transport` and `clock` outlive it.
#ifndef VIGIL_SENTINEL_WITNESS_LOOP_H_
#define VIGIL_SENTINEL_WITNESS_LOOP_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "engine/base/out_of_memory.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/thread.h"
#include "sentinel/event_queue.h"
#include "sentinel/protocol/transport.h"
#include "sentinel/witness/witness_core.h"

namespace vigil::sentinel {

class WitnessLoop {
 public:
  // `on_report` is called on the thread, for each change.
  WitnessLoop(const Options& options, Transport& transport, const Clock& clock,
              std::function<void(const WitnessReport&)> on_report)
      : transport_(transport),
        clock_(clock),
        on_report_(std::move(on_report)),
        core_(options, clock.Mono()) {}
  ~WitnessLoop() { Stop(); }

  absl::Status Start() {
    auto thread = Thread::Start("vigil-witness", [this] {
      while (!HadMemory([this] { Run(); })) continue;  // it has no vote to lose
    });
    if (!thread.ok()) return thread.status();
    thread_ = *std::move(thread);
    return absl::OkStatus();
  }

  // From then on it does not use the transport. Idempotent.
  void Stop() {
    queue_->Close();
    thread_.Join();
  }

  void Put(Event event) { queue_->Put(std::move(event)); }

  // As Witness::Trouble.
  std::string Trouble() const {
    MutexLock lock(mu_);
    return core_.Trouble(clock_.Mono());
  }

 private:
  void Run() {
    MonoTime wake = clock_.Mono();
    WitnessReport reported;
    while (const std::optional<Event> event = queue_->Take(wake)) {
      std::vector<Ask> asks;
      WitnessReport report;
      {
        MutexLock lock(mu_);
        asks = core_.Step(*event, clock_.Mono());
        wake = core_.wake();
        report = core_.report();
      }
      for (const Ask& ask : asks) Send(ask, transport_, queue_);
      if (report != reported) on_report_(reported = std::move(report));
    }
  }

  Transport& transport_;
  const Clock& clock_;
  const std::function<void(const WitnessReport&)> on_report_;
  const std::shared_ptr<EventQueue> queue_ = std::make_shared<EventQueue>();
  mutable Mutex mu_;
  WitnessCore core_ ABSL_GUARDED_BY(mu_);
  Thread thread_;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_WITNESS_LOOP_H_
