#include "vigil/internal/cache_node/inner_options.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "replication/dns/address.h"
#include "vigil/internal/config/layer_options.h"
#include "vigil/internal/config/validation.h"

namespace vigil {
namespace {

absl::Status OutOfRange(const char* option, const absl::AlphaNum& value, const char* allowed) {
  return absl::InvalidArgumentError(absl::StrCat(option, " is '", value, "'; allowed: ", allowed));
}

absl::Status ValidateTcpAddress(const char* option, const std::string& address) {
  const bool is_bare_ipv6 = std::ranges::count(address, ':') > 1 && !address.starts_with('[');
  if (!address.starts_with("unix:") && !is_bare_ipv6 && ValidateAddress(option, address).ok())
    return absl::OkStatus();
  return OutOfRange(option, address, "host:port or [IPv6]:port, with a port of 1 to 65535");
}

absl::Status ValidateAddresses(const CacheNodeOptions& options) {
  absl::Status valid;
  if (options.peers.size() > replication::kNodesMax)
    return OutOfRange("peers", absl::StrCat(options.peers.size(), " addresses"), "up to 256");
  for (const std::string& peer : options.peers) {
    valid.Update(ValidateTcpAddress("peers[]", peer));
    if (options.listen.empty() && PortOf(peer) != PortOf(options.peers.front()))
      valid.Update(OutOfRange("listen", "", "this node's address, if the ports of peers differ"));
  }
  if (!options.listen.empty()) {
    valid.Update(ValidateTcpAddress("listen", options.listen));
    // A host name would make Open wait for the name server.
    if (valid.ok() && replication::LiteralEndpoints(options.listen).empty())
      return OutOfRange("listen", options.listen, "an IP address and a port, not a host name");
  }
  if (!options.advertise.empty()) valid.Update(ValidateTcpAddress("advertise", options.advertise));
  return valid;
}

absl::Status ValidateRegistry(const CacheNodeOptions& options) {
  const absl::Duration lease = options.registry_lease;
  if (lease < absl::Seconds(5) || lease > absl::Hours(1))
    return OutOfRange("registry_lease", absl::FormatDuration(lease), "5s to 1h");
  if (options.registry == nullptr) return absl::OkStatus();
  if (options.listen.empty() && options.peers.empty())
    return OutOfRange("listen", "", "with a registry, an address such as [::]:7001");
  return options.registry->Validate();
}

}  // namespace

absl::Status CacheNodeOptions::Validate() const {
  if (absl::Status s = ValidateAddresses(*this); !s.ok()) return s;
  if (absl::Status s = ValidateRegistry(*this); !s.ok()) return s;
  if (max_memory < 1 << 20) return OutOfRange("max_memory", max_memory, "1 MiB or more");
  Options inner = InnerOptionsOf(*this, {"node", "localhost:1"}, {});
  inner.autopilot.reset();  // An application's own node may not have a min_members of 1.
  if (absl::Status s = inner.Validate(); !s.ok()) return s;
  // Such a cache would answer OK to invalidations that reach no other replica.
  if (IsPrivate(*this) && !(group.empty() && secret.empty() && second_secret.empty())) {
    return absl::InvalidArgumentError(
        "peers is empty and there is no registry, although a group or a secret is given; allowed: "
        "a "
        "registry, or the addresses of the replicas. For a private cache, give neither a group nor "
        "a secret");
  }
  if (IsPrivate(*this) || replication::IsLocalOnly(inner.listen)) return absl::OkStatus();
  return ValidateProtectedMode(inner.security, inner.listen);
}

std::optional<Registration::Options> RegistrationOptionsOf(const CacheNodeOptions& options) {
  if (options.registry == nullptr) return std::nullopt;
  return Registration::Options{options.registry_lease, !options.peers.empty()};
}

std::string ListenAddressOf(const CacheNodeOptions& options) {
  if (!options.listen.empty()) return options.listen;
  if (std::ranges::all_of(options.peers, replication::IsLocalOnly)) return options.peers.front();
  return absl::StrCat("[::]:", PortOf(options.peers.front()).value_or(0));
}

Options InnerOptionsOf(const CacheNodeOptions& options, const MemberAddress& self,
                       const Formation::ReplaceNode& plan) {
  Options inner;
  inner.max_memory = options.max_memory;
  inner.max_object_memory = options.max_object_memory;
  inner.close_timeout = options.close_timeout;
  inner.security = {.tls = options.tls, .protected_mode = options.protected_mode};
  if (!options.secret.empty()) inner.security.secrets.push_back(options.secret);
  if (!options.second_secret.empty() && options.second_secret != options.secret)
    inner.security.secrets.push_back(options.second_secret);
  if (IsPrivate(options)) return inner;

  inner.group = options.group;
  inner.node_id = self.name;
  inner.listen = ListenAddressOf(options);
  inner.members = {self};
  inner.autopilot = CacheNodeAutopilot();
  inner.join = plan.seeds;
  // A node skips its own address in `join`. So this node neither founds a group nor finds one.
  if (!plan.founds && plan.seeds.empty()) inner.join = {self.address};
  return inner;
}

}  // namespace vigil
