#include "vigil/options.h"

#include <algorithm>
#include <set>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "replication/auth/authentication.h"
#include "replication/protocol/configuration.h"
#include "vigil/client.h"
#include "vigil/internal/config/layer_options.h"
#include "vigil/internal/config/option_table.h"
#include "vigil/internal/config/ports.h"
#include "vigil/internal/config/validation.h"
#include "vigil/operation.h"

namespace vigil {
namespace {

constexpr int kMembersMax = replication::kMembersMax;
constexpr size_t kNameBytesMax = 64;
constexpr size_t kJoinMax = 16;
constexpr size_t kLabelsMax = 16;
constexpr size_t kLabelBytesMax = 255;
constexpr size_t kClientAddressesMax = 64;
constexpr size_t kMiB = size_t{1} << 20;
constexpr size_t kLogBytesMax = 64 * 1024 * kMiB;
constexpr size_t kSlowLogLengthMax = 100'000;
constexpr int kDatabasesMax = kProtectedDatabase;  // those below it
constexpr size_t kAsyncOperationsMax = 10'000'000;
constexpr int kPriorityMax = 1000;
constexpr size_t kClientSecretsMax = 16;
constexpr size_t kSecretBytesMin = 16;
constexpr size_t kSecretBytesMax = 1024;
constexpr std::string_view kUnix = "unix:";
constexpr size_t kUnixPathMax = 107;  // sockaddr_un has 108, with a zero

absl::Status Wrong(std::string_view option, std::string_view value,
                   std::string_view allowed) {
  const auto bridge = [](std::string_view s) {
    return absl::string_view(s.data(), s.size());
  };
  return absl::InvalidArgumentError(absl::StrCat(
      bridge(option), " is '", bridge(value), "'; allowed: ", bridge(allowed)));
}

template <typename Number>
absl::Status CheckRange(std::string_view option, Number value, Number low,
                        Number high) {
  if (value >= low && value <= high) return absl::OkStatus();
  return Wrong(option, absl::StrCat(value), absl::StrCat(low, " to ", high));
}

absl::Status CheckDuration(std::string_view option, absl::Duration value,
                           absl::Duration low, absl::Duration high) {
  if (value >= low && value <= high) return absl::OkStatus();
  return Wrong(option, absl::FormatDuration(value),
               absl::StrCat(absl::FormatDuration(low), " to ",
                            absl::FormatDuration(high)));
}

absl::Status CheckName(std::string_view option, std::string_view name) {
  const auto allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
           (c >= '0' && c <= '9') || c == '.' || c == '-' || c == '_';
  };
  if (!name.empty() && name.size() <= kNameBytesMax &&
      std::all_of(name.begin(), name.end(), allowed)) {
    return absl::OkStatus();
  }
  return Wrong(option, name, "1 to 64 of A-Z a-z 0-9 . - _");
}

absl::Status CheckUnixAddress(std::string_view option,
                              std::string_view address) {
  std::string_view path = address.substr(kUnix.size());
  if (path.starts_with("//")) path.remove_prefix(2);  // unix:///path
  const bool printable = std::all_of(path.begin(), path.end(),
                                     [](char c) { return c > ' ' && c < 127; });
  if (path.size() > 1 && path.front() == '/' && path.back() != '/' &&
      path.size() <= kUnixPathMax && printable &&
      path.find_first_of("?#%") == std::string_view::npos) {
    return absl::OkStatus();
  }
  return Wrong(option, address,
               absl::StrCat("unix:/path, absolute, of up to ", kUnixPathMax,
                            " bytes without space, ?, # and %"));
}

absl::Status CheckAddress(std::string_view option, std::string_view address,
                          int port_min = 1) {
  constexpr std::string_view kAllowed =
      "host:port, with a port of 1 to 65535, or unix:/path";
  if (address.starts_with(kUnix)) return CheckUnixAddress(option, address);
  const size_t colon = address.rfind(':');
  if (colon == std::string_view::npos || colon == 0 || address.size() > 255 ||
      address.find_first_of(" \t\r\n/,") != std::string_view::npos) {
    return Wrong(option, address, kAllowed);
  }
  const std::string_view port = address.substr(colon + 1);
  const bool digits = !port.empty() && port.size() <= 5 &&
                      port.find_first_not_of("0123456789") == std::string::npos;
  const int number = digits ? std::stoi(std::string(port)) : -1;
  if (number < port_min || number > 65535)
    return Wrong(option, address, kAllowed);
  return absl::OkStatus();
}

absl::Status CheckMembers(const Options& options) {
  const int count = static_cast<int>(options.members.size());
  if (count < 1 || count > kMembersMax) {
    return Wrong("members", absl::StrCat(count, " members"), "1 to 7 members");
  }
  // Other members could not know which port was chosen.
  const bool any_port =
      count == 1 && (options.listen.empty() || PortOf(options.listen));
  std::set<std::string> names;
  std::set<std::string> addresses;
  for (const MemberAddress& member : options.members) {
    if (auto s = CheckName("members[].name", member.name); !s.ok()) return s;
    if (auto s =
            CheckAddress("members[].address", member.address, any_port ? 0 : 1);
        !s.ok()) {
      return s;
    }
    if (!names.insert(member.name).second) {
      return Wrong("members[].name", member.name, "each name once");
    }
    if (!addresses.insert(member.address).second) {
      return Wrong("members[].address", member.address, "each address once");
    }
  }
  if (!names.contains(options.node_id)) {
    return Wrong("node_id", options.node_id, "one of the names in members");
  }
  return absl::OkStatus();
}

absl::Status CheckReplicateFrom(const Options& options) {
  const std::string& from = options.replicate_from;
  if (from.empty()) return absl::OkStatus();
  if (auto s = CheckAddress("replicate_from", from); !s.ok()) return s;
  const bool own = std::any_of(options.members.begin(), options.members.end(),
                               [&](const MemberAddress& member) {
                                 return member.name == options.node_id &&
                                        member.address == from;
                               });
  return own ? Wrong("replicate_from", from, "the address of another node")
             : absl::OkStatus();
}

absl::Status CheckJoin(const Options& options) {
  if (options.join.empty()) return absl::OkStatus();
  if (options.members.size() != 1) {
    return Wrong("members", absl::StrCat(options.members.size(), " members"),
                 "only this node, because join is set");
  }
  if (options.join.size() > kJoinMax) {
    return Wrong("join", absl::StrCat(options.join.size(), " addresses"),
                 "up to 16 addresses");
  }
  for (const std::string& address : options.join) {
    if (auto s = CheckAddress("join[]", address); !s.ok()) return s;
  }
  return absl::OkStatus();
}

absl::Status CheckAutopilot(const AutopilotOptions& autopilot) {
  absl::Status status = CheckDuration("autopilot.stabilization_time",
                                      autopilot.stabilization_time,
                                      absl::ZeroDuration(), absl::Hours(1));
  status.Update(CheckDuration("autopilot.remove_after", autopilot.remove_after,
                              absl::Milliseconds(100), absl::Hours(30 * 24)));
  status.Update(CheckRange("autopilot.min_members", autopilot.min_members, 2,
                           static_cast<int>(kMembersMax)));
  return status;
}

absl::Status CheckPrivate(const Options& options) {
  constexpr std::string_view kAllowed =
      "empty, unless group, node_id and members are set";
  if (!options.listen.empty()) return Wrong("listen", options.listen, kAllowed);
  if (!options.join.empty()) return Wrong("join[]", options.join[0], kAllowed);
  if (options.autopilot) return Wrong("autopilot", "set", kAllowed);
  if (!options.replicate_from.empty())
    return Wrong("replicate_from", options.replicate_from, kAllowed);
  return absl::OkStatus();
}

absl::Status CheckGroup(const Options& options) {
  if (options.is_private()) return CheckPrivate(options);
  if (auto s = CheckName("group", options.group); !s.ok()) return s;
  if (auto s = CheckName("node_id", options.node_id); !s.ok()) return s;
  if (!options.listen.empty()) {
    auto s = CheckAddress("listen", options.listen, /*port_min=*/0);
    if (!s.ok()) return s;
  }
  if (auto s = CheckMembers(options); !s.ok()) return s;
  if (auto s = CheckJoin(options); !s.ok()) return s;
  if (!options.moved_from.empty()) {
    if (auto s = CheckAddress("moved_from", options.moved_from); !s.ok())
      return s;
  }
  if (options.autopilot) {
    if (auto s = CheckAutopilot(*options.autopilot); !s.ok()) return s;
  }
  return CheckReplicateFrom(options);
}

// The most members that the group has without a further change of members.
int MembersMax(const Options& options, int present) {
  if (!options.join.empty() || options.autopilot) return kMembersMax;
  return std::max(static_cast<int>(options.members.size()), present);
}

absl::Status CheckLabels(const Labels& labels) {
  if (labels.size() > kLabelsMax)
    return Wrong("labels", absl::StrCat(labels.size(), " labels"), "up to 16");
  const auto allowed = [](char c) { return c >= ' ' && c < 127 && c != ','; };
  for (const auto& [name, value] : labels) {
    if (auto s = CheckName("the name of a label", name); !s.ok()) return s;
    if (value.size() > kLabelBytesMax || !std::ranges::all_of(value, allowed)) {
      return Wrong(absl::StrCat("labels[", name, "]"), value,
                   "up to 255 printable ASCII characters, without a comma");
    }
  }
  return absl::OkStatus();
}

absl::Status CheckTls(const TlsOptions& tls) {
  const struct {
    const char* name;
    const std::string &file, &pem;
  } parts[] = {{"certificate", tls.certificate_file, tls.certificate_pem},
               {"key", tls.key_file, tls.key_pem},
               {"authority", tls.authority_file, tls.authority_pem}};
  const bool files = !tls.certificate_file.empty();
  for (const auto& part : parts) {
    const bool file = !part.file.empty();
    // The error must not contain the key itself.
    const std::string given = absl::StrCat(
        file ? part.file : "", file && !part.pem.empty() ? " and " : "",
        part.pem.empty() ? "" : "PEM");
    if (file != files || part.pem.empty() == !file) {
      return Wrong(absl::StrCat("security.tls.", part.name, "_file and _pem"),
                   given, "three files, or PEM for all three");
    }
  }
  if (tls.client_certificate_file.empty() != tls.client_key_file.empty()) {
    return Wrong("security.tls.client_certificate_file and client_key_file",
                 tls.client_certificate_file + tls.client_key_file,
                 "both, or neither");
  }
  return CheckDuration("security.tls.reload_period", tls.reload_period,
                       absl::Milliseconds(100), absl::Hours(1));
}

absl::Status CheckClients(const SecurityOptions& security) {
  const std::vector<ClientSecret>& clients = security.clients;
  if (clients.size() > (security.secrets.empty() ? 0 : kClientSecretsMax)) {
    return Wrong("security.clients", absl::StrCat(clients.size(), " secrets"),
                 "up to 16, together with security.secrets");
  }
  std::set<std::string> seen(security.secrets.begin(), security.secrets.end());
  for (const auto& [secret, access] : clients) {
    if (secret.size() < kSecretBytesMin || secret.size() > kSecretBytesMax) {
      return Wrong("security.clients[].secret",
                   absl::StrCat(secret.size(), " bytes"), "16 to 1024 bytes");
    }
    if (!seen.insert(secret).second)
      return Wrong("security.clients[].secret", "used twice",
                   "each secret once");
    if (access < ClientAccess::kReadOnly || access > ClientAccess::kAdmin) {
      return Wrong("security.clients[].access",
                   absl::StrCat(static_cast<int>(access)),
                   "a value of ClientAccess");
    }
  }
  return absl::OkStatus();
}

absl::Status CheckSentinel(const Options& options, int members) {
  const SentinelOptions& sentinel = options.sentinel;
  if (sentinel.quorum) {
    const int high = MembersMax(options, members);
    auto s = CheckRange("sentinel.quorum", *sentinel.quorum, 1, high);
    if (!s.ok()) return s;
  }
  if (!sentinel.initial_master.empty()) {
    if (!options.autopilot || !sentinel.unclean_election_after)
      return Wrong("sentinel.initial_master", "set",
                   "only with autopilot and unclean_election_after");
    if (auto s =
            CheckAddress("sentinel.initial_master", sentinel.initial_master);
        !s.ok())
      return s;
  }
  if (const auto& after = sentinel.unclean_election_after) {
    auto s = CheckDuration("sentinel.unclean_election_after", *after,
                           absl::ZeroDuration(), absl::Hours(24));
    if (!s.ok()) return s;
  }
  if (auto s = CheckDuration("sentinel.down_after", sentinel.down_after,
                             absl::Milliseconds(50), absl::Hours(1));
      !s.ok()) {
    return s;
  }
  return CheckDuration("sentinel.failover_timeout", sentinel.failover_timeout,
                       sentinel.down_after, absl::Hours(1));
}

absl::Status CheckReplication(const Options& options, int members) {
  const Ack ack = options.default_ack;
  if (options.is_private() &&
      (ack.level == Ack::kReplicas ||
       (options.data_dir.empty() &&
        (ack == Ack::kDisk || ack == Ack::kQuorumDurable)))) {
    return Wrong("default_ack", FormatOptions(options).at("default_ack"),
                 "in a private store kMemory or kQuorum; with a data_dir also "
                 "kDisk or kQuorumDurable");
  }
  if (auto s = CheckRange("priority", options.priority, 0, kPriorityMax);
      !s.ok()) {
    return s;
  }
  const absl::Duration down_after = options.sentinel.down_after;
  if (options.isolation_timeout &&
      (*options.isolation_timeout < absl::Milliseconds(20) ||
       *options.isolation_timeout >= down_after)) {
    return Wrong("isolation_timeout",
                 absl::FormatDuration(*options.isolation_timeout),
                 absl::StrCat("20ms to less than sentinel.down_after (",
                              absl::FormatDuration(down_after), ")"));
  }
  const int others = MembersMax(options, members) - 1;
  if (auto s = CheckRange("min_replicas_to_write",
                          options.min_replicas_to_write, 0, others);
      !s.ok()) {
    return s;
  }
  if (auto s =
          CheckDuration("min_replicas_max_lag", options.min_replicas_max_lag,
                        absl::Milliseconds(200), absl::Hours(1));
      !s.ok()) {
    return s;
  }
  const absl::Duration time = options.max_unreplicated_time;
  if (time != absl::ZeroDuration() &&
      (time < absl::Milliseconds(10) || time > absl::Hours(1))) {
    return Wrong("max_unreplicated_time", absl::FormatDuration(time),
                 "0 (off), or 10ms to 1h");
  }
  return absl::OkStatus();
}

absl::Status CheckStore(const Options& options) {
  const auto policy = static_cast<int>(options.eviction_policy());
  if (policy < 0 || policy > static_cast<int>(Eviction::kSieve)) {
    return Wrong("eviction", absl::StrCat(policy), "a value of Eviction");
  }
  if (auto s = CheckRange("databases", options.databases, 1, kDatabasesMax);
      !s.ok()) {
    return s;
  }
  if (auto s = CheckRange("key_bytes_max", options.key_bytes_max, size_t{1},
                          kKeyBytesMax);
      !s.ok()) {
    return s;
  }
  if (auto s = CheckRange("value_bytes_max", options.value_bytes_max, size_t{1},
                          kValueBytesMax);
      !s.ok()) {
    return s;
  }
  if (auto s = CheckRange("log_memory_bytes", LogMemoryBytes(options), kMiB,
                          kLogBytesMax);
      !s.ok()) {
    return s;
  }
  if (options.log_disk_bytes < kMiB) {
    return Wrong("log_disk_bytes", absl::StrCat(options.log_disk_bytes),
                 absl::StrCat(kMiB, " or more"));
  }
  if (auto s = CheckDuration("checkpoint_period", options.checkpoint_period,
                             absl::Milliseconds(100), absl::Hours(1));
      !s.ok()) {
    return s;
  }
  if (auto s = CheckDuration("slow_log_threshold", options.slow_log_threshold,
                             absl::ZeroDuration(), absl::InfiniteDuration());
      !s.ok()) {
    return s;
  }
  if (auto s = CheckRange("slow_log_length", options.slow_log_length, size_t{0},
                          kSlowLogLengthMax);
      !s.ok()) {
    return s;
  }
  if (auto s = CheckDuration("close_timeout", options.close_timeout,
                             absl::Milliseconds(100), absl::Hours(1));
      !s.ok()) {
    return s;
  }
  return CheckRange("async_operations_max", options.async_operations_max,
                    size_t{1}, kAsyncOperationsMax);
}

}  // namespace

