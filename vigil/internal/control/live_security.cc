#include "vigil/internal/control/live_security.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "replication/auth/openssl_certificate.h"
#include "vigil/internal/config/absolute_paths.h"
#include "vigil/internal/config/tls_files.h"

namespace vigil {
namespace {

using replication::Security;
using replication::TlsMaterial;

bool FromFiles(const TlsOptions& tls) { return !tls.certificate_file.empty(); }

// Reads and checks the certificates that the options name.
absl::StatusOr<TlsMaterial> Load(const TlsOptions& tls) {
  auto material = ReadTlsFiles(tls, "security.tls.");
  if (!material.ok()) return material;
  const absl::Status fits =
      replication::CheckMaterial(*material, tls.client_certificates);
  if (fits.ok()) return material;
  return absl::InvalidArgumentError(
      absl::StrCat("security.tls", FromFiles(tls) ? ".certificate_file '" : "",
                   FromFiles(tls) ? tls.certificate_file + "'" : "", ": ",
                   std::string(fits.message())));
}

}  // namespace

absl::StatusOr<Security> LiveSecurity::Read(const SecurityOptions& options) {
  using replication::Access;
  static_assert(static_cast<Access>(ClientAccess::kAdmin) == Access::kAdmin);
  Security security{.secrets = options.secrets};
  for (const auto& [secret, access] : options.clients)
    security.clients.push_back({secret, static_cast<Access>(access)});
  if (!options.tls) return security;
  auto material = Load(*options.tls);
  if (!material.ok()) return material.status();
  security.tls = true;
  security.material = *std::move(material);
  security.client_certificates = options.tls->client_certificates;
  security.check_host = options.tls->check_host;
  return security;
}

absl::StatusOr<std::unique_ptr<LiveSecurity>> LiveSecurity::Make(
    const SecurityOptions& options, const Clock& clock, Logger logger) {
  auto security = Read(options);
  if (!security.ok()) return security.status();
  return std::unique_ptr<LiveSecurity>(new LiveSecurity(
      options, *std::move(security), clock, std::move(logger)));
}

LiveSecurity::LiveSecurity(const SecurityOptions& options, Security security,
                           const Clock& clock, Logger logger)
    : clock_(clock),
      logger_(std::move(logger)),
      credentials_(std::move(security)),
      options_(options) {}

absl::Status LiveSecurity::Update(const SecurityOptions& given,
                                  const Limit& limit) {
  const SecurityOptions options = WithAbsolutePaths(given);
  if (absl::Status s = options.Validate(); !s.ok()) return s;
  const auto read = std::make_shared<Security>();
  const absl::Status done = updates_.Do(limit, [options, read](const Limit&) {
    auto security = Read(options);
    if (security.ok()) *read = *std::move(security);
    return security.status();
  });
  return done.ok() ? Take(options, std::move(*read)) : done;
}

absl::Status LiveSecurity::Take(const SecurityOptions& options,
                                Security security) {
  MutexLock lock(mu_);
  const Security& now = credentials_.now()->security;
  if (now.tls != security.tls ||
      (now.tls && now.client_certificates != security.client_certificates)) {
    return absl::FailedPreconditionError(
        "TLS and client certificates cannot be switched on or off while the "
        "node runs");
  }
  options_ = options;
  credentials_.Replace(std::move(security));
  return absl::OkStatus();
}

void LiveSecurity::Tick() {
  if (DueReload()) reloader_.Wake();
}

std::optional<TlsOptions> LiveSecurity::DueReload() {
  MutexLock lock(mu_);
  const bool due =
      options_.tls &&
      (FromFiles(*options_.tls) || !options_.tls->client_key_file.empty()) &&
      clock_.Mono() >= reloaded_at_ + options_.tls->reload_period;
  return due ? options_.tls : std::nullopt;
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
  const auto material = Load(tls);
  if (!material.ok()) {
    const std::string complaint(material.status().message());
    if (complaint != std::exchange(complaint_, complaint)) {
      LogMessage(logger_, LogSeverity::kWarning,
                 absl::StrCat("kept the old certificates: ", complaint));
    }
    return;
  }
  complaint_.clear();
  MutexLock lock(mu_);
  // An update may have named other files meanwhile.
  if (options_.tls != tls ||
      credentials_.now()->security.material == *material) {
    return;
  }
  credentials_.Replace(*material);
  LogMessage(logger_, LogSeverity::kNotice, "read new certificates");
}

}  // namespace vigil
