// Ballot: counts the answers to one round of votes or pre-votes.
//
// A candidate wins with the votes of a majority of all members, reachable or not, and of at least
// `quorum`. During a change of members it needs a majority of the old members and one of the new. A
// vote counts only if the voter has the identity that is recorded for its name.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_SENTINEL_FAILOVER_BALLOT_H_
#define VIGIL_SENTINEL_FAILOVER_BALLOT_H_

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "replication/protocol/configuration.h"
#include "sentinel/detection/topology.h"

namespace vigil::sentinel {

class Ballot {
 public:
  Ballot() = default;
  Ballot(replication::Configuration voters, int quorum)
      : voters_(std::move(voters)), quorum_(quorum) {}

  void Grant(const std::string& name, NodeId id) {
    if (!IsMember(voters_, name, id)) {
      Refuse(name);
    } else if (!refused_.contains(name)) {
      granted_.emplace(name, id);
    }
  }

  // Records a refusal. Also call it for a member that failed to answer.
  void Refuse(const std::string& name) {
    if (voters_.Find(name) != nullptr && !granted_.contains(name)) refused_.insert(name);
  }

  int needed() const { return std::max(voters_.size() / 2 + 1, quorum_); }

  bool won() const {
    return static_cast<int>(granted_.size()) >= needed() &&
           voters_.IsCommitQuorum([this](const replication::Member& member) {
             const auto vote = granted_.find(member.name);
             return vote != granted_.end() && (!member.id || vote->second == member.id);
           });
  }

  // True if the candidate cannot win, even with all outstanding votes.
  bool lost() const {
    const auto may_come = [this](const replication::Member& member) {
      return !refused_.contains(member.name);
    };
    return voters_.size() - static_cast<int>(refused_.size()) < needed() ||
           !voters_.IsCommitQuorum(may_come);
  }

  // Returns a summary such as "2 of 3 (needed 2): a b".
  std::string ToString() const {
    const auto name = [](std::string* out, const auto& vote) { out->append(vote.first); };
    return absl::StrCat(granted_.size(), " of ", voters_.size(), " (needed ", needed(),
                        "): ", absl::StrJoin(granted_, " ", name));
  }

 private:
  replication::Configuration voters_;
  int quorum_ = 1;
  std::map<std::string, NodeId> granted_;
  std::set<std::string> refused_;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_FAILOVER_BALLOT_H_