Options Options::ForCache(size_t max_memory) {
  Options options;
  options.fsync = Fsync::kNever;
  options.max_memory = max_memory;
  options.eviction = Eviction::kS3Fifo;
  // Enough for a process to be restarted.
  options.sentinel.unclean_election_after = absl::Seconds(5);
  return options;
}

Eviction Options::eviction_policy() const {
  if (eviction) return *eviction;
  return max_memory > 0 ? Eviction::kS3Fifo : Eviction::kNoEviction;
}

absl::Status SecurityOptions::Validate() const {
  if (tls) {
    if (auto s = CheckTls(*tls); !s.ok()) return s;
    // It would look secure, and let anybody in.
    if (!tls->client_certificates && secrets.empty()) {
      return Wrong("security.tls.client_certificates", "false",
                   "true, or false together with security.secrets");
    }
  }
  if (secrets.size() > replication::kSecretsMax) {
    return Wrong("security.secrets", absl::StrCat(secrets.size(), " secrets"),
                 "0 to 4 secrets");
  }
  // Errors must not contain a secret.
  for (const std::string& secret : secrets) {
    if (secret.size() < kSecretBytesMin || secret.size() > kSecretBytesMax) {
      return Wrong("security.secrets[]", absl::StrCat(secret.size(), " bytes"),
                   "16 to 1024 bytes");
    }
  }
  if (std::set(secrets.begin(), secrets.end()).size() != secrets.size()) {
    return Wrong("security.secrets[]", "twice the same", "each secret once");
  }
  return CheckClients(*this);
}

