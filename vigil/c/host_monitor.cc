#include "vigil/c/host_monitor.h"

#include <sys/file.h>

#include <exception>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "engine/concurrency/fork.h"

namespace vigil::c {
namespace {

constexpr absl::Duration kCheckPeriod = absl::Milliseconds(50);
constexpr absl::Duration kAttachPeriod = absl::Milliseconds(10);
// The pause after a failed start. It is long because each start may load all data.
constexpr absl::Duration kStartBackOff = absl::Seconds(1);
// How many hosts may die while starting before the open fails. One killed host should not fail the
// open.
constexpr int kDeathsMax = 3;

}  // namespace

absl::Status HostMonitor::Start() {
  if (has_started_ || (has_started_ = worker_.Wake())) return absl::OkStatus();
  return absl::ResourceExhaustedError("the process cannot start a thread");
}

void HostMonitor::Stop() {
  worker_.Stop();
  connection_.reset();
  starting_.reset();
}

std::optional<absl::Status> HostMonitor::outcome() const {
  const MutexLock lock(mutex_);
  return outcome_;
}

MonoTime HostMonitor::Step() {
  if (connection_ && !connection_->HasEnded()) return SystemClock().Mono() + kCheckPeriod;
  connection_.reset();
  std::optional<absl::Status> attached;
  try {
    attached = TryToAttach();
  } catch (const std::exception&) {  // Memory has run out, so do not allocate a message.
    attached = absl::ResourceExhaustedError("");
  }
  if (!attached) return SystemClock().Mono() + kAttachPeriod;
  const MutexLock lock(mutex_);
  outcome_ = attached;
  return SystemClock().Mono() + (attached->ok() ? kCheckPeriod : kStartBackOff);
}

std::optional<absl::Status> HostMonitor::TryToAttach() {
  if (starting_) {
    const std::optional<absl::Status> started = starting_->Poll();
    if (!started) return std::nullopt;
    starting_.reset();
    deaths_ = absl::IsAborted(*started) ? deaths_ + 1 : 0;
    const bool is_passing =
        absl::IsAlreadyExists(*started) || (deaths_ > 0 && deaths_ < kDeathsMax);
    if (!started->ok() && !is_passing) return started;
  }
  const Attempt attempt = attachment_.Connect(SystemClock().Mono() + absl::Minutes(1), connection_);
  if (!attempt.warning.empty()) config_.Warn(attempt.warning);
  if (!attempt.repeat) return attempt.status;
  if (!attempt.needs_host) return std::nullopt;

  const absl::StatusOr<Descriptor> log = OpenHostLog(config_.dir);
  if (!log.ok()) return log.status();
  CloseOnFork(log->get());
  const absl::Cleanup cancel = [&] { CancelCloseOnFork(log->get()); };
  if (flock(log->get(), LOCK_EX | LOCK_NB) != 0) return std::nullopt;
  // Check again that a host is needed, because another process may have started one just before
  // this process got the lock.
  std::optional<OwnerConnection> unused;
  if (!attachment_.Connect(SystemClock().Mono() + absl::Seconds(1), unused).needs_host)
    return std::nullopt;
  absl::StatusOr<HostProcess> host = HostProcess::Spawn(config_, *log);
  if (!host.ok()) return host.status();
  starting_ = *std::move(host);
  return std::nullopt;
}

}  // namespace vigil::c
