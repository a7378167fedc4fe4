#include "engine/storage/shortage.h"

#include "absl/strings/str_cat.h"
#include "engine/concurrency/clock.h"

namespace vigil::engine {

void Shortage::EndWaits() {
  {
    MutexLock lock(mu_);
    ended_ = true;
  }
  ended_changed_.NotifyAll();
}

void Shortage::Retry(absl::FunctionRef<std::string()> attempt) {
  std::string lacking = attempt();
  if (lacking.empty() || !begun_ || ended_) return;
  Count(+1, std::move(lacking));
  while (Sleep() && !attempt().empty()) continue;
  Count(-1, {});
}

void Shortage::SetLow(std::string why) {
  bool changed = false;
  {
    MutexLock lock(mu_);
    const bool before = any();
    low_ = !why.empty();
    low_because_ = std::move(why);
    changed = any() != before;
  }
  if (changed) Report();
}

absl::Status Shortage::status() const {
  if (!any()) return absl::OkStatus();
  MutexLock lock(mu_);
  if (!any()) return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat("the disk takes no writes until this is over: ",
                                                   blocked() ? blocked_by_ : low_because_));
}

bool Shortage::Sleep() {
  const MonoTime until = SystemClock().Mono() + kPollInterval;
  MutexLock lock(mu_);
  while (!ended_ && ended_changed_.WaitUntil(mu_, until)) continue;
  return !ended_;
}

void Shortage::Count(int waiters, std::string lacking) {
  bool changed = false;
  {
    MutexLock lock(mu_);
    const bool before = any();
    if (!lacking.empty()) blocked_by_ = std::move(lacking);
    waiting_ += waiters;
    changed = any() != before;
  }
  if (changed) Report();
}

void Shortage::Report() const {
  if (const absl::Status now = status(); !now.ok()) {
    LogMessage(logger_, LogSeverity::kWarning, std::string(now.message()));
  } else if (!ended_) {
    LogMessage(logger_, LogSeverity::kNotice, "the disk takes writes again");
  }
}

}  // namespace vigil::engine