std::string StorableSecret(const std::string& secret) {
  return replication::KeyOfSecret(secret);
}

absl::Status ClientOptions::Validate() const {
  if (addresses.empty() || addresses.size() > kClientAddressesMax) {
    return Wrong("addresses", absl::StrCat(addresses.size(), " addresses"),
                 "1 to 64 addresses");
  }
  for (const std::string& address : addresses) {
    if (auto s = CheckAddress("addresses[]", address); !s.ok()) return s;
  }
  if (auto s = CheckName("group", group); !group.empty() && !s.ok()) return s;
  if (timeout > absl::ZeroDuration()) return absl::OkStatus();
  return Wrong("timeout", absl::FormatDuration(timeout), "more than 0");
}

absl::Status Options::Validate() const { return ValidateInGroupOf(1, *this); }

absl::Status ValidateInGroupOf(int members, const Options& options) {
  if (auto s = CheckGroup(options); !s.ok()) return s;
  if (auto s = CheckLabels(options.labels); !s.ok()) return s;
  if (auto s = options.security.Validate(); !s.ok()) return s;
  if (auto s = CheckSentinel(options, members); !s.ok()) return s;
  if (auto s = CheckReplication(options, members); !s.ok()) return s;
  return CheckStore(options);
}

absl::Status ValidateWitness(const WitnessOptions& options) {
  absl::Status status = CheckName("group", options.group);
  status.Update(CheckRange("quorum", options.quorum, 1, 16));
  status.Update(CheckDuration("down_after", options.down_after,
                              absl::Milliseconds(50), absl::Hours(1)));
  return status;
}

absl::Status ValidateAddress(std::string_view what, std::string_view address) {
  return CheckAddress(what, address);
}

}  // namespace vigil
