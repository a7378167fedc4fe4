// Parses node addresses, and resolves them to endpoints.
//
//   address    as in the options: "host:port", "[IPv6]:port" or "unix:/path"
//   endpoint   needs no look-up: "10.0.0.2:7001", "[fe80::1%2]:7001", "unix:/path"
//
// Host names are resolved as curl does it, by the system's resolver (nsswitch.conf, /etc/hosts,
// search domains). As an exception, localhost and its subdomains always mean this machine (RFC
// 6761).
#ifndef VIGIL_REPLICATION_DNS_ADDRESS_H_
#define VIGIL_REPLICATION_DNS_ADDRESS_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"

struct sockaddr;

namespace vigil::replication {

// Returns the host of `address` in the form that getaddrinfo takes: without brackets, and with "%"
// instead of a URL's "%25" before an IPv6 zone.
// REQUIRES: `address` is not a Unix socket.
std::string HostIn(const std::string& address);
bool IsLocalhost(const std::string& host);

// Returns `address` with its host as a certificate names it: without an IPv6 zone or a trailing
// dot.
std::string AuthorityOf(const std::string& address);

// REQUIRES: `name` is an IPv4 or IPv6 socket address.
std::string EndpointOf(const sockaddr& name);

// Returns the endpoints of `address` without blocking, or an empty list if a DNS look-up is needed.
std::vector<std::string> LiteralEndpoints(const std::string& address);
// Resolves `address`, and blocks for as long as DNS takes. Returns at least one endpoint, in order
// of preference, or kUnavailable with the reason.
absl::StatusOr<std::vector<std::string>> LookUpEndpoints(const std::string& address);

// Returns the endpoint from which this machine would send to `endpoint`, with an arbitrary port, or
// an empty string if there is no route. Sends nothing.
std::string SourceEndpointTowards(const std::string& endpoint);

// True if some of `endpoints` belong to this host, and no program listens on any of those. Unlike a
// refused connection, the answer does not depend on a firewall. Sends nothing.
bool AreVacantOnThisHost(const std::vector<std::string>& endpoints);

// True if `address` is a loopback address or a Unix socket. Makes no DNS look-up.
bool IsLocalOnly(const std::string& address);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_DNS_ADDRESS_H_
