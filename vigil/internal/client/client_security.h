// ClientSecurity: the credentials of a client or a witness. It reloads changed certificate files
// with a node's LiveSecurity. A client has no regular tick, so a job of its scheduler takes that part.
//
// Thread-safety: thread-safe. Lifetime: `scheduler` must outlive this object.
#ifndef VIGIL_INTERNAL_CLIENT_CLIENT_SECURITY_H_
#define VIGIL_INTERNAL_CLIENT_CLIENT_SECURITY_H_

#include <optional>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "engine/base/logger.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/scheduler.h"
#include "replication/auth/credentials.h"
#include "vigil/internal/config/option_files.h"
#include "vigil/internal/control/live_security.h"
#include "vigil/security.h"

namespace vigil {

class ClientSecurity {
 public:
  // REQUIRES: `security` was read from the files that `tls` names.
  ClientSecurity(const std::optional<TlsOptions>& tls, replication::Security security,
                 Scheduler& scheduler)
      : live_(
            WithAbsolutePaths(tls), std::move(security), ClientCertificatesOf, clock_,
            [this](LogSeverity level, std::string_view line) { LogMessage(logger_, level, line); }),
        ticks_(scheduler, [this] { return live_.Tick(); }) {}

  // Begins to reload. Call it once. `logger` is called until Stop() returns. Returns the errors of
  // Scheduler::Job::Start.
  absl::Status Start(Logger logger) {
    logger_ = std::move(logger);
    return ticks_.Start();
  }
  // Stops reloading. May wait for the disk. Idempotent.
  void Stop() {
    ticks_.Stop();
    live_.StopReloading();
  }

  // Replaces the credentials for new connections. REQUIRES: as for the constructor.
  void Replace(const std::optional<TlsOptions>& tls, replication::Security security) {
    live_.Replace(WithAbsolutePaths(tls), std::move(security));
    ticks_.Wake();
  }
  const replication::Credentials& credentials() const { return live_.credentials(); }

 private:
  const SystemClock clock_;
  Logger logger_;  // Set before the first reload.
  LiveSecurity live_;
  Scheduler::Job ticks_;  // Declared last, because its step uses the other members.
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CLIENT_CLIENT_SECURITY_H_
