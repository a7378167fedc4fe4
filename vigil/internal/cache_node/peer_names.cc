#include "vigil/internal/cache_node/peer_names.h"

#include <ifaddrs.h>
#include <sys/socket.h>

#include <algorithm>
#include <set>
#include <tuple>

#include "absl/cleanup/cleanup.h"
#include "replication/dns/address.h"
#include "vigil/internal/cache_node/inner_options.h"
#include "vigil/internal/config/layer_options.h"

namespace vigil {
namespace {

bool IsOfThisMachine(const std::string& endpoint) {
  const auto has_its_host = [&](const std::string& other) {
    return replication::HostIn(other) == replication::HostIn(endpoint);
  };
  if (replication::IsLocalOnly(endpoint) ||
      has_its_host(replication::SourceEndpointTowards(endpoint)))
    return true;
  // The route does not show a secondary address of an interface. It is asked first, because a
  // sandbox may forbid listing the interfaces.
  ifaddrs* interfaces = nullptr;
  if (getifaddrs(&interfaces) != 0) return false;
  const absl::Cleanup free_list = [&] { freeifaddrs(interfaces); };
  for (const ifaddrs* each = interfaces; each != nullptr; each = each->ifa_next) {
    const sockaddr* const address = each->ifa_addr;
    if (address != nullptr && address->sa_family == AF_INET &&
        has_its_host(replication::EndpointOf(*address)))
      return true;
  }
  return false;
}

}  // namespace

PeerNames::PeerNames(const CacheNodeOptions& options, replication::Resolver& resolver)
    : peers_(options.peers),
      advertise_(options.advertise),
      listen_(replication::LiteralEndpoints(ListenAddressOf(options))),
      resolver_(resolver),
      own_address_(advertise_.empty() ? ListenAddressOf(options) : advertise_) {
  if (advertise_.empty() && ListensOnAllInterfaces())
    own_address_ = WithPort("127.0.0.1:0", *PortOf(own_address_));
}

PeerListing PeerNames::List(MonoTime now) {
  PeerListing listing;
  std::set<std::string> endpoints;
  for (const std::string& peer : peers_) {
    const auto found = resolver_.LatestAnswer(peer, now);
    if (found.ok()) endpoints.insert(found->begin(), found->end());
    if (!found.ok()) listing.failures.emplace_back(found.status().message());
    listing.is_resolving |= absl::IsDeadlineExceeded(found.status());
  }
  std::vector<std::string> advertised;
  if (!advertise_.empty())
    advertised = resolver_.LatestAnswer(advertise_, now).value_or(advertised);

  // The best address comes first. A loopback address is the last choice even if it is listed,
  // because /etc/hosts often maps the machine's own name to one.
  std::set<std::tuple<bool, bool, std::string>> candidates;
  for (const std::string& endpoint : endpoints) {
    const std::string address = AddressTowards(endpoint);
    const bool is_own = address == endpoint || std::ranges::count(listen_, endpoint) > 0 ||
                        std::ranges::count(advertised, endpoint) > 0;
    listing.own += is_own;
    if (!is_own) listing.others.insert(endpoint);
    if (!address.empty()) candidates.emplace(replication::IsLocalOnly(address), !is_own, address);
  }
  if (advertise_.empty() && !candidates.empty())
    own_address_ = std::get<std::string>(*candidates.begin());
  return listing;
}

bool PeerNames::ListensOnAllInterfaces() const {
  return std::ranges::any_of(listen_, [](const std::string& endpoint) {
    return endpoint.starts_with("[::]:") || endpoint.starts_with("0.0.0.0:");
  });
}

std::string PeerNames::AddressTowards(const std::string& endpoint) const {
  if (!ListensOnAllInterfaces()) return {};
  if (endpoint.starts_with('[') && !listen_.front().starts_with('[')) return {};
  if (IsOfThisMachine(endpoint)) return WithPort(endpoint, *PortOf(listen_.front()));
  const std::string source = replication::SourceEndpointTowards(endpoint);
  return source.empty() ? "" : WithPort(source, *PortOf(listen_.front()));
}

bool PeerNames::HasLost(const std::string& address) const {
  return address != own_address_ && !IsOfThisMachine(address);
}

}  // namespace vigil
