#include "vigil/internal/cache_node/peer_names.h"

#include <ifaddrs.h>
#include <sys/socket.h>

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "replication/dns/address.h"
#include "vigil/internal/cache_node/inner_options.h"
#include "vigil/internal/config/layer_options.h"
#include "vigil/internal/config/validation.h"

namespace vigil {
namespace {

// Returns the IPv4 addresses of this machine's interfaces, or none if a sandbox forbids the list.
std::set<std::string> InterfaceHosts() {
  std::set<std::string> hosts;
  ifaddrs* interfaces = nullptr;
  if (getifaddrs(&interfaces) != 0) return hosts;
  const absl::Cleanup free_list = [&] { freeifaddrs(interfaces); };
  for (const ifaddrs* each = interfaces; each != nullptr; each = each->ifa_next) {
    if (each->ifa_addr != nullptr && each->ifa_addr->sa_family == AF_INET)
      hosts.insert(replication::HostIn(replication::EndpointOf(*each->ifa_addr)));
  }
  return hosts;
}

// Returns this machine's end of the route to `endpoint`, which is `endpoint` itself if it belongs to
// this machine. The route alone does not show a secondary address of an interface.
std::string SourceFor(const std::string& endpoint, const std::set<std::string>& interface_hosts) {
  if (replication::IsLocalOnly(endpoint) || interface_hosts.contains(replication::HostIn(endpoint)))
    return endpoint;
  const std::string source = replication::SourceEndpointTowards(endpoint);
  return replication::HostIn(source) == replication::HostIn(endpoint) ? endpoint : source;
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

std::set<std::string> PeerNames::Resolve(const PeerQuery& query, MonoTime now,
                                         PeerListing& listing) {
  std::set<std::string> endpoints;
  bool has_last_answer = false;
  for (const std::string& peer : peers_) {
    const auto found = resolver_.LatestAnswer(peer, now);
    std::vector<std::string>& last = last_answers_[peer];
    if (found.ok()) last = *found;
    if (!found.ok() && (last.empty() || !query.keeps_last_answers)) {
      // The next group must not be judged by the list that may have ended this one.
      last.clear();
      listing.failures.emplace_back(found.status().message());
      listing.is_resolving |= absl::IsDeadlineExceeded(found.status());
      continue;
    }
    endpoints.insert(last.begin(), last.end());
    has_last_answer |= !found.ok();
    if (found.ok() && replication::LiteralEndpoints(peer).empty())
      listing.answer.insert(last.begin(), last.end());
  }
  // If each replica has a name of its own, the name of a stopped replica may fail by itself.
  listing.is_outdated = has_last_answer && listing.answer.empty();
  // A loopback address means another machine to each peer.
  std::erase_if(listing.answer, replication::IsLocalOnly);
  for (const std::string& address : query.more) {
    if (!ValidateAddress("", address).ok() || replication::IsLocalOnly(address)) continue;
    for (std::string& endpoint : replication::LiteralEndpoints(address))
      endpoints.insert(std::move(endpoint));
  }
  return endpoints;
}

PeerListing PeerNames::List(const PeerQuery& query, MonoTime now) {
  PeerListing listing;
  const std::set<std::string> endpoints = Resolve(query, now, listing);
  std::vector<std::string> advertised;
  if (!advertise_.empty())
    advertised = resolver_.LatestAnswer(advertise_, now).value_or(advertised);

  // The best address comes first. A loopback address is the last choice even if it is listed,
  // because /etc/hosts often maps the machine's own name to one.
  std::set<std::tuple<bool, bool, std::string>> candidates;
  const std::set<std::string> interface_hosts = InterfaceHosts();
  for (const std::string& endpoint : endpoints) {
    const std::string address = AddressTowards(endpoint, interface_hosts);
    const bool is_own = address == endpoint || std::ranges::count(listen_, endpoint) > 0 ||
                        std::ranges::count(advertised, endpoint) > 0;
    listing.own += is_own;
    listing.answer_has_own |= is_own && listing.answer.contains(endpoint);
    if (!is_own) listing.others.insert(endpoint);
    if (!address.empty()) candidates.emplace(replication::IsLocalOnly(address), !is_own, address);
  }
  if (advertise_.empty() && !candidates.empty())
    own_address_ = std::get<std::string>(*candidates.begin());
  return listing;
}

void PeerNames::FindOwnAddress(std::vector<std::string> seeds) {
  if (!advertise_.empty()) return;
  // These addresses are reserved for documentation, so only a default route leads there.
  seeds.insert(seeds.end(), {"192.0.2.1:9", "[2001:db8::1]:9"});
  const std::set<std::string> interface_hosts = InterfaceHosts();
  for (const std::string& host : interface_hosts) seeds.push_back(host + ":9");
  for (const std::string& seed : seeds) {
    const std::vector<std::string> endpoints = replication::LiteralEndpoints(seed);
    const std::string address =
        endpoints.empty() ? "" : AddressTowards(endpoints[0], interface_hosts);
    if (address.empty() || replication::IsLocalOnly(address)) continue;
    own_address_ = address;
    return;
  }
}

bool PeerNames::ListensOnAllInterfaces() const {
  return std::ranges::any_of(listen_, [](const std::string& endpoint) {
    return endpoint.starts_with("[::]:") || endpoint.starts_with("0.0.0.0:");
  });
}

std::string PeerNames::AddressTowards(const std::string& endpoint,
                                      const std::set<std::string>& interface_hosts) const {
  if (!ListensOnAllInterfaces()) return {};
  if (endpoint.starts_with('[') && !listen_.front().starts_with('[')) return {};
  const std::string source = SourceFor(endpoint, interface_hosts);
  return source.empty() ? "" : WithPort(source, *PortOf(listen_.front()));
}

bool PeerNames::HasLost(const std::string& address) const {
  return address != own_address_ && SourceFor(address, InterfaceHosts()) != address;
}

}  // namespace vigil
