#include "vigil/internal/control/live_security.h"

#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "replication/auth/openssl_certificate.h"
#include "vigil/internal/config/option_files.h"

namespace vigil {
using replication::Security;

namespace {

std::optional<absl::Time> CertificateExpiryIn(const Security& security) {
  if (!security.tls) return std::nullopt;
  return replication::ExpiryOf(security.material, security.client_certificates);
}

}  // namespace

LiveSecurity::LiveSecurity(std::optional<TlsOptions> tls, Security security, ReadCertificates read,
                           const Clock& clock, Logger logger)
    : read_(read),
      clock_(clock),
      logger_(std::move(logger)),
      credentials_(std::move(security)),
      tls_(std::move(tls)),
      expiry_(CertificateExpiryIn(credentials_.now()->security)) {}

std::optional<absl::Time> LiveSecurity::certificate_expiry() const {
  MutexLock lock(mu_);
  return expiry_;
}

void LiveSecurity::Replace(std::optional<TlsOptions> tls, Security security) {
  const std::optional<absl::Time> expiry = CertificateExpiryIn(security);
  MutexLock lock(mu_);
  tls_ = std::move(tls);
  expiry_ = expiry;
  credentials_.Replace(std::move(security));
}

absl::Status LiveSecurity::Update(const SecurityOptions& given, const Limit& limit) {
  const SecurityOptions options = WithAbsolutePaths(given);
  if (absl::Status s = options.Validate(); !s.ok()) return s;
  const auto read = std::make_shared<Security>();
  const absl::Status done = updates_.Do(limit, [options, read](const Limit&) {
    auto security = SecurityOf(options);
    if (!security.ok()) return security.status();
    *read = *std::move(security);
    return absl::OkStatus();
  });
  if (!done.ok()) return done;
  const auto present = credentials_.now();
  const Security& now = present->security;
  if (now.tls != read->tls || now.tls_is_optional != read->tls_is_optional ||
      (now.tls && now.client_certificates != read->client_certificates)) {
    return absl::FailedPreconditionError(
        "TLS, tls.optional and client certificates cannot be switched on or off while the node "
        "runs");
  }
  Replace(options.tls, std::move(*read));
  return absl::OkStatus();
}

MonoTime LiveSecurity::Tick() {
  if (const std::optional<TlsOptions> tls = DueReload()) {
    reloader_.Wake();
    return clock_.Mono() + tls->reload_period;
  }
  MutexLock lock(mu_);
  return ReloadTime();
}

MonoTime LiveSecurity::ReloadTime() const {
  const bool names_files = tls_ && !(tls_->certificate_file.empty() && tls_->ca_file.empty() &&
                                     tls_->client_key_file.empty() && tls_->ca_directory.empty());
  return names_files ? reloaded_at_ + tls_->reload_period : MonoTime::InfiniteFuture();
}

std::optional<TlsOptions> LiveSecurity::DueReload() {
  MutexLock lock(mu_);
  return clock_.Mono() >= ReloadTime() ? tls_ : std::nullopt;
}

MonoTime LiveSecurity::ReloadIfDue() {
  if (const std::optional<TlsOptions> tls = DueReload()) {
    Reload(*tls);
    MutexLock lock(mu_);
    reloaded_at_ = clock_.Mono();
  }
  return Worker::kIdle;
}

void LiveSecurity::Reload(const TlsOptions& tls) {
  const auto material = read_(tls);
  if (!material.ok()) {
    const std::string reload_error(material.status().message());
    if (reload_error != std::exchange(last_reload_error_, reload_error)) {
      LogMessage(logger_, LogSeverity::kWarning,
                 absl::StrCat("kept the old certificates: ", reload_error));
    }
    return;
  }
  last_reload_error_.clear();
  const absl::Time expiry = replication::ExpiryOf(*material, tls.client_certificates);
  MutexLock lock(mu_);
  // Discard the certificates just read if they are unchanged, or if Replace() has changed the TLS
  // options meanwhile.
  if (tls_ != tls || credentials_.now()->security.material == *material) {
    return;
  }
  expiry_ = expiry;
  credentials_.Replace(*material);
  LogMessage(logger_, LogSeverity::kNotice, "read new certificates");
}

}  // namespace vigil
