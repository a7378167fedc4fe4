// The scopes in which branches are searched, and the variants that must break in them.
#ifndef VIGIL_TESTS_MODEL_BRANCHES_CASES_H_
#define VIGIL_TESTS_MODEL_BRANCHES_CASES_H_

#include <span>
#include <string_view>

#include "tests/model/branches/state.h"

namespace vigil::model::branches {

// A, B and C are the first members, and A is master. C may be a provisional master.
inline constexpr int kInitialMaster = 2;

struct Scope {
  std::string_view name;
  std::string_view what;
  int nodes = 3;
  bool strict = false;  // no unclean elections
  bool begins_strict = strict;
  // The clock of C is far behind, and witnesses pass on the newest recovery. Otherwise all clocks
  // are right, and witnesses forget at once.
  bool slow_clock = false;
  bool reused_address = false;  // B has moved, and D has its old address
  Budget budget;

  Nodes all() const { return static_cast<Nodes>((1 << nodes) - 1); }
  bool allows_takeovers() const { return !strict && budget.takeovers > 0; }
  bool has_initial_master() const { return !strict && budget.provisionals > 0; }
};

// The rule that is left out.
enum class Flaw {
  kNone,
  kStrictTakesOver,
  kStrictGivesWay,
  kStrictObeysLeap,
  kModeInOneRecord,
  kWipedByAddress,
  kNoRivals,
  kRivalFences,
  kLeaderHidesTakeover,
  kTakeoverNotSynced,
  kInitialMasterAlwaysWins,
  kWitnessedMasterYields,
  kOlderRecoveryCounts,
  kNoLeap,
  kWitnessesPassNothingOn,
  kTakeoverKeepsEpoch,
  kTakeoverUnrecorded,
};

struct Variant {
  std::string_view name;
  Flaw flaw;
  std::string_view what;
  std::string_view scope;  // in which it breaks
  Violation finds;
  int steps;  // of the shortest trace
};

struct Model {
  Scope scope;
  Flaw flaw = Flaw::kNone;
};

std::span<const Scope> Scopes();
std::span<const Variant> Variants();
// nullptr: there is none of that name.
const Scope* FindScope(std::string_view name);
const Variant* FindVariant(std::string_view name);

}  // namespace vigil::model::branches

#endif  // VIGIL_TESTS_MODEL_BRANCHES_CASES_H_
