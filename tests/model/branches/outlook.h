// Outlook: what one node makes of those that it has reached for the grace period. It restates
// sentinel::Topology, which is too slow for a search; outlook_test.cc compares the two.
#ifndef VIGIL_TESTS_MODEL_BRANCHES_OUTLOOK_H_
#define VIGIL_TESTS_MODEL_BRANCHES_OUTLOOK_H_

#include "tests/model/branches/cases.h"
#include "tests/model/branches/state.h"

namespace vigil::model::branches {

class Outlook {
 public:
  // A steady node also reaches the other steady ones. `restarted`: it has seen no master since its
  // start. The references outlive it.
  Outlook(const Model& model, const State& state, int self, Nodes reach, bool restarted = false);

  // In reach, and no rivals.
  Nodes reachable() const { return reachable_; }
  // The record whose members it goes by.
  const Record& configuration() const { return *configuration_; }
  Nodes counted() const { return counted_; }
  // -1: there is none.
  int StandingMaster() const;
  bool IsExpelled(int node) const;
  // What its requests carry: Question::leap.
  Epoch NewestLeap() const;
  // Whether it would take the Fence of `leader`, which carries `takeover`.
  bool Obeys(int leader, Epoch leap) const;

 private:
  bool Accepts(int node) const;
  bool IsRivalLeap(Epoch leap) const;
  bool IsRival(int node) const;
  bool IsOurs(const Record& theirs) const;

  const Model& model_;
  const State& state_;
  const Node& self_;
  const Record& own_;
  const bool restarted_;
  const bool strict_;
  bool keeps_quorum_ = false;
  Epoch accepted_leap_ = 0;
  Nodes reachable_ = 0;
  Nodes counted_ = 0;
  const Record* configuration_ = &own_;
};

}  // namespace vigil::model::branches

#endif  // VIGIL_TESTS_MODEL_BRANCHES_OUTLOOK_H_
