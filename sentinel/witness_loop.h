// WitnessLoop: runs a WitnessCore as a job of a Scheduler.
//
// Thread-safety: Trouble() and Put() may be called from any thread, and the other methods from one
// thread at a time.
// Lifetime: `transport`, `scheduler` and `clock` outlive it.
#ifndef VIGIL_SENTINEL_WITNESS_LOOP_H_
#define VIGIL_SENTINEL_WITNESS_LOOP_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/scheduler.h"
#include "replication/dns/address.h"
#include "sentinel/event_queue.h"
#include "sentinel/protocol/transport.h"
#include "sentinel/witness/witness_core.h"

namespace vigil::sentinel {

class WitnessLoop {
 public:
  // `on_report` is called on the scheduler's thread whenever the report changes. WitnessCore describes `outage`.
  WitnessLoop(const Options& options, Transport& transport, Scheduler& scheduler,
              const Clock& clock, std::function<void(const WitnessReport&)> on_report,
              absl::Duration outage = absl::ZeroDuration())
      : transport_(transport),
        clock_(clock),
        on_report_(std::move(on_report)),
        core_(options, clock.Mono(), outage),
        job_(scheduler, [this] { return Step(); }) {}
  ~WitnessLoop() { Stop(); }

  // Returns kResourceExhausted if no thread can be started.
  absl::Status Start() { return job_.Start(); }

  // Stops the loop, which then no longer uses the transport. Idempotent.
  void Stop() {
    queue_->Close();
    job_.Stop();
  }

  void Put(Event event) { queue_->Put(std::move(event)); }

  // Returns why no node answers, or an empty string if some node does.
  std::string Trouble() const {
    MutexLock lock(mu_);
    return core_.Trouble(clock_.Mono());
  }

 private:
  bool IsVacant(const std::string& address) {
    const std::vector<std::string> literal = replication::LiteralEndpoints(address);
    return replication::AreVacantOnThisHost(literal.empty() ? transport_.List(address) : literal);
  }

  // Handles only one event, so that witnesses that share a scheduler take turns.
  MonoTime Step() {
    const MonoTime now = clock_.Mono();
    std::optional<Event> event = queue_->Take(/*deadline=*/now);
    if (!event) return Scheduler::kIdle;
    if (auto* failed = std::get_if<AskFailed>(&*event);
        failed && failed->failure == Failure::kRefused)
      failed->is_vacant = IsVacant(failed->to);
    std::vector<Ask> asks;
    WitnessReport report;
    MonoTime wake;
    {
      MutexLock lock(mu_);
      asks = core_.Step(*event, clock_.Mono());
      wake = core_.wake();
      report = core_.report();
    }
    for (const Ask& ask : asks) Send(ask, transport_, queue_);
    if (report != reported_) {
      on_report_(report);
      reported_ = std::move(report);
    }
    return queue_->empty() ? wake : now;
  }

  Transport& transport_;
  const Clock& clock_;
  const std::function<void(const WitnessReport&)> on_report_;
  const std::shared_ptr<EventQueue> queue_ = std::make_shared<EventQueue>([this] { job_.Wake(); });
  mutable Mutex mu_;
  WitnessCore core_ ABSL_GUARDED_BY(mu_);
  WitnessReport reported_;
  Scheduler::Job job_;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_WITNESS_LOOP_H_
