// Scope: the size of the modelled group, and how often each event may happen.
// The search visits every state within the scope.
#ifndef VIGIL_TESTS_MODEL_SCOPE_H_
#define VIGIL_TESTS_MODEL_SCOPE_H_

#include <array>
#include <span>
#include <string_view>

#include "tests/model/state.h"
#include "tests/model/step.h"

namespace vigil::model {

inline constexpr int kTargets = 4;

struct Scope {
  std::string_view name;
  std::string_view what;
  int nodes = 3;            // newcomers included
  Members members = 0b111;  // the initial members
  int epochs = 3;           // the first one included
  bool rivals = false;      // two leaders for each number above 1
  bool bootstrap = false;   // all nodes are empty; else node A is master of 1
  bool full_syncs = false;  // of memory-only members, in two steps
  bool fsync = false;       // durable records are distinguished from held ones
  // The members without a directory. Only they are wiped, and only the others lose power.
  Members diskless = 0;
  // A member may lose its unsynced records without learning of it, as after a disk error that it
  // could not mark.
  bool silent_losses = false;
  // Not our design but Raft's: a change is one record, and F a majority.
  bool raft_changes = false;
  // A wiped member answers at its address under a new identity. Otherwise it is gone, and a
  // newcomer is another node. REQUIRES: at most two wipes.
  bool wiped_return = false;
  // A wiped member is opened with the first members; otherwise with `join`.
  bool listed = false;
  bool unclean = false;    // the option for unclean elections is set
  bool witnesses = false;  // nobody has voted for the last epoch
  bool progress = false;   // a state from which the group cannot go on is wrong
  bool handovers = false;
  bool replicas_commit = false;  // a replica may complete the quorum itself
  Budget budget;
  // Memberships that a change may lead to; 0 ends the list.
  std::array<Members, kTargets> targets{};
  // Steps that are taken before the search begins.
  std::span<const Step> prefix{};

  // True if no membership distinguishes the two nodes.
  bool Alike(int a, int b) const;
  bool IsWitnessed(Epoch epoch) const { return witnesses && epoch == epochs; }
  int NumberOf(Epoch epoch) const { return rivals ? epoch / 2 + 1 : epoch; }
};

std::span<const Scope> Scopes();

// nullptr: there is no scope of that name.
const Scope* FindScope(std::string_view name);

}  // namespace vigil::model

#endif  // VIGIL_TESTS_MODEL_SCOPE_H_
