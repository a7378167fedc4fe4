#include "vigil/server/peers/addresses.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "vigil/internal/hooks.h"
#include "vigil/server/process/system.h"

namespace vigil::redis {

Addresses::Addresses(const Config& config) : config_(config) {
  const RedisServerOptions port = config.PortOptions();
  protected_ = port.protected_mode && config.users.at(acl::kDefaultUser)->nopass();
  for (std::string host : port.bind) {
    const bool optional = host.starts_with('-');
    if (optional) host.erase(0, 1);
    if (host == "*" || host == "0.0.0.0" || host == "::*" || host == "::") {
      bound_.clear();
      break;
    }
    if (!optional || IsThisMachine(host)) bound_.push_back(host);
  }
  std::ranges::stable_sort(bound_, {}, IsLoopback);
}

int Addresses::port() const {
  return static_cast<int>(config_.Number(tls() ? "tls-port" : "port"));
}

int Addresses::announced_port() const {
  const int announced = static_cast<int>(config_.Number("replica-announce-port"));
  return announced != 0 ? announced : port();
}

int Addresses::other_port() const {
  if (port() == 0) return 0;
  return static_cast<int>(config_.Number(tls() ? "port" : "tls-port"));
}

std::optional<TlsOptions> Addresses::tls() const {
  const bool only_tls = config_.Number("port") == 0 && config_.Number("tls-port") != 0;
  if (!config_.Flag("tls-replication") && !only_tls) return std::nullopt;
  TlsOptions tls = config_.PortOptions().tls;
  // Use the server's own certificate as the CA if none is given. Without client certificates and
  // tls-replication Redis needs no CA file, but the node needs one to verify its own certificate.
  if (tls.ca_file.empty() && !tls.client_certificates && !config_.Flag("tls-replication"))
    tls.ca_file = tls.certificate_file;
  tls.check_host = false;  // Redis does not check host names either.
  return tls;
}

absl::StatusOr<TlsOptions> Addresses::OptionalTls() const {
  if (tls() || other_port() == 0) return absl::NotFoundError("");
  TlsOptions optional = config_.PortOptions().tls;
  if (optional.ca_file.empty()) return absl::InvalidArgumentError("tls-ca-cert-file is missing");
  optional.check_host = false;
  optional.optional = true;
  if (absl::Status s = CheckCertificates(optional); !s.ok())
    return absl::InvalidArgumentError(s.message());
  return optional;
}

std::string Addresses::OwnHost(const std::string& route) const {
  const std::string& announced = config_.Text("replica-announce-ip");
  if (!announced.empty()) return announced;
  if (!route.empty() && IsOwnHost(route)) return route;
  const auto loopback = std::ranges::find_if(bound_, IsLoopback);
  if (protected_ && loopback != bound_.end()) return *loopback;
  if (!bound_.empty()) return bound_.front();
  return protected_ ? "127.0.0.1" : PrimaryHost();
}

bool Addresses::IsOwnHost(const std::string& host) const {
  if (host == config_.Text("replica-announce-ip")) return true;
  if (bound_.empty()) return IsThisMachine(host);
  const std::vector<std::string> wanted = Resolve(host);
  return std::ranges::any_of(bound_, [&](const std::string& bound) {
    return std::ranges::find_first_of(wanted, Resolve(bound)) != wanted.end();
  });
}

bool Addresses::IsOwn(const Endpoint& server) const {
  const bool is_other_port = announced_port() == port() && server.port == other_port();
  return (server.port == announced_port() || is_other_port) && IsOwnHost(server.host);
}

std::string Addresses::ListenHost(const std::string& own) const {
  if (IsLoopback(own) || (!protected_ && std::ranges::count(bound_, own) != 0)) return own;
  if (protected_) return "127.0.0.1";
  if (!bound_.empty()) return bound_.front();
  return own.find(':') == std::string::npos ? "0.0.0.0" : "::";
}

std::string NodeNameOf(const std::string& machine, const Endpoint& address) {
  // Prefix an IP address with the machine's name. A host name needs no prefix, because it
  // identifies the server even if its container is recreated.
  std::string name = address.has_host_name() ? address.host : machine + "-" + address.host;
  std::ranges::replace_if(
      name, [](char c) { return !absl::ascii_isalnum(c) && c != '.' && c != '-'; }, '_');
  // Shorten a long name and end it with a hash, so that it fits into 64 bytes with the port.
  if (constexpr size_t kBytesMax = 58; name.size() > kBytesMax) {
    uint32_t hash = 2166136261;  // FNV-1a, because the hash must be stable across versions.
    for (const unsigned char c : name) hash = (hash ^ c) * 16777619;
    name = absl::StrCat(name.substr(0, kBytesMax - 8), absl::Hex(hash));
  }
  return absl::StrCat(name, "-", address.port);
}

}  // namespace vigil::redis
