// HostMonitor: keeps a host process (host.h) running for as long as this process has the shared
// node open.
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
  // `config` and `attachment` must outlive this object.
  HostMonitor(const NodeConfig& config, Attachment& attachment)
      : config_(config), attachment_(attachment) {}

  // Starts the thread. Repeated calls are cheap and have no effect.
  absl::Status Start();
  // REQUIRES: the attachment's flag `closed` is set, and no other thread calls this.
  void Stop();
  // Returns OK if the process has attached to a host, or the reason why it cannot attach. Returns
  // nullopt until the first attempt has ended.
  std::optional<absl::Status> outcome() const;

 private:
  MonoTime Step();
  std::optional<absl::Status> TryToAttach();

  const NodeConfig& config_;
  Attachment& attachment_;
  std::atomic<bool> has_started_ = false;
  mutable Mutex mutex_;
  std::optional<absl::Status> outcome_ ABSL_GUARDED_BY(mutex_);
  // Only the monitor's thread uses the following members.
  std::optional<OwnerConnection> connection_;
  std::optional<HostProcess> starting_;
  int deaths_ = 0;  // How many hosts in a row have died while starting.
  Worker worker_{"vigil-monitor", [this] { return Step(); }};
};

}  // namespace vigil::c

#endif  // VIGIL_C_HOST_MONITOR_H_
