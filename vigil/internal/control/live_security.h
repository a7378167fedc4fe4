// LiveSecurity: the credentials of a node. When the files that the options name
// change, it reads them again.
//
// Thread-safe. The destructor waits for a read of the files that is under way.
#ifndef VIGIL_INTERNAL_CONTROL_LIVE_SECURITY_H_
#define VIGIL_INTERNAL_CONTROL_LIVE_SECURITY_H_

#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "engine/base/logger.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/worker.h"
#include "replication/auth/credentials.h"
#include "vigil/internal/tasks/blocking_task.h"
#include "vigil/security.h"

namespace vigil {

class LiveSecurity {
 public:
  // REQUIRES: `security` is SecurityOf(options).
  LiveSecurity(const SecurityOptions& options, replication::Security security, const Clock& clock,
               Logger logger);

  // To be called regularly: has the files read again when it is time for that.
  // Does not block.
  void Tick();

  // Replaces the credentials for new connections. On an error nothing is
  // changed. Errors: those of SecurityOf; those of ExclusiveTask::Do,
  // because the disk with the files may hang; and
  //   kFailedPrecondition  TLS, or client certificates, would be switched on or
  //                        off
  absl::Status Update(const SecurityOptions& options, const Limit& limit);
  // Lets no update begin any more, and ends the wait for one. Idempotent.
  void Stop() { updates_.Stop(); }
  // Reads the files no more. May wait for the disk. Idempotent.
  void StopReloading() { reloader_.Stop(); }

  const replication::Credentials& credentials() const { return credentials_; }
  // As NodeStatus::certificate_expiry. Does not use OpenSSL, which may have ended.
  std::optional<absl::Time> certificate_expiry() const;

 private:
  // The files to read again; nullopt if it is not time for that.
  std::optional<TlsOptions> DueReload();
  MonoTime ReloadIfDue();
  void Reload(const TlsOptions& tls);

  const Clock& clock_;
  const Logger logger_;
  replication::Credentials credentials_;
  mutable Mutex mu_;
  SecurityOptions options_ ABSL_GUARDED_BY(mu_);
  std::optional<absl::Time> expiry_ ABSL_GUARDED_BY(mu_);
  MonoTime reloaded_at_ ABSL_GUARDED_BY(mu_) = clock_.Mono();
  std::string complaint_;  // the last one logged; of the reloading thread
  ExclusiveTask updates_{"vigil-read", "update of the security"};
  // Last: it uses the rest.
  Worker reloader_{"vigil-certs", [this] { return ReloadIfDue(); }};
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONTROL_LIVE_SECURITY_H_
