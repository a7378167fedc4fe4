// The addresses of nodes, and the endpoints that they stand for.
//
//   address    as in the options: "host:port", "[IPv6]:port" or "unix:/path"
//   endpoint   needs no look-up: "10.0.0.2:7001", "[fe80::1%2]:7001", "unix:/path"
//
// A host means what it means to curl: whatever the system's resolver makes of it
// (nsswitch.conf, /etc/hosts, search domains), except that localhost and the
// names below it are always this machine (RFC 6761).
#ifndef VIGIL_REPLICATION_DNS_ADDRESS_H_
#define VIGIL_REPLICATION_DNS_ADDRESS_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"

struct sockaddr;

namespace vigil::replication {

// The host as getaddrinfo takes it: without brackets, and with a plain % before
// a zone, which a URL spells %25. REQUIRES: it is not a Unix socket.
std::string HostIn(const std::string& address);
bool IsLocalhost(const std::string& host);

// The address as a certificate names it: without a zone or a trailing dot.
std::string AuthorityOf(const std::string& address);

// REQUIRES: `name` is of IPv4 or IPv6.
std::string EndpointOf(const sockaddr& name);

// Does not block. Empty: the address needs a look-up.
std::vector<std::string> LiteralEndpoints(const std::string& address);
// Blocks for as long as DNS takes. At least one endpoint, the best first;
// kUnavailable says why there is none.
absl::StatusOr<std::vector<std::string>> LookUpEndpoints(const std::string& address);

// Whether it is plain without a look-up that only this machine reaches it.
bool IsLocalOnly(const std::string& address);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_DNS_ADDRESS_H_
