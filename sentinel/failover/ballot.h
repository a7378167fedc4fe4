// Ballot: counts the answers to one round of votes or pre-votes.
//
// A candidate wins with the votes of a majority of all members, reachable or
// not, and of at least `quorum`. During a change of members it needs a majority
// of the old members and one of the new. A vote counts only if the voter has
// the identity that is recorded for its name.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_SENTINEL_FAILOVER_BALLOT_H_
#define VIGIL_SENTINEL_FAILOVER_BALLOT_H_

#include <map>
#include <set>
#include <string>
#include <utility>

#include "replication/protocol/configuration.h"

namespace vigil::sentinel {

class Ballot {
 public:
  Ballot() = default;
  Ballot(replication::Configuration voters, int quorum)
      : voters_(std::move(voters)), quorum_(quorum) {}

  void Grant(const std::string& name, NodeId id);
  // Also for a member that failed to answer.
  void Refuse(const std::string& name);

  int needed() const;
  bool won() const;
  // The missing answers can no longer win it.
  bool lost() const;
  // "2 of 3 (needed 2): a b"
  std::string ToString() const;

 private:
  replication::Configuration voters_;
  int quorum_ = 1;
  std::map<std::string, NodeId> granted_;
  std::set<std::string> refused_;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_FAILOVER_BALLOT_H_
