// UnlistedPeers: the addresses that a node asks although its own name server may not list them.
//
// Some name servers return only a part of the addresses: Route 53 eight, and Consul three. So a
// node also asks the addresses that its peers' name servers list. Nobody passes on what it has only
// heard, so a dead address ages out.
//
// A name server also lags. A node that has lost its group therefore asks the voters that the name
// has yet to list, because those voters may still have a quorum.
//
// Pure. Time: passed by the caller. Thread-safety: thread-compatible.
#ifndef VIGIL_INTERNAL_CACHE_NODE_UNLISTED_PEERS_H_
#define VIGIL_INTERNAL_CACHE_NODE_UNLISTED_PEERS_H_

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "vigil/internal/cache_node/group_lease.h"

namespace vigil {

class UnlistedPeers {
 public:
  static constexpr absl::Duration kHearsayValidityMin = absl::Seconds(5);

  // An address outlasts two further surveys, so that the list is steady enough for a vote.
  void OnHeard(const std::set<std::string>& addresses, absl::Duration survey_period, MonoTime now) {
    const MonoTime until = now + std::max(kHearsayValidityMin, 2.5 * survey_period);
    std::erase_if(heard_until_, [&](const auto& each) { return each.second <= now; });
    for (const std::string& address : addresses) heard_until_[address] = until;
  }

  // `voters` are the other voters of this node's group.
  void SetVoters(const std::set<std::string>& voters, MonoTime now) {
    std::erase_if(voters_until_, [&](const auto& each) { return !voters.contains(each.first); });
    for (const std::string& voter : voters) voters_until_.try_emplace(voter, now + kNameLagMax);
  }
  // A voter that was listed once, and is no longer listed, has ended.
  void OnListed(const std::set<std::string>& addresses) {
    for (auto& [voter, until] : voters_until_) {
      if (addresses.contains(voter)) until = {};
    }
  }

  std::set<std::string> List(bool has_group, MonoTime now) const {
    std::set<std::string> addresses;
    for (const auto& [address, until] : heard_until_) {
      if (now < until) addresses.insert(address);
    }
    for (const auto& [voter, until] : voters_until_) {
      if (now < until && !has_group) addresses.insert(voter);
    }
    return addresses;
  }

 private:
  std::map<std::string, MonoTime> heard_until_;
  std::map<std::string, MonoTime> voters_until_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_NODE_UNLISTED_PEERS_H_
