// HeldBy: which nodes ever held a record, and which ever synced it. With this it checks each
// acknowledgement (kQuorum: C members hold the record; kQuorumDurable: C members have synced it).
// The members are those that the master went by, whether they know it yet or not.
//
// It says "ever" because a power cut may take the record away again before the acknowledgement
// arrives. So a member that is formed again must have every record that it held and that a quorum
// acknowledged (invariant 6).
#ifndef VIGIL_TESTS_SIMULATION_CHECKS_HELD_BY_H_
#define VIGIL_TESTS_SIMULATION_CHECKS_HELD_BY_H_

#include <algorithm>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "replication/protocol/configuration.h"
#include "replication/protocol/position.h"

namespace vigil::simulation {

// Not Configuration::IsCommitQuorum, which is under test.
inline bool IsMajority(const replication::Configuration& of,
                       replication::Configuration::Test test) {
  const auto most = [&](const std::vector<replication::Member>& members) {
    return 2 * std::ranges::count_if(members, test) > std::ssize(members);
  };
  return most(of.members) && (of.before.empty() || most(of.before));
}

class HeldBy {
 public:
  // The master of `epoch` goes by `members` from the record `from` on.
  void OnMembers(const Epoch& epoch, uint64_t from, const replication::Configuration& members) {
    terms_[epoch].push_back({from, members});
  }
  // What it went by at `index`. REQUIRES: the epoch has had a master.
  const replication::Configuration& MembersAt(const Epoch& epoch, uint64_t index) const {
    const std::vector<Term>& terms = terms_.at(epoch);
    return terms[InForce(terms, index)].members;
  }

  void OnHeld(NodeId id, const Position& at) { holders_[at].held.set(NumberOf(id)); }
  void OnSynced(NodeId id, const Position& at) { holders_[at].synced.set(NumberOf(id)); }
  bool Held(NodeId id, const Position& at) const {
    const auto it = holders_.find(at);
    return it != holders_.end() && Has(it->second.held, id);
  }

  // Something was told as committed in `epoch`, so the first record of that epoch must be
  // committed.
  std::string OnEpochCommitted(const Epoch& epoch) const {
    const auto first = holders_.lower_bound({epoch, 0});
    if (first != holders_.end() && first->first.epoch == epoch &&
        IsQuorum(first->second.held, epoch, first->first.index)) {
      return {};
    }
    return absl::StrCat("3: told as committed in epoch ", ToString(epoch),
                        ", whose first record no quorum holds");
  }

  // `in`: the epoch in which it was acknowledged.
  std::string OnAcked(const Position& at, const Epoch& in, bool durable) const {
    const auto it = holders_.find(at);
    if (it != holders_.end() &&
        IsQuorum(durable ? it->second.synced : it->second.held, in, at.index)) {
      return {};
    }
    return absl::StrCat("3: acknowledged, and no quorum ", durable ? "has synced " : "holds ",
                        ToString(at));
  }

 private:
  // A bit for each identity. A run has a few dozen at most.
  using Nodes = std::bitset<256>;
  struct Holders {
    Nodes held;
    Nodes synced;
  };
  struct Term {
    uint64_t from = 0;
    replication::Configuration members;
  };

  size_t NumberOf(NodeId id) { return numbers_.emplace(id, numbers_.size()).first->second; }
  bool Has(const Nodes& nodes, NodeId id) const {
    const auto it = numbers_.find(id);
    return it != numbers_.end() && nodes.test(it->second);
  }
  static size_t InForce(const std::vector<Term>& terms, uint64_t index) {
    size_t i = terms.size() - 1;
    while (i > 0 && terms[i].from > index) --i;
    return i;
  }
  // A record may be committed by the members at its place, or by later ones.
  bool IsQuorum(const Nodes& nodes, const Epoch& in, uint64_t index) const {
    const auto it = terms_.find(in);
    if (it == terms_.end()) return false;
    const auto has = [&](const replication::Member& member) { return Has(nodes, member.id); };
    const std::vector<Term>& terms = it->second;
    for (size_t i = InForce(terms, index); i < terms.size(); ++i) {
      if (IsMajority(terms[i].members, has)) return true;
    }
    return false;
  }

  std::map<NodeId, size_t> numbers_;
  std::map<Position, Holders> holders_;
  std::map<Epoch, std::vector<Term>> terms_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CHECKS_HELD_BY_H_
