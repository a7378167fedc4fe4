// PeerNames: resolves CacheNodeOptions::peers, and finds out which of the addresses are this node's
// own. No method waits for the name server or sends a packet.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_INTERNAL_CACHE_NODE_PEER_NAMES_H_
#define VIGIL_INTERNAL_CACHE_NODE_PEER_NAMES_H_

#include <map>
#include <set>
#include <string>
#include <vector>

#include "replication/dns/resolver.h"
#include "vigil/cache_node.h"
#include "vigil/internal/cache_node/peer_survey.h"

namespace vigil {

class PeerNames {
 public:
  // REQUIRES: `options` is valid and not private. `resolver` outlives this object.
  PeerNames(const CacheNodeOptions& options, replication::Resolver& resolver);

  // Returns the name server's latest answers, and asks again in the background.
  PeerListing List(const PeerQuery& query, MonoTime now);
  // Takes the place of List() on a node without peers. Chooses the address on the route to the first
  // of `seeds`, or on the default route, or else that of any interface.
  void FindOwnAddress(std::vector<std::string> seeds);
  // Returns the address to advertise, as of the last List(). If the options do not determine the
  // address, it is a loopback address until a name has resolved.
  const std::string& own_address() const { return own_address_; }
  // Returns true if `address`, an earlier own_address(), no longer belongs to this machine.
  bool HasLost(const std::string& address) const;

 private:
  // Returns all endpoints, and fills in the failures and the answer of `listing`.
  std::set<std::string> Resolve(const PeerQuery& query, MonoTime now, PeerListing& listing);
  bool ListensOnAllInterfaces() const;
  // Returns the address of this node's port on the route to `endpoint`, or "" if there is none.
  std::string AddressTowards(const std::string& endpoint,
                             const std::set<std::string>& interface_hosts) const;

  const std::vector<std::string> peers_;
  const std::string advertise_;
  const std::vector<std::string> listen_;  // Endpoints. "localhost" has two.
  replication::Resolver& resolver_;
  std::string own_address_;
  std::map<std::string, std::vector<std::string>> last_answers_;  // Keyed by the entry of `peers`.
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_NODE_PEER_NAMES_H_
