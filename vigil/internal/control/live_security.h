// LiveSecurity: the credentials of a running node, client or witness. It periodically reloads the
// certificate files that the options name.
//
// Thread-safe. The destructor waits for a reload that is in progress.
#ifndef VIGIL_INTERNAL_CONTROL_LIVE_SECURITY_H_
#define VIGIL_INTERNAL_CONTROL_LIVE_SECURITY_H_

#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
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
  // CertificatesOf or ClientCertificatesOf (config/option_files.h).
  using ReadCertificates = absl::StatusOr<replication::TlsMaterial> (*)(const TlsOptions&);

  // REQUIRES: `security` was read from the files that `tls` names, and their paths are absolute.
  LiveSecurity(std::optional<TlsOptions> tls, replication::Security security, ReadCertificates read,
               const Clock& clock, Logger logger);

  // Starts a reload in the background if one is due. Returns the time at which to call this again,
  // unless the options change. Does not block.
  MonoTime Tick();

  // Replaces the credentials for new connections. REQUIRES: as for the constructor.
  void Replace(std::optional<TlsOptions> tls, replication::Security security);
  // Like Replace(), but reads the files of a node's `options`. After an error nothing has changed. Returns the
  // errors of SecurityOf, and the errors of ExclusiveTask::Do because reading the files may hang.
  // Returns kFailedPrecondition if the update would switch TLS or client certificates on or off.
  absl::Status Update(const SecurityOptions& options, const Limit& limit);
  // Refuses further calls of Update(), and cancels a call that is waiting. Idempotent.
  void Stop() { updates_.Stop(); }
  // Stops the periodic reload. May wait for the disk. Idempotent.
  void StopReloading() { reloader_.Stop(); }

  const replication::Credentials& credentials() const { return credentials_; }
  // Returns the value for NodeStatus::certificate_expiry. Does not call OpenSSL, which exit() may
  // already have shut down.
  std::optional<absl::Time> certificate_expiry() const;

 private:
  MonoTime ReloadTime() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Returns the options that name the files to reload, or nullopt if no reload is due.
  std::optional<TlsOptions> DueReload();
  MonoTime ReloadIfDue();
  void Reload(const TlsOptions& tls);

  const ReadCertificates read_;
  const Clock& clock_;
  const Logger logger_;
  replication::Credentials credentials_;
  mutable Mutex mu_;
  std::optional<TlsOptions> tls_ ABSL_GUARDED_BY(mu_);
  std::optional<absl::Time> expiry_ ABSL_GUARDED_BY(mu_);
  MonoTime reloaded_at_ ABSL_GUARDED_BY(mu_) = clock_.Mono();
  std::string last_reload_error_;  // The reload error that was logged last. Used only by reloader_.
  ExclusiveTask updates_{"vigil-read", "update of the security"};
  // Declared last, because its thread uses the other members.
  Worker reloader_{"vigil-certs", [this] { return ReloadIfDue(); }};
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONTROL_LIVE_SECURITY_H_
