#include "vigil/internal/config/validation.h"

#include <algorithm>
#include <set>
#include <string>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "replication/auth/authentication.h"
#include "replication/protocol/configuration.h"
#include "vigil/client.h"
#include "vigil/internal/config/layer_options.h"
#include "vigil/internal/option_table.h"
#include "vigil/internal/option_text.h"

namespace vigil {
namespace {

constexpr int kMembersMax = replication::kMembersMax;
constexpr size_t kNameBytesMax = 64;
constexpr size_t kJoinMax = 16;
constexpr size_t kLabelsMax = 16;
constexpr size_t kLabelBytesMax = 255;
constexpr size_t kClientAddressesMax = 64;
constexpr size_t kClientSecretsMax = 16;
constexpr size_t kSecretBytesMin = 16;
constexpr size_t kSecretBytesMax = 1024;
constexpr std::string_view kUnix = "unix:";
constexpr size_t kUnixPathMax = 107;  // sockaddr_un has 108 bytes, including the terminating zero.

bool IsSocketPath(std::string_view path) {
  if (path.starts_with("//")) path.remove_prefix(2);  // Also accept the form unix:///path.
  return path.size() > 1 && path.front() == '/' && path.back() != '/' &&
         path.size() <= kUnixPathMax && std::ranges::all_of(path, absl::ascii_isgraph) &&
         path.find_first_of("?#%") == std::string_view::npos;
}

bool IsHostAndPort(std::string_view address, int port_min) {
  const size_t colon = address.rfind(':');
  const std::string_view digits = address.substr(colon + 1);
  const int port = PortOf(address).value_or(-1);
  return colon != 0 && address.size() <= 255 &&
         address.find_first_of(" \t\r\n/,") == std::string_view::npos && digits.size() <= 5 &&
         !digits.starts_with('-') && port >= port_min && port <= 65535;
}

// Keeps the first error of a series of checks. Later checks still run after an error, so no check
// may assume that an earlier check has passed.
class OptionCheck {
 public:
  void That(bool holds, const std::string& option, const std::string& value,
            const std::string& allowed) {
    if (holds) return;
    status_.Update(
        absl::InvalidArgumentError(absl::StrCat(option, " is '", value, "'; allowed: ", allowed)));
  }

  template <typename Member>
  void Range(const OptionRow<Member>& row) {
    That(!row.allowed, std::string(row.path), option_text::Format(row.member),
         row.allowed.value_or(""));
  }

  void Name(const std::string& option, const std::string& name) {
    const auto allowed = [](char c) {
      return absl::ascii_isalnum(c) || c == '.' || c == '-' || c == '_';
    };
    That(!name.empty() && name.size() <= kNameBytesMax && std::ranges::all_of(name, allowed),
         option, name, "1 to 64 of A-Z a-z 0-9 . - _");
  }

  void Address(const std::string& option, const std::string& address, int port_min = 1) {
    if (address.starts_with(kUnix)) {
      That(IsSocketPath(address.substr(kUnix.size())), option, address,
           "unix:/path, absolute, of up to 107 bytes without space, ?, # and %");
    } else {
      That(IsHostAndPort(address, port_min), option, address,
           "host:port, with a port of 1 to 65535, or unix:/path");
    }
  }

  // Checks the length of `secret`. The error shows only the length, never the secret.
  void Secret(const std::string& option, const std::string& secret) {
    That(secret.size() >= kSecretBytesMin && secret.size() <= kSecretBytesMax, option,
         absl::StrCat(secret.size(), " bytes"), "16 to 1024 bytes");
  }

  const absl::Status& status() const { return status_; }

