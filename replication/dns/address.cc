#include "replication/dns/address.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <iterator>
#include <system_error>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "engine/base/descriptor.h"

namespace vigil::replication {
namespace {

std::string PortIn(const std::string& address) { return address.substr(address.rfind(':') + 1); }

absl::StatusOr<std::vector<std::string>> GetAddrInfo(const std::string& address, int flags) {
  const std::string host = HostIn(address);
  addrinfo hints{};
  hints.ai_flags = flags;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  // Pass a null host for localhost, so that getaddrinfo returns the loopback addresses.
  if (const int error = getaddrinfo(IsLocalhost(host) ? nullptr : host.c_str(),
                                    PortIn(address).c_str(), &hints, &found)) {
    return absl::UnavailableError(error == EAI_SYSTEM ? std::generic_category().message(errno)
                                                      : gai_strerror(error));
  }
  std::vector<std::string> endpoints;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    std::string endpoint = EndpointOf(*each->ai_addr);
    if (std::ranges::find(endpoints, endpoint) == endpoints.end())
      endpoints.push_back(std::move(endpoint));
  }
  freeaddrinfo(found);
  return endpoints;
}

// Asks for the route, because a host with ip_nonlocal_bind can bind any address.
bool IsOfThisHost(const std::string& endpoint) {
  if (endpoint.starts_with("unix:")) return false;
  const std::string source = SourceEndpointTowards(endpoint);
  return !source.empty() && (IsLocalOnly(endpoint) || HostIn(source) == HostIn(endpoint));
}

// With SO_REUSEADDR only a listener prevents the bind, and the socket hinders no server that starts.
bool CanBind(const std::string& endpoint) {
  const addrinfo hints{.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM};
  addrinfo* at = nullptr;
  if (getaddrinfo(HostIn(endpoint).c_str(), PortIn(endpoint).c_str(), &hints, &at) != 0)
    return false;
  const Descriptor tcp(socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const int on = 1;
  const bool is_bound = setsockopt(tcp.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) == 0 &&
                        bind(tcp.get(), at->ai_addr, at->ai_addrlen) == 0;
  freeaddrinfo(at);
  return is_bound;
}

}  // namespace

std::string HostIn(const std::string& address) {
  std::string host = address.substr(0, address.rfind(':'));
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  // Unescape the "%25" before an IPv6 zone to "%". Keep a trailing "%25", which is zone number 25.
  if (const size_t zone = host.find("%25"); zone != std::string::npos && zone + 3 < host.size()) {
    host.erase(zone + 1, 2);
  }
  return host;
}

bool IsLocalhost(const std::string& host) {
  const std::string name = "." + absl::AsciiStrToLower(host);
  return name.ends_with(".localhost") || name.ends_with(".localhost.");
}

std::string AuthorityOf(const std::string& address) {
  if (address.starts_with("unix:")) return address;
  std::string host = HostIn(address);
  host = host.substr(0, host.find('%'));
  if (host.ends_with('.')) host.pop_back();
  if (host.find(':') != std::string::npos) host = absl::StrCat("[", host, "]");
  return absl::StrCat(host, ":", PortIn(address));
}

std::string EndpointOf(const sockaddr& name) {
  char ip[INET6_ADDRSTRLEN] = {};
  if (name.sa_family == AF_INET) {
    sockaddr_in v4;
    std::memcpy(&v4, &name, sizeof(v4));
    inet_ntop(AF_INET, &v4.sin_addr, ip, sizeof(ip));
    return absl::StrCat(ip, ":", ntohs(v4.sin_port));
  }
  sockaddr_in6 v6;
  std::memcpy(&v6, &name, sizeof(v6));
  inet_ntop(AF_INET6, &v6.sin6_addr, ip, sizeof(ip));
  const std::string zone = v6.sin6_scope_id == 0 ? "" : absl::StrCat("%", v6.sin6_scope_id);
  return absl::StrCat("[", ip, zone, "]:", ntohs(v6.sin6_port));
}

std::vector<std::string> LiteralEndpoints(const std::string& address) {
  if (address.starts_with("unix:")) return {address};
  return GetAddrInfo(address, AI_NUMERICHOST).value_or(std::vector<std::string>());
}

absl::StatusOr<std::vector<std::string>> LookUpEndpoints(const std::string& address) {
  return GetAddrInfo(address, 0);
}

// Connecting a UDP socket only makes the kernel choose the route.
std::string SourceEndpointTowards(const std::string& endpoint) {
  const addrinfo hints{.ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_DGRAM};
  addrinfo* to = nullptr;
  if (getaddrinfo(HostIn(endpoint).c_str(), PortIn(endpoint).c_str(), &hints, &to) != 0) return {};
  const Descriptor udp(socket(to->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  sockaddr_storage storage{};
  sockaddr* const source = reinterpret_cast<sockaddr*>(&storage);
  socklen_t source_bytes = sizeof(storage);
  const bool has_route = connect(udp.get(), to->ai_addr, to->ai_addrlen) == 0 &&
                         getsockname(udp.get(), source, &source_bytes) == 0;
  freeaddrinfo(to);
  return has_route ? EndpointOf(*source) : "";
}

bool AreVacantOnThisHost(const std::vector<std::string>& endpoints) {
  std::vector<std::string> own;
  std::ranges::copy_if(endpoints, std::back_inserter(own), IsOfThisHost);
  return !own.empty() && std::ranges::all_of(own, CanBind);
}

bool IsLocalOnly(const std::string& address) {
  const std::vector<std::string> endpoints = LiteralEndpoints(address);
  return !endpoints.empty() && std::ranges::all_of(endpoints, [](const std::string& endpoint) {
    return endpoint.starts_with("unix:") || endpoint.starts_with("127.") ||
           endpoint.starts_with("[::1]");
  });
}

}  // namespace vigil::replication
