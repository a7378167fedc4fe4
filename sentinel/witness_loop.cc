#include "sentinel/witness_loop.h"

#include <optional>
#include <utility>
#include <vector>

namespace vigil::sentinel {

absl::Status WitnessLoop::Start() {
  auto thread = Thread::Start("vigil-witness", [this] { Run(); });
  if (!thread.ok()) return thread.status();
  thread_ = *std::move(thread);
  return absl::OkStatus();
}

void WitnessLoop::Stop() {
  queue_->Close();
  thread_.Join();
}

std::string WitnessLoop::Trouble() const {
  MutexLock lock(mu_);
  return core_.Trouble(clock_.Mono());
}

void WitnessLoop::Run() {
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

}  // namespace vigil::sentinel