 private:
  absl::Status status_;
};

void CheckMembers(const Options& options, OptionCheck& check) {
  const int count = static_cast<int>(options.members.size());
  check.That(count >= 1 && count <= kMembersMax, "members", absl::StrCat(count, " members"),
             "1 to 7 members");
  // Port 0 is allowed only for a single member, because other members could not know the chosen
  // port.
  const bool any_port = count == 1 && (options.listen.empty() || PortOf(options.listen));
  std::set<std::string> names;
  std::set<std::string> addresses;
  for (const auto& [name, address] : options.members) {
    check.Name("members[].name", name);
    check.Address("members[].address", address, any_port ? 0 : 1);
    check.That(names.insert(name).second, "members[].name", name, "each name once");
    check.That(addresses.insert(address).second, "members[].address", address, "each address once");
  }
  check.That(names.contains(options.node_id), "node_id", options.node_id,
             "one of the names in members");
}

void CheckJoin(const Options& options, OptionCheck& check) {
  check.That(options.members.size() == 1, "members",
             absl::StrCat(options.members.size(), " members"),
             "only this node, because join is set");
  check.That(options.join.size() <= kJoinMax, "join",
             absl::StrCat(options.join.size(), " addresses"), "up to 16 addresses");
  for (const std::string& address : options.join) check.Address("join[]", address);
}

void CheckAutopilot(const AutopilotOptions& o, bool has_data_dir, OptionCheck& check) {
  check.Range(OptionRow("autopilot.stabilization_time", o.stabilization_time)
                  .In(absl::ZeroDuration(), absl::Hours(1)));
  check.Range(OptionRow("autopilot.remove_after", o.remove_after)
                  .In(absl::Milliseconds(100), absl::Hours(30 * 24)));
  check.Range(OptionRow("autopilot.min_members", o.min_members).In(2, kMembersMax));
  if (!o.max_voters) return;
  check.Range(OptionRow("autopilot.max_voters", *o.max_voters).In(o.min_members, kMembersMax));
  // Without a data_dir, nodes that close together hand their votes to additional voters.
  check.That(has_data_dir, "autopilot.max_voters", absl::StrCat(*o.max_voters),
             "only with a data_dir. A node without one gives up its vote when it closes");
}

void CheckPrivate(const Options& options, OptionCheck& check) {
  const std::string allowed = "empty, unless group, node_id and members are set";
  check.That(options.listen.empty(), "listen", options.listen, allowed);
  if (!options.join.empty()) check.That(false, "join[]", options.join[0], allowed);
  check.That(!options.autopilot, "autopilot", "set", allowed);
  check.That(options.replicate_from.empty(), "replicate_from", options.replicate_from, allowed);
}

void CheckGroup(const Options& options, OptionCheck& check) {
  check.Name("group", options.group);
  check.Name("node_id", options.node_id);
  if (!options.listen.empty()) check.Address("listen", options.listen, /*port_min=*/0);
  CheckMembers(options, check);
  if (!options.join.empty()) CheckJoin(options, check);
  if (!options.moved_from.empty()) check.Address("moved_from", options.moved_from);
  if (options.autopilot) CheckAutopilot(*options.autopilot, !options.data_dir.empty(), check);
  if (const std::string& from = options.replicate_from; !from.empty()) {
    check.Address("replicate_from", from);
    check.That(from != AddressOf(options, options.node_id), "replicate_from", from,
               "the address of another node");
  }
}

void CheckLabels(const Labels& labels, OptionCheck& check) {
  check.That(labels.size() <= kLabelsMax, "labels", absl::StrCat(labels.size(), " labels"),
             "up to 16");
  const auto allowed = [](char c) { return c >= ' ' && c < 127 && c != ','; };
  for (const auto& [name, value] : labels) {
    check.Name("the name of a label", name);
    check.That(value.size() <= kLabelBytesMax && std::ranges::all_of(value, allowed),
               absl::StrCat("labels[", name, "]"), value,
               "up to 255 printable ASCII characters, without a comma");
  }
}

void CheckReloadPeriod(const char* name, const TlsOptions& tls, OptionCheck& check) {
  check.Range(OptionRow(name, tls.reload_period).In(absl::Milliseconds(100), absl::Hours(1)));
}

void CheckTls(const TlsOptions& tls, OptionCheck& check) {
  const struct {
    const char* name;
    const std::string &file, &pem;
  } parts[] = {{"certificate", tls.certificate_file, tls.certificate_pem},
               {"key", tls.key_file, tls.key_pem},
               {"ca", tls.ca_file, tls.ca_pem}};
  const bool files = !tls.certificate_file.empty();
  for (const auto& part : parts) {
    const bool file = !part.file.empty();
    const bool pem = !part.pem.empty();
    // Show the word "PEM" in the error in place of the PEM text, which may be a private key.
    check.That(file == files && pem != file,
               absl::StrCat("security.tls.", part.name, "_file and _pem"),
               absl::StrCat(part.file, file && pem ? " and " : "", pem ? "PEM" : ""),
               "three files, or PEM for all three");
  }
  check.That(tls.client_certificate_file.empty() == tls.client_key_file.empty(),
             "security.tls.client_certificate_file and client_key_file",
             tls.client_certificate_file + tls.client_key_file, "both, or neither");
  CheckReloadPeriod("security.tls.reload_period", tls, check);
}

void CheckSecurity(const SecurityOptions& security, OptionCheck& check) {
  const auto& secrets = security.secrets;
  if (security.tls) {
    CheckTls(*security.tls, check);
    // Refuse mandatory TLS that has neither client certificates nor secrets. It would look secure,
    // but would let anybody connect.
    check.That(security.tls->client_certificates || security.tls->optional || !secrets.empty(),
               "security.tls.client_certificates", "false",
               "true, or false together with security.secrets");
  }
  check.That(secrets.size() <= replication::kSecretsMax, "security.secrets",
             absl::StrCat(secrets.size(), " secrets"), "0 to 4 secrets");
  std::set<std::string> seen;
  for (const std::string& secret : secrets) {
    check.Secret("security.secrets[]", secret);
    check.That(seen.insert(secret).second, "security.secrets[]", "twice the same",
               "each secret once");
  }
  const size_t clients = security.clients.size();
  check.That(clients <= (secrets.empty() ? 0 : kClientSecretsMax), "security.clients",
             absl::StrCat(clients, " secrets"), "up to 16, together with security.secrets");
  for (const auto& [secret, access] : security.clients) {
    check.Secret("security.clients[].secret", secret);
    check.That(seen.insert(secret).second, "security.clients[].secret", "used twice",
               "each secret once");
    check.That(access >= ClientAccess::kReadOnly && access <= ClientAccess::kAdmin,
               "security.clients[].access", absl::StrCat(static_cast<int>(access)),
               "a value of ClientAccess");
  }
}

// Returns the largest number of members that the group can have without a manual membership change.
int MembersMax(const Options& options, int present) {
  if (options.autopilot) return options.autopilot->max_voters.value_or(kMembersMax);
  if (!options.join.empty()) return kMembersMax;
  return std::max(static_cast<int>(options.members.size()), present);
}

}  // namespace

absl::Status SecurityOptions::Validate() const {
  OptionCheck check;
  CheckSecurity(*this, check);
  return check.status();
}

std::string StorableSecret(const std::string& secret) { return replication::KeyOfSecret(secret); }

absl::Status ClientOptions::Validate() const {
  OptionCheck check;
  check.That(!addresses.empty() && addresses.size() <= kClientAddressesMax, "addresses",
             absl::StrCat(addresses.size(), " addresses"), "1 to 64 addresses");
  for (const std::string& address : addresses) check.Address("addresses[]", address);
  if (!group.empty()) check.Name("group", group);
  check.That(default_timeout > absl::ZeroDuration(), "default_timeout",
             absl::FormatDuration(default_timeout), "more than 0");
  if (tls) CheckReloadPeriod("tls.reload_period", *tls, check);
  return check.status();
}

absl::Status Options::Validate() const { return ValidateInGroupOf(1, *this); }

absl::Status ValidateInGroupOf(int members, Options options) {
  OptionCheck check;
  if (options.is_private()) {
    CheckPrivate(options, check);
  } else {
    CheckGroup(options, check);
  }
  CheckLabels(options.labels, check);
  CheckSecurity(options.security, check);
  for (const auto& [name, procedure] : options.procedures) {
    check.That(procedure != nullptr, absl::StrCat("procedures[", name, "]"), "empty", "a function");
  }
  if (options.sentinel.failover_mode == FailoverMode::kAvailable) {
    check.That(options.autopilot && !IsQuorum(options.default_ack), "sentinel.failover_mode",
               "available", "only with autopilot, and a default_ack that is no quorum");
  } else {
    check.That(!options.sentinel.takeover_after, "sentinel.takeover_after", "set",
               "only if sentinel.failover_mode is available");
  }
  OptionChanges unused;
  ForEachOption(
      options, unused, [&](const auto& row) { check.Range(row); }, MembersMax(options, members));
  return check.status();
}

absl::Status ValidateFounder(const Options& options) {
  const bool founds_alone = options.members.size() == 1 && options.join.empty();
  OptionCheck check;
  check.That(!(founds_alone && options.autopilot && options.data_dir.empty()), "members",
             "only this node",
             "with autopilot, only if join or data_dir is set. Otherwise this node would found a "
             "second group when it restarts. To found a group without disks, list three members");
  return check.status();
}

absl::Status ValidateProtectedMode(const SecurityOptions& security, const std::string& exposed) {
  const std::optional<TlsOptions>& tls = security.tls;
  const bool has_credentials =
      !replication::IsOpen(security.secrets) || (tls && tls->client_certificates && !tls->optional);
  if (has_credentials || !security.protected_mode) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "protected mode: anybody who reaches ", exposed,
      " could read and change all data. Give all nodes a secret (security.secrets; in a CacheNode, "
      "in C and "
      "Python: secret) or certificates. If you trust the whole network, turn the option "
      "protected_mode off"));
}

absl::Status ValidateWitness(const WitnessOptions& options) {
  OptionCheck check;
  check.Name("group", options.group);
  check.Range(OptionRow("quorum", options.quorum).In(1, 16));
  check.Range(
      OptionRow("down_after", options.down_after).In(absl::Milliseconds(50), absl::Hours(1)));
  check.Range(OptionRow("failover_timeout", options.failover_timeout)
                  .In(absl::Milliseconds(50), absl::Hours(1)));
  return check.status();
}

absl::Status ValidateAddress(const std::string& what, const std::string& address) {
  OptionCheck check;
  check.Address(what, address);
  return check.status();
}

}  // namespace vigil
