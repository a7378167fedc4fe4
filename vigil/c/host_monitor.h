// HostMonitor: keeps a host running for as long as this process has the node open.
//
// Its thread, `vigil-monitor`, holds one connection, so the host never finds itself idle. If that
// connection ends, the thread starts another host, even if the application calls nothing.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_C_HOST_MONITOR_H_
#define VIGIL_C_HOST_MONITOR_H_

#include <atomic>
#include <optional>

#include "engine/concurrency/mutex.h"
#include "engine/concurrency/worker.h"
#include "vigil/c/attachment.h"
#include "vigil/c/host_process.h"

namespace vigil::c {

class HostMonitor {
 public:
  // Both outlive this object.
  HostMonitor(const NodeConfig& config, const Attachment& attachment)
      : config_(config), attachment_(attachment) {}

  // Idempotent, and then cheap.
  absl::Status Start();
  // REQUIRES: the attachment's flag `closed` is set, and no other thread calls this.
  void Stop();
  // OK: the process has attached. Otherwise why it cannot. nullopt: the first try has not ended.
  std::optional<absl::Status> outcome() const;

 private:
  MonoTime Step();
  std::optional<absl::Status> TryToAttach();

  const NodeConfig& config_;
  const Attachment& attachment_;
  std::atomic<bool> has_started_ = false;
  mutable Mutex mutex_;
  std::optional<absl::Status> outcome_ ABSL_GUARDED_BY(mutex_);
  // These belong to the thread.
  std::optional<OwnerConnection> connection_;
  std::optional<HostProcess> starting_;
  absl::Status last_start_;
  int deaths_ = 0;  // of hosts during their start, in a row
  Worker worker_{"vigil-monitor", [this] { return Step(); }};
};

}  // namespace vigil::c

#endif  // VIGIL_C_HOST_MONITOR_H_
